/**
 * Checks the runs of a job whose ticks are a second apart:
 *
 * - C2: runs do not overlap, and ticks start in order, unless a manual run has set the schedule back.
 * - C3: a tick starts again only if its run was interrupted, and never with `atMostOnce`.
 * - C4: the ticks between two runs are missed ones, and the record counts them.
 *
 * A run is interrupted if its method says so, or if a leader finds that its node is down.
 */
import type { CronGuarantee, StoredRun, RunResult } from '@nest-cluster/protocol';

export const INTERVAL_MS = 1_000;
/** More missed ticks are not counted exactly. */
const MISSED_MAX = 100;

interface Started {
  readonly run: StoredRun;
  /** The number of missed ticks in the record at that time. */
  readonly missed: number;
  isRunning: boolean;
  isInterrupted: boolean;
}

export class JobChecker {
  private running: Started[] = [];
  private last: Started | undefined;
  /** The record may be lost or outdated. */
  private isLost = false;
  private isSetBack = false;

  constructor(
    private readonly guarantee: CronGuarantee,
    private readonly violation: (rule: string, what: string) => void,
  ) {}

  startPhase(): void {
    if (this.isLost) this.forget();
    this.isLost = false;
  }

  /** A majority has lost its state. */
  mayLose(): void {
    this.isLost = true;
    this.forget();
  }

  /** The next new tick may be an earlier one. A run that was interrupted is repeated before it. */
  setBack(): void {
    this.isSetBack = true;
  }

  began(run: StoredRun, missed: number): void {
    const started = { run, missed, isRunning: true, isInterrupted: this.isLost };
    const other = this.running.find(({ isInterrupted }) => !isInterrupted);
    if (other !== undefined && !this.isLost)
      this.violation('C2', `${describe(run)} begins while ${describe(other.run)} continues`);
    this.running.push(started);
    // Manual runs do not change the schedule.
    if (run.isManual) return;
    const isEarlier = run.scheduledAt < (this.last?.run.scheduledAt ?? 0);
    if (this.isSetBack && (run.attempt === 1 || isEarlier)) this.isSetBack = false;
    else if (this.last !== undefined && !this.isLost) this.compare(this.last, started);
    this.last = started;
  }

  ended(run: StoredRun, result: RunResult): void {
    for (const started of this.running) if (started.run === run) this.end(started, result === 'interrupted');
  }

  /** The process with this incarnation has ended. */
  stopped(incarnation: string): void {
    for (const started of this.running) if (started.run.owner === incarnation) this.end(started, true);
  }

  foundDown(incarnation: string): void {
    for (const started of [...this.running, this.last])
      if (started?.run.owner === incarnation) started.isInterrupted = true;
  }

  private forget(): void {
    this.last = undefined;
    for (const started of this.running) started.isInterrupted = true;
  }

  private end(started: Started, isInterrupted: boolean): void {
    started.isInterrupted ||= isInterrupted;
    this.running = this.running.filter((other) => other !== started);
  }

  private compare(before: Started, { run, missed }: Started): void {
    const between = (run.scheduledAt - before.run.scheduledAt) / INTERVAL_MS - 1;
    const after = `after ${describe(before.run)}`;
    if (between < -1) return this.violation('C2', `${describe(run)} begins ${after}`);
    const isAtMostOnce = this.guarantee === 'atMostOnce';
    if (between === -1) {
      if (!before.isInterrupted || isAtMostOnce)
        this.violation('C3', `${describe(run)} begins again ${after}`);
      return;
    }
    const counted = missed - before.missed;
    // With `atMostOnce`, a tick whose node crashed before the method began does not count as missed.
    const isRight = isAtMostOnce || counted >= MISSED_MAX ? counted <= between : counted === between;
    if (!isRight)
      this.violation('C4', `${describe(run)} begins ${after}, and ${counted} ticks count as missed`);
  }
}

function describe({ scheduledAt, attempt, node }: StoredRun): string {
  return `tick ${scheduledAt / INTERVAL_MS} (attempt ${attempt} on ${node})`;
}
