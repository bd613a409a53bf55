/** `@LeaderOnly({ forward: true })`: a call as a request to the leader, with its result or error as the answer (B3, N11). */
import { isObservable, lastValueFrom } from 'rxjs';
import { ClusterError } from '@nest-cluster/protocol';
import { isStream } from '../channels/bus/stream-writer.js';
import { FORWARDED } from '../channels/bus/own-topics.js';
import { RequestRefusal } from '../channels/bus/topic-handlers.js';
import { codeOf, isObject } from '../support/unknown-value.js';
import type { HandlerTarget } from '../node/events/handler.explorer.js';
import {
  isTriggered,
  namerOf,
  otherwiseOf,
  type ForwardSubscription,
} from '../leadership/leader-only.rules.js';
import { followLeadership } from '../leadership/deputy-leadership.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';
import { NamedLeadership } from '../leadership/named-leadership.js';
import { listWaitingOpenings, runForOpenings } from '../leadership/waiting-openings.js';
import { checkTopic, requestLimits } from './arguments.js';
import type { ClusterBus } from './cluster-bus.js';
import { topicHandler } from './topic-handler.js';
import { tracedCall, tracedHandler } from './traced-message.js';
import type { ApplicationFilters } from '../host/application-filters.js';
import { CallCodec, type Encoded, type Instance, type Receiver } from './call-codec.js';
import { listParameterClasses } from './declared-classes.js';
import { decodeError, encodeError, type Thrown } from './forwarded-errors.js';
import { declarationOf } from '../methods/methods.js';
import { traceparent } from '../telemetry/traced.js';
import { keepOnlyWork } from '../leadership/current-work.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { originOf, listParameterKinds, sendsEvents } from '../host/handler-metadata.js';

const TIMEOUT_MS = 30_000;
/** Calls of a method do not wait for each other. */
const CONCURRENCY = 10_000;

/** A leader that stays has so long to get the method or a successor, in milliseconds. */
const MISSING_MS = 1_000;

const WARNINGS_MAX = 100;

/** The parameters that hold a connection, by Nest's numbers of their kinds. */
const BOUND_PARAMETERS: Readonly<Record<string, readonly string[]>> = {
  http: ['@Req()', '@Res()', '@Next()'],
  ws: ['@ConnectedSocket()'],
};

const logger = new TextLogger('ClusterLeadership');

/** An error of a node of 0.9.0 has no instances. */
type Outcome = Encoded | (Thrown & { readonly instances?: readonly Instance[] });

/** A node of 0.9.0 passes this to `apply()`, which takes any object with a length. It sends an array without instances. */
type Arguments = ArrayLike<unknown> & {
  readonly instances?: readonly Instance[];
  /** Set if each call of the method names its own election. */
  readonly election?: string;
  /** The openings whose work waits for the call. Missing if there are none. */
  readonly callers?: readonly string[];
};

/** Sends and answers the calls of one method. Returns a function that ends the answers. */
export function forward(
  bus: ClusterBus,
  findElection: (name: string | undefined) => NodeLeadership | undefined,
  filters: ApplicationFilters,
  { method, forwarders, errors, timeoutMs = TIMEOUT_MS }: ForwardSubscription,
  label: string,
  { instance, method: decorated }: HandlerTarget,
): () => void {
  const topic = FORWARDED + label;
  checkTopic(topic);
  const ask = { topic, missingMs: MISSING_MS, ...requestLimits({ timeoutMs }) };
  const isNamed = namerOf(decorated) !== undefined;
  if (isNamed && isTriggered(decorated))
    throw invalid(
      `${label} names the election of each call, so it cannot have a timer or be a listener; call it from such a method`,
    );
  if ((otherwiseOf(decorated) ?? (isTriggered(decorated) ? 'skip' : 'throw')) === 'skip')
    throw invalid(
      `${label} is called on every node, so the leader would run it once for each; remove forward`,
    );
  if (bus.internals.handlers.topics.includes(topic))
    throw invalid(`${label} forwards its calls, so its class needs a name of its own, and one instance`);
  const bound = findBoundDecorator(decorated);
  if (bound !== undefined)
    throw invalid(
      `${label} has ${bound}, which needs the connection of its client, so it cannot run on another node. ` +
        'Keep that part in the route, and forward a method that takes and returns data. For a stream, use ClusterBus.observe() or stream()',
    );
  const codec = new CallCodec();
  const listErrors = (): unknown[] => [...errors, ...filters.list().flatMap(({ catches }) => catches)];
  const parameters = listParameterClasses([decorated]);
  const receiver: Receiver = { parameters, listErrors, refusing: label };
  const lostClasses = new Set<string>();
  // Nest answers these with the last value of an Observable.
  const takesLastValue = ['http', 'graphql'].includes(originOf(decorated));

  const encodeArguments = (args: readonly unknown[], leadership: NodeLeadership): Arguments => {
    const { result, instances } = codec.encode(args);
    const list = result as unknown[];
    const callers = listWaitingOpenings();
    const details = {
      ...(instances.length > 0 && { instances }),
      ...(isNamed && leadership instanceof NamedLeadership && { election: leadership.election }),
      ...(callers.length > 0 && { callers }),
    };
    return Object.keys(details).length === 0
      ? list
      : Object.assign({ length: list.length, ...details }, list);
  };
  const electionFor = (body: unknown): NodeLeadership => {
    const election = findElection((body as Arguments).election);
    if (election !== undefined) return election;
    throw new RequestRefusal('CLUSTER_NOT_LEADER', 'this node takes no part in the election of the call');
  };
  const run = async (body: Arguments, leadership?: NodeLeadership): Promise<Outcome> => {
    try {
      const args = codec.decode({ result: Array.from(body), instances: body.instances ?? [] }, receiver);
      const result = await runForOpenings(body.callers, () => method.apply(instance, args as unknown[]));
      if (takesLastValue && isObservable(result))
        return codec.encode(
          await lastValueFrom(await (leadership ?? electionFor(body)).runAsLeader(() => result)),
        );
      if (!isStream(result)) return codec.encode(result);
      throw invalid(`${label} returns a stream, which is not forwarded; use ClusterBus.stream() with LEADER`);
    } catch (error) {
      const { result, instances } = codec.encode(encodeError(error));
      return { ...(result as Thrown), instances };
    }
  };
  const settle = (outcome: Outcome): unknown => {
    if (outcome.type === 'result') return codec.decode(outcome, { listErrors });
    const { instances = [], ...thrown } = outcome;
    const error = decodeError(
      codec.decode({ result: thrown, instances }, { listErrors }) as Thrown,
      listErrors(),
    );
    const [name] = outcome.classes ?? [];
    if (
      name &&
      isObject(error) &&
      error.constructor.name !== name &&
      !lostClasses.has(name) &&
      lostClasses.size < WARNINGS_MAX
    ) {
      lostClasses.add(name);
      logger.warn(
        `${label} threw ${name}, which its callers get as ${error.constructor.name}; add the class to errors of @LeaderOnly()`,
      );
    }
    throw error;
  };
  const request = async (args: unknown, leadership: NodeLeadership): Promise<Outcome> => {
    // An error takes long to create, so only a leadership that may refuse is asked.
    const refusal = leadership.guarantee === 'best-effort' ? leadership.refusal?.() : undefined;
    if (refusal?.code === 'CLUSTER_NO_GUARANTEE') throw refusal;
    // The method may pass between the leader and a deputy while the call waits (L24).
    const lead =
      leadership instanceof NamedLeadership
        ? leadership
        : followLeadership(leadership, () => findElection(undefined) ?? leadership);
    try {
      return (await tracedCall('request', topic, () =>
        bus.internals.requestLeader(lead, ask, args),
      )) as Outcome;
    } catch (error) {
      if (codeOf(error) !== 'CLUSTER_NO_HANDLER') throw error;
      throw new ClusterError(
        'CLUSTER_NO_HANDLER',
        `${label} did not run, because the leader does not have this method. During an update, call it again when an updated node leads`,
      );
    }
  };

  forwarders.set(instance, {
    runHere: async (args, leadership) => {
      const [copy, parent] = [encodeArguments(args, leadership), traceparent()];
      return settle(await keepOnlyWork(() => tracedHandler(topic, parent, () => run(copy, leadership))));
    },
    sendToLeader: (args, leadership) =>
      bus.internals.turn.run(async () =>
        settle(await request(encodeArguments(args, leadership), leadership)),
      ),
  });
  const subscription = { type: 'message', topic, concurrency: CONCURRENCY } as const;
  return bus.internals.handlers.add(
    topicHandler(subscription, electionFor, label, ({ body }) => run(body as Arguments)),
  );
}

function findBoundDecorator(method: object): string | undefined {
  if (sendsEvents(method)) return '@Sse()';
  const { prototype, name } = declarationOf(method) ?? {};
  const kinds = prototype && listParameterKinds(prototype, name as string);
  return BOUND_PARAMETERS[originOf(method)]?.find((_, kind) => kinds?.includes(kind));
}

function invalid(problem: string): ClusterError {
  return new ClusterError('CLUSTER_HANDLER_INVALID', problem);
}
