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
  /** The pulse counts as late from this time on. Infinity between waits. */
  private lateAt = Infinity;
  private cancelPulse: Cancel | undefined;
  private endedAt = -Infinity;
  private isFrequent = false;

  constructor(
    private readonly timers: Timers,
    /** Called at each pulse of a wait. */
    private readonly pulsed?: () => void,
  ) {}

  /** Monotonic milliseconds. */
  readonly mono = (): number => Math.min(this.timers.mono(), this.lateAt) - this.blockedMs;

  /** Blocks are only noticed until the matching `endWait`, so that an idle process can sleep. */
  beginWait(): void {
    if (this.waits++ > 0) return;
    const now = this.timers.mono();
    this.isFrequent = now - this.endedAt < JITTER_MS;
    this.expectPulse(now);
  }

  /** If one wait follows the other, the next one takes over the timer. Setting a new one costs as much as a small request. */
  endWait(): void {
    if (--this.waits > 0) return;
    this.endedAt = this.timers.mono();
    this.countBlock(this.endedAt);
    if (!this.isFrequent) this.rest();
  }

  /** No further wait follows soon, so no timer outlasts the present ones. */
  rest(): void {
    this.isFrequent = false;
    if (this.waits > 0) return;
    this.cancelPulse?.();
    this.cancelPulse = undefined;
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
    return this.blockedMs + Math.max(0, this.timers.mono() - this.lateAt);
  }

  private expectPulse(now: number): void {
    this.lateAt = now + PULSE_MS + JITTER_MS;
    this.cancelPulse ??= this.timers.after(PULSE_MS, () => {
      this.cancelPulse = undefined;
      if (this.waits === 0) return;
      const at = this.timers.mono();
      this.countBlock(at);
      this.expectPulse(at);
      this.pulsed?.();
    });
  }

  private countBlock(now: number): void {
    this.blockedMs += Math.max(0, now - this.lateAt);
    this.lateAt = Infinity;
  }
}

/** The deadline of one wait after another, with the precision of a pulse. Frequent waits set no timer of their own. */
export class Watchdog {
  private readonly clock: WaitClock;
  private dueAt: number | undefined;

  /** Calls `expired` when a wait has lasted for `ms` in which the event loop was not blocked. */
  constructor(
    private readonly ms: number,
    expired: () => void,
    timers: Timers,
  ) {
    this.clock = new WaitClock(timers, () => {
      if (this.clock.mono() < (this.dueAt ?? Infinity)) return;
      this.end();
      expired();
    });
  }

  /** Replaces a wait that is under way. */
  begin(): void {
    if (this.dueAt === undefined) this.clock.beginWait();
    this.dueAt = this.clock.mono() + this.ms;
  }

  end(): void {
    if (this.dueAt !== undefined) this.clock.endWait();
    this.dueAt = undefined;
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
