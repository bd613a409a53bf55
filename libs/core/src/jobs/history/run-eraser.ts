/** Deletes the runs of one name. It waits for no run: one that is still ending finds a note, and writes no row. */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError, RUN_RESULTS, withErasedRun, isClaimed } from '@nest-cluster/protocol';
import type { Runtime } from '../../support/runtime.js';
import { codeOf } from '../../support/unknown-value.js';
import { ClusterClock } from '../../coordination/cluster-clock.js';
import { Decisions } from '../../coordination/decisions.js';
import { RUNTIME } from '../../node/tokens.js';
import { JobPlacement } from '../placing/job-placement.js';
import { idOf, methodKeyOf, UnreadableRecord } from '../storing/keys-and-encoding.js';
import { RecordCache } from '../storing/record-cache.js';
import { ALL_TIMES, readRunQuery } from './cluster-run.js';
import { listRecent, withErasure, withGap, withoutRuns } from './method-history.js';
import { RunCatalog } from './run-catalog.js';
import { RunLogAccess } from './run-log-access.js';
import { encodeName, laneOf } from './run-rows.js';
import { RunSearch } from './run-search.js';

/** So many unfinished runs of a name are checked for a node that may come back. */
const CHECKED_MAX = 20;
/** Other nodes store their waiting rows within this time, in milliseconds. */
const ARRIVAL_MS = 2_000;

interface Erasure {
  readonly name: string;
  readonly isJob: boolean;
  /** Runs that began before this time may still be reported. */
  before: number | undefined;
  /** The number of its runs that the catalog had. */
  count: number;
}

@Injectable()
export class RunEraser {
  /** Calls for many names at once would conflict in the catalog, so they queue. */
  private lastChange: Promise<unknown> = Promise.resolve();
  /** The calls in the queue share one write for each method. */
  private readonly waiting = new Map<
    string,
    { readonly erasures: Erasure[]; readonly change: Promise<void> }
  >();

  constructor(
    @Inject(RunCatalog) private readonly catalog: RunCatalog,
    @Inject(RunLogAccess) private readonly log: RunLogAccess,
    @Inject(RunSearch) private readonly search: RunSearch,
    @Inject(RecordCache) private readonly records: RecordCache,
    @Inject(JobPlacement) private readonly placement: JobPlacement,
    @Inject(Decisions) private readonly decisions: Decisions,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {}

  /** `key`: that of a record. Resolves with the number of runs. */
  async deleteRuns(key: string): Promise<number> {
    this.decisions.check(true, true);
    await this.search.catchUp();
    const method = methodKeyOf(key);
    const name = key === method ? idOf(key) : key.slice(method.length + 1);
    if (key === method) await this.checkJob(key);
    const before = key === method ? undefined : await this.stopLateRows(key, name);
    const erasure: Erasure = { name, isJob: key === method, before, count: 0 };
    try {
      await this.queueErasure(method, erasure);
    } catch (error) {
      if (codeOf(error) !== 'CLUSTER_BUSY') throw error;
      // The notes of other nodes keep winning. Once the waiting rows have arrived, a name without rows needs no write.
      await new Promise<void>((resolve) => this.runtime.after(ARRIVAL_MS, resolve));
      await this.search.catchUp();
      erasure.before = undefined;
      await this.eraseNames(method, [erasure]);
    }
    const lanes = RUN_RESULTS.map((result) => laneOf(method, result));
    return (
      erasure.count +
      (await this.log.deleteAll((log, signal) => log.deleteName(encodeName(name), lanes, signal)))
    );
  }

  private queueErasure(method: string, erasure: Erasure): Promise<void> {
    const batch = this.waiting.get(method);
    batch?.erasures.push(erasure);
    if (batch) return batch.change;
    const erasures = [erasure];
    // The calls behind a failed one fail with it, so that their deadlines do not add up.
    const change: Promise<void> = this.lastChange
      .finally(() => this.waiting.delete(method))
      .then(() => this.eraseNames(method, erasures))
      .finally(() => {
        if (this.lastChange === change) this.lastChange = Promise.resolve();
      });
    this.waiting.set(method, { erasures, change });
    return (this.lastChange = change);
  }

  private eraseNames(method: string, erasures: readonly Erasure[]): Promise<void> {
    const firstByName = new Map(erasures.toReversed().map((erasure) => [erasure.name, erasure]));
    return this.catalog.change(method, (history) => {
      if (history === undefined) return undefined;
      const runs = listRecent(history);
      for (const [name, erasure] of firstByName)
        erasure.count = runs.filter((run) => run.name === name).length;
      let next = withoutRuns(history, ({ name }) => firstByName.has(name));
      for (const { name, isJob, before } of erasures) {
        if (isJob) next = withGap(next, this.clock.now());
        else if (before !== undefined) next = withErasure(next, name, before);
      }
      return next;
    });
  }

  /** Marks a cancelled run. If a node may report a run apart from its record, resolves with the time before which that has begun. */
  private async stopLateRows(key: string, name: string): Promise<number | undefined> {
    const { records, log } = this;
    const now = Math.floor(this.clock.now());
    const current = await records.readCurrent(key).catch((error: unknown) => {
      if (!(error instanceof UnreadableRecord)) throw error;
    });
    const run = current?.record.run;
    if (run && withErasedRun(current?.record)) {
      await records.change(key, withErasedRun);
      return Math.max(now, run.startedAt + 1);
    }
    const lanes = [laneOf(methodKeyOf(key), 'cancelled'), laneOf(methodKeyOf(key), 'interrupted')];
    const ended = await log.readRuns({ ...ALL_TIMES, lanes, name, limit: CHECKED_MAX });
    if (log.isInUse && ended.every(({ node, durationMs }) => node === null || durationMs !== null))
      return undefined;
    return isClaimed(run) ? Math.floor(run.startedAt) : now;
  }

  /** A search finds schedules by their name alone, so a caller may expect that here too. */
  private async checkJob(key: string): Promise<void> {
    if (this.placement.isOffered(key) || this.records.readable(key) || this.catalog.find(key)) return;
    const [, handler, name] = /^([^/]+)\/(.+)$/s.exec(idOf(key)) ?? [];
    for (const query of [{ name: idOf(key) }, ...(name ? [{ handler, name }] : [])]) {
      const [run] = (await this.search.listRuns(readRunQuery({ ...query, limit: 1 }))).runs;
      if (run?.handler)
        throw new ClusterError(
          'CLUSTER_KEY_INVALID',
          `${idOf(key)} is no job, so nothing was deleted; for the runs of that schedule, pass the handler ${run.handler} and the name ${run.name}`,
        );
    }
  }
}
