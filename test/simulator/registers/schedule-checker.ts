/**
 * Checks schedules with one tick. Calls of clients for one name do not overlap.
 *
 * - Q1, Q2, Q7: an acknowledged schedule is in the record of its name until it has completed, or until a later call of a client has
 *   begun that is not refused.
 * - Q8: that also holds after its run has made a successor, until its last attempt is recorded.
 * - Q3: its tick does not begin early, or after it has completed. Runs of one name do not overlap.
 * - Q4: no run begins after `cancelled`, and only the current one after `running`. No successor of that one begins.
 * - Q5: it begins at most `ATTEMPTS` times, and each of them counts.
 *
 * A node that another one has found down may be late with anything.
 */
import type { CancelResult, CronRecord, StoredRun, RunResult } from '@nest-cluster/protocol';

export const ATTEMPTS = 2;

interface Made {
  readonly name: string;
  readonly at: number;
  isPromised: boolean;
  isRenewed?: boolean;
  isGivenUp?: boolean;
  /** The attempt that may still begin after a cancellation; 0 for none. */
  lastAttempt: number;
  readonly runs: Map<StoredRun, RunResult | 'running'>;
}

export class ScheduleChecker {
  private readonly made = new Map<string, Made>();
  private readonly down = new Set<string | null>();

  constructor(private readonly violation: (rule: string, what: string) => void) {}

  /** A majority has lost its state. */
  forget(): void {
    this.made.clear();
  }

  foundDown(incarnation: string): void {
    this.down.add(incarnation);
  }

  /** A call that replaces or cancels the schedule of this name begins. Returns a function for a conflict with this record. */
  changing(name: string): (record: CronRecord | undefined) => void {
    const promised = this.named(name).filter(({ isPromised }) => isPromised);
    for (const made of promised) made.isPromised = false;
    // A write that is repeated after a lost answer can conflict although it was executed.
    return (record) => {
      const kept = this.made.get(record?.definition?.id ?? '');
      if (kept && promised.includes(kept) && !record?.isCancelled) kept.isPromised = true;
    };
  }

  /** The run of a schedule makes its successor. */
  renewing(id: string, successor: string, at: number): void {
    const made = this.made.get(id);
    if (made === undefined) return;
    made.isRenewed = true;
    const lastAttempt = made.lastAttempt < Infinity ? 0 : Infinity;
    this.made.set(successor, { name: made.name, at, isPromised: false, lastAttempt, runs: new Map() });
  }

  /** A handler writes this record. */
  writing(name: string, { last, history }: CronRecord): void {
    for (const made of this.named(name))
      made.isGivenUp ||=
        made.isRenewed && last?.scheduledAt === made.at && history?.[0]?.attempt === ATTEMPTS;
  }

  /** Returns a function for the acknowledgement. */
  scheduling(name: string, id: string, at: number): () => void {
    const made: Made = { name, at, isPromised: false, lastAttempt: Infinity, runs: new Map() };
    this.made.set(id, made);
    return () => void (made.isPromised = true);
  }

  cancelled(name: string, result: CancelResult, attempt: number): void {
    for (const made of this.named(name))
      made.lastAttempt = Math.min(made.lastAttempt, result === 'running' ? attempt : 0);
  }

  /** A read has found these schedules in the record: the current one, and that of its run. */
  read(name: string, found: readonly (string | undefined)[]): void {
    for (const [id, made] of this.made) {
      if (made.name !== name || !made.isPromised || made.isGivenUp || found.includes(id)) continue;
      if (![...made.runs.values()].includes('done'))
        this.violation(
          made.isRenewed ? 'Q8' : 'Q1',
          `the schedule ${id} of ${name} is gone, and has not completed`,
        );
    }
  }

  began(id: string, run: StoredRun): void {
    const made = this.made.get(id);
    if (made === undefined) return;
    const what = `the schedule ${id} of ${made.name} begins on ${run.node}`;
    if (run.startedAt < made.at) this.violation('Q3', `${what} ${made.at - run.startedAt} ms early`);
    if (made.runs.size >= ATTEMPTS) this.violation('Q5', `${what} after ${made.runs.size} attempts`);
    if ([...made.runs.keys()].some(({ attempt }) => attempt === run.attempt))
      this.violation('Q5', `${what} as attempt ${run.attempt} again`);
    if (!this.down.has(run.owner)) {
      if (run.attempt > made.lastAttempt) this.violation('Q4', `${what} after it was cancelled`);
      if (this.has(made, 'done')) this.violation('Q3', `${what} after it has completed`);
      if (this.named(made.name).some((other) => this.has(other, 'running')))
        this.violation('Q3', `${what} while another run continues`);
    }
    made.runs.set(run, 'running');
  }

  ended(id: string, run: StoredRun, result: RunResult): void {
    this.made.get(id)?.runs.set(run, result);
  }

  private has({ runs }: Made, state: RunResult | 'running'): boolean {
    return [...runs].some(([{ owner }, result]) => result === state && !this.down.has(owner));
  }

  private named(name: string): Made[] {
    return [...this.made.values()].filter((made) => made.name === name);
  }
}
