/**
 * The time of the store (S16): the clock of the engine, or else the median of this node's and a few others. It runs on the monotonic
 * clock, so a step of this node's wall clock does not move it. Unlike the time of jobs, it also corrects differences below a second.
 */
import { Inject, Injectable } from '@nestjs/common';
import { CLOCK_JUMP_MS, type Instant } from '@nest-cluster/protocol';
import { Subject } from 'rxjs';
import { NODE_RUNTIME, type Cancel, type Runtime } from '../support/runtime.js';
import type { StoreTime } from '../backend/store-time.js';
import { RUNTIME } from '../node/tokens.js';

/** Smaller differences come from rounding, in milliseconds. */
const NOISE_MS = 3;
/** Only so many clocks of other nodes count, because all must be read again after a suspend. */
export const PEERS_MAX = 4;
/** Longest waits for other clocks, in milliseconds: at the start, and after a step of this node's. */
const WAIT_MS = { start: 3_000, step: 1_000 };

/** Another clock has shown `wall` at some moment between two readings of this node's monotonic clock. */
export interface ClockReading {
  readonly wall: number;
  readonly sentAt: number;
  readonly answeredAt: number;
}

/** Like all offsets here, these are times minus the monotonic clock of this node. */
interface Peer {
  readonly offset: number;
  /** Its time of the store, if it is older than this node. */
  readonly senior: number | undefined;
  readonly sentAt: number;
}

@Injectable()
export class StoreClock implements StoreTime {
  readonly runtime: Runtime;
  /** Emits when the other clocks should be read at once. */
  readonly questions = new Subject<void>();
  isKnown = false;
  /** The clocks of the nodes then do not count. */
  followsEngine = false;
  private engine: number | undefined;
  /** The latest comes last. */
  private readonly peers = new Map<string, Peer>();
  /** Undefined while no other clock is known. */
  private agreed: number | undefined;
  private own = 0;
  /** Monotonic time of the last step of the wall clock. Earlier readings may be from before a suspend. */
  private steppedAt = -Infinity;
  private wait: { readonly acts: (() => void)[]; readonly cancel: Cancel } | undefined;
  /** The last result of `now`, which stays while the wall clock shows the same millisecond. */
  private readonly last = { wall: NaN, time: 0 };

  constructor(@Inject(RUNTIME) private readonly machine: Runtime = NODE_RUNTIME) {
    this.runtime = { ...machine, wall: () => this.now(), clocks: () => this.read() };
  }

  /** True while calls wait for other clocks. */
  get isAsking(): boolean {
    return this.wait !== undefined;
  }

  /** True for a moment after a step of the wall clock. A suspend looks the same, and after it the time is behind. */
  checkForStep(): boolean {
    this.now();
    return this.isKnown && this.isAsking;
  }

  whenKnown(act: () => void, isAlone = false): void {
    if (isAlone && !this.isKnown) this.settle();
    if (this.isKnown && !this.isAsking) return act();
    if (this.wait !== undefined) return void this.wait.acts.push(act);
    this.beginWait(WAIT_MS.start, [act]);
    this.questions.next();
  }

  /** Whether this node has answered since the last step. */
  hasRead(incarnation: string): boolean {
    return (this.peers.get(incarnation)?.sentAt ?? NaN) >= this.steppedAt;
  }

  /** Returns whether the reading has changed the time. */
  learnEngine(reading: ClockReading): boolean {
    const before = this.measureOffset();
    this.engine = nearestOffset(before, reading);
    this.choose();
    if (reading.sentAt >= this.steppedAt) this.settle();
    return Math.abs(this.engine - before) > NOISE_MS;
  }

  /**
   * @param seniorTime the time of the store in the same answer, if that node is older than this one
   * @param present the other nodes that are up
   */
  learnPeer(
    incarnation: string,
    reading: ClockReading,
    seniorTime: number | undefined,
    present: ReadonlySet<string>,
  ): void {
    if (this.followsEngine) return;
    const { peers } = this;
    const before = this.measureOffset();
    const offset = nearestOffset(before, reading);
    const senior =
      seniorTime === undefined ? undefined : nearestOffset(before, { ...reading, wall: seniorTime });
    peers.delete(incarnation);
    peers.set(incarnation, { offset, senior, sentAt: reading.sentAt });
    for (const other of peers.keys())
      if (peers.size > PEERS_MAX || !(present.has(other) || other === incarnation)) peers.delete(other);
    if (!this.isConfirmed(present.size)) return this.choose();
    for (const other of peers.keys()) if (!this.hasRead(other)) peers.delete(other);
    this.choose();
    this.settle();
  }

  /** No other clock can be expected, so the known ones decide. */
  settle(): void {
    const { wait } = this;
    this.isKnown = true;
    this.wait = undefined;
    wait?.cancel();
    for (const act of wait?.acts ?? []) act();
  }

  /** Two clocks that differ prove nothing. At the start, a third one may be about to join. */
  private isConfirmed(others: number): boolean {
    const fresh = [...this.peers.values()].filter(({ sentAt }) => sentAt >= this.steppedAt);
    const needed = this.isKnown ? Math.min(2, Math.max(1, others)) : 2;
    return fresh.length >= needed || fresh.some(({ offset }) => Math.abs(offset - this.own) < CLOCK_JUMP_MS);
  }

  private now(): number {
    const wall = this.machine.wall();
    if (this.agreed === undefined) return wall;
    const { last } = this;
    if (wall !== last.wall) last.time = this.timeAt(this.machine.mono(), wall);
    last.wall = wall;
    return last.time;
  }

  private read(): Instant {
    const clocks = this.machine.clocks();
    const wall = this.timeAt(clocks.mono, clocks.wall);
    return wall === clocks.wall ? clocks : { mono: clocks.mono, wall };
  }

  private timeAt(mono: number, wall: number): number {
    if (this.agreed === undefined) return wall;
    if (Math.abs(wall - mono - this.own) > NOISE_MS) this.follow(mono, wall);
    return Math.abs(this.agreed - this.own) <= NOISE_MS ? wall : Math.floor(this.agreed + mono);
  }

  private measureOffset(): number {
    const { mono, wall } = this.machine.clocks();
    const time = this.timeAt(mono, wall);
    this.own = wall - mono;
    return time - mono;
  }

  /** The wall clock has moved against the monotonic one. */
  private follow(mono: number, wall: number): void {
    const isStep = Math.abs(wall - mono - this.own) >= CLOCK_JUMP_MS;
    this.own = wall - mono;
    this.choose();
    if (!isStep) return;
    this.steppedAt = mono;
    if (this.isKnown && this.wait === undefined) this.beginWait(WAIT_MS.step, []);
    // The caller may be in the middle of a write.
    this.machine.soon(() => this.questions.next());
  }

  /** Between the middle two of an even number, any time is right. The older node then decides, and keeps the time that it had. */
  private choose(): void {
    const peers = [...this.peers.values()];
    const all = [this.own, ...peers.map(({ offset }) => offset)].sort((one, other) => one - other);
    const [earliest = this.own, latest = this.own] = [all[(all.length - 1) >> 1], all[all.length >> 1]];
    const wanted = peers.findLast(({ senior }) => senior !== undefined)?.senior ?? this.agreed ?? this.own;
    this.agreed = this.engine ?? Math.min(Math.max(wanted, earliest), latest);
    this.last.wall = NaN;
  }

  private beginWait(ms: number, acts: (() => void)[]): void {
    this.wait = { acts, cancel: this.machine.background(ms, () => this.settle()) };
  }
}

/** A stall may have held back only the question or only the answer. So an estimate moves just as far as the reading proves it wrong. */
function nearestOffset(estimate: number, { wall, sentAt, answeredAt }: ClockReading): number {
  return Math.min(Math.max(estimate, wall - answeredAt), wall + 1 - sentAt);
}
