/**
 * The wall clock that most nodes agree on. Scheduled jobs use it, so the clock of one leader that is wrong neither runs them too early
 * nor makes the next leader wait until that time has come.
 */
import { Inject, Injectable } from '@nestjs/common';
import type { Instant } from '@nest-cluster/protocol';
import { Subject } from 'rxjs';
import { NODE_RUNTIME, type Runtime } from '../support/runtime.js';
import { RUNTIME } from '../node/tokens.js';

/** Number of other clocks that outvote a wrong one. */
const ENOUGH = 2;
/**
 * A smaller difference to the clock of this node has no effect, in milliseconds. Otherwise a method that is due at midnight could begin
 * some milliseconds earlier by the clock that it reads, and take the day before for today.
 */
const SMALL_MS = 1_000;
/** Maximum time that jobs wait for the clocks of other nodes, in milliseconds. A node may not answer. */
const WAIT_MS = 3_000;

@Injectable()
export class ClusterClock {
  /** Emits when a clock that was learned has outvoted this node's own. */
  readonly outvotes = new Subject<void>();
  /** Wall clocks of other nodes, minus the monotonic clock of this one. A change of this node's wall clock does not affect them. */
  private others: ReadonlyMap<string, number> = new Map();
  /** The result of `now` minus the monotonic clock, when another clock was last learned. */
  private before = 0;
  /** Monotonic time from which jobs follow this clock, whatever it knows. */
  private surelyFrom: number | undefined;
  /** Monotonic time of the first question since the last answer. */
  private askedAt: number | undefined;

  constructor(@Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME) {}

  knows(incarnation: string): boolean {
    return this.others.has(incarnation);
  }

  /** This node has asked another one for its clock. The time without an answer counts for the wait of jobs. */
  noteQuestion(mono: number): void {
    this.askedAt ??= mono;
  }

  /** The clock of another node shows this time now. Forgets the nodes that are not among `present`. */
  learn(
    incarnation: string,
    wall: number,
    present: ReadonlySet<string>,
    clocks: Instant = this.runtime.clocks(),
  ): void {
    this.askedAt = undefined;
    this.before = this.now(clocks) - clocks.mono;
    const known = [...this.others].filter(([other]) => present.has(other));
    this.others = new Map([...known, [incarnation, wall - clocks.mono]]);
    if (this.others.size >= ENOUGH) this.surelyFrom = -Infinity;
    if (this.isOutvoted()) this.outvotes.next();
  }

  /** Whether most clocks say that this node's own is wrong. */
  isOutvoted(clocks: Instant = this.runtime.clocks()): boolean {
    return this.others.size >= ENOUGH && Math.abs(this.now(clocks) - clocks.wall) >= SMALL_MS;
  }

  /**
   * Whether jobs may follow this clock. A node that has just started first learns the clocks of others, because its own may be wrong.
   *
   * @param countOthers returns the number of other nodes that are up
   */
  isSure(countOthers: () => number, mono = this.runtime.mono()): boolean {
    if (this.surelyFrom === -Infinity || this.others.size >= countOthers()) return true;
    this.surelyFrom ??= (this.askedAt ?? mono) + WAIT_MS;
    return mono >= this.surelyFrom;
  }

  /**
   * The median of all known clocks, in milliseconds since 1970. If their number is even, any time between the middle two is right. It
   * then continues as before: when one of three nodes leaves, the wrong clock of another one has no effect.
   */
  now({ mono, wall: own }: Instant = this.runtime.clocks()): number {
    if (this.agreesWithAll(own - mono)) return Math.floor(own);
    const all = [own, ...Array.from(this.others.values(), (offset) => offset + mono)].sort((a, b) => a - b);
    const [earliest = own, latest = own] = [all[(all.length - 1) >> 1], all[all.length >> 1]];
    const agreed = Math.min(Math.max(this.before + mono, earliest), latest);
    return Math.floor(Math.abs(agreed - own) < SMALL_MS ? own : agreed);
  }

  /** How far the fastest known clock is ahead of this node's own, in milliseconds. */
  measureLead({ mono, wall }: Instant = this.runtime.clocks()): number {
    let leadMs = 0;
    for (const offset of this.others.values()) leadMs = Math.max(leadMs, offset + mono - wall);
    return Math.floor(leadMs);
  }

  /** Then the median is near this clock, too. Jobs read the time at each step, and need no sorting for it. */
  private agreesWithAll(ownOffset: number): boolean {
    for (const offset of this.others.values()) if (Math.abs(offset - ownOffset) >= SMALL_MS) return false;
    return true;
  }
}
