/**
 * Stores the runs that end on this node. No run waits for that, and no failure reaches one (H1). A run goes to the first place that takes
 * it: the write of its indexed schedule, the log of the engine, or the recent runs in the catalog.
 */
import { Inject, Injectable } from '@nestjs/common';
import { RUN_RESULTS, runsOfDeletion, type CronRecord, type EndedRun } from '@nest-cluster/protocol';
import { firstRunIdAt, type RunRow } from '../../backend/run-log.js';
import type { Cancel, Runtime } from '../../support/runtime.js';
import { messageOf } from '../../support/unknown-value.js';
import { ClusterClock } from '../../coordination/cluster-clock.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import { RESOLVED_OPTIONS, RUNTIME } from '../../node/tokens.js';
import { ClusterWarnings } from '../../node/warnings/warnings.js';
import type { JobSettings } from '../declaring/job-options.js';
import type { Written } from '../storing/record-store.js';
import { isScheduleKey, methodKeyOf } from '../storing/keys-and-encoding.js';
import type { RunHistory } from '../storing/run-history.js';
import type { ClusterRun } from './cluster-run.js';
import { createHistory, isErased, withGap, withRuns, type MethodHistory } from './method-history.js';
import { RunCatalog } from './run-catalog.js';
import { RunLogAccess } from './run-log-access.js';
import { isPartialReport, laneOf, mergeRuns, methodOfRun, nameRun, rowOfRun } from './run-rows.js';

/** Least time between two writes of waiting runs, in milliseconds. */
const FLUSH_MS = 1_000;
/** Most waiting runs of one method, and most rows in one request. */
const WAITING_MAX = 10_000;
const BATCH_MAX = 256;
const WARNING_MS = 120_000;

interface Waiting {
  readonly runs: ClusterRun[];
  /** Earlier runs may have been lost. */
  gapBefore: number;
}

@Injectable()
export class RunKeeper implements RunHistory {
  /** The `keepRunsMs` of each method that this node may run; 0 if it has none. */
  readonly own = new Map<string, number>();
  /** The present keys of jobs, by their former ones. */
  private readonly renamed = new Map<string, string>();
  private readonly waiting = new Map<string, Waiting>();
  /** The records to which this node writes the result of an attempt, until it knows the outcome. */
  private readonly unanswered = new Set<string>();
  private flushing: Promise<void> = Promise.resolve();
  private nextFlush: Promise<void> | undefined;
  private flushedAt = -Infinity;
  private timer: Cancel | undefined;
  private isClosed = false;

  constructor(
    @Inject(RunCatalog) private readonly catalog: RunCatalog,
    @Inject(RunLogAccess) private readonly log: RunLogAccess,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {}

  get hasWaiting(): boolean {
    return this.waiting.size > 0;
  }

  /** False while a record may have a run that the history lacks. */
  get hasStoredAll(): boolean {
    return !this.hasWaiting && this.unanswered.size === 0;
  }

  /** Returns the `keepRunsMs` that applies to the method. */
  declareMethod({ key, formerKeys, isDisabled, keepRunsMs = this.options.keepRunsMs }: JobSettings): number {
    if (isDisabled || this.options.role !== 'member') return keepRunsMs;
    this.own.set(key, keepRunsMs);
    for (const former of formerKeys) this.renamed.set(former, key);
    return keepRunsMs;
  }

  /** The runs that end when a call deletes this record now. */
  describeDeletion(record: CronRecord): readonly EndedRun[] {
    return runsOfDeletion(record, this.clock.now());
  }

  /** Makes the write of a record with which these runs end. */
  writeWithRuns(
    key: string,
    ended: readonly EndedRun[],
    write: (rows?: readonly RunRow[]) => Promise<Written>,
  ): Promise<Written> {
    const runs = this.selectRuns(key, ended);
    if (runs.length === 0) return write();
    const written = write(this.log.isInUse ? runs.map(rowOfRun) : undefined);
    if (runs.some(({ durationMs }) => durationMs !== null)) this.unanswered.add(key);
    written.then(
      ({ type, history }) => {
        this.unanswered.delete(key);
        if (type !== 'done' || history === 'stored') return;
        if (history !== 'dropped') return this.enqueue(runs);
        this.raiseWarning(
          'a transaction may not write to the history of runs, so its cancellations are missing there',
        );
        this.noteGap(runs);
      },
      // The write may have been executed. A node repeats the results of its own attempts, but nothing else.
      () => this.noteGap(runs.filter(({ durationMs }) => durationMs === null)),
    );
    return written;
  }

  /** Keeps runs that change no record. */
  keepRuns(key: string, ended: readonly EndedRun[]): void {
    this.unanswered.delete(key);
    this.enqueue(this.selectRuns(key, ended));
  }

  /** Begins the history if it is missing and this node keeps it. */
  async changeHistory(method: string, change: (history: MethodHistory) => MethodHistory): Promise<void> {
    await this.catalog.change(method, (found) => {
      if (found) return change(found);
      const keepMs = this.own.get(method);
      return keepMs ? change(createHistory(method, keepMs, this.clock.now())) : undefined;
    });
  }

  /** Tries to store all waiting runs. Never rejects. */
  flush(): Promise<void> {
    this.nextFlush ??= this.flushing = this.flushing.then(async () => {
      this.nextFlush = undefined;
      if (!this.hasWaiting) return;
      this.flushedAt = this.runtime.mono();
      const isAppended = await this.appendWaiting();
      await Promise.all(
        Array.from(this.waiting, ([method, waiting]) =>
          this.storeRecent(method, waiting, isAppended ? [] : [...waiting.runs]),
        ),
      );
      if (this.hasWaiting) this.scheduleFlush();
    });
    return this.nextFlush;
  }

  raiseWarning(text: string): void {
    if (!this.isClosed) this.warnings.raise('CLUSTER_HISTORY_INCOMPLETE', text, { lastsMs: WARNING_MS });
  }

  close(): void {
    this.isClosed = true;
    this.timer?.();
  }

  /** A node that lacks the handler may still cancel its schedules. */
  private selectRuns(recordKey: string, ended: readonly EndedRun[]): readonly ClusterRun[] {
    if (ended.length === 0) return [];
    const key = this.renamed.get(recordKey) ?? recordKey;
    const method = methodKeyOf(key);
    const isKept = this.own.get(method) ?? this.catalog.find(method)?.isOff === false;
    return isKept ? ended.map((run) => nameRun(key, run)) : [];
  }

  private enqueue(runs: readonly ClusterRun[]): void {
    for (const run of runs) {
      const waiting = this.openWaiting(run);
      if (waiting.runs.length < WAITING_MAX) waiting.runs.push(run);
      else {
        this.raiseWarning(`the history drops runs, because ${WAITING_MAX} wait to be stored`);
        this.noteGap([run]);
      }
    }
  }

  private noteGap(runs: readonly ClusterRun[]): void {
    for (const run of runs) {
      const waiting = this.openWaiting(run);
      waiting.gapBefore = Math.max(waiting.gapBefore, run.startedAt + 1);
    }
  }

  private openWaiting(run: ClusterRun): Waiting {
    const method = methodOfRun(run);
    const waiting = this.waiting.get(method) ?? { runs: [], gapBefore: 0 };
    this.waiting.set(method, waiting);
    this.scheduleFlush();
    return waiting;
  }

  private scheduleFlush(): void {
    if (this.isClosed) return;
    this.timer ??= this.runtime.background(
      Math.max(0, this.flushedAt + FLUSH_MS - this.runtime.mono()),
      () => {
        this.timer = undefined;
        void this.flush();
      },
    );
  }

  /** Resolves with true if the log has taken the runs. Those that end meanwhile wait, or this would never end on a slow engine. */
  private async appendWaiting(): Promise<boolean> {
    if (!this.log.isInUse) return false;
    const all = [...this.waiting.values()].flatMap(({ runs }) => runs);
    try {
      for (let at = 0; at < all.length; at += BATCH_MAX) {
        const batch = all.slice(at, at + BATCH_MAX);
        const rows = await this.prepareRows(batch);
        if (rows.length > 0) await this.log.append(rows);
        for (const run of batch) this.waiting.get(methodOfRun(run))?.runs.shift();
      }
      return true;
    } catch (error) {
      this.raiseWarning(`all work goes on, but only its latest runs are kept, because ${messageOf(error)}`);
      return false;
    }
  }

  /** A report may come late, after another node has reported the attempt, or has deleted its name. */
  private async prepareRows(batch: readonly ClusterRun[]): Promise<RunRow[]> {
    let runs = batch;
    for (const method of new Set(batch.map(methodOfRun).filter(isScheduleKey))) {
      const history = await this.catalog.read(method);
      runs = runs.filter((run) => methodOfRun(run) !== method || !isErased(history, run));
    }
    const stored: ClusterRun[] = [];
    for (const run of runs.filter(isPartialReport)) {
      const lanes = RUN_RESULTS.map((result) => laneOf(methodOfRun(run), result));
      const [from, before] = [firstRunIdAt(run.startedAt), firstRunIdAt(run.startedAt + 1)];
      stored.push(...(await this.log.readRuns({ lanes, name: run.name, from, before, limit: BATCH_MAX })));
    }
    return mergeRuns([...stored, ...runs]).map(([, run]) => rowOfRun(run));
  }

  private async storeRecent(method: string, waiting: Waiting, runs: readonly ClusterRun[]): Promise<void> {
    const { gapBefore } = waiting;
    try {
      await this.changeHistory(method, (history) => withGap(withRuns(history, runs), gapBefore));
    } catch (error) {
      return this.raiseWarning(
        `runs wait on this node until the history can store them: ${messageOf(error)}`,
      );
    }
    waiting.runs.splice(0, runs.length);
    if (waiting.runs.length === 0 && waiting.gapBefore === gapBefore) this.waiting.delete(method);
  }
}
