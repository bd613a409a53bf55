/**
 * Detects stores that differ for several seconds: this replica lacks writes that a peer knew, or a peer lacks writes of this node.
 * This happens if repairs fail, or are slower than the writes. The cluster is not green meanwhile (M7). A peer behind a slow link may
 * not know that it is late, because the clocks of the others wait in the same queue.
 */
import type { Core } from '../core.js';
import { counterIn, type VersionVector } from '../state/version-vector.js';
import { isTogether, type Peer } from './peers.js';

/** Maximum age of a write that this replica or a peer lacks, in milliseconds. */
export const LAG_MS = 5_000;

/** This node's own writes have this origin index. */
const OWN = 0;

interface Goal<Known> {
  readonly known: Known;
  readonly since: number;
}

export class Lag {
  /** What this replica should have, by each peer. */
  private readonly ours = new Map<Peer, Goal<VersionVector>>();
  /** The counter of this node's writes that each peer should have. */
  private readonly theirs = new Map<Peer, Goal<number>>();
  private isBehind = false;

  constructor(private readonly core: Core) {}

  tick(): void {
    const { core, ours, theirs } = this;
    for (const goals of [ours, theirs])
      for (const peer of goals.keys()) if (!isTogether(peer) || core.phase !== 'ready') goals.delete(peer);
    if (core.phase === 'ready') for (const peer of core.peers.where(isTogether)) this.check(peer);
    const isLate = ({ since }: Goal<unknown>): boolean => core.now.mono - since >= LAG_MS;
    const isBehind = [...ours.values(), ...theirs.values()].some(isLate);
    if (isBehind === this.isBehind) return;
    this.isBehind = isBehind;
    core.effects.push({ type: 'lagging', isLagging: isBehind });
  }

  /** The next goal starts when the previous one is reached. A steady stream of writes therefore does not count as lag. */
  private check(peer: Peer): void {
    const { now, state, counter } = this.core;
    const { origins } = state;
    const goal = this.ours.get(peer);
    if (goal === undefined || origins.covers(goal.known)) {
      this.ours.delete(peer);
      if (!origins.covers(peer.clock)) this.ours.set(peer, { known: [...peer.clock], since: now.mono });
    }
    const acked = Math.max(peer.acks.counter, counterIn(peer.clock, OWN));
    const owed = this.theirs.get(peer);
    if (owed === undefined || acked >= owed.known) {
      this.theirs.delete(peer);
      if (peer.report.phase === 'ready' && acked < counter)
        this.theirs.set(peer, { known: counter, since: now.mono });
    }
  }
}
