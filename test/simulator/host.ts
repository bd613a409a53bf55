/**
 * A machine with its clocks, kernel and address. The speed of the monotonic clock differs by up to 1 %, and
 * the clock stops while the machine is suspended. The wall clock has an offset and may jump (T2, L1).
 */
import type { Instant } from '@nest-cluster/protocol';
import type { Scheduler } from './scheduler.js';

/** Wall clock time at the start of every run. It is constant, so runs are reproducible. */
const EPOCH = 1_750_000_000_000;

export class Host {
  /** The host has lost power or network: it neither sends nor receives. */
  lost = false;
  suspended = false;
  /** Offset of the wall clock from true time, in milliseconds. */
  wallOffset: number;
  private rate: number;
  private trueBase = 0;
  private monoBase: number;

  constructor(
    readonly index: number,
    readonly name: string,
    private readonly scheduler: Scheduler,
    clock: { readonly rate: number; readonly monoOrigin: number; readonly wallOffset: number },
  ) {
    this.rate = clock.rate;
    this.monoBase = clock.monoOrigin;
    this.wallOffset = clock.wallOffset;
  }

  get isUnreachable(): boolean {
    return this.lost || this.suspended;
  }

  mono(): number {
    return this.suspended ? this.monoBase : this.monoBase + (this.scheduler.now - this.trueBase) * this.rate;
  }

  wall(): number {
    return Math.floor(EPOCH + this.scheduler.now + this.wallOffset);
  }

  read(): Instant {
    return { mono: this.mono(), wall: this.wall() };
  }

  /** True time at which the monotonic clock will show `mono`, unless the clock changes. */
  trueTimeOf(mono: number): number {
    return this.trueBase + (mono - this.monoBase) / this.rate;
  }

  setRate(rate: number): void {
    this.rebase();
    this.rate = rate;
  }

  suspend(): void {
    this.rebase();
    this.suspended = true;
  }

  resume(): void {
    this.trueBase = this.scheduler.now;
    this.suspended = false;
  }

  private rebase(): void {
    this.monoBase = this.mono();
    this.trueBase = this.scheduler.now;
  }
}
