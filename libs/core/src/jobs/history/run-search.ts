/** Answers questions about past runs from the log of the engine and the catalog, and says since when an answer is complete (H2). */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError, isEnabled, RUN_RESULTS, type EndedRunResult } from '@nest-cluster/protocol';
import { firstRunIdAt } from '../../backend/run-log.js';
import type { Runtime } from '../../support/runtime.js';
import { ClusterClock } from '../../coordination/cluster-clock.js';
import { Decisions } from '../../coordination/decisions.js';
import { StoreAccess } from '../../store/store-access.js';
import { RUNTIME } from '../../node/tokens.js';
import { within } from '../../support/with-timeout.js';
import { JobPlacement } from '../placing/job-placement.js';
import { idOf, isScheduleKey, keyOf } from '../storing/keys-and-encoding.js';
import type { ClusterRun, RunCoverage, RunFilter, RunPage } from './cluster-run.js';
import { listRecent, type MethodHistory } from './method-history.js';
import { RunCatalog } from './run-catalog.js';
import { RunKeeper } from './run-keeper.js';
import { RunLogAccess } from './run-log-access.js';
import { idOfRun, laneOf, mergeRuns } from './run-rows.js';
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

const DEADLINE_MS = 25_000;
/** A condition that no index knows reads so many runs at once, and ends after so many runs or milliseconds. */
const SCAN = { step: 500, runs: 10_000, ms: 5_000 };
/** So many runs of one name, or of some lanes, are cheap to read. */
const FEW = { ofName: 100, ofLanes: 2_000 };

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
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {}

  listRuns(filter: RunFilter): Promise<RunPage> {
    return this.limitTime(this.readPage(filter));
  }

  countRuns(handler: string | undefined, stepMs: number, length: number): Promise<RunCounts> {
    return this.limitTime(this.readCounts(handler, stepMs, length));
  }

  private limitTime<Answer>(search: Promise<Answer>): Promise<Answer> {
    const message = `the history of runs did not answer within ${DEADLINE_MS} ms; check the engine, or ask for one handler and a shorter time`;
    return within(
      DEADLINE_MS,
      search,
      () => new ClusterError('CLUSTER_STORE_UNAVAILABLE', message),
      this.runtime,
    );
  }

  private async readPage(filter: RunFilter): Promise<RunPage> {
    const { search, givenUp, limit } = filter;
    await this.catchUp();
    const step = search || givenUp ? SCAN.step : limit + 1;
    const until = this.runtime.mono() + SCAN.ms;
    const found: ClusterRun[] = [];
    let [last, unknown]: (ClusterRun | undefined)[] = [];
    for (let count = 0; count < SCAN.runs && this.runtime.mono() < until; count += step) {
      const runs = await this.readLatest({
        ...filter,
        before: last ? idOfRun(last) : filter.before,
        limit: step,
      });
      const named = runs.filter(({ handler, name }) =>
        (handler === null ? name : `${handler}/${name}`).toLowerCase().includes(search),
      );
      found.push(...named.filter(({ isGivenUp }) => isGivenUp || !givenUp));
      unknown ??= named.find(({ isGivenUp }) => isGivenUp === undefined);
      last = runs[step - 1];
      // `keptSince` depends on the latest row without a flag, which may lie beyond this page.
      if (last === undefined || (found.length > limit && (!givenUp || unknown))) break;
    }
    const end = found.length > limit ? found[limit - 1] : last;
    const { keptSince, notKept } = await this.findCoverage(filter);
    const doubtful = givenUp ? (unknown ?? last) : undefined;
    return {
      runs: found.slice(0, limit),
      next: end ? idOfRun(end) : null,
      ...(last && found.length <= limit && { searchedSince: last.startedAt + 1 }),
      keptSince: doubtful && keptSince !== null ? Math.max(keptSince, doubtful.startedAt + 1) : keptSince,
      notKept,
    };
  }

  private async readLatest(filter: RunFilter): Promise<ClusterRun[]> {
    const { name, results, from, before, limit } = filter;
    const histories = this.selectHistories(filter);
    const logged = await this.readLog(
      histories.map(({ method }) => method),
      filter,
    );
    return mergeRuns([...logged, ...histories.flatMap((history) => listRecent(history, results))])
      .flatMap(([id, run]) => (id >= from && id < before && (name ?? run.name) === run.name ? [run] : []))
      .slice(0, limit);
  }

  /** The log finds rows by name or by lane. Under a name, all its successes lie between its failures, so that way comes last for those. */
  private async readLog(methods: readonly string[], filter: RunFilter): Promise<ClusterRun[]> {
    const { name, results } = filter;
    const read = (keys: readonly string[], changes: Partial<RunFilter> = {}): Promise<ClusterRun[]> => {
      const lanes = keys.flatMap((key) => (changes.results ?? results).map((result) => laneOf(key, result)));
      return this.log.readRuns({ ...filter, ...changes, lanes });
    };
    if (name === undefined || results.includes('done')) return read(methods);
    const handlers = methods.filter(isScheduleKey);
    if (this.catalog.find(keyOf(name)) === undefined) {
      const ofName = await read(handlers, { results: RUN_RESULTS, limit: FEW.ofName });
      if (ofName.length < FEW.ofName) return ofName.filter(({ result }) => results.includes(result));
    }
    const ofJob = await read(
      methods.filter((method) => !isScheduleKey(method)),
      { name: undefined },
    );
    const ofLanes = await read(handlers, { name: undefined, limit: FEW.ofLanes });
    return [...ofJob, ...(ofLanes.length < FEW.ofLanes ? ofLanes : await read(handlers))];
  }

  private async readCounts(handler: string | undefined, stepMs: number, length: number): Promise<RunCounts> {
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

  async catchUp(): Promise<void> {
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
