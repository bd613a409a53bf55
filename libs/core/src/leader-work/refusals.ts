/** Refuses the leader-only methods whose calls would be lost in silence (L14). */
import { ClusterError } from '@nest-cluster/protocol';
import { subscriptionsOf, type Subscription } from '../node/events/handler.decorators.js';
import {
  electionNameOf,
  hasSubscription,
  isLeaderOnly,
  otherwiseOf,
} from '../leadership/leader-only.rules.js';
import { classNameOf, methodsOf, prototypeOf } from '../methods/methods.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { isLocalListener } from '../host/handler-metadata.js';

const SHUTDOWN_HOOKS: readonly PropertyKey[] = [
  'onModuleDestroy',
  'beforeApplicationShutdown',
  'onApplicationShutdown',
];
const SKIP = "pass { otherwise: 'skip' } to @LeaderOnly()";

/** Only one node gets each of these events, so the leader cannot stand in for it. */
export function isOwnEvent(type: string): boolean {
  return /^(handlerFailed|cron[A-Z].*|(leadership|election)(Acquired|Lost))$/.test(type);
}

/** Throws `CLUSTER_HANDLER_INVALID` with all such methods. */
export function refuseSilentMethods(instances: Iterable<object>, { waitForQuorum }: ResolvedOptions): void {
  const problems = new Set<string>();
  for (const instance of instances)
    for (const [name, method] of methodsOf(prototypeOf(instance))) {
      const problem = isLeaderOnly(method) && findProblem(name, method, waitForQuorum === 'leader');
      if (problem) problems.add(`${classNameOf(instance)}.${String(name)}() ${problem}`);
    }
  if (problems.size > 0) throw new ClusterError('CLUSTER_HANDLER_INVALID', [...problems].join('. '));
}

function findProblem(name: PropertyKey, method: object, awaitsLeader: boolean): string | undefined {
  if (name === 'onModuleInit' || (name === 'onApplicationBootstrap' && !awaitsLeader))
    return 'has @LeaderOnly(), but no node may lead yet when Nest calls it. Move the work to a method with @OnLeadershipAcquired(), which runs on each new leader';
  if (SHUTDOWN_HOOKS.includes(name))
    return 'has @LeaderOnly(), but its node no longer leads when Nest calls it. Move the work to a method with @OnLeadershipLost()';
  if (otherwiseOf(method) !== undefined) return undefined;
  if (isLocalListener(method) && !hasSubscription(method, 'forward'))
    return `has @OnEvent() and @LeaderOnly(), so the events of the other nodes would be lost. If one node emits each event, pass { forward: true } to @LeaderOnly(). If every node emits it, pass { otherwise: 'skip' }`;
  if (hasSubscription(method, 'message'))
    return `has @OnClusterMessage() and @LeaderOnly(), so a message that is published between two leaders would be lost. ${adviseRequest(method)}. If messages may be lost, pass { otherwise: 'skip' }`;
  const own = subscriptionsOf(method).find((each) => isOwnEvent(each.type) && !beginsOwnTerm(each, method));
  if (own?.type.endsWith('Lost'))
    return 'has @LeaderOnly(), but its node no longer leads when it gets that event. Remove @LeaderOnly()';
  return (
    own &&
    `has @LeaderOnly(), but only one node gets each ${own.type} event, and that node may not lead. Remove @LeaderOnly(), or ${SKIP} to drop those events`
  );
}

/** `LEADER` names the leader of the cluster, which need not lead an election by name. */
function adviseRequest(method: object): string {
  return electionNameOf(method) === undefined
    ? "Send it with request(LEADER), which waits for a leader, and pass { otherwise: 'throw' } to @LeaderOnly()"
    : "Pass { forward: true } to @LeaderOnly(), remove @OnClusterMessage(), and call the method instead. With { otherwise: 'throw' }, request(LEADER) would fail whenever another node leads that election";
}

function beginsOwnTerm(subscription: Subscription, method: object): boolean {
  const election = electionNameOf(method);
  if (subscription.type === 'leadershipAcquired') return election === undefined;
  return (
    subscription.type === 'electionAcquired' && election !== undefined && subscription.pattern === election
  );
}
