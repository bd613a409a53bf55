/** Clocks that stand still until a test moves them, with the timers that follow them and random numbers from a seed. */
import { setImmediate, setTimeout } from 'node:timers';
import { inspect, types } from 'node:util';
import { TIMER_MAX_MS, type Cancel, type Runtime } from './runtime.js';
import { seededRandom } from '@nest-cluster/protocol';
import type { PointInTime, Duration } from './duration-options.js';
import { isTemporalTime } from './temporal.js';
import { numberOf } from './typed-value.js';

/** The start of virtual time. */
export interface VirtualTimeOptions {
  /** Determines all random choices, such as the first leader. A whole number; default 1. */
  readonly seed?: number;
  /** The date at the start. Default: `2030-01-01T00:00:30Z`. */
  readonly now?: PointInTime;
}

interface Timer {
  readonly due: number;
  readonly act: () => void;
}

interface Limit {
  readonly at: number;
  /** Its call awaits a condition, which may itself need time to pass. */
  isChecking: boolean;
}

/** Monotonic time at the start, in milliseconds. Not 0, which stands for "no lease". */
const START_MS = 1_000_000;
const TIMEOUT_MS = 60_000;
/** After this number of turns without a rest, each takes a millisecond. Otherwise a loop that polls would stop the clocks. */
const FREE_TURNS = 200;
/** Step in which virtual time follows real time, in milliseconds. */
const FOLLOW_MS = 10;
/** Milliseconds that `finish` lets pass at once, and then at real speed. */
const FINISH_MS = 600_000;
const FOLLOW_MAX_MS = 30_000;

/**
 * Virtual time for any number of nodes. `ClusterTestingModule` creates one. For a node of your own, pass its `runtime` to
 * `isolatedCluster()`. Messages take no time, so most calls settle while the clocks stand still.
 */
export class VirtualTime {
  /** The option `runtime` of each node. */
  readonly runtime: Runtime;
  /** The next one is last. */
  private readonly timers: Timer[] = [];
  private readonly startedAt: number;
  private mono = START_MS;
  /** Number of callbacks that wait for a turn of the event loop. */
  private queued = 0;
  private busyTurns = 0;
  /** End of the step that is under way. */
  private stepping: Promise<void> | undefined;
  /** Monotonic times at which the pending calls end. No step passes one of them. */
  private readonly limits: Limit[] = [];
  /** The waits for which time passes by itself. */
  private readonly waits = new Set<Promise<unknown>>();

  constructor(options: VirtualTimeOptions = {}) {
    const { seed = 1 } = options;
    if (!Number.isSafeInteger(seed))
      throw new RangeError(`seed is ${String(seed)}; it must be a whole number`);
    this.startedAt = startOf(options);
    let ids = 0;
    this.runtime = {
      mono: () => this.mono,
      wall: () => this.now,
      clocks: () => ({ mono: this.mono, wall: this.now }),
      random: seededRandom(seed),
      id: () => `${seed}-${++ids}`,
      after: (ms, act) => this.after(ms, act),
      background: (ms, act) => this.after(ms, act),
      every: (ms, act) => this.every(ms, act),
      soon: (act) => this.soon(act),
      turnEnd: (act) => process.nextTick(act),
      passTimeFor: (wait) => void this.passTimeFor(wait),
    };
  }

  /** The date, in milliseconds since 1970. */
  get now(): number {
    return this.startedAt + this.mono - START_MS;
  }

  /** Lets `ms` milliseconds pass, with every timer at its time. */
  async advance(ms: Duration): Promise<void> {
    await this.run(ms, () => false);
  }

  /** Moves the clocks at once, as if all processes had been paused for `ms` milliseconds. Timers fire late, and leases expire. */
  async skip(ms: Duration): Promise<void> {
    await this.advance(0);
    this.mono += checked(ms);
    await this.advance(0);
  }

  /** Lets time pass until `holds` returns true. Rejects with the description after `timeoutMs` milliseconds, by default 60,000. */
  async eventually(what: string, holds: () => unknown, timeoutMs: Duration = TIMEOUT_MS): Promise<void> {
    if (!(await this.run(timeoutMs, holds)))
      throw new Error(`timeout after ${checked(timeoutMs)} ms of virtual time: ${what}`);
  }

  /**
   * Lets time pass until the work has settled, and settles like it. After ten virtual minutes, time passes at its real speed,
   * because the work may wait for a database or a file. Rejects after `timeoutMs` milliseconds of that, by default 30,000.
   */
  async finish<Result>(work: PromiseLike<Result>, timeoutMs = FOLLOW_MAX_MS): Promise<Result> {
    let hasSettled = false;
    const settled = (): void => void (hasSettled = true);
    const result = Promise.resolve(work);
    result.then(settled, settled);
    if (await this.run(FINISH_MS, () => hasSettled)) return result;
    for (let waitedMs = 0; waitedMs < timeoutMs; waitedMs += FOLLOW_MS) {
      await new Promise((resolve) => setTimeout(resolve, FOLLOW_MS));
      if (await this.run(FOLLOW_MS, () => hasSettled)) return result;
    }
    throw new Error(
      `the work has not settled after ${FINISH_MS + timeoutMs} ms of virtual time; for a longer wait, call advance() first`,
    );
  }

  /** Resolves with true as soon as `isDone` does, or with false after `ms`. Calls at the same time share their steps. */
  private async run(ms: Duration, isDone: () => unknown): Promise<boolean> {
    const limit = { at: this.mono + checked(ms), isChecking: false };
    const check = (): unknown => {
      const answer = isDone();
      if (!types.isPromise(answer)) return answer;
      limit.isChecking = true;
      return answer.finally(() => (limit.isChecking = false));
    };
    this.limits.push(limit);
    try {
      await this.rest();
      while (!(await check())) {
        if (this.mono >= limit.at && (this.timers.at(-1)?.due ?? Infinity) > limit.at) return false;
        await this.shareStep();
      }
      return true;
    } finally {
      this.limits.splice(this.limits.indexOf(limit), 1);
    }
  }

  /** Takes steps only while no call of the test does, so the clocks still stop where `advance()` ends. */
  private async passTimeFor(wait: Promise<unknown>): Promise<void> {
    const end = (): void => void this.waits.delete(wait);
    wait.then(end, end);
    if (this.waits.add(wait).size > 1) return;
    for (;;) {
      await new Promise((resolve) => setImmediate(resolve));
      if (this.waits.size === 0) return;
      if (this.limits.every(({ isChecking }) => isChecking)) await this.shareStep();
    }
  }

  private shareStep(): Promise<void> {
    return (this.stepping ??= this.step().finally(() => (this.stepping = undefined)));
  }

  private async step(): Promise<void> {
    const due = this.timers.at(-1)?.due ?? Infinity;
    const reach = this.queued > 0 ? this.mono + 1 : Infinity;
    const limits = this.limits.filter(({ isChecking }) => !isChecking || this.waits.size === 0);
    this.mono = Math.max(this.mono, Math.min(due, reach, ...limits.map(({ at }) => at)));
    if (due <= this.mono) this.timers.pop()?.act();
    await this.rest();
  }

  /** Resolves when no message is on its way. */
  private async rest(): Promise<void> {
    do await new Promise((resolve) => setImmediate(resolve));
    while (this.queued > 0 && ++this.busyTurns < FREE_TURNS);
    if (this.queued === 0) this.busyTurns = 0;
  }

  private after(ms: number, act: () => void): Cancel {
    const { timers } = this;
    // At least a millisecond, as in Node.
    const timer = { due: this.mono + (ms >= 1 ? Math.min(Math.ceil(ms), TIMER_MAX_MS) : 1), act };
    timers.splice(timers.findLastIndex(({ due }) => due > timer.due) + 1, 0, timer);
    return () => {
      const index = timers.lastIndexOf(timer);
      if (index >= 0) timers.splice(index, 1);
    };
  }

  private every(ms: number, act: () => void): Cancel {
    const again = (): void => {
      cancel = this.after(ms, again);
      act();
    };
    let cancel = this.after(ms, again);
    return () => cancel();
  }

  private soon(act: () => void): Cancel {
    let isCancelled = false;
    this.queued++;
    setImmediate(() => {
      this.queued--;
      if (!isCancelled) act();
    });
    return () => void (isCancelled = true);
  }
}

/** The date at the start, in milliseconds since 1970. By default not a full minute, at which most jobs are due. */
export function startOf({ now = '2030-01-01T00:00:30Z' }: VirtualTimeOptions): number {
  const start = isTemporalTime(now) ? now.epochMilliseconds : new Date(now).getTime();
  if (start >= 0) return start;
  throw new RangeError(
    `now is ${typeof now === 'string' ? now : inspect(now)}; it must be a date from 1970 on, such as 2030-01-01T02:59:00Z`,
  );
}

function checked(given: Duration): number {
  const ms = numberOf(given, 'milliseconds') ?? NaN;
  if (Number.isFinite(ms) && ms >= 0) return Math.ceil(ms);
  throw new RangeError(`the duration is ${inspect(given)}; it must be a number of milliseconds, 0 or more`);
}
