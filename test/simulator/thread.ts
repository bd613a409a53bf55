/**
 * One thread of a process in virtual time, with its clocks, timers and sockets. While it is paused, no timer
 * fires and all inputs wait (T2, T3).
 */
import type { Cancel, Runtime } from '@nest-cluster/core/internal';
import type { Instant, Random } from '@nest-cluster/protocol';
import type { Scheduler, Job } from './scheduler.js';
import type { Host } from './host.js';

const TIMER_MIN_MS = 1;
/** Probability that a timer is much later than the usual millisecond. */
const SLOW_TIMERS = 0.01;
const SLOW_TIMER_MS = 30;
/** Probability that a resumed thread handles timers before sockets. */
const TIMERS_FIRST = 0.3;

interface Timer {
  /** Time on the monotonic clock, which may stop in the meantime. */
  readonly due: number;
  readonly act: () => void;
  isOff: boolean;
}

export class Thread implements Runtime {
  private isOver = false;
  private readonly inbox: Job[] = [];
  private readonly late: Timer[] = [];

  constructor(
    private readonly host: Host,
    private readonly scheduler: Scheduler,
    readonly random: Random,
    private readonly isHalted: () => boolean,
  ) {}

  get halted(): boolean {
    return this.isHalted();
  }

  /** No input is pending. */
  get isIdle(): boolean {
    return this.inbox.length === 0;
  }

  readonly mono = (): number => this.host.mono();

  readonly clocks = (): Instant => this.host.read();

  readonly after = (ms: number, act: () => void): Cancel => {
    const timer = { due: this.host.mono() + Math.max(ms, TIMER_MIN_MS), act, isOff: false };
    this.arm(timer);
    return () => {
      timer.isOff = true;
    };
  };

  readonly every = (ms: number, act: () => void): Cancel => {
    const again = (): void => {
      cancel = this.after(ms, again);
      act();
    };
    let cancel = this.after(ms, again);
    return () => cancel();
  };

  readonly background = this.after;

  readonly wall = (): number => this.clocks().wall;

  readonly id = (): string => `${this.random()}-${this.random()}`;

  readonly soon = (act: () => void): Cancel => {
    let isOff = false;
    this.scheduler.at(this.scheduler.now, () => {
      if (!isOff) this.deliver(act);
    });
    return () => {
      isOff = true;
    };
  };

  readonly turnEnd = (act: () => void): void => {
    this.scheduler.at(this.scheduler.now, () => this.deliver(act));
  };

  /** Runs the job at once, or after pending ones. */
  deliver(job: Job): void {
    if (this.isOver) return;
    if (this.halted || this.inbox.length > 0) this.inbox.push(job);
    else job();
  }

  /** Runs pending jobs if the thread is no longer paused. */
  resume(): void {
    if (this.halted || this.isOver) return;
    const isTimersFirst = this.random() < TIMERS_FIRST;
    if (isTimersFirst) this.fireLate();
    while (!this.halted && this.inbox.length > 0) this.inbox.shift()?.();
    if (!isTimersFirst) this.fireLate();
  }

  end(): void {
    this.isOver = true;
    this.inbox.length = 0;
    this.late.length = 0;
  }

  private arm(timer: Timer): void {
    const { random } = this;
    const lateMs = random() * (random() < SLOW_TIMERS ? SLOW_TIMER_MS : 1);
    this.scheduler.at(this.host.trueTimeOf(timer.due) + lateMs, () => this.fire(timer));
  }

  private fire(timer: Timer): void {
    if (timer.isOff || this.isOver) return;
    if (this.halted) this.late.push(timer);
    else if (this.host.mono() < timer.due) this.arm(timer);
    else timer.act();
  }

  private fireLate(): void {
    for (const timer of this.late.splice(0)) this.fire(timer);
  }
}
