/**
 * Clocks of one candidate: fast or slow, set wrong, paused with their process, or suspended with their
 * machine, which stops the monotonic clock.
 */
import type { Instant } from '@nest-cluster/protocol';

/** Clocks of one candidate, which may run fast or slow, and stop. */
export class HaltingClock {
  /** Error of the wall clock, in milliseconds. */
  wallOffset: number;
  private readonly monoOrigin: number;
  private isPaused = false;
  /** True time that the monotonic clock did not count, in milliseconds. */
  private sleptMs = 0;
  private asleepSince: number | undefined;

  constructor(
    /** Speed of the monotonic clock relative to true time. */
    readonly rate: number,
    now: number,
    random: () => number,
    wallSpreadMs: number,
  ) {
    this.monoOrigin = 2e9 + random() * 1e9 - now;
    this.wallOffset = (random() - 0.5) * wallSpreadMs;
  }

  /** The machine is suspended. */
  get isAsleep(): boolean {
    return this.asleepSince !== undefined;
  }

  /** The process is paused. */
  get isHalted(): boolean {
    return this.isPaused || this.isAsleep;
  }

  /** Pauses the process. Its clocks continue. */
  pause(): void {
    this.isPaused = true;
  }

  /** Suspends the machine at this true time. The monotonic clock stops. */
  suspend(now: number): void {
    this.asleepSince ??= now;
  }

  /** Ends a pause or a suspend. */
  resume(now: number): void {
    if (this.asleepSince !== undefined) this.sleptMs += now - this.asleepSince;
    this.asleepSince = undefined;
    this.isPaused = false;
  }

  /** The clocks at this true time in milliseconds. */
  read(now: number): Instant {
    const slept = this.sleptMs + (this.asleepSince === undefined ? 0 : now - this.asleepSince);
    return {
      mono: (now - slept) * this.rate + this.monoOrigin,
      wall: 1.7e12 + now + this.wallOffset,
    };
  }
}
