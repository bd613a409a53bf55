/**
 * Decorators for methods that handle cluster events. A handler receives one typed event object. It must be a
 * method of a singleton, and may have several decorators.
 */
import { Inject, Optional } from '@nestjs/common';
import { ClusterError } from '@nest-cluster/protocol';
import type { ListenedType } from './event-dispatcher.js';
import { HANDLER_INSTANCES } from '../tokens.js';
import { declareMethod, markOf } from '../../methods/methods.js';
import { flagOption, listNames, noteUnknown } from '../../options/call-options.js';
import { isRecord } from '../../support/unknown-value.js';

const HANDLES = 'nest-cluster:handles';
const BUILT = Symbol('reports an instance with handlers');

/** Events that a method handles. */
export type Subscription = HandlerKinds[keyof HandlerKinds];

/** What decorators can ask for. A feature adds its kinds, and connects them by `HandlerExplorer.register`. */
export interface HandlerKinds {
  readonly event: EventSubscription;
}

/** `pattern` filters store events by key, bus events by topic or group, and events of scheduled jobs by name. */
export interface EventSubscription {
  readonly type: ListenedType;
  readonly pattern?: string;
  readonly retry?: boolean;
}

/** Options of `@OnLeadershipAcquired()` and `@OnElectionAcquired()`. */
export interface LeaderWorkOptions {
  /**
   * If the method throws or rejects, or its Observable fails, the signal of that call aborts. While this node leads, the method is then
   * called again with a new signal, after a delay that doubles from 1 to 30 s. A call that returns is not repeated. Default true.
   */
  readonly retry?: boolean;
}

const WORK_OPTIONS = listNames<LeaderWorkOptions>({ retry: true });

/** A decorator that compiles only on methods of this type. */
export type DecoratorFor<Method> = (target: object, key: string | symbol, method: { value?: Method }) => void;

/** @internal Connects the handlers of new instances. */
export interface HandlerInstances {
  built(instance: object): void;
}

/** Handles events of one type, or every event but `handlerFailed` and `cronEnded` with `*`. */
export function OnClusterEvent(type: ListenedType): MethodDecorator {
  return handles({ type });
}

/** A job, a handler, a listener or leader work threw on this node: `HandlerFailedEvent`. Errors of this method are only logged. */
export const OnHandlerFailed = (): MethodDecorator => handles({ type: 'handlerFailed' });

/** Another node is up: `NodeUpEvent`. */
export const OnNodeUp = (): MethodDecorator => handles({ type: 'nodeUp' });

/** Another node left or failed: `NodeDownEvent`. */
export const OnNodeDown = (): MethodDecorator => handles({ type: 'nodeDown' });

/** The state changed to `green`, `yellow` or `red`: `ClusterStateChangedEvent`. */
export const OnClusterStateChanged = (): MethodDecorator => handles({ type: 'stateChanged' });

/** The leader changed, as far as this node knows: `LeaderChangedEvent`. */
export const OnLeaderChanged = (): MethodDecorator => handles({ type: 'leaderChanged' });

// The overload without options comes last, because `Parameters<>`, `call()` and generic wrappers see only the last one.

/** This node became the leader. With `{ retry: false }`, a method that fails is not called again in this term. */
export function OnLeadershipAcquired(options: LeaderWorkOptions | undefined): MethodDecorator;
/** This node became the leader: `LeadershipAcquiredEvent`. A method that fails is called again while this node leads. */
export function OnLeadershipAcquired(): MethodDecorator;
export function OnLeadershipAcquired(options?: LeaderWorkOptions, index?: number): MethodDecorator {
  // `names.map(OnLeadershipAcquired)` passes a name and its index.
  const given = index === undefined ? options : undefined;
  return handles({ type: 'leadershipAcquired', ...readWorkOptions('@OnLeadershipAcquired()', given) });
}

/** This node stopped leading: `LeadershipLostEvent`. After a shutdown or `stepDown()`, the next leader waits for the method. */
export const OnLeadershipLost = (): MethodDecorator => handles({ type: 'leadershipLost' });

/**
 * This node became the leader of an election by name. With `{ retry: false }`, a method that fails is not called again in that term.
 */
export function OnElectionAcquired(
  pattern: string | undefined,
  options: LeaderWorkOptions | undefined,
): MethodDecorator;
// The type parameter keeps `OnElectionLost` assignable to this function: the compiler ignores it when it compares overloads.
/** This node became the leader of any election by name. With `{ retry: false }`, a method that fails is not called again. */
export function OnElectionAcquired<Options extends LeaderWorkOptions | undefined>(
  options: Options,
): MethodDecorator;
/**
 * This node became the leader of an election by name: `ElectionAcquiredEvent`. `*` in the pattern matches any characters. Default:
 * every election. A name without `*` also makes this node a candidate, and so does a pattern for the elections that `openElection()` has
 * opened. The calls for different elections run at the same time, and one
 * that fails is repeated.
 */
export function OnElectionAcquired(pattern?: string): MethodDecorator;
export function OnElectionAcquired(
  first?: string | LeaderWorkOptions,
  second?: LeaderWorkOptions | number,
): MethodDecorator {
  const [pattern, options] = isWorkOptions(first) ? [undefined, first] : [first, second];
  // `names.map(OnElectionAcquired)` passes an index.
  const given = typeof options === 'number' ? undefined : options;
  return handles({ type: 'electionAcquired', pattern, ...readWorkOptions('@OnElectionAcquired()', given) });
}

/** This node stopped leading an election by name: `ElectionLostEvent`. Pattern as for `@OnElectionAcquired`. */
export const OnElectionLost = (pattern?: string): MethodDecorator =>
  handles({ type: 'electionLost', pattern });

/** There was a partition: `PartitionDetectedEvent`. */
export const OnPartitionDetected = (): MethodDecorator => handles({ type: 'partitionDetected' });

/** The stores of the sides are merged: `PartitionHealedEvent`. */
export const OnPartitionHealed = (): MethodDecorator => handles({ type: 'partitionHealed' });

/** Conditional writes, locks or job records are lost, or may be: `DecisionsLostEvent`. */
export const OnDecisionsLost = (): MethodDecorator => handles({ type: 'decisionsLost' });

/**
 * An entry was written: `StoreWrittenEvent`. `*` in the pattern matches any characters. Default: every key.
 */
export const OnStoreWritten = (pattern?: string): MethodDecorator =>
  handles({ type: 'storeWritten', pattern });

/** An entry was deleted or has expired: `StoreDeletedEvent`. Pattern as for `@OnStoreWritten`. */
export const OnStoreDeleted = (pattern?: string): MethodDecorator =>
  handles({ type: 'storeDeleted', pattern });

/** Replication with a node started: `StoreConnectedEvent`. */
export const OnStoreConnected = (): MethodDecorator => handles({ type: 'storeConnected' });

/** Replication with a node stopped: `StoreDisconnectedEvent`. */
export const OnStoreDisconnected = (): MethodDecorator => handles({ type: 'storeDisconnected' });

/** This node has the store: `StoreReadyEvent`. */
export const OnStoreReady = (): MethodDecorator => handles({ type: 'storeReady' });

/** Events that this method handles according to its decorators. */
export function subscriptionsOf(method: object): readonly Subscription[] {
  const found = markOf(method, HANDLES);
  return isSubscriptions(found) ? found : [];
}

/** @internal */
export function handles(subscription: Subscription): MethodDecorator {
  return (target, key, descriptor) => {
    // A decorated property has no descriptor.
    const method: unknown = descriptor?.value;
    if (typeof target === 'function' || typeof method !== 'function') {
      const owner = typeof target === 'function' ? target : target.constructor;
      throw new ClusterError(
        'CLUSTER_HANDLER_INVALID',
        `${owner.name}.${String(key)} handles cluster events (${subscription.type}), but is not a method of an instance`,
      );
    }
    if (isGenerator(method))
      throw new ClusterError(
        'CLUSTER_HANDLER_INVALID',
        `${target.constructor.name}.${String(key)} is a generator, so its code would not run; make it an async method`,
      );
    const { marks } = declareMethod(target, key, method);
    marks.set(HANDLES, [...subscriptionsOf(method), subscription]);
    reportInstances(target);
  };
}

/**
 * Nest injects a property into every instance that it creates, even after the start. This setter uses that to
 * report the instance, and stores nothing on it.
 */
function reportInstances(prototype: object): void {
  if (BUILT in prototype) return;
  Object.defineProperty(prototype, BUILT, {
    set(this: object, instances: HandlerInstances | undefined) {
      // An automatic mock may have no methods.
      if (typeof instances?.built === 'function') instances.built(this);
    },
  });
  Inject(HANDLER_INSTANCES)(prototype, BUILT);
  Optional()(prototype, BUILT);
}

/** A regular expression is a wrong pattern, and must not select every election. */
function isWorkOptions(value: unknown): value is LeaderWorkOptions {
  return isRecord(value) && !(value instanceof RegExp);
}

function readWorkOptions(decorator: string, options: LeaderWorkOptions | undefined): LeaderWorkOptions {
  noteUnknown(decorator, options, WORK_OPTIONS);
  return flagOption(`retry of ${decorator}`, options?.retry, true) ? {} : { retry: false };
}

function isGenerator(method: object): boolean {
  return Object.prototype.toString.call(method).endsWith('GeneratorFunction]');
}

function isSubscriptions(value: unknown): value is readonly Subscription[] {
  return Array.isArray(value);
}
