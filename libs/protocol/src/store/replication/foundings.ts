/**
 * Keeps the directory of another cluster with the same name out of this one (R4). A merge would bring back its keys and schedules for
 * good. Two running clusters still merge (V5). A clock is the first frame on a link, so the registers have exchanged no state yet.
 *
 *   this node                    a ready peer of another store   a joining peer of a later one   of an earlier one
 *   is ready, or has met such    accept                          ignore                          ignore
 *   has its store from a disk    refuse                          refuse                          ignore
 *   is still blank               change                          change                          ignore
 */
import type { Core } from '../core.js';
import type { Epoch } from '../message.js';
import { isLinked } from './peers.js';

/** Age from which a cluster is more than empty nodes that started before those with the data, in milliseconds. */
const ESTABLISHED_MS = 600_000;

/** `refuse`: this node must leave. `change`: it joins the store of the peer. `ignore`: the peer does one of these. */
export type Verdict = 'accept' | 'ignore' | 'refuse' | 'change';

export function verdictOn(theirs: Epoch, isReady: boolean, core: Core): Verdict {
  const own = core.epoch;
  if (theirs.oldest === 0 || own.oldest === 0) return 'accept';
  const [earlier, later] = own.oldest < theirs.oldest ? [own, theirs] : [theirs, own];
  // Stores that have met share a beginning, whatever the wall clocks said.
  if (later.oldest <= earlier.youngest || core.now.wall - later.oldest < ESTABLISHED_MS) return 'accept';
  const runs =
    core.hasStore || core.peers.all().some((peer) => isLinked(peer) && peer.report.phase === 'ready');
  if (!isReady && (runs || own === later)) return 'ignore';
  if (runs) return 'accept';
  if (core.isEpochLoaded) return 'refuse';
  return core.state.isBlank ? 'change' : 'accept';
}
