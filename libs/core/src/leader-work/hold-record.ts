/**
 * The last long time of maintenance mode, whose ticks the timers owe even after a restart of all nodes (R9). It is kept like the record of
 * a job without ticks, which all releases export but do not list.
 */
import { Inject, Injectable } from '@nestjs/common';
import { emptyRecord, type CronRecord } from '@nest-cluster/protocol';
import { Once } from '../support/once.js';
import { inBackground, onGrid, type Cancel, type Runtime } from '../support/runtime.js';
import { messageOf } from '../support/unknown-value.js';
import { ClusterClock } from '../coordination/cluster-clock.js';
import { keyOf } from '../jobs/storing/keys-and-encoding.js';
import { RecordCache } from '../jobs/storing/record-cache.js';
import { LocalNode } from '../node/local-node.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';

const KEY = keyOf('wait:*/*');
const LOOK_MS = 2_000;
/** The record may lag behind by this time, in milliseconds. */
const LAG_MS = 300_000;
/** A restart interrupts the mode, so a new time continues a stored one that has ended within so many milliseconds. */
const JOIN_MS = 86_400_000;

@Injectable()
export class HoldRecord {
  private timer: Cancel | undefined;
  private since: number | undefined;
  private isWriting = false;
  private readonly warning = new Once();

  constructor(
    @Inject(RecordCache) private readonly records: RecordCache,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RUNTIME) runtime: Runtime,
    @Inject(RESOLVED_OPTIONS) options: ResolvedOptions,
  ) {
    if (options.role !== 'member' || !options.holdWork) return;
    node.register('record of maintenance mode', {
      enter: () => {
        this.timer?.();
        this.timer = onGrid(LOOK_MS, () => void this.update(), inBackground(runtime));
        void this.update();
      },
      release: () => this.timer?.(),
    });
  }

  /** When the mode began, if it has lasted until this time. Otherwise `Infinity`. */
  findStart(until: number, record = this.records.readable(KEY)): number {
    return record !== undefined && record.upTo >= until ? (record.pausedAt ?? Infinity) : Infinity;
  }

  /** The next look repeats a write that fails. */
  private async update(): Promise<void> {
    const now = this.clock.now();
    const since = (this.since ??= now);
    if (since >= now - LAG_MS || this.findStart(now - LAG_MS) < since + LAG_MS || this.isWriting) return;
    this.isWriting = true;
    try {
      await this.records.change(KEY, (record): CronRecord => ({
        ...emptyRecord({ expression: '', timeZone: 'UTC', schedule: null }, now),
        pausedAt: Math.min(since, this.findStart(since - JOIN_MS, record)),
      }));
      this.warning.reset();
    } catch (error) {
      if (this.warning.isFirst())
        new TextLogger('ClusterCrons').warn(
          `the time for which jobs have waited cannot be recorded yet: ${messageOf(error)}`,
        );
    } finally {
      this.isWriting = false;
    }
  }
}
