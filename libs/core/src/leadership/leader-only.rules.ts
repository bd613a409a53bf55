/**
 * Decides how `@LeaderOnly()` treats a call on a node that does not lead, depending on the method's other
 * decorators (N5).
 */
import { ClusterError } from '@nest-cluster/protocol';
import { isObject } from '../support/unknown-value.js';
import { unwrapLeadership, type ClusterLeadership } from './cluster-leadership.js';
import type { MainLeadership } from './main-leadership.js';
import { followLeadership } from './deputy-leadership.js';
import { NodeLeadership } from './node-leadership.js';
import { subscriptionsOf } from '../node/events/handler.decorators.js';
import { choiceOption, noteUnknown } from '../options/call-options.js';
import { markOf, type Declaration } from '../methods/methods.js';
import { currentOrigin, isSharedEvent } from '../methods/call-origin.js';
import type { InstanceMap } from '../methods/instance-map.js';
import type { Duration, WithDurations } from '../support/duration-options.js';
import { isNestTimer } from '../host/handler-metadata.js';

/** Options of `@LeaderOnly()`. */
export interface LeaderOnlyOptions {
  /**
   * Result of a call on a node that does not lead. `throw`: fails with `CLUSTER_NOT_LEADER`, in the form of
   * the transport: a `ClusterError`, an HTTP 503, a GraphQL error, an `RpcException` or a `WsException`.
   * `skip`: returns `undefined`. Routes and GraphQL fields always fail.
   *
   * Default: the leader runs a call of a timer's method, and any other call throws. `@OnEvent()` and `@OnClusterMessage()` have no
   * default.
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

/** The leadership of the cluster, or the mock of a test. */
export type Elected = NodeLeadership &
  Partial<Pick<MainLeadership, 'declared' | 'findCurrent' | 'deputation'>>;

/** Returns the name of the election for the arguments of a call. */
export type ElectionNamer = (...args: never[]) => string;

/** The two ways of a forwarded call. They give the same answer. */
export interface Forwarder {
  runHere(args: readonly unknown[], election: NodeLeadership): Promise<unknown>;
  sendToLeader(args: readonly unknown[], election: NodeLeadership): Promise<unknown>;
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

declare module '../node/events/handler.decorators.js' {
  interface HandlerKinds {
    readonly forward: ForwardSubscription;
  }
}

const LEADER_ONLY = 'nest-cluster:leader-only';

const ELECTION = 'nest-cluster:election';

/** Without an election, the method belongs to the leader of the cluster. */
export function markLeaderOnly(
  { marks }: Declaration,
  options: WithDurations<LeaderOnlyOptions>,
  election?: string | ElectionNamer,
): void {
  if (typeof election === 'string' && election.includes('*'))
    throw new ClusterError(
      'CLUSTER_HANDLER_INVALID',
      `@LeaderOnly('${election}') has a pattern, but needs the name of one election. Pass a function that returns it for the arguments of a call, and { forward: true }`,
    );
  if (typeof election === 'function' && options.forward !== true)
    throw new ClusterError(
      'CLUSTER_HANDLER_INVALID',
      '@LeaderOnly() with a function runs each call at its owner, so it needs { forward: true }',
    );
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

/** Undefined unless each call of the method names its own election. */
export function namerOf(method: object): ((...args: unknown[]) => unknown) | undefined {
  const namer = markOf(method, ELECTION);
  return typeof namer === 'function' ? (namer as (...args: unknown[]) => unknown) : undefined;
}

/** The election whose leader runs this method. A mock of the leadership may have no elections. */
export function electionOf(method: object, leadership: Elected | undefined): NodeLeadership | undefined {
  const name = electionNameOf(method);
  if (name === undefined || leadership === undefined) return leadership;
  const offered = findOffered(leadership);
  if (typeof offered.election !== 'function') return leadership;
  leadership.declared?.add?.(name);
  return unwrapLeadership(offered.election(name)) ?? leadership;
}

/** Like `electionOf`, but the term of a deputy while the leader lacks the method (L24). */
export function findLead(
  method: object,
  leadership: Elected | undefined,
  label: string,
): NodeLeadership | undefined {
  const election = electionOf(method, leadership);
  return (election === leadership ? findDeputy(leadership, label) : undefined) ?? election;
}

/** The term of the deputy whose work calls a method of the leader (L24). The leader runs the calls of a timer's method itself. */
export function findCallingDeputy(
  method: object,
  leadership: Elected | undefined,
  label: string,
): NodeLeadership | undefined {
  const caller = leadership instanceof NodeLeadership ? leadership.deputation?.findCaller(label) : undefined;
  if (caller === undefined || electionNameOf(method) !== undefined) return undefined;
  return isNestTimer(method) || isCalledOnEveryNode(method) ? undefined : caller;
}

/** The leader has a shared event or a decorated timer too, and makes this call itself. The decorators of a listener may have either order. */
function isCalledOnEveryNode(method: object): boolean {
  if (hasSubscription(method, 'everyNode') && isSharedEvent()) return true;
  const origin = currentOrigin();
  if (origin === undefined || origin.within !== undefined) return false;
  return origin.kind === 'decorated' || (origin.kind === 'listener' && origin.type === 'everyNode');
}

/** `findLead` for a holder that keeps the result. */
export function followLead(method: object, leadership: Elected, label: string): NodeLeadership {
  const election = electionOf(method, leadership) ?? leadership;
  if (election !== leadership || !isLeaderOnly(method)) return election;
  return followLeadership(leadership, () => findDeputy(leadership, label) ?? leadership);
}

/** An automatic mock has anything under any name. */
function findDeputy(leadership: Elected | undefined, label: string): NodeLeadership | undefined {
  return leadership instanceof NodeLeadership ? leadership.deputation?.find(label) : undefined;
}

/** True for methods with `@LeaderOnly()`. */
export function isLeaderOnly(method: object): boolean {
  return markOf(method, LEADER_ONLY) !== undefined;
}

/** The option `otherwise`, if the application has given it. */
export function otherwiseOf(method: object): LeaderOnlyOptions['otherwise'] {
  const options = markOf(method, LEADER_ONLY);
  const asked: unknown = isObject(options) ? Reflect.get(options, 'otherwise') : undefined;
  return asked === 'skip' || asked === 'throw' ? asked : undefined;
}

export function hasSubscription(method: object, kind: string): boolean {
  return subscriptionsOf(method).some(({ type }) => type === kind);
}

/** True for a job, a handler of schedules or of a new term, and a leader-only method. */
export function needsLeader(method: object): boolean {
  return (
    isLeaderOnly(method) ||
    ['cron', 'leadershipAcquired', 'electionAcquired'].some((kind) => hasSubscription(method, kind))
  );
}

/** True if a timer or an event of the cluster calls the method, so that no caller waits for it. A message may be a request. */
export function isTriggered(method: object): boolean {
  return (
    isNestTimer(method) ||
    subscriptionsOf(method).some(({ type }) => type !== 'message' && type !== 'forward')
  );
}

/** True while a leader-only method of this election would run. */
export function mayWork(election: NodeLeadership): boolean {
  return (election.isLeading ?? election.isLeader()) && !election.isSuspended;
}

/** On these transports an empty response would look like success. */
export function refusesAnyway(transport: string): boolean {
  return transport === 'http' || transport === 'graphql';
}

/** Also accepts a mock of the leadership. An automatic one gives no answer, and must not keep a unit test from its method. */
export function leads(leadership: Pick<NodeLeadership, 'isLeader'> | undefined): boolean {
  return leadership !== undefined && findOffered(leadership).isLeader?.() !== false;
}

/** A test may have replaced a method of what the application has. */
function findOffered(leadership: object): Partial<ClusterLeadership> {
  return (leadership instanceof NodeLeadership && leadership.offered) || leadership;
}
