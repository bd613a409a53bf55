/**
 * Records the times of maintenance mode and the backlogs that last for minutes, so that the next runner does not take their ticks for late
 * ones (C16).
 */
import { Inject, Injectable } from '@nestjs/common';
import { joinWaits, type ImposedWait } from '@nest-cluster/protocol';
import { inBackground, onGrid, type Cancel, type Runtime } from '../../../ports/runtime.js';
import { messageOf } from '../../../ports/unknown-value.js';
import { ClusterClock } from '../../coordination/cluster-clock.js';
import { LocalNode } from '../../node/local-node.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import { TextLogger } from '../../text-logger.js';
import { RESOLVED_OPTIONS, RUNTIME } from '../../tokens.js';
import { JobPlacement } from '../placing/job-placement.js';
import { CronJobs } from '../running/cron-jobs.js';
import { RecordCache } from '../storing/record-cache.js';
import { isScheduleKey } from '../storing/keys-and-encoding.js';
import { ALL_METHODS, recordOfWait, waitKeyOf, waitOf } from '../storing/wait-records.js';

const LOOK_MS = 2_000;
/** A wait has ended after so many looks without it. One look may fall between two runs of a backlog. */
const GAPS_MAX = 30;
/** A record may lag behind its wait by this time, in milliseconds. */
const LAG_MS = 300_000;

@Injectable()
export class WaitRecorder {
  /** Since when this node has seen each current wait, by method. */
  private readonly seen = new Map<string, { readonly since: number; gaps: number }>();
  private timer: Cancel | undefined;
  private isWriting = false;
  private hasFailed = false;

  constructor(
    @Inject(CronJobs) private readonly jobs: CronJobs,
    @Inject(RecordCache) private readonly records: RecordCache,
    @Inject(JobPlacement) private readonly placement: JobPlacement,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RUNTIME) runtime: Runtime,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
  ) {
    if (options.role !== 'member') return;
    node.register('imposed waits', {
      enter: () => {
        this.timer?.();
        this.timer = onGrid(LOOK_MS, () => this.recordWaits(), inBackground(runtime));
        this.recordWaits();
      },
      release: () => this.timer?.(),
    });
  }

  private recordWaits(): void {
    const now = this.clock.now();
    const { holdWork } = this.options;
    for (const method of holdWork ? [ALL_METHODS] : this.jobs.all.keys()) {
      const dueAt = holdWork ? -Infinity : this.findWaitingWork(method, now);
      const seen = this.seen.get(method) ?? { since: now, gaps: 0 };
      if (dueAt > now) {
        if (++seen.gaps > GAPS_MAX) this.seen.delete(method);
        continue;
      }
      const { since } = seen;
      this.seen.set(method, { since, gaps: 0 });
      const key = waitKeyOf(method);
      const stored = waitOf(this.records.readable(key));
      const isCovered = stored !== undefined && stored.since < since + LAG_MS && stored.until > now - LAG_MS;
      if (Math.max(since, dueAt) < now - LAG_MS && !isCovered && !this.isWriting)
        void this.writeWait(key, { since, until: now });
    }
  }

  /** Since when work has been kept waiting, or `Infinity`. Work that no node takes is in an outage, which the threshold is meant for. */
  private findWaitingWork(method: string, now: number): number {
    const open = this.placement.offersOf(method).filter(({ state }) => state === 'open');
    const announced = Math.min(...open.map(({ waitingSince = Infinity }) => waitingSince));
    if (open.length === 0 || !isScheduleKey(method)) return announced;
    const { due, dueAt, running } = this.records.countsOf(method, now);
    return due > 0 && running > 0 ? Math.min(announced, dueAt) : announced;
  }

  /** The next look repeats a write that fails. */
  private async writeWait(key: string, wait: ImposedWait): Promise<void> {
    this.isWriting = true;
    try {
      await this.records.change(key, (record) => recordOfWait(joinWaits(waitOf(record), wait)));
      this.hasFailed = false;
    } catch (error) {
      if (!this.hasFailed)
        new TextLogger('ClusterCrons').warn(
          `the time for which jobs have waited cannot be recorded yet: ${messageOf(error)}`,
        );
      this.hasFailed = true;
    } finally {
      this.isWriting = false;
    }
  }
}
