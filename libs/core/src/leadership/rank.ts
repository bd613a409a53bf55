/** The order in which the candidates run for a lease in another system (L7). */
import { bySeniority, isObserver, type NodeInfo } from '@nest-cluster/protocol';
import type { RunningNode } from '../node/node-part.js';
import type { WorkHold } from './work-hold.js';
import { BEHIND_ALL } from '../backend/priority.js';

/** The other healthy members that may lead, and that do not shut down. */
export function otherCandidates({ plane, data }: RunningNode): readonly NodeInfo[] {
  if (!data.isMember) return [];
  const { members, self } = plane.view();
  return members
    .filter(({ node, status }) => status === 'up' && node.incarnation !== self.incarnation)
    .map(({ node }) => node)
    .filter((node) => !isObserver(node) && node.priority !== BEHIND_ALL && !data.bus.isLeaving(node));
}

export function isStopping({ plane, data }: RunningNode, incarnation: string): boolean {
  if (!data.isMember) return false;
  const member = plane.view().members.find(({ node }) => node.incarnation === incarnation);
  return member !== undefined && (member.status === 'left' || data.bus.isLeaving(member.node));
}

/**
 * The number of turns that this node leaves to others. After a handover the youngest node goes first, because a deploy stops it last.
 * After a crash the oldest does, and all others share the second turn, because the older nodes may have crashed too.
 */
export function rankOf(
  running: RunningNode,
  hold: WorkHold,
  isOpen: boolean,
  but?: string,
  isHandover = false,
): number {
  const { self, voting } = running.plane.view();
  const merits = (node: NodeInfo, isStarted: boolean): readonly number[] => [
    // A node that holds its work leaves its turn unused (R9).
    Number(isStarted && !hold.holdsWork(node.incarnation)),
    Number(isStarted),
    node.priority,
    // A node without a seat may not reach the voters (V7).
    Number(voting?.list?.voters.some(({ incarnation }) => incarnation === node.incarnation) ?? true),
  ];
  const own = merits(self, isOpen && running.store.isReady);
  let [better, older, younger] = [0, 0, 0];
  for (const node of otherCandidates(running).filter(({ incarnation }) => incarnation !== but)) {
    const theirs = merits(node, !running.data.bus.isStarting(node));
    const lead = theirs.map((merit, index) => merit - (own[index] ?? 0)).find((gap) => gap !== 0);
    if (lead !== undefined) better += Number(lead > 0);
    else if (bySeniority(node, self) < 0) older++;
    else younger++;
  }
  return better + (isHandover ? younger : Math.min(older, 1));
}
