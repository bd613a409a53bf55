/**
 * `@LeaderOnly()`: a method that runs on the leader only (N5).
 *
 * The decorator wraps the method when the class is defined, so it applies to every caller: cron jobs, events,
 * routes, other code. Each instance belongs to the leadership of one application (N3). Nest injects it into
 * classes that it instantiates, and the explorer binds objects from factories. An instance without
 * leadership, or before the start, does not lead.
 */
import { Inject, Optional, UseGuards } from '@nestjs/common';
import { ClusterError } from '@nest-cluster/protocol';
import { traced } from '../tracing/traced.js';
import { ClusterLeadership } from './cluster-leadership.js';
import { LeaderOnlyGuard } from './leader-only.guard.js';
import { Leadership, type LeaderAttempt } from './leadership.js';
import {
  electionOf,
  leads,
  markLeaderOnly,
  originOf,
  otherwiseOf,
  refusesAnyway,
  watchedCall,
  type LeaderOnlyOptions,
  type ForwardSubscription,
} from './leader-only.rules.js';
import { notLeader } from './not-leader.js';
import { TextLogger } from '../text-logger.js';
import { handles } from '../events/handler.decorators.js';
import { flagOption } from '../options/call-options.js';
import { isStream, plainBody } from '../../planes/index.js';

const LEADERSHIP = Symbol('the leadership of the application that an instance belongs to');

const bindings = new WeakMap<object, ClusterLeadership>();

type Method = (this: object, ...args: unknown[]) => unknown;

/**
 * Runs the method on the leader only. On other nodes a call fails with `CLUSTER_NOT_LEADER`, so no work is
 * lost silently. The error is a `ClusterError` in code, such as a queue processor or a CQRS handler; a 503
 * with `{ statusCode, code: 'CLUSTER_NOT_LEADER', message, leader }` on an HTTP route, before pipes and
 * interceptors; an `RpcException` or `WsException` with `{ status, code, message, leader }`; a GraphQL error
 * with that code. Jobs and events without a waiting caller are skipped. `{ otherwise: 'skip' | 'throw' }`
 * overrides this, and `{ forward: true }` sends the call to the leader.
 *
 * Works with `@Cron`, `@Interval`, `@Timeout`, `@OnEvent` and route decorators in either order, and keeps
 * name, `this`, arguments, result and metadata. The lease is not released before the method's promise
 * settles, so a long-running method should watch `ClusterLeadership.signal`. Inside the method, also after
 * `await`, this is the signal of the current run, and `ClusterLeadership.token` is the fencing token of its
 * term.
 *
 * With a name, the method runs on the leader of the election with this name (`ClusterLeadership.election`). Each
 * name has its own leader, and signal and token are those of `election(name)`.
 */
export function LeaderOnly(options?: LeaderOnlyOptions): MethodDecorator;
/** Runs the method on the leader of the election with this name only. */
export function LeaderOnly(election: string, options?: LeaderOnlyOptions): MethodDecorator;
export function LeaderOnly(
  first: string | LeaderOnlyOptions = {},
  second: LeaderOnlyOptions = {},
): MethodDecorator {
  const [election, options] = typeof first === 'string' ? [first, second] : [undefined, first];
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
    const guarded = guard(method as Method, isAsync || forward !== undefined, forward);
    for (const name of ['name', 'length'] as const) {
      Object.defineProperty(guarded, name, { value: method[name], configurable: true });
    }
    for (const metadataKey of Reflect.getOwnMetadataKeys(method)) {
      Reflect.defineMetadata(metadataKey, Reflect.getOwnMetadata(metadataKey, method), guarded);
    }
    markLeaderOnly(guarded, options, election);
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
  bindings.set(instance, leadership);
}

function forwardOf(
  method: Method,
  { forward, timeoutMs }: LeaderOnlyOptions,
): ForwardSubscription | undefined {
  if (!flagOption('forward of @LeaderOnly()', forward, false)) return undefined;
  // Also for a call on the leader, so that a single node in development behaves like a cluster.
  const promised: Method = async function (...args) {
    const result = await method.apply(this, plainBody(args) as unknown[]);
    if (!isStream(result)) return plainBody(result);
    throw new ClusterError(
      'CLUSTER_HANDLER_INVALID',
      `${method.name}() returns a stream, which is not forwarded; use ClusterBus.stream() with LEADER`,
    );
  };
  return { type: 'forward', timeoutMs, method: promised, senders: new WeakMap() };
}

function guard(method: Method, isAsync: boolean, forward: ForwardSubscription | undefined): Method {
  let hasWarned = false;
  let origin: ReturnType<typeof originOf> | undefined;
  return function guarded(...args) {
    const leadership = electionOf(guarded, bindings.get(this));
    const what = `${classNameOf(this)}${method.name}`;
    origin ??= originOf(guarded);
    const hasClient = forward !== undefined || origin !== 'code';
    const attempt = attemptUnder(leadership, hasClient, () =>
      traced(`leader work ${what}`, {}, () =>
        watchedCall(this, guarded, () => (forward?.method ?? method).apply(this, args)),
      ),
    );
    if (attempt.isDone) return attempt.result;
    const send = forward?.senders.get(this);
    if (send) return send(args);
    const refusal = notLeader(origin, leadership, `${what}()`);
    if (otherwiseOf(guarded) === 'throw' || refusesAnyway(origin)) {
      // Callers of an asynchronous method expect its errors in the promise.
      if (!isAsync) throw refusal;
      const refused = Promise.reject(refusal);
      return leadership instanceof Leadership ? leadership.turn.spend(refused) : refused;
    }
    if (leadership === undefined && !hasWarned) {
      hasWarned = true;
      new TextLogger('ClusterLeadership').warn(`${refusal.message}. It is skipped`);
    }
    return undefined;
  };
}

/** A test may replace the leadership by a mock without terms. It only needs `isLeader()`. */
function attemptUnder(
  leadership: Leadership | undefined,
  hasClient: boolean,
  work: () => unknown,
): LeaderAttempt<unknown> {
  if (leadership instanceof Leadership) return hasClient ? leadership.serve(work) : leadership.attempt(work);
  return leads(leadership) ? { isDone: true, result: work() } : { isDone: false };
}

/** A method that was detached from its instance has none. */
function classNameOf(instance: object | undefined): string {
  return instance === undefined ? '' : `${instance.constructor.name}.`;
}

function isAsyncFunction(method: object): boolean {
  return Object.prototype.toString.call(method) === '[object AsyncFunction]';
}

/** Nest injects a property. This setter records the leadership of the instance, and stores nothing on it. */
function injectLeadership(prototype: object): void {
  if (LEADERSHIP in prototype) return;
  Object.defineProperty(prototype, LEADERSHIP, {
    set(this: object, leadership: ClusterLeadership) {
      bindings.set(this, leadership);
    },
  });
  Inject(ClusterLeadership)(prototype, LEADERSHIP);
  Optional()(prototype, LEADERSHIP);
}
