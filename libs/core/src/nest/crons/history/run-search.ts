/** Answers questions about past runs from the log of the engine and the catalog, and says since when an answer is complete (H2). */
import { Inject, Injectable } from '@nestjs/common';
import { isEnabled, RUN_RESULTS, type EndedRunResult } from '@nest-cluster/protocol';
import { firstRunIdAt } from '../../../ports/run-log.js';
import { ClusterClock } from '../../coordination/cluster-clock.js';
import { Decisions } from '../../coordination/decisions.js';
import { StoreAccess } from '../../store/store-access.js';
import { JobPlacement } from '../placing/job-placement.js';
import { idOf, isScheduleKey, methodKeyOf } from '../storing/keys-and-encoding.js';
import type { RunCoverage, RunFilter, RunPage } from './cluster-run.js';
import { listRecent, withGap, withoutRuns, type MethodHistory } from './method-history.js';
import { RunCatalog } from './run-catalog.js';
import { RunKeeper } from './run-keeper.js';
import { RunLogAccess } from './run-log-access.js';
import { decodeRun, encodeName, laneOf, mergeRuns } from './run-rows.js';
import { RunWriters } from './run-writers.js';

/** The numbers of runs with each result that began in one step of time. */
export type RunCountStep = { at: number } & Record<EndedRunResult, number>;

/** The results over time, for charts. */
export interface RunCounts extends RunCoverage {
  readonly stepMs: number;
  /** The oldest comes first, and the last one includes the present. */
  readonly steps: readonly RunCountStep[];
}

type Scope = Pick<RunFilter, 'handler' | 'name' | 'results'>;

@Injectable()
export class RunSearch {
  constructor(
    @Inject(RunCatalog) private readonly catalog: RunCatalog,
    @Inject(RunLogAccess) private readonly log: RunLogAccess,
    @Inject(RunKeeper) private readonly keeper: RunKeeper,
    @Inject(RunWriters) private readonly writers: RunWriters,
    @Inject(JobPlacement) private readonly placement: JobPlacement,
    @Inject(StoreAccess) private readonly store: StoreAccess,
    @Inject(Decisions) private readonly decisions: Decisions,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
  ) {}

  async listRuns(filter: RunFilter): Promise<RunPage> {
    const { name, results, from, before, limit } = filter;
    await this.catchUp();
    const histories = this.selectHistories(filter);
    const lanes = histories.flatMap(({ method }) => results.map((result) => laneOf(method, result)));
    const query = { lanes, name: name && encodeName(name), from, before, limit: limit + 1 };
    const rows = lanes.length > 0 ? await this.log.ask((log, signal) => log.page(query, signal)) : [];
    const found = mergeRuns([
      ...(rows ?? []).map((bytes) => decodeRun(Buffer.from(bytes).toString())),
      ...histories
        .flatMap((history) => listRecent(history, results))
        .filter((run) => name === undefined || run.name === name),
    ]).filter(([id]) => id >= from && id < before);
    return {
      runs: found.slice(0, limit).map(([, run]) => run),
      next: (found.length > limit && found[limit - 1]?.[0]) || null,
      ...(await this.findCoverage(filter)),
    };
  }

  async countRuns(handler: string | undefined, stepMs: number, length: number): Promise<RunCounts> {
    await this.catchUp();
    const scope = { handler, name: undefined, results: RUN_RESULTS };
    const first = (Math.floor(this.clock.now() / stepMs) + 1 - length) * stepMs;
    const steps = Array.from({ length }, (_, at): RunCountStep => ({
      at: first + at * stepMs,
      done: 0,
      failed: 0,
      interrupted: 0,
      cancelled: 0,
      missed: 0,
    }));
    const cells = steps.flatMap((step) => RUN_RESULTS.map((result) => ({ step, result })));
    for (const history of this.selectHistories(scope)) {
      const ranges = cells.map(({ step, result }) => ({
        lane: laneOf(history.method, result),
        from: firstRunIdAt(step.at),
        before: firstRunIdAt(step.at + stepMs),
      }));
      const counts = await this.log.ask((log, signal) => log.count(ranges, signal));
      for (const [at, { step, result }] of cells.entries()) step[result] += counts?.[at] ?? 0;
      for (const { startedAt, result } of listRecent(history)) {
        const step = steps[Math.floor((startedAt - first) / stepMs)];
        if (step) step[result]++;
      }
    }
    return { stepMs, steps, ...(await this.findCoverage(scope)) };
  }

  /** `key`: that of a record. Resolves with the number of runs. */
  async deleteRuns(key: string): Promise<number> {
    this.decisions.check(true, true);
    await this.catchUp();
    const method = methodKeyOf(key);
    const name = key === method ? idOf(key) : key.slice(method.length + 1);
    let count = 0;
    await this.catalog.change(method, (history) => {
      if (history === undefined) return undefined;
      count = listRecent(history).filter((run) => run.name === name).length;
      return withGap(
        withoutRuns(history, (run) => run.name === name),
        key === method ? this.clock.now() : 0,
      );
    });
    const lanes = RUN_RESULTS.map((result) => laneOf(method, result));
    return (
      count + (await this.log.deleteAll((log, signal) => log.deleteName(encodeName(name), lanes, signal)))
    );
  }

  private async catchUp(): Promise<void> {
    const { store, catalog, keeper } = this;
    if (!store.isReady) await store.defer(async () => undefined);
    await Promise.all([keeper.flush(), catalog.checkContact()]);
    if (this.decisions.hasGuarantee) await store.catchUp();
  }

  private selectHistories(scope: Scope): MethodHistory[] {
    return this.catalog.list().filter(({ method }) => isInScope(method, scope));
  }

  /** It comes after the rows were read, because a gap is noted before its rows are deleted. */
  private async findCoverage(scope: Scope): Promise<RunCoverage> {
    const { placement, catalog, writers } = this;
    const origin = catalog.list().length > 0 ? await this.log.readOrigin() : undefined;
    const now = Math.ceil(this.clock.now());
    const notKept: string[] = [];
    const times: number[] = [];
    for (const method of new Set([...placement.methods(), ...catalog.list().map((each) => each.method)])) {
      if (!isInScope(method, scope)) continue;
      const history = catalog.find(method);
      const offered = listOfferedMs(placement, method);
      if (offered.length > 0 ? offered.includes(0) : history?.isOff) notKept.push(idOf(method));
      if (offered.length > 0 ? !offered.some(Boolean) : history?.isOff !== false) continue;
      if (!history || history.isOff || offered.includes(0) || writers.mayLackRuns(method)) times.push(now);
      else
        times.push(
          origin ?? now,
          now - history.keepMs,
          ...scope.results.map((result) => history.since[result] ?? 0),
        );
    }
    return { keptSince: times.length === 0 ? null : Math.max(...times), notKept: notKept.sort() };
  }
}

/** The `keepRunsMs` of each node that may run the method; 0 if it has none. */
export function listOfferedMs(placement: JobPlacement, method: string): number[] {
  return placement
    .offersOf(method)
    .flatMap((offer) => (isEnabled(offer) && !offer.isFormer ? [offer.keepRunsMs ?? 0] : []));
}

function isInScope(method: string, { handler, name }: Scope): boolean {
  const id = idOf(method);
  return (handler ?? id) === id && (isScheduleKey(method) || (name ?? id) === id);
}
