/** The event loop of a virtual process. All its timers and input pass through it, so it can be blocked or killed between any two events. */
import type { Runtime } from '@nest-cluster/core/internal';
import type { Clock } from './clock.js';

const TIMER_MAX_MS = 2 ** 31 - 1;

export class EventLoop {
  isDead = false;
  readonly runtime: Runtime;
  private blockedUntil = 0;
  private readonly waiting: (() => void)[] = [];

  constructor(
    private readonly clock: Clock,
    pid: number,
    random: () => number,
    wall: () => number,
  ) {
    const bootedAt = clock.now - Math.ceil(1_000_000 * (1 + random()));
    const after: Runtime['after'] = (ms, act) => this.after(ms >= 1 ? Math.min(ms, TIMER_MAX_MS) : 1, act);
    let ids = 0;
    this.runtime = {
      mono: () => clock.now - bootedAt,
      wall,
      clocks: () => ({ mono: clock.now - bootedAt, wall: wall() }),
      random,
      id: () => `${pid}-${++ids}`,
      after,
      background: after,
      every: (ms, act) => {
        const repeat = (): void => {
          cancel = after(ms, repeat);
          act();
        };
        let cancel = after(ms, repeat);
        return () => cancel();
      },
      soon: (act) => this.after(0, act),
      turnEnd: (act) => process.nextTick(act),
    };
  }

  get isBlocked(): boolean {
    return this.clock.now < this.blockedUntil || this.waiting.length > 0;
  }

  block(ms: number): void {
    this.blockedUntil = Math.max(this.blockedUntil, this.clock.now + ms);
    this.clock.after(ms, () => this.catchUp());
  }

  enter(act: () => void): void {
    if (this.isDead) return;
    if (this.isBlocked) this.waiting.push(act);
    else act();
  }

  private catchUp(): void {
    if (this.isDead || this.clock.now < this.blockedUntil) return;
    if (this.waiting.length > 1) this.clock.after(0, () => this.catchUp());
    this.waiting.shift()?.();
  }

  private after(ms: number, act: () => void): () => void {
    let isCancelled = false;
    const cancel = this.clock.after(ms, () => this.enter(() => isCancelled || act()));
    return () => {
      isCancelled = true;
      cancel();
    };
  }
}
