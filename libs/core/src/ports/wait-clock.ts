/**
 * The time for which this process has waited for another system. A blocked event loop neither sends requests nor reads answers, so that
 * time says nothing about the other system, and this clock leaves it out. Leases and expiries must not use it.
 */
import type { Cancel, Runtime } from './runtime.js';

/** Interval of the timer whose delay shows that the loop was blocked, in milliseconds. So much of each block may still count. */
const PULSE_MS = 50;
/** A timer may be so many milliseconds late in a loop that is not blocked. */
const JITTER_MS = 10;

type Timers = Pick<Runtime, 'mono' | 'after'>;

export class WaitClock {
  private blockedMs = 0;
  private waits = 0;
  private pulse: { readonly lateAt: number; readonly cancel: Cancel } | undefined;

  constructor(private readonly timers: Timers) {}

  /** Monotonic milliseconds. */
  readonly mono = (): number => Math.min(this.timers.mono(), this.pulse?.lateAt ?? Infinity) - this.blockedMs;

  /** Blocks are only noticed until the matching `endWait`, so that an idle process can sleep. */
  beginWait(): void {
    if (this.waits++ === 0) this.startPulse();
  }

  endWait(): void {
    if (--this.waits === 0) this.stopPulse();
  }

  /** Settles like the work, which counts as a wait. */
  async waitFor<Result>(work: Promise<Result>): Promise<Result> {
    this.beginWait();
    try {
      return await work;
    } finally {
      this.endWait();
    }
  }

  /** Calls `act` when this clock has advanced by `ms`. */
  after(ms: number, act: () => void): Cancel {
    const due = this.mono() + ms;
    let cancel: Cancel;
    const arm = (delayMs: number): void => {
      const blockedBefore = this.measureBlocks();
      cancel = this.timers.after(delayMs, () => {
        const leftMs = Math.min(due - this.mono(), this.measureBlocks() - blockedBefore);
        if (leftMs >= 1) arm(leftMs);
        else act();
      });
    };
    arm(ms);
    return () => cancel();
  }

  /** The milliseconds that this clock has left out so far. */
  measureBlocks(): number {
    return this.blockedMs + Math.max(0, this.timers.mono() - (this.pulse?.lateAt ?? Infinity));
  }

  private startPulse(): void {
    const cancel = this.timers.after(PULSE_MS, () => {
      this.stopPulse();
      this.startPulse();
    });
    this.pulse = { lateAt: this.timers.mono() + PULSE_MS + JITTER_MS, cancel };
  }

  private stopPulse(): void {
    this.blockedMs = this.measureBlocks();
    this.pulse?.cancel();
    this.pulse = undefined;
  }
}

/** The deadline of a single wait: calls `act` after `ms` in which the event loop was not blocked. */
export function afterWaiting(ms: number, act: () => void, timers: Timers): Cancel {
  const clock = new WaitClock(timers);
  clock.beginWait();
  const cancel = clock.after(ms, () => {
    clock.endWait();
    act();
  });
  return () => {
    cancel();
    clock.endWait();
  };
}
