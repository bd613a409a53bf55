/**
 * Decides how `@LeaderOnly()` treats a call on a node that does not lead, depending on the method's other
 * decorators (N5).
 */
import { isObject } from '../../ports/unknown-value.js';
import type { ClusterLeadership } from './cluster-leadership.js';
import type { Leadership } from './leadership.js';
import { subscriptionsOf } from '../events/handler.decorators.js';
import { choiceOption, noteUnknown } from '../options/call-options.js';
import { declarationOf, markOf, metadataOf, type Declaration } from '../methods.js';
import { InstanceMap } from '../instance-map.js';
import type { Duration, WithDurations } from '../../ports/duration-options.js';

/** Options of `@LeaderOnly()`. */
export interface LeaderOnlyOptions {
  /**
   * Result of a call on a node that does not lead. `throw`: fails with `CLUSTER_NOT_LEADER`, in the form of
   * the transport: a `ClusterError`, an HTTP 503, a GraphQL error, an `RpcException` or a `WsException`.
   * `skip`: returns `undefined`. Routes and GraphQL fields always fail.
   *
   * Default: `skip` for `@Cron`, `@Interval`, `@Timeout`, `@OnEvent` and handlers of cluster events, because
   * no caller waits for their result; `throw` for everything else.
   */
  readonly otherwise?: 'skip' | 'throw';
  /**
   * On a node that does not lead, sends the arguments to the leader, and returns a promise of its result or error. The call
   * waits during a handover, and runs at most once. Arguments and result travel as plain data. Default false.
   */
  readonly forward?: boolean;
  /** Timeout of a forwarded call, including the wait for a leader, in milliseconds. Default 30,000. */
  readonly timeoutMs?: number;
  /** Error classes that a forwarded call keeps, besides those of Nest and those that a `@Catch()` filter names. Default: none. */
  readonly errors?: readonly (abstract new (...args: never[]) => Error)[];
}

/** The two ways of a forwarded call. They give the same answer. */
export interface Forwarder {
  runHere(args: readonly unknown[]): Promise<unknown>;
  sendToLeader(args: readonly unknown[]): Promise<unknown>;
}

/** A method whose calls are sent to the leader. */
export interface ForwardSubscription {
  readonly type: 'forward';
  readonly timeoutMs: Duration | undefined;
  /** The method below `@LeaderOnly()`. The decorators above it have run at the caller. */
  readonly method: (this: object, ...args: unknown[]) => unknown;
  readonly errors: NonNullable<LeaderOnlyOptions['errors']>;
  /** By instance. Each belongs to one application. */
  readonly forwarders: InstanceMap<Forwarder>;
}

declare module '../events/handler.decorators.js' {
  interface HandlerKinds {
    readonly forward: ForwardSubscription;
  }
}

const LEADER_ONLY = 'nest-cluster:leader-only';

/** Metadata of `@Cron`, `@Interval` and `@Timeout`, and of `@OnEvent`. */
const WITHOUT_CALLER = ['SCHEDULER_TYPE', 'EVENT_LISTENER_METADATA'];

/** Value of `microservices:handler_type` for `@MessagePattern`. `@EventPattern` has another one. */
const MESSAGE_HANDLER = 1;

const ELECTION = 'nest-cluster:election';

/** Without an election, the method belongs to the leader of the cluster. */
export function markLeaderOnly(
  { marks }: Declaration,
  options: WithDurations<LeaderOnlyOptions>,
  election?: string,
): void {
  noteUnknown('@LeaderOnly()', options, [
    'otherwise',
    'forward',
    ...(options.forward === undefined ? [] : ['timeoutMs', 'errors']),
  ]);
  const otherwise = choiceOption('otherwise of @LeaderOnly()', options.otherwise, ['throw', 'skip']);
  marks.set(LEADER_ONLY, { otherwise });
  if (election !== undefined) marks.set(ELECTION, election);
}

/** Undefined if the method belongs to the leader of the cluster. */
export function electionNameOf(method: object): string | undefined {
  const name = markOf(method, ELECTION);
  return typeof name === 'string' ? name : undefined;
}

/** The election whose leader runs this method. A mock of the leadership may have no elections. */
export function electionOf(
  method: object,
  leadership: (Leadership & Pick<ClusterLeadership, 'election'>) | undefined,
): Leadership | undefined {
  const name = electionNameOf(method);
  if (name === undefined || typeof leadership?.election !== 'function') return leadership;
  return leadership.election(name) ?? leadership;
}

/** True for methods with `@LeaderOnly()`. */
export function isLeaderOnly(method: object): boolean {
  return markOf(method, LEADER_ONLY) !== undefined;
}

/** The given option, or the default for the method. Includes decorators above `@LeaderOnly()`. */
export function otherwiseOf(method: object): 'skip' | 'throw' {
  const options = markOf(method, LEADER_ONLY);
  const asked: unknown = isObject(options) ? Reflect.get(options, 'otherwise') : undefined;
  if (asked === 'skip' || asked === 'throw') return asked;
  const isUnattended =
    WITHOUT_CALLER.some((key) => metadataOf(method, key) !== undefined) ||
    // A message may be a request with a waiting caller.
    subscriptionsOf(method).some(({ type }) => type !== 'message' && type !== 'forward');
  return isUnattended ? 'skip' : 'throw';
}

/** True for a leader-only handler that other nodes skip, although the application has not asked for that. */
export function isSkippedByDefault(method: object): boolean {
  const options = markOf(method, LEADER_ONLY);
  if (!isObject(options) || Reflect.get(options, 'otherwise') !== undefined) return false;
  return subscriptionsOf(method).every(({ type }) => type !== 'forward');
}

/** True while a leader-only method of this election would run. */
export function mayWork(election: Leadership): boolean {
  return election.isLeader() && !election.isSuspended;
}

/** True for a method that only the leader of the cluster runs, and that other nodes skip without an error. */
export function isSkippedUnlessLeader(method: object): boolean {
  return isLeaderOnly(method) && markOf(method, ELECTION) === undefined && otherwiseOf(method) === 'skip';
}

/** On these transports an empty response would look like success. */
export function refusesAnyway(transport: string): boolean {
  return transport === 'http' || transport === 'graphql';
}

/** The transport by which Nest calls this method, or `event` or `code`. */
export function originOf(method: object): 'http' | 'graphql' | 'rpc' | 'ws' | 'event' | 'code' {
  const has = (key: string) => metadataOf(method, key) !== undefined;
  if (has('path') && has('method')) return 'http';
  if (has('graphql:resolver_type')) return 'graphql';
  if (has('websockets:message_mapping')) return 'ws';
  if (!has('microservices:handler_type')) return 'code';
  return metadataOf(method, 'microservices:handler_type') === MESSAGE_HANDLER ? 'rpc' : 'event';
}

/** Also accepts a mock of the leadership. An automatic one gives no answer, and must not keep a unit test from its method. */
export function leads(leadership: Pick<Leadership, 'isLeader'> | undefined): boolean {
  return leadership !== undefined && leadership.isLeader?.() !== false;
}

/** Makes the call, and returns or throws what it does. */
type CallWatcher = (call: () => unknown) => unknown;

const watchers = new InstanceMap<Map<Declaration | undefined, CallWatcher>>();

/** The watcher gets each call of this method that runs on this node. */
export function watchCalls(instance: object, method: object, watcher: CallWatcher): void {
  watchers.set(instance, new Map(watchers.get(instance)).set(declarationOf(method), watcher));
}

export function watchedCall(instance: object, method: object, call: () => unknown): unknown {
  const watcher = watchers.get(instance)?.get(declarationOf(method));
  return watcher ? watcher(call) : call();
}
