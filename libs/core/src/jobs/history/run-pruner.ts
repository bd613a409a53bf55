/** Deletes old runs, by age, by number and for memory (H3). It follows the catalog, so it also cleans up after a method that was removed. */
import { Inject, Injectable } from '@nestjs/common';
import { RUN_RESULTS } from '@nest-cluster/protocol';
import { firstRunIdAt, RUN_TIME_DIGITS, type RunRange } from '../../backend/run-log.js';
import { ClusterClock } from '../../coordination/cluster-clock.js';
import { HISTORY_SHARES } from '../../store/giving-way.js';
import { JobPlacement } from '../placing/job-placement.js';
import { RecordCache } from '../storing/record-cache.js';
import { ALL_TIMES } from './cluster-run.js';
import { listRecent, withGap, withoutExpired, type MethodHistory } from './method-history.js';
import { RunCatalog } from './run-catalog.js';
import { RunLogAccess } from './run-log-access.js';
import { laneOf } from './run-rows.js';
import { listOfferedMs } from './run-search.js';

/** The share by which a lane may exceed its limit. To find the excess, PostgreSQL reads the whole lane, which is too dear for each minute. */
const SLACK = 0.02;

@Injectable()
export class RunPruner {
  /** When this node last cut the lanes of each method to their limit. */
  private readonly cutAt = new Map<string, number>();

  constructor(
    @Inject(RunCatalog) private readonly catalog: RunCatalog,
    @Inject(RunLogAccess) private readonly log: RunLogAccess,
    @Inject(JobPlacement) private readonly placement: JobPlacement,
    @Inject(RecordCache) private readonly records: RecordCache,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
  ) {}

  /** Ends early when `goesOn` returns false. */
  async pruneAll(goesOn: () => boolean): Promise<void> {
    const { catalog, clock } = this;
    for (const method of this.cutAt.keys()) if (catalog.find(method) === undefined) this.cutAt.delete(method);
    // The recent runs come first, because they must also go while the log fails.
    for (const { method } of catalog.list())
      await catalog.change(method, (history) => history && withoutExpired(history, clock.now()));
    for (const { method } of catalog.list()) {
      const history = catalog.find(method);
      if (history === undefined || !goesOn()) continue;
      await this.pruneLog(history, goesOn);
      if (!this.isNeeded(history)) await this.deleteIfEmpty(method);
    }
  }

  /** Deletes the oldest runs if the engine needs their memory, the successes first (S12). Resolves with their number. */
  async giveWay(): Promise<number> {
    const lanes = this.catalog
      .list()
      .flatMap(({ method }) =>
        RUN_RESULTS.map((result) => ({ method, result, lane: laneOf(method, result) })),
      );
    const groups = [true, false].map((isDone) =>
      lanes.filter(({ result }) => (result === 'done') === isDone).map(({ lane }) => lane),
    );
    const surplus = await this.log.ask(async (log, signal) =>
      log.findSurplus?.(groups, HISTORY_SHARES, signal),
    );
    let count = 0;
    for (const { method, result, lane } of lanes) {
      const before = surplus?.get(lane);
      if (before === undefined) continue;
      await this.catalog.change(method, (history) => history && withGap(history, before, [result]));
      const range = { ...ALL_TIMES, lane, before: firstRunIdAt(before) };
      count += await this.log.deleteAll((log, signal) => log.prune([range], signal));
    }
    return count;
  }

  private async pruneLog({ method, keepMs }: MethodHistory, goesOn: () => boolean): Promise<void> {
    const now = this.clock.now();
    const from = firstRunIdAt(now - keepMs);
    const young = RUN_RESULTS.map((result) => ({ ...ALL_TIMES, lane: laneOf(method, result), from }));
    const excess = (await this.hasGrown(young, this.cutAt.get(method) ?? 0))
      ? await this.log.ask((log, signal) => log.findExcess(young, log.rowsMax, signal))
      : undefined;
    const old = young.map(({ lane }) => ({ ...ALL_TIMES, lane, before: from }));
    for (const [at, result] of RUN_RESULTS.entries()) {
      const [id, range] = [excess?.[at], old[at]];
      if (id === undefined || range === undefined) continue;
      const before = Number(id.slice(0, RUN_TIME_DIGITS)) + 1;
      await this.catalog.change(method, (history) => history && withGap(history, before, [result]));
      range.before = firstRunIdAt(before);
    }
    await this.log.deleteAll((log, signal) => log.prune(old, signal), goesOn);
    if (excess !== undefined && goesOn()) this.cutAt.set(method, now);
  }

  private async hasGrown(ranges: readonly RunRange[], since: number): Promise<boolean> {
    const added = ranges.map((range) => ({ ...range, from: firstRunIdAt(since) }));
    const excess = await this.log.ask((log, signal) =>
      log.findExcess(added, Math.floor(SLACK * log.rowsMax), signal),
    );
    return excess?.some((id) => id !== undefined) ?? false;
  }

  /** The workers of a handler may be scaled to zero, while other nodes still cancel its schedules. */
  private isNeeded({ method, isOff }: MethodHistory): boolean {
    return (
      listOfferedMs(this.placement, method).some(Boolean) ||
      (!isOff && [...this.records.methods()].includes(method))
    );
  }

  private async deleteIfEmpty(method: string): Promise<void> {
    const lanes = RUN_RESULTS.map((result) => laneOf(method, result));
    const rows = await this.log.ask((log, signal) =>
      log.page({ ...ALL_TIMES, lanes, name: undefined, limit: 1 }, signal),
    );
    if (!rows?.length)
      await this.catalog.change(method, (history) =>
        history && listRecent(history).length > 0 ? history : undefined,
      );
  }
}
