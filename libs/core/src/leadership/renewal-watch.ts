/**
 * Watches the lease between renewals. Reports when a renewal is overdue, a quarter of the lease before the
 * end, so work can stop in time (L9). Reports at each check, also that the renewal has succeeded after all.
 */
import type { Cancel, Runtime } from '../support/runtime.js';

/** Fraction of the lease that is left when work is aborted. */
const MARGIN = 1 / 4;
/** Shortest and longest interval of the checks, in milliseconds. */
const CHECK_MIN_MS = 10;
const CHECK_MAX_MS = 60_000;

export class RenewalWatch {
  private timer: Cancel | undefined;
  private dueAt = Infinity;
  private lateMs = 0;

  constructor(private readonly runtime: Runtime) {}

  /** `leftMs` returns the rest of the lease; `seen` receives whether a renewal is overdue. */
  watch(leftMs: () => number, seen: (isOverdue: boolean) => void): void {
    this.stop();
    let longest = 0;
    [this.dueAt, this.lateMs] = [Infinity, 0];
    const check = () => {
      this.lateMs = this.measureBlock();
      const left = leftMs();
      longest = Math.max(longest, left);
      const margin = longest * MARGIN;
      const isOverdue = left <= margin;
      seen(isOverdue);
      if (!isOverdue) this.lateMs = 0;
      const wait = Math.min(Math.max(isOverdue ? margin / 2 : left - margin, CHECK_MIN_MS), CHECK_MAX_MS);
      this.dueAt = this.runtime.mono() + wait;
      this.timer = this.runtime.background(wait, check);
    };
    check();
  }

  /** By how many milliseconds a check has been late since the last timely renewal. */
  measureBlock(): number {
    return Math.max(this.lateMs, this.runtime.mono() - this.dueAt);
  }

  stop(): void {
    this.timer?.();
  }
}
