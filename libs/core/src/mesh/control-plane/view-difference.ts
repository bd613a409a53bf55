/**
 * Events that lead from one view to another. Used when the events themselves were lost: after a long block of
 * the main thread, a replaced control loop, or a rejoin. M1 still holds: a node that left and returned unseen as
 * the same incarnation causes no event; one that returned as a new incarnation causes both.
 */
import {
  isUp,
  type DownReason,
  type Incarnation,
  type Member,
  type NodeEvent,
  type Voting,
} from '@nest-cluster/protocol';
import type { ClusterView } from '../../backend/control-plane.js';

/** `reason` applies to members that are missing in the later view. */
export function eventsBetween(before: ClusterView, after: ClusterView, reason: DownReason): NodeEvent[] {
  const was = others(before);
  const is = others(after);
  const events: NodeEvent[] = [];
  for (const [incarnation, { node, status }] of was) {
    const now = is.get(incarnation);
    if (isUp({ status }) && !(now && isUp(now))) {
      events.push({ type: 'nodeDown', node, reason: now ? reasonOf(now) : reason });
    }
  }
  for (const [incarnation, member] of is) {
    if (!isUp(member)) continue;
    const then = was.get(incarnation);
    if (!then || !isUp(then)) events.push({ type: 'nodeUp', node: member.node });
    if (then ? differs(then, member) : member.status !== 'up') events.push({ type: 'nodeChanged', member });
  }
  if (before.state !== after.state) {
    events.push({ type: 'stateChanged', state: after.state, previous: before.state });
  }
  if (before.leader?.token !== after.leader?.token)
    events.push({ type: 'leaderChanged', leader: after.leader });
  return events;
}

/** The view of a node without any link. */
export function isolated(view: ClusterView, status: 'left' | 'down'): ClusterView {
  const self = view.members.filter(({ node }) => isSelf(view, node.incarnation));
  const members = self.map((member) => ({ ...member, status }));
  return { ...view, state: 'red', leader: null, members, abstainingVoters: [], voting: undefined };
}

/** Compares the member lists by identity, because every change replaces the list. */
export function isSameView(a: ClusterView, b: ClusterView): boolean {
  return (
    a.self === b.self &&
    a.members === b.members &&
    a.abstainingVoters === b.abstainingVoters &&
    a.state === b.state &&
    isSameVoting(a.voting, b.voting) &&
    a.expected === b.expected &&
    a.quorum === b.quorum &&
    a.guarantee === b.guarantee &&
    a.leader?.token === b.leader?.token &&
    a.leader?.node.incarnation === b.leader?.node.incarnation
  );
}

function isSameVoting(a: Voting | undefined, b: Voting | undefined): boolean {
  return (
    a?.list === b?.list &&
    a?.kept === b?.kept &&
    a?.votersUp === b?.votersUp &&
    a?.tokenMax === b?.tokenMax &&
    a?.recoveries === b?.recoveries &&
    a?.mayBeCutOff === b?.mayBeCutOff &&
    a?.rejecting?.join() === b?.rejecting?.join() &&
    a?.missing.join() === b?.missing.join() &&
    a?.awaited?.join() === b?.awaited?.join()
  );
}

function others(view: ClusterView): Map<Incarnation, Member> {
  const members = new Map<Incarnation, Member>();
  for (const member of view.members) {
    if (!isSelf(view, member.node.incarnation)) members.set(member.node.incarnation, member);
  }
  return members;
}

function isSelf(view: ClusterView, incarnation: Incarnation): boolean {
  return view.self.incarnation === incarnation;
}

function reasonOf({ status }: Member): DownReason {
  return status === 'left' ? 'left' : 'failed';
}

function differs(before: Member, after: Member): boolean {
  return before.status !== after.status || before.seen !== after.seen;
}
