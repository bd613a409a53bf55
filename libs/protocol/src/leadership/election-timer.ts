/**
 * Decides when this node tries to acquire the lease (L6, L7). The preferred candidate starts at once, and
 * each further one a little later, which avoids collisions. After a failure the delay grows, with jitter.
 */
import type { Member } from '../event.js';
import { growingDelay } from '../growing-delay.js';
import { bySeniority, type Incarnation, type NodeInfo } from '../node.js';
import type { Random } from '../random.js';

const RANK_DELAY_MS = 60;
/** A node that shuts down lets so many further turns pass after those of all voters, in case their first attempts collide. */
const SPARE_TURNS = 4;
const BACKOFF_MS = 40;
const BACKOFF_MAX_MS = 640;

/** When the leader shuts down, the youngest node goes first, because a deploy stops it last. Otherwise the oldest does. */
type Occasion = 'crash' | 'handover';
const OCCASIONS: readonly Occasion[] = ['crash', 'handover'];

export class ElectionTimer {
  /** The number of healthy voters that go first after a crash, and after a handover. */
  private readonly ranks = { crash: 0, handover: 0 };
  /** The last leader, if it shuts down. */
  private leaving: Incarnation | undefined;
  private voters = 0;
  private goesLast = false;
  private failures = 0;
  private attemptAt = Infinity;
  /** Delay of the next attempt after the end of another lease, in milliseconds. */
  private backoffMs = 0;
  /** A leader that resigned. It does not run immediately, so the others do not wait for it. */
  private resigned: Member | undefined;

  constructor(
    private readonly self: NodeInfo,
    private readonly random: Random,
  ) {}

  /** Handles the change of one voter. Healthy and preferred candidates go first. */
  observe(was: Member | undefined, is: Member | undefined): void {
    if (was && was.node.incarnation === this.resigned?.node.incarnation) this.resigned = undefined;
    this.voters += Number(is !== undefined) - Number(was !== undefined);
    for (const occasion of OCCASIONS)
      this.ranks[occasion] += Number(this.isAhead(is, occasion)) - Number(this.isAhead(was, occasion));
  }

  /** This voter resigned as leader. */
  setResigned(resigned: Member | undefined): void {
    this.resigned = resigned;
  }

  expectHandover(leader: Incarnation): void {
    this.leaving = leader;
  }

  onLeaderKnown(leader: Incarnation): void {
    this.resigned = undefined;
    if (leader !== this.leaving) this.leaving = undefined;
  }

  /** Nodes often shut down together. By their ranks, each of them could lead before a node that stays (V9). */
  setGoesLast(goesLast: boolean): void {
    if (goesLast !== this.goesLast) this.stop();
    this.goesLast = goesLast;
  }

  /** True if this node should try now. Called whenever there is no leader. */
  isDue(now: number): boolean {
    if (this.attemptAt === Infinity) this.attemptAt = now + this.ahead * RANK_DELAY_MS;
    return now >= this.attemptAt;
  }

  /** An attempt has started. */
  onAttemptStarted(): void {
    this.attemptAt = Infinity;
  }

  /** Resets the timer, because there is a leader, or this node may not lead. */
  stop(): void {
    this.attemptAt = Infinity;
    this.failures = 0;
  }

  /** An attempt failed. `blockedMs` is the remaining time of another lease, in milliseconds. */
  retry(now: number, blockedMs: number): void {
    const spread = growingDelay(BACKOFF_MS, this.failures++, BACKOFF_MAX_MS);
    this.backoffMs = this.ahead * RANK_DELAY_MS + this.random() * spread;
    this.attemptAt = now + blockedMs + this.backoffMs;
  }

  /** A lease was released. It may be the one that blocked the last attempt, even if this node never voted for it (L6). */
  onLeaseReleased(now: number): void {
    if (this.failures > 0 && this.attemptAt < Infinity)
      this.attemptAt = Math.min(this.attemptAt, now + this.backoffMs);
  }

  nextDeadline(): number {
    return this.attemptAt;
  }

  /** Number of candidates that go first. */
  private get ahead(): number {
    const occasion = this.leaving === undefined ? 'crash' : 'handover';
    const rank = this.ranks[occasion];
    if (this.goesLast && this.voters > 1) return this.voters + SPARE_TURNS + rank;
    return rank - Number(this.isAhead(this.resigned, occasion));
  }

  private isAhead(member: Member | undefined, occasion: Occasion): boolean {
    return member?.status === 'up' && goesFirst(member.node, this.self, occasion);
  }
}

function goesFirst(other: NodeInfo, self: NodeInfo, occasion: Occasion): boolean {
  if (other.incarnation === self.incarnation) return false;
  if (other.priority !== self.priority) return other.priority > self.priority;
  return occasion === 'crash' ? bySeniority(other, self) < 0 : bySeniority(other, self) > 0;
}
