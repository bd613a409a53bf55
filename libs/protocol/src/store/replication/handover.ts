/**
 * A node that leaves waits until its peers have the writes that it has (V2). A list of voters may shrink to nodes that were in no
 * quorum of a write, and its writer may have no link to them.
 */
import { isObserver } from '../../node.js';
import type { Core } from '../core.js';
import { covers, type VersionVector } from '../state/version-vector.js';
import { heldBy, isTogether, type Peer } from './peers.js';

export class Handover {
  /** Fixed at the first question, because the other nodes continue to write. */
  private goal: VersionVector | undefined;

  constructor(private readonly core: Core) {}

  renamed(): void {
    this.goal = undefined;
  }

  lacking(): readonly Peer[] {
    const { state, peers } = this.core;
    const goal = (this.goal ??= [...state.origins.vector()]);
    return peers.where(
      (peer) =>
        isTogether(peer) &&
        peer.report.phase === 'ready' &&
        !isObserver(peer.node) &&
        !covers(heldBy(peer), goal),
    );
  }
}
