/**
 * Decides how long a joining node waits for nodes whose stores it has not merged (S7). Every quorum contains a holder of each
 * acknowledged write. The wait is longer while the unmerged voters could be such a quorum (S2).
 */
import type { Core } from '../core.js';
import { isPresent, type Peer } from './peers.js';

const HOLDER_TIMEOUTS = 6;

/** Limit of the wait for nodes that are up and may be the only holders of acknowledged writes, in milliseconds. */
export function holderWaitMs({ options }: Core): number {
  return HOLDER_TIMEOUTS * options.joinTimeoutMs;
}

/** Monotonic time until which the node waits after its first copy. */
export function waitsUntil(core: Core, copiedAt: number, isDiscovered: boolean): number {
  return core.pauses.runningSince(copiedAt) + waitMs(core, isDiscovered);
}

/** Monotonic time at which joining nodes start a store. `since`: the time from which they are enough for that. */
export function beginsAt(core: Core, since: number | undefined): number {
  return since === undefined ? Infinity : core.pauses.runningSince(since) + beginWaitMs(core);
}

function waitMs(core: Core, isDiscovered: boolean): number {
  if (lacksHolder(core)) return holderWaitMs(core);
  const isMissing = core.peers.all().some(isAwaited) || (!isDiscovered && isQuorumUnmerged(core));
  return isMissing ? core.options.joinTimeoutMs : 0;
}

/** Limited if a quorum has no store, because a majority was lost. */
function beginWaitMs(core: Core): number {
  if (!core.peers.all().some((peer) => isPresent(peer) && cannotBeMergedYet(peer))) return 0;
  if (!core.config.isCounted) return Infinity;
  return awaitsVoter(core) ? holderWaitMs(core) : core.options.joinTimeoutMs;
}

/** Whether a voter is up, and its store is not merged. */
export function awaitsVoter(core: Core): boolean {
  return core.voters(isAwaited).length > 0;
}

/** Whether a voter that is up may hold acknowledged writes that no merged node has. */
export function lacksHolder(core: Core): boolean {
  return isQuorumUnmerged(core) && awaitsVoter(core);
}

/** Whether the peer's clock is unknown. */
function cannotBeMergedYet({ relation }: Peer): boolean {
  return relation === 'unknown';
}

/** This node counts among the unmerged voters, because its previous process may have been part of a quorum. */
function isQuorumUnmerged(core: Core): boolean {
  return core.voterCount - core.voters((peer) => !cannotBeMergedYet(peer)).length >= core.acks.needed;
}

function isAwaited(peer: Peer): boolean {
  return peer.presence === 'up' && cannotBeMergedYet(peer);
}
