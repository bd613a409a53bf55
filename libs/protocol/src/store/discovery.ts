/**
 * Decides when discovery is complete. Nodes that are not up by then count as absent (S7). Discovery is complete immediately
 * if all voters are up and vote. Otherwise it is complete some time after its first answer. The wait is longer without a quorum, because a network partition is then more
 * likely than a new cluster. With a configured number of nodes, completed discovery alone does not start a store. It only ends
 * the wait for unreachable members.
 */
import type { ClusterState, Guarantee, Member, Voting } from '../event.js';
import { isUp, type Incarnation } from '../node.js';

/** New nodes may find each other before they find the old ones. */
const CONTACT_MS = 500;
const WITH_OTHERS_MS = 1_500;
const ALONE_MS = 5_000;

/** The cluster as this node sees it now. */
export interface ClusterSnapshot {
  /** Whether enough nodes are up. */
  readonly state: ClusterState;
  /** `best-effort` if the number of nodes is not configured. */
  readonly guarantee: Guarantee;
  /** This node included. */
  readonly members: readonly Member[];
  /** Shows whether this node still looks for a running cluster (V4). */
  readonly voting?: Voting | undefined;
}

/**
 * `answeredMs`: milliseconds since discovery answered, negative before. `knows`: whether the store knows that this node is up.
 * Before that, the store would consider its own node to be alone.
 */
export function isDiscoveryComplete(
  { state, guarantee, members, voting }: ClusterSnapshot,
  answeredMs: number,
  knows: (incarnation: Incarnation) => boolean,
): boolean {
  if (voting?.awaited !== undefined) return false;
  const present = members.filter(isUp);
  // A rejected node sees no node up, not even itself.
  if (present.length === 0 || !present.every(({ node }) => knows(node.incarnation))) return false;
  const isCounted = guarantee !== 'best-effort';
  // New voters abstain until they had time to find the others. With a leadership provider, no node votes.
  if (isCounted && state === 'green') return guarantee === 'quorum' || answeredMs >= CONTACT_MS;
  return answeredMs >= (isCounted && state === 'red' ? ALONE_MS : WITH_OTHERS_MS);
}
