/**
 * Measures how long the application's main thread has made no progress (L8, M4).
 *
 * In a worker thread, the control loop reads the time of the main thread's last heartbeat. If the whole process was paused,
 * that time is old too, so only time in which the worker was running counts. On the main thread, the control loop sees a
 * pause only afterwards, as the delay of its own check.
 */
import { GRID_MS } from '../../support/runtime.js';
import type { LeaseCell } from './lease-cell.js';

/** Interval of heartbeats, in milliseconds. */
export const BEAT_MS = GRID_MS;
/** Interval of checks on the main thread, and while the main thread is late, in milliseconds. */
export const CHECK_MS = 200;
/** Longest time between other checks, in milliseconds. The control loop usually wakes up earlier, for a probe. */
const SLEEP_MS = 600;
/** More delay of a timer than this counts as a pause of its thread, in milliseconds. */
const PAUSE_MS = 40;
/** A lag is reported at each multiple of this, in milliseconds, and when it ends. */
const LAG_STEP_MS = 200;

export class LagWatch {
  private lag = 0;
  private reported = 0;
  /** Time since the last heartbeat, without pauses of the worker. */
  private silentMs = 0;
  private checkedAt = Infinity;

  /** Without a cell, the control loop runs on the main thread. */
  constructor(private readonly cell?: LeaseCell) {}

  begin(now: number): void {
    this.checkedAt = now;
  }

  nextDeadline(): number {
    return this.checkedAt + (this.cell === undefined || this.lag > 0 ? CHECK_MS : SLEEP_MS);
  }

  /** The lag to report, in milliseconds; undefined when it has not changed enough. May be called before the deadline. */
  check(now: number): number | undefined {
    const lateMs = now - this.nextDeadline();
    if (now < this.checkedAt || (this.cell === undefined && lateMs < 0)) return undefined;
    this.lag = this.cell === undefined ? lateMs : this.measure(this.cell, now, lateMs > PAUSE_MS);
    this.checkedAt = now;
    const crossed = Math.floor(this.lag / LAG_STEP_MS);
    if (crossed === this.reported) return undefined;
    this.reported = crossed;
    return crossed === 0 ? 0 : Math.round(this.lag);
  }

  lagMs(): number {
    return this.lag;
  }

  private measure(cell: LeaseCell, now: number, wasPaused: boolean): number {
    const runningMs = wasPaused ? CHECK_MS : now - this.checkedAt;
    this.silentMs = Math.min(this.silentMs + runningMs, cell.sinceHeartbeat(now));
    // The main thread has stopped at some time between its last heartbeat and the next one.
    return this.silentMs > BEAT_MS + PAUSE_MS ? this.silentMs - BEAT_MS / 2 : 0;
  }
}
