/**
 * Which node takes the runs that a shutdown hands over (C14). It is the youngest one, because a deploy stops that last. Soon afterwards
 * the method returns to its usual node, so that the methods stay spread.
 */
import { bySeniority, type NodeInfo } from '@nest-cluster/protocol';
import type { Runtime } from '../../../ports/runtime.js';
import type { NodeOffer } from './job-identity.js';

/** Time for the heir to claim the runs after their node has gone, in milliseconds. It outlasts the election of a leader. */
const CLAIM_MS = 30_000;

interface Handover {
  /** Monotonic time of its end. */
  readonly until: number;
  /** The incarnations that have seen it. */
  readonly witnesses: ReadonlySet<string>;
  readonly isFromStandIn: boolean;
}

export class JobHeirs {
  /** By the key of the method. */
  private readonly ended = new Map<string, Handover>();

  constructor(private readonly runtime: Pick<Runtime, 'mono'>) {}

  /** A node that had runs of this method has gone, and these offers are left. */
  noteGone(method: string, offers: readonly NodeOffer[], isFromStandIn: boolean): void {
    const now = this.runtime.mono();
    for (const [key, { until }] of this.ended) if (until <= now) this.ended.delete(key);
    const witnesses = new Set(offers.map(({ node }): string => node.incarnation));
    this.ended.set(method, { until: now + CLAIM_MS, witnesses, isFromStandIn });
  }

  /** Whether the runs that are being handed over come from a node that ran them without the lease. */
  isFromStandIn(method: string, offers: readonly NodeOffer[]): boolean {
    if (offers.some(({ stoodIn }) => stoodIn)) return true;
    return this.findHandover(method)?.isFromStandIn === true;
  }

  /** Undefined unless runs are being handed over. `usual`: the incarnation that runs the method otherwise. */
  findHeir(method: string, offers: readonly NodeOffer[], usual?: string): string | undefined {
    let ready = offers.filter(({ state }) => state === 'open').map(({ node }): NodeInfo => node);
    if (!offers.some(({ hasRuns }) => hasRuns)) {
      const handover = this.findHandover(method);
      if (handover === undefined) return undefined;
      // A node that has joined since knows of no handover. All nodes must choose the same one as it does.
      if (usual !== undefined && !handover.witnesses.has(usual)) return undefined;
      ready = ready.filter(({ incarnation }) => handover.witnesses.has(incarnation));
    }
    return ready.sort(bySeniority).at(-1)?.incarnation;
  }

  private findHandover(method: string): Handover | undefined {
    const handover = this.ended.get(method);
    return handover !== undefined && handover.until > this.runtime.mono() ? handover : undefined;
  }
}
