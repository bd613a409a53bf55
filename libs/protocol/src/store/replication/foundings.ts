/**
 * Keeps the directory of another cluster with the same name out of this one (R4). A merge would bring back its keys and schedules for
 * good. Two running clusters still merge (V5). A clock is the first frame on a link, so the registers have exchanged no state yet.
 *
 *   this node                       the peer is ready   it joins, and its store was in use later   or earlier
 *   is ready, or has a ready peer   accept              stay                                       stay
 *   otherwise                       yield               yield                                      stay
 */
import { isObserver } from '../../node.js';
import type { Core } from '../core.js';
import type { Epoch } from '../message.js';
import type { ClockMessage } from './clock-exchange.js';
import { isLinked, type Peer } from './peers.js';

/** Age from which a cluster is more than empty nodes that started before those with the data, in milliseconds. */
const ESTABLISHED_MS = 600_000;

/** Returns false for a clock of another cluster, and reports which of the two nodes must go. */
export function admits(core: Core, { node }: Peer, { epoch: theirs, phase, disk }: ClockMessage): boolean {
  const own = core.epoch;
  if (theirs === undefined || !areForeign(own, theirs, core.now.wall)) return true;
  // An observer has no disk, but may have copied one.
  if (!core.disk && !disk && !isObserver(node) && !isObserver(core.config.self)) return true;
  const runs =
    core.hasStore || core.peers.all().some((peer) => isLinked(peer) && peer.report.phase === 'ready');
  if (runs && phase !== 'joining') return true;
  const stays =
    runs || (phase === 'joining' && (own.readyAt - theirs.readyAt || own.oldest - theirs.oldest) > 0);
  if (stays && (disk?.loaded ?? 'nothing') === 'nothing') return false;
  const outcome = stays ? 'peerRefused' : core.loaded === 'nothing' ? 'wrongCopy' : 'refused';
  core.effects.push({ type: 'otherCluster', outcome, node, own: own.oldest, theirs: theirs.oldest });
  return false;
}

function areForeign(one: Epoch, other: Epoch, wall: number): boolean {
  const [earlier, later] = one.oldest < other.oldest ? [one, other] : [other, one];
  // Stores that have met share a beginning, whatever the wall clocks said.
  if (earlier.oldest === 0 || later.oldest <= earlier.youngest) return false;
  return Math.abs(wall - later.oldest) >= ESTABLISHED_MS;
}
