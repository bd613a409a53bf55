/**
 * Whether a name that is being opened may still have a leader (L21). The gate of an engine does not show the loss of a single record, so
 * only a name that no node can have led within a lease skips the wait. A name that was in use has a released record, and needs no shortcut.
 */
import { Inject, Injectable } from '@nestjs/common';
import { outlasting } from '@nest-cluster/protocol';
import type { Runtime } from '../support/runtime.js';
import { SESSION_LEASES } from '../elections/elections.js';
import { LeaderOffers } from '../elections/leader-offers.js';
import { LocalNode } from '../node/local-node.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';
import type { Opening } from './opening.js';
import { OwnerOffers } from './owner-offers.js';

/** The leader of a closed election may be cut off, or may still clean up. It is remembered for at least this time, in milliseconds. */
const REMEMBERED_MS = 60_000;

@Injectable()
export class FormerOwners {
  private enteredAt = Infinity;
  /** Until this monotonic time, an election may have a leader of which neither the store nor the offers tell. */
  private doubtsUntil = 0;

  constructor(
    @Inject(LeaderOffers) private readonly methods: LeaderOffers,
    @Inject(OwnerOffers) offers: OwnerOffers,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    // The offers of a node that is cut off may end before its leases do.
    methods.withdrawals.subscribe((name) => offers.listPatterns(name).length > 0 && this.noteUnknownEnd());
    node.register('former owners', { enter: () => void (this.enteredAt = runtime.mono()) });
  }

  /** The longest time for which a node leads an election after its last renewal, in milliseconds. */
  get leaseMs(): number {
    const provider = this.node.running?.leadership;
    const leaseMs = provider?.forElection && provider.listKeeper?.leaseMs();
    const isKnown = leaseMs !== undefined && leaseMs < Infinity;
    return outlasting(isKnown ? leaseMs : SESSION_LEASES * this.options.leadership.leaseMs);
  }

  /** The time for which the entry of a closed election stays, in milliseconds. */
  get rememberedMs(): number {
    return Math.max(REMEMBERED_MS, 3 * this.leaseMs);
  }

  /** An election has ended without an entry that says so. */
  noteUnknownEnd(): void {
    this.doubtsUntil = this.runtime.mono() + 2 * this.leaseMs;
  }

  /** What this node knows of a name that has no entry in the store. */
  judgeName(name: string): Opening['news'] {
    const now = this.runtime.mono();
    if (now < this.doubtsUntil || this.methods.isEnteredAnywhere(name)) return undefined;
    return now >= this.enteredAt + this.leaseMs ? 'watched' : 'unwatched';
  }

  /** Neither the opener nor this node may know of a leader, and one of them must have watched for a whole lease. */
  isNew(name: string, { news }: Opening): boolean {
    const own = this.judgeName(name);
    return news !== undefined && own !== undefined && (news === 'watched' || own === 'watched');
  }
}
