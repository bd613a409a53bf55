/**
 * Tracks when the side of this node was a quorum. A side that missed a `keep` may have acknowledged writes since, for example
 * together with restarted voters. It must not execute that decree later (S2, P4).
 */
import type { Core } from '../core.js';
import { isTogether } from '../replication/peers.js';

export class SideQuorum {
  /** Monotonic time at which the side lost its last quorum. Infinity while it has one. */
  private until = -Infinity;

  constructor(private readonly core: Core) {}

  /** Called after changes of peers, and on ticks. */
  review(): void {
    const { core } = this;
    const voters = core.voters(isTogether).length + Number(core.votes);
    if (core.hasStore && voters >= core.acks.needed) this.until = Infinity;
    else if (this.until === Infinity) this.until = core.now.mono;
  }

  /**
   * Whether the side was a quorum after this monotonic time. The age of a decree only counts the time that nodes held it, so a
   * decree that was forwarded at once is never outlived.
   */
  hasOutlived(decidedAt: number): boolean {
    return Math.min(this.until, this.core.now.mono) > decidedAt;
  }
}
