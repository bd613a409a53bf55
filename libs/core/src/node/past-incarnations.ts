/** M8: one incarnation represents each name: the current one, or the last. Earlier ones are past nodes. */
import { isObserver, isUp, type Member, type NodeName } from '@nest-cluster/protocol';

/** Up and not an observer (N8). */
export function isCounted(member: Member): boolean {
  return isUp(member) && !isObserver(member.node);
}

export interface Incarnations {
  /** One member per name, sorted by name. */
  readonly latest: readonly Member[];
  /** Sorted by name and start. */
  readonly past: readonly Member[];
}

/** Expects members sorted by name, and those with the same name by start. */
export function incarnationsOf(members: readonly Member[]): Incarnations {
  const latest = new Map<NodeName, Member>();
  for (const member of members) {
    const earlier = latest.get(member.node.name);
    // A clock that was set back makes an old incarnation look newer.
    if (earlier === undefined || isUp(member) || !isUp(earlier)) latest.set(member.node.name, member);
  }
  const past = members.filter((member) => latest.get(member.node.name) !== member);
  return { latest: [...latest.values()], past };
}
