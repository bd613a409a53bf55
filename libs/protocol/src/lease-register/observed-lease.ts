/**
 * What one candidate knows about the record. Decides when the lease may be acquired, and with which token.
 *
 * L1: a candidate waits for a full lease after the last renewal that it observed, by its own monotonic clock.
 * Only a lease that its holder released needs no wait. If there is no record, or one that has no holder and
 * was not released, there may still be a leader, because others may have deleted or changed the record.
 *
 * Eras: a server that takes over from another one, or that was restored, may have lost the last writes. Then
 * the lease may be held although the record says that it was released, or that this node held it last. So a
 * record of another era permits nothing, and a candidate waits for a full lease after a change of the era.
 */
import type { Instant } from '../instant.js';
import { TOKEN_LIMIT, type LeaseHolder, type LeaseRecord } from './lease-record.js';
import type { LeaseLeader } from './lease-step.js';
import type { LeaseTiming } from './lease-timing.js';
import { hasSeat } from '../voter-list.js';
import { listFromText } from './stored-list.js';
import type { Eagerness } from '../machine.js';

/** A node that wants to lead, or only follows the leader. */
export interface Candidacy extends LeaseHolder {
  /** False if it must not lead. */
  readonly candidate: boolean;
  /** This node wants to know the list of voters in the record (V7). Default: false. */
  readonly keepsList?: boolean;
  /** Number of live nodes that should lead rather than this one, without `but`. `isHandover`: the lease was released. Negative if this node is the named heir. */
  rank(but?: string, isHandover?: boolean): number;
  /** Whether the node with this incarnation shuts down, or has left. Default: false. */
  isStopping?(incarnation: string): boolean;
}

interface Seen {
  readonly lease: LeaseRecord | null;
  readonly era: string | undefined;
  /** Monotonic time of the last renewal, as observed. */
  readonly at: number;
  /** Additional delay, so that not all candidates try at the same time. */
  readonly spread: number;
  /** That delay is the one for a handover. */
  readonly isHandover: boolean;
  /** The record is missing because the name is new. */
  readonly isFree: boolean;
}

/** Maximum number of preferred candidates that are waited for. */
const RANK_MAX = 5;

export class ObservedLease {
  eagerness: Eagerness = 'normal';
  private seen: Seen | undefined;
  private tokenMax = 0;
  /** The token of the last record that this node read in the era in which it was written. */
  private certainToken: number | undefined;
  private leaseMsMax: number;

  constructor(
    private readonly candidacy: Candidacy,
    private readonly timing: LeaseTiming,
    private readonly random: () => number,
  ) {
    this.leaseMsMax = timing.leaseMs;
  }

  /** Null if there is none. Undefined before the first read. */
  get lease(): LeaseRecord | null | undefined {
    return this.seen?.lease;
  }

  /** Era of the server that answered last. */
  get era(): string | undefined {
    return this.seen?.era;
  }

  /** The token cannot be raised, so no node may lead until the record is repaired (L3). */
  get isStuck(): boolean {
    return isSpent(this.lease?.token ?? 0) || isSpent(this.tokenMax);
  }

  see(lease: LeaseRecord | null, now: Instant, era = this.era, isFree = false): void {
    if (lease) {
      if (!isSpent(lease.token)) this.sent(lease.token);
      this.leaseMsMax = Math.max(this.leaseMsMax, lease.durationMs);
      // A custom register may report an era without storing it.
      if ((lease.era ?? era) === era) this.certainToken = lease.token;
    }
    // The will of its holder releases a record without changing its version (G10).
    if (this.seen?.era === era && this.seen?.lease?.isGivenBack === lease?.isGivenBack) {
      if (this.seen && this.seen.lease?.version === lease?.version) return;
      if (this.seen && lease?.renewal !== undefined && lease.renewal === this.seen.lease?.renewal) {
        // Another program has changed the record. The holder has not renewed.
        this.seen = { ...this.seen, lease };
        return;
      }
    }
    // Preferred candidates go first, except the last leader (L7).
    const last = lease?.holder ?? this.seen?.lease?.holder;
    const isHandover = lease?.isGivenBack === true;
    const spread = this.drawSpread(lease, last?.incarnation, isHandover);
    this.seen = { lease, era, at: now.mono, spread, isHandover, isFree: isFree && this.seen === undefined };
  }

  /** A holder whose work outlasts its shutdown lets the lease expire. That is a handover too, although the record does not show it. */
  reviewHolder(): void {
    const { seen } = this;
    const holder = seen?.lease?.holder?.incarnation;
    if (!seen || seen.isHandover || holder === undefined || !this.candidacy.isStopping?.(holder)) return;
    this.seen = { ...seen, spread: this.drawSpread(seen.lease, holder, true), isHandover: true };
  }

  private drawSpread(lease: LeaseRecord | null, last: string | undefined, isHandover: boolean): number {
    const rank = Math.min(this.candidacy.rank(last, isHandover), RANK_MAX);
    if (rank < 0) return 0;
    // A node without a seat may not reach the voters, and then cannot decide (V7).
    const voters = listFromText(lease?.voters)?.voters ?? [];
    const behind = voters.length === 0 || hasSeat(voters, this.candidacy.incarnation) ? 0 : 1 / 2;
    return (rank + behind) * this.timing.rankMs + this.random() * this.timing.spreadMs;
  }

  /** A token counts as written once it was sent, whatever the response. */
  sent(token: number): void {
    this.tokenMax = Math.max(this.tokenMax, token);
  }

  nextToken({ wall }: Instant): number {
    return Math.max(this.tokenMax + 1, Math.floor(wall));
  }

  /** True if this version is older than the known one. */
  isOld(lease: LeaseRecord): boolean {
    return isOlder(lease, this.lease);
  }

  /** True if the server that answered last has this record from before its era, and may lack later ones. */
  isUncertain(lease: LeaseRecord): boolean {
    return lease.era !== this.era;
  }

  isOurs(lease: LeaseRecord, token = lease.token): boolean {
    return lease.holder?.incarnation === this.candidacy.incarnation && lease.token === token;
  }

  /**
   * Time from which this node may try to acquire the lease. 0 if it is already the holder without leading.
   */
  takeoverAt(): number {
    if (!this.seen || !this.candidacy.candidate || this.isStuck) return Infinity;
    if (this.eagerness === 'never') return Infinity;
    const { lease, at } = this.seen;
    const spread = this.seen.spread + (this.eagerness === 'last' ? (RANK_MAX + 1) * this.timing.rankMs : 0);
    if (this.seen.isFree) return at;
    if (lease === null || this.isUncertain(lease)) return at + this.leaseMsMax + spread;
    if (this.isOurs(lease)) return 0;
    const wait = lease.isGivenBack ? 0 : lease.holder ? this.waitMs(lease) : this.leaseMsMax;
    return at + wait + spread;
  }

  /** Time until which another holder counts as the leader. */
  ledUntil(): number | undefined {
    const { lease, at = 0 } = this.seen ?? {};
    return lease?.holder && !this.isOurs(lease) ? at + this.waitMs(lease) : undefined;
  }

  /** The other node that leads, as far as known. A record of an earlier era may name a leader whose successor it has lost. */
  leader({ mono }: Instant): LeaseLeader | null {
    const { holder, token = 0 } = this.lease ?? {};
    if (!holder || token !== this.certainToken || mono >= (this.ledUntil() ?? 0)) return null;
    return { ...holder, token: Number.isFinite(token) ? token : 0 };
  }

  /** At least the lease duration of this node, because the duration in the record may have been shortened. */
  private waitMs({ durationMs }: LeaseRecord): number {
    return durationMs === 0 ? this.leaseMsMax : Math.max(durationMs, this.timing.leaseMs);
  }
}

/** A token that cannot be raised. */
function isSpent(token: number): boolean {
  return token + 1 >= TOKEN_LIMIT;
}

/** Versions that are not numbers never count as older. */
function isOlder(lease: LeaseRecord, known: LeaseRecord | null | undefined): boolean {
  if (!known || !/^\d+$/.test(lease.version) || !/^\d+$/.test(known.version)) return false;
  return BigInt(lease.version) < BigInt(known.version);
}
