/**
 * Finds out that a node has ended with runs that it had not stored (H2). Each node enters a list in the catalog, and leaves it when it
 * shuts down with nothing waiting. So the list also tells of a crash of all nodes. A node that has crashed around a fail-over
 * of the engine cannot say which of its runs were lost, so all that began before are in doubt.
 */
import { Inject, Injectable } from '@nestjs/common';
import { describeClaim, historyOf, isUp, withTickEnd } from '@nest-cluster/protocol';
import type { Cluster } from '../../membership/cluster.js';
import { ClusterClock } from '../../coordination/cluster-clock.js';
import { OWN_CLUSTER } from '../../node/tokens.js';
import { RecordCache } from '../storing/record-cache.js';
import { isScheduleKey } from '../storing/keys-and-encoding.js';
import { withEra, withGap, type MethodHistory } from './method-history.js';
import { RunCatalog } from './run-catalog.js';
import { RunKeeper } from './run-keeper.js';
import { RunLogAccess } from './run-log-access.js';

/** The record of a job has this many runs. */
const RECORDED_MAX = 20;
/** A run that was lost in a crash has ended at most so long before the next runs of its job were recorded, in milliseconds. */
const NOTICE_MS = 120_000;
/** A writer that is still up so long after a fail-over has noticed what that has lost, in milliseconds. */
const DOUBT_MS = 60_000;

@Injectable()
export class RunWriters {
  /** The writers that were not up at the last check. A new node may be in the list before it is seen. */
  private suspects: readonly string[] = [];

  constructor(
    @Inject(RunCatalog) private readonly catalog: RunCatalog,
    @Inject(RunKeeper) private readonly keeper: RunKeeper,
    @Inject(RunLogAccess) private readonly log: RunLogAccess,
    @Inject(RecordCache) private readonly records: RecordCache,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
  ) {}

  /** A writer is gone, and the history of this method does not show yet what it may have lost. */
  mayLackRuns(method: string): boolean {
    if (this.listGone().length === 0) return false;
    const history = this.catalog.find(method);
    return !this.isAtomic(method) || (history && this.noteEra(history).doubtedBefore) !== undefined;
  }

  enterList(): Promise<void> {
    return this.catalog.setWriter(this.cluster.self.incarnation, true);
  }

  async leaveList(): Promise<void> {
    await this.keeper.flush();
    // Further runs may have ended during that write.
    await this.keeper.flush();
    if (this.keeper.hasStoredAll) await this.catalog.setWriter(this.cluster.self.incarnation, false);
  }

  async removeCrashed(): Promise<void> {
    const gone = this.listGone();
    const crashed = gone.filter((writer) => this.suspects.includes(writer));
    this.suspects = gone;
    for (const { method } of this.catalog.list())
      await this.catalog.change(method, (current) => current && this.noteEra(current));
    if (crashed.length === 0) return;
    for (const history of this.catalog.list()) {
      const { method, doubtedBefore = 0 } = history;
      await this.catalog.change(method, (current) => current && withGap(current, doubtedBefore));
      if (this.isAtomic(method)) continue;
      const before = isScheduleKey(method) ? this.clock.now() : this.restoreRuns(history);
      // A record only counts its missed ticks, so their rows cannot be restored.
      const missedBefore = this.records.readable(method)?.missed ? this.clock.now() : 0;
      await this.catalog.change(
        method,
        (current) => current && withGap(withGap(current, before), missedBefore, ['missed']),
      );
    }
    await this.keeper.flush();
    for (const writer of crashed) await this.catalog.setWriter(writer, false);
  }

  private noteEra(history: MethodHistory): MethodHistory {
    const now = this.clock.now();
    return withEra(history, this.catalog.era, now, this.listGone().length > 0 ? 0 : now - DOUBT_MS);
  }

  /** Adds the runs in the record of a job that the history lacks. Returns the time before which others may be missing. */
  private restoreRuns({ method, since, keepMs, renamedUntil = 0 }: MethodHistory): number {
    const now = this.clock.now();
    const record = this.records.readable(method);
    if (record === undefined) return now;
    const past = historyOf(record);
    // The record of a renamed job does not say under which name each run is kept.
    if (past.some(({ startedAt }) => (startedAt ?? 0) < renamedUntil)) return now;
    for (const { startedAt, attempt, result, error, ...run } of past)
      if (startedAt !== null && attempt !== null && startedAt >= Math.max(since[result] ?? 0, now - keepMs))
        this.keeper.keepRuns(method, [
          withTickEnd({ ...describeClaim({ ...run, startedAt, attempt }, result), error }, record),
        ]);
    const oldest = past[RECORDED_MAX - 1];
    return oldest && oldest.endedAt > (past[0]?.endedAt ?? now) - NOTICE_MS ? oldest.endedAt : 0;
  }

  /** Its runs are stored in one step with its records. Recent runs in the catalog show that the log has refused some. */
  private isAtomic(method: string): boolean {
    return (
      isScheduleKey(method) &&
      this.log.isInUse &&
      Object.keys(this.catalog.find(method)?.recent ?? {}).length === 0
    );
  }

  private listGone(): string[] {
    const { nodes } = this.cluster;
    return this.catalog.writers.filter(
      (writer) => !nodes.some((node) => node.incarnation === writer && isUp(node)),
    );
  }
}
