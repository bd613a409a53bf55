/** `@LeaderOnly({ forward: true })`: a call as a request to the leader, with its result or error as the answer (B3). */
import { HttpException } from '@nestjs/common';
import { ClusterError, type ClusterErrorCode } from '@nest-cluster/protocol';
import { plainBody } from '../../planes/index.js';
import { asError } from '../../ports/unknown-value.js';
import type { HandlerTarget } from '../events/handler.explorer.js';
import { otherwiseOf, type ForwardSubscription } from '../leadership/leader-only.rules.js';
import type { Leadership } from '../leadership/leadership.js';
import { exportOf } from '../options/optional-package.js';
import { checkTopic, requestLimits } from './arguments.js';
import type { ClusterBus } from './cluster-bus.js';
import { topicHandler } from './topic-handler.js';
import { FORWARDED, tracedCall } from './traced-message.js';

const TIMEOUT_MS = 30_000;
/** Calls of a method do not wait for each other. */
const CONCURRENCY = 10_000;

/** The exceptions of Nest's other transports, with their packages. */
const PACKAGES = { RpcException: '@nestjs/microservices', WsException: '@nestjs/websockets' } as const;

type Thrown = { readonly message: string; readonly fields: object } & (
  | { readonly type: 'error' }
  | { readonly type: 'cluster'; readonly code: ClusterErrorCode }
  | { readonly type: 'http'; readonly status: number; readonly content: unknown }
  | { readonly type: keyof typeof PACKAGES; readonly content: unknown }
);
type Outcome = { readonly type: 'result'; readonly result: unknown } | Thrown;

/** Sends and answers the calls of one method. Returns a function that ends the answers. */
export function forward(
  bus: ClusterBus,
  leadership: Leadership,
  { method, senders, timeoutMs = TIMEOUT_MS }: ForwardSubscription,
  label: string,
  { instance, method: decorated }: HandlerTarget,
): () => void {
  const topic = FORWARDED + label;
  checkTopic(topic);
  const ask = { topic, ...requestLimits({ timeoutMs }) };
  if (otherwiseOf(decorated) === 'skip')
    throw invalid(
      `${label} is called on every node, so the leader would run it once for each; remove forward`,
    );
  if (bus.handlers.topics.includes(topic))
    throw invalid(`${label} forwards its calls, so its class needs a name of its own, and one instance`);
  senders.set(instance, (args) =>
    bus.turn.run(async () => {
      const refusal = leadership.refusal?.();
      if (refusal?.code === 'CLUSTER_NO_GUARANTEE') throw refusal;
      const outcome = (await tracedCall('request', topic, () =>
        bus.requestLeader(leadership, ask, plainBody(args)),
      )) as Outcome;
      if (outcome.type === 'result') return outcome.result;
      throw Object.assign(errorOf(outcome), outcome.fields);
    }),
  );
  const subscription = { type: 'message', topic, concurrency: CONCURRENCY } as const;
  return bus.handlers.add(
    topicHandler(subscription, leadership, label, async ({ body }): Promise<Outcome> => {
      try {
        return { type: 'result', result: await method.apply(instance, body as unknown[]) };
      } catch (error) {
        return thrownOf(asError(error));
      }
    }),
  );
}

/** Errors of drivers refer to their connections, so only simple fields travel. */
function thrownOf(error: Error): Thrown {
  const simple = Object.entries(error).filter(([, value]) =>
    ['string', 'number', 'boolean'].includes(typeof value),
  );
  const common = { message: error.message, fields: { ...Object.fromEntries(simple), name: error.name } };
  if (error instanceof ClusterError) return { ...common, type: 'cluster', code: error.code };
  if (error instanceof HttpException)
    return { ...common, type: 'http', status: error.getStatus(), content: plainBody(error.getResponse()) };
  if ('getError' in error && typeof error.getError === 'function') {
    const content = plainBody(Reflect.apply(error.getError, error, []));
    for (const type of ['RpcException', 'WsException'] as const) {
      const found = exportOf(PACKAGES[type], type);
      if (typeof found === 'function' && error instanceof found) return { ...common, type, content };
    }
  }
  return { ...common, type: 'error' };
}

function errorOf(thrown: Thrown): Error {
  switch (thrown.type) {
    case 'error':
      return new Error(thrown.message);
    case 'cluster':
      return new ClusterError(thrown.code, thrown.message);
    case 'http':
      return new HttpException(thrown.content as object, thrown.status);
    default: {
      const found = exportOf(PACKAGES[thrown.type], thrown.type);
      return asError(
        typeof found === 'function' ? Reflect.construct(found, [thrown.content]) : thrown.message,
      );
    }
  }
}

function invalid(problem: string): ClusterError {
  return new ClusterError('CLUSTER_HANDLER_INVALID', problem);
}
