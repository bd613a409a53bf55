/**
 * Keeps a mesh and the nodes of an engine from working side by side (G7). Both need the lease of the leader. A node of an engine works
 * only after that record has a format which no mesh can take. It replaces the record of a mesh when no node has changed it for two
 * leases: a mesh whose leader has crashed needs one lease to elect the next.
 *
 * A missing record may have been lost or deleted, so candidates wait for a lease. They need not if the cluster is certainly new (G12).
 */
import { CLOCK_DRIFT, type Instant } from '../instant.js';
import type { LeaseChange, LeaseRecord } from '../lease-register/lease-record.js';
import { ENGINE_RETRY_MS, type EngineTurn, type Era } from './entry.js';

/** `mesh`: a mesh has the lease, or had it a moment ago. */
export type FenceState = 'unknown' | 'mesh' | 'fenced';

/** What the engine knows about earlier nodes of a cluster that has no record. */
export interface FenceSurvey {
  /** Time for which the engine has lost no write, in milliseconds. 0 if a connected node may watch the lease. */
  readonly solitudeMs: number;
  /** Number of sessions and wills. */
  readonly sessions: number;
}

/** Inputs of the fence. */
export type FenceInput =
  | EngineTurn
  /** The answer to a read, or to a write that succeeded. */
  | { readonly type: 'answered'; readonly lease: LeaseRecord | null; readonly era?: Era }
  /** Undefined if the engine cannot tell. */
  | { readonly type: 'surveyed'; readonly survey: FenceSurvey | undefined; readonly era: Era }
  | { readonly type: 'failed' }
  /** The election has read the record of a mesh, for example after the engine lost its data. */
  | { readonly type: 'doubt' };

/** Effects of the fence. */
export type FenceEffect =
  | { readonly type: 'read' }
  | { readonly type: 'survey'; readonly era: Era }
  | { readonly type: 'write'; readonly change: LeaseChange }
  | { readonly type: 'changed' };

/** Decides whether this node may work. */
export class MeshFence {
  /** This node works only while it is `fenced`. */
  state: FenceState = 'unknown';
  /** The record said that the cluster was new when this node came. Undefined until it is `fenced`. */
  isNewCluster: boolean | undefined;
  /** Monotonic time until which this node repeats that as the leader. Nodes that start together must all learn it (Q12). */
  newUntil = -Infinity;
  private readAt = 0;
  private seen: { readonly mark: string; readonly at: number } | undefined;
  private quietMs = 0;

  constructor(private readonly leaseMs: number) {}

  /** Returns the monotonic time at which the machine needs a tick. */
  nextDeadline(): number {
    return this.readAt;
  }

  /** Takes one input, and returns the effects that the driver must carry out. */
  step(input: FenceInput, { mono }: Instant): FenceEffect[] {
    if (input.type === 'answered') return this.judgeRecord(input.lease, input.era, mono);
    if (input.type === 'surveyed')
      // A fence with a token counts as a released lease.
      return this.writeFence(null, input.era, Number(this.provesNew(input.survey)));
    if (input.type === 'failed') this.readAt = mono + ENGINE_RETRY_MS;
    if (input.type === 'doubt' && this.state === 'fenced') {
      this.readAt = mono;
      this.seen = undefined;
      return this.enterState('mesh');
    }
    if (mono < this.readAt) return [];
    this.readAt = Infinity;
    return [{ type: 'read' }];
  }

  private judgeRecord(base: LeaseRecord | null, era: Era, mono: number): FenceEffect[] {
    if (base?.excludesMesh) {
      if (this.isNewCluster === undefined && base.isFirst) this.newUntil = mono + this.leaseMs;
      this.isNewCluster ??= base.isFirst === true;
      return this.enterState('fenced');
    }
    const { leaseMs } = this;
    const mark = `${era} ${base?.version}`;
    if (this.seen?.mark !== mark) this.seen = { mark, at: mono };
    if (base !== null) this.quietMs = 2 * Math.max(leaseMs, base.durationMs);
    if (base === null && this.state === 'unknown' && this.quietMs === 0) return [{ type: 'survey', era }];
    if (mono >= this.seen.at + this.quietMs) return this.writeFence(base, era, base?.token ?? 0);
    this.readAt = mono + leaseMs / 5;
    return this.enterState('mesh');
  }

  private provesNew(survey: FenceSurvey | undefined): boolean {
    return survey?.sessions === 0 && survey.solitudeMs > this.leaseMs * (1 + CLOCK_DRIFT);
  }

  private writeFence(base: LeaseRecord | null, era: Era, token: number): FenceEffect[] {
    const change = { base, era, holder: null, token, durationMs: this.leaseMs };
    return [{ type: 'write', change: { ...change, excludesMesh: true, isFirst: base === null } }];
  }

  private enterState(state: FenceState): FenceEffect[] {
    if (state === this.state) return [];
    this.state = state;
    return [{ type: 'changed' }];
  }
}
