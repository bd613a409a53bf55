/** Bounds the sessions in an engine, which any client can create. A node measures them again when it may have added a part of the bound. */
import { ClusterError } from '@nest-cluster/protocol';
import type { Runtime } from '../../support/runtime.js';
import type { ClusterWarnings } from '../../node/warnings/warnings.js';

/** Parts of the bound: the warning begins, stored sessions stop growing, and all nodes together may write between two measurements. */
const SHARES = { warning: 0.8, growth: 1.25, unmeasured: 1 / 32 };
/** A measurement counts for this long, in milliseconds. The shorter time applies beyond the warning, when each expiry matters. */
const MEASURED_MS = { calm: 60_000, tight: 1_000 };
const WARNING_MS = 120_000;

export interface RoomSources {
  measure(): Promise<number>;
  countNodes(): number;
  bytesMax(): number;
}

export class RecordRoom {
  /** The last measurement, and what this node has written since. */
  bytes = 0;
  private addedBytes = 0;
  private measuredAt = -Infinity;
  private measuring: Promise<void> | undefined;

  constructor(
    private readonly sources: RoomSources,
    private readonly warnings: ClusterWarnings,
    private readonly runtime: Runtime,
  ) {}

  /** Rejects with `CLUSTER_STORE_FULL` if there is no room for so many further bytes. */
  async admit(growth: number, isNew: boolean): Promise<void> {
    const bytesMax = this.sources.bytesMax();
    if (this.isOutdated(bytesMax)) await (this.measuring ??= this.measure());
    if (this.bytes + growth > bytesMax * (isNew ? 1 : SHARES.growth)) {
      const usage = this.describeUsage(bytesMax);
      this.warn('CLUSTER_STORE_FULL', `new sessions are refused: ${usage}`);
      throw new ClusterError('CLUSTER_STORE_FULL', `nothing was written: ${usage}`);
    }
    this.bytes += growth;
    this.addedBytes += growth;
    if (this.bytes >= SHARES.warning * bytesMax)
      this.warn('CLUSTER_STORE_NEARLY_FULL', this.describeUsage(bytesMax));
  }

  /** Sessions were deleted, so the next admission measures again. */
  outdate(): void {
    this.measuredAt = -Infinity;
  }

  private isOutdated(bytesMax: number): boolean {
    const isTight = this.bytes >= SHARES.warning * bytesMax;
    return (
      this.runtime.mono() - this.measuredAt >= MEASURED_MS[isTight ? 'tight' : 'calm'] ||
      this.addedBytes * this.sources.countNodes() > SHARES.unmeasured * bytesMax
    );
  }

  private async measure(): Promise<void> {
    try {
      this.bytes = await this.sources.measure();
      this.addedBytes = 0;
      this.measuredAt = this.runtime.mono();
    } finally {
      this.measuring = undefined;
    }
  }

  private warn(code: 'CLUSTER_STORE_FULL' | 'CLUSTER_STORE_NEARLY_FULL', text: string): void {
    this.warnings.raise(code, text, { about: 'sessions', lastsMs: WARNING_MS });
  }

  private describeUsage(bytesMax: number): string {
    return `web sessions take about ${Math.round(this.bytes)} of their ${bytesMax} bytes in the engine. Raise bytesMax of ClusterSessions, or let sessions end sooner`;
  }
}
