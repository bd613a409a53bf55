/**
 * `@LeaderOnly()`: a method that runs on the leader only (N5).
 *
 * The decorator wraps the method when the class is defined, so it guards it against every caller. Timers and events ask the term
 * before they call (see `triggers`). Each instance belongs to the leadership of one application (N3). Nest injects it into
 * classes that it instantiates, and the explorer binds objects from factories. An instance without
 * leadership, or before the start, does not lead.
 */
import { Inject, Optional, UseGuards } from '@nestjs/common';
import { ClusterError } from '@nest-cluster/protocol';
import { Once } from '../support/once.js';
import { traced } from '../telemetry/traced.js';
import { ClusterLeadership, unwrapLeadership } from './cluster-leadership.js';
import { MainLeadership, type TimerCalls } from './main-leadership.js';
import { LeaderOnlyGuard } from './leader-only.guard.js';
import { NodeLeadership, type LeaderAttempt } from './node-leadership.js';
import {
  findCallingDeputy,
  findLead,
  hasSubscription,
  isTriggered,
  leads,
  markLeaderOnly,
  namerOf,
  type ElectionNamer,
  otherwiseOf,
  refusesAnyway,
  type LeaderOnlyOptions,
  type ForwardSubscription,
} from './leader-only.rules.js';
import { notLeader } from './not-leader.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { handles } from '../node/events/handler.decorators.js';
import { flagOption, invalidOption } from '../options/call-options.js';
import { classNameOf, copyIdentity, declareMethod, prototypeOf } from '../methods/methods.js';
import { InstanceMap } from '../methods/instance-map.js';
import { currentWork, noteSignalUse } from './current-work.js';
import type { WithDurations } from '../support/duration-options.js';
import { isLocalListener, originOf, listParameterKinds, sendsEvents } from '../host/handler-metadata.js';

const LEADERSHIP = Symbol('the leadership of the application that an instance belongs to');

const bindings = new InstanceMap<MainLeadership>();

type Method = (this: object, ...args: unknown[]) => unknown;

/**
 * Runs the method on the leader only. On other nodes a call fails with `CLUSTER_NOT_LEADER`, so no work is
 * lost silently. The error is a `ClusterError` in code, such as a queue processor or a CQRS handler; a 503
 * with `{ statusCode, code: 'CLUSTER_NOT_LEADER', message, leader }` on an HTTP route, before pipes and
 * interceptors; an `RpcException` or `WsException` with `{ status, code, message, leader }`; a GraphQL error
 * with that code. `{ otherwise: 'skip' }` skips such a call, and `{ forward: true }` sends it to the leader.
 *
 * With `@Cron()`, each tick starts once, also if the leader changes at that time. A listener of the store, of nodes or of groups
 * also gets the changes between two leaders. `@OnEvent()` and `@OnClusterMessage()` need `forward` or `otherwise`.
 *
 * Works with Nest's decorators in either order, and keeps
 * name, `this`, arguments, result and metadata. The lease is not released before the method's promise
 * settles, so a long-running method should watch `ClusterLeadership.signal`. Inside the method, also after
 * `await`, this is the signal of the current run, and `ClusterLeadership.token` is the fencing token of its
 * term.
 *
 * With a name, the method runs on the leader of the election with this name (`ClusterLeadership.election`). Each
 * name has its own leader, and signal and token are those of `election(name)`.
 *
 * @example
 * ```ts
 * class Billing {
 *   constructor(private readonly ledger: Ledger) {}
 *
 *   \@Cron('0 3 * * *')
 *   \@LeaderOnly()
 *   async closeDay(): Promise<void> {
 *     await this.ledger.closeDay();
 *   }
 * }
 * ```
 */
export function LeaderOnly(options?: WithDurations<LeaderOnlyOptions>): MethodDecorator;
/** Runs the method on the leader of the election with this name only. */
export function LeaderOnly(election: string, options?: WithDurations<LeaderOnlyOptions>): MethodDecorator;
/**
 * Runs each call at the owner of the election that the function names for its arguments. A call waits through a move, and opens nothing:
 * it rejects with `CLUSTER_NOT_LEADER` if that election is not open.
 */
export function LeaderOnly(
  // oxlint-disable-next-line typescript/no-explicit-any -- `(id) => …` must compile without a type, and a decorator cannot infer it.
  election: (...args: any[]) => string,
  options: WithDurations<LeaderOnlyOptions> & { readonly forward: true },
): MethodDecorator;
export function LeaderOnly(
  first: string | ElectionNamer | WithDurations<LeaderOnlyOptions> = {},
  second: WithDurations<LeaderOnlyOptions> = {},
): MethodDecorator {
  const [election, options] =
    typeof first === 'string' || typeof first === 'function' ? [first, second] : [undefined, first];
  return (target, key, descriptor) => {
    const method: unknown = descriptor?.value;
    if (typeof target === 'function' || typeof method !== 'function') {
      throw new ClusterError(
        'CLUSTER_HANDLER_INVALID',
        `@LeaderOnly() is used on ${String(key)}, which is not a method of an instance`,
      );
    }
    const isAsync =
      Reflect.getMetadata('design:returntype', target, key) === Promise || isAsyncFunction(method);
    const forward = forwardOf(method as Method, options);
    const declared = declaredArguments(target, key, method as Method);
    const guarded = guard(method as Method, String(key), isAsync || forward !== undefined, forward, declared);
    copyIdentity(method, guarded);
    markLeaderOnly(declareMethod(target, key, guarded), options, election);
    const wrapped: PropertyDescriptor = { ...descriptor, value: guarded };
    UseGuards(LeaderOnlyGuard)(target, key, wrapped);
    if (forward) handles(forward)(target, key, wrapped);
    Object.assign(descriptor, wrapped);
    injectLeadership(target);
    return descriptor;
  };
}

/** For objects that Nest did not instantiate, for example from a factory or in a unit test. */
export function bindLeadership(instance: object, leadership: ClusterLeadership): void {
  bindings.set(instance, unwrapLeadership(leadership));
}

/** Also true if a subclass has overridden all such methods. */
export function hasLeaderOnly(instance: object): boolean {
  return LEADERSHIP in prototypeOf(instance);
}

function forwardOf(
  method: Method,
  { forward, timeoutMs, errors = [] }: WithDurations<LeaderOnlyOptions>,
): ForwardSubscription | undefined {
  if (!flagOption('forward of @LeaderOnly()', forward, false)) return undefined;
  if (!Array.isArray(errors) || !errors.every((type) => typeof type === 'function'))
    throw invalidOption('errors of @LeaderOnly()', errors, 'a list of error classes');
  return { type: 'forward', timeoutMs, errors, method, forwarders: new InstanceMap() };
}

/** Nest passes its socket or its context to a handler without parameter decorators, also if the handler does not take them. */
function declaredArguments(prototype: object, key: string | symbol, method: Method): () => number {
  const original: unknown = Reflect.get(prototype, key);
  const length = Math.max(method.length, typeof original === 'function' ? original.length : 0);
  return () => {
    if (listParameterKinds(prototype, key)) return Infinity;
    const types: unknown = Reflect.getMetadata('design:paramtypes', prototype, key);
    return Array.isArray(types) ? types.length : length;
  };
}

function guard(
  method: Method,
  name: string,
  isAsync: boolean,
  forward: ForwardSubscription | undefined,
  declared: () => number,
): Method {
  const warning = new Once();
  let origin: ReturnType<typeof originOf> | undefined;
  const runAtOwner = async (instance: object, given: unknown[], namer: Method): Promise<unknown> => {
    const election = namer.apply(instance, given);
    if (typeof election !== 'string')
      throw invalidOption(`the election of ${prefixOf(instance)}${name}()`, election, 'a string');
    const cluster = bindings.get(instance);
    // A fake or a mock answers for all elections.
    if (!(cluster instanceof MainLeadership) || cluster.openings === undefined)
      return run.call(instance, cluster, given);
    return run.call(
      instance,
      cluster.findCurrent(election) ?? (await cluster.openings.find(election)),
      given,
    );
  };
  const guarded: Method = function (...given) {
    const namer = forward && namerOf(guarded);
    if (namer) return runAtOwner(this, given, namer);
    const [cluster, label] = [bindings.get(this), `${prefixOf(this)}${name}()`];
    const leadership =
      (!forward && findCallingDeputy(guarded, cluster, label)) || findLead(guarded, cluster, label);
    // A forwarded call has a wait of its own, and a skipped one has no caller who waits.
    const mayWait = isAsync && !forward && (otherwiseOf(guarded) ?? defaultOf(guarded)) === 'throw';
    const election = mayWait && leadership instanceof NodeLeadership && leadership.awaitElection();
    return election
      ? election.then(() => run.call(this, leadership, given))
      : run.call(this, leadership, given);
  };
  const run = function (this: object, leadership: NodeLeadership | undefined, given: unknown[]): unknown {
    const what = `${prefixOf(this)}${name}`;
    origin ??= originOf(guarded);
    const args = forward && origin !== 'code' && origin !== 'http' ? given.slice(0, declared()) : given;
    const forwarder = forward?.forwarders.get(this);
    const call = forward
      ? async (): Promise<unknown> =>
          forwarder && leadership ? forwarder.runHere(args, leadership) : method.apply(this, args)
      : (): unknown => method.apply(this, args);
    // A handover does not wait for server-sent events, which have no end.
    const hasClient = forward !== undefined || (origin !== 'code' && !sendsEvents(guarded));
    const isPlain = origin === 'code' && given.every((each) => each === undefined);
    const requests = findRunRequests(this);
    const attempt = attemptUnder(leadership, hasClient, () => {
      if (leadership && requests?.admitCall(this, guarded, isPlain, leadership) === false)
        return isAsync ? Promise.resolve() : undefined;
      return traced(`leader work ${what}`, {}, call);
    });
    if (attempt.isDone) return attempt.result;
    if (forwarder && leadership) return forwarder.sendToLeader(args, leadership);
    // The lease has ended since the trigger asked for it. A skipped method must not look like a finished one.
    noteSignalUse();
    if (leadership && hasSubscription(guarded, 'cron')) currentWork(leadership)?.signal.throwIfAborted();
    const refusal = notLeader(origin, leadership, `${what}()`);
    // Under a fake, Nest's timers and the events call the method themselves.
    const otherwise = otherwiseOf(guarded) ?? (requests ? undefined : defaultOf(guarded));
    const asked = otherwise === undefined && isPlain && requests?.askForRun(this, guarded, isAsync);
    if (asked) return isAsync ? asked : undefined;
    if (otherwise !== 'skip' || refusesAnyway(origin)) {
      // Callers of an asynchronous method expect its errors in the promise.
      if (!isAsync) throw refusal;
      const refused = Promise.reject(refusal);
      return leadership instanceof NodeLeadership ? leadership.turn.spend(refused) : refused;
    }
    if (leadership === undefined && warning.isFirst())
      new TextLogger('ClusterLeadership').warn(`${refusal.message}. It is skipped`);
    return undefined;
  };
  return guarded;
}

function findRunRequests(instance: object): TimerCalls | undefined {
  const cluster = bindings.get(instance);
  return cluster instanceof MainLeadership ? cluster.runRequests : undefined;
}

function defaultOf(method: object): 'skip' | 'throw' {
  return isTriggered(method) || isLocalListener(method) ? 'skip' : 'throw';
}

/** A test may replace the leadership by a mock without terms. It only needs `isLeader()`. */
function attemptUnder(
  leadership: NodeLeadership | undefined,
  hasClient: boolean,
  work: () => unknown,
): LeaderAttempt<unknown> {
  if (leadership instanceof NodeLeadership)
    return hasClient ? leadership.serve(work) : leadership.attempt(work);
  return leads(leadership) ? { isDone: true, result: work() } : { isDone: false };
}

/** A method that was detached from its instance has none. */
function prefixOf(instance: object | undefined): string {
  return instance === undefined ? '' : `${classNameOf(instance)}.`;
}

function isAsyncFunction(method: object): boolean {
  return Object.prototype.toString.call(method) === '[object AsyncFunction]';
}

/** Nest injects a property. This setter records the leadership of the instance, and stores nothing on it. */
function injectLeadership(prototype: object): void {
  if (LEADERSHIP in prototype) return;
  Object.defineProperty(prototype, LEADERSHIP, {
    set(this: object, leadership: ClusterLeadership) {
      bindLeadership(this, leadership);
    },
  });
  Inject(ClusterLeadership)(prototype, LEADERSHIP);
  Optional()(prototype, LEADERSHIP);
}
