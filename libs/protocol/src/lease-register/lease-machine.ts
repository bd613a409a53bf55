/**
 * State machine for a lease that another system stores as one record. At most one request is pending at a
 * time.
 *
 * L1, L4: the holder's deadline counts from the time at which its request was sent. It is shorter than the
 * time for which others wait after the last renewal that they *observed*, each by its own monotonic clock.
 * Timestamps from the server or other nodes are never compared with a clock. Every write is a compare-and-swap;
 * `ObservedLease` decides when one may be tried. L3: each acquisition raises the token above all known tokens
 * and the wall clock, so it grows even after the record was deleted. L4: holders are incarnations, and the
 * lease is released after the work has ended.
 */
import type { LossReason } from '../event.js';
import { isClockJump, type Instant } from '../instant.js';
import type { LeaseHolder, LeaseRecord } from './lease-record.js';
import { LeaseReports } from './lease-reports.js';
import { ObservedLease, type Candidacy } from './observed-lease.js';
import {
  NO_GRANT,
  type LeaseAnswer,
  type LeaseEffect,
  type LeaseGrant,
  type LeaseInput,
  type LeaseLeader,
} from './lease-step.js';
import { nextPollAt, nextRenewalAt, pauseMs, type LeaseTiming } from './lease-timing.js';
import { StoredList } from './stored-list.js';
import type { KeptList } from '../voter-list.js';

interface LeaseRequest {
  readonly type: 'read' | 'acquire' | 'renew' | 'release';
  readonly token: number;
  readonly sent: Instant;
}

/** Number of attempts to release the lease before it is left to expire. */
const RELEASE_TRIES = 3;

/** One candidate for a lease. */
export class LeaseMachine {
  /** Since the term before its current one, this node has found no other holder in the record. */
  followsItself = false;
  private readonly observed: ObservedLease;
  /** The token of this node's last term, until the record shows that another node may have led since. */
  private lastToken: number | undefined;
  private term: (LeaseGrant & { readonly renewed: Instant }) | undefined;
  private request: LeaseRequest | undefined;
  /** Token of an ended term whose work may still be running. */
  private unfinished: number | undefined;
  private releaseTries = 0;
  private mustRead = true;
  /** The record may have changed since the pending read was sent. */
  private mayBeOutdated = false;
  private retryAt = 0;
  private readAt = 0;
  private holdOffUntil = 0;
  private failures = 0;
  private isStopping = false;
  private hasStopped = false;
  private readonly reports = new LeaseReports();
  private readonly list: StoredList | undefined;
  private effects: LeaseEffect[] = [];
  private readonly self: LeaseHolder;

  constructor(
    candidacy: Candidacy,
    private readonly timing: LeaseTiming,
    private readonly random: () => number,
  ) {
    const { name, incarnation } = candidacy;
    this.self = { name, incarnation };
    if (candidacy.keepsList) this.list = new StoredList();
    this.observed = new ObservedLease(candidacy, timing, random);
  }

  /** Takes an input. Returns the effects, which must be executed in order. */
  step(input: LeaseInput, now: Instant): LeaseEffect[] {
    if (this.hasStopped) return [];
    this.expire(now);
    this.take(input, now);
    if (!this.term) this.observed.reviewHolder();
    this.act(now);
    this.effects.push(...this.reports.changes(this.leaderNow(now), this.observed.isStuck));
    // The first list says that the record was read, so the leader in it must be known by then (V10).
    if (!this.term) this.report(this.list?.observed(this.observed.lease));
    return this.effects.splice(0);
  }

  /** Monotonic time of the next `tick`. */
  nextDeadline(): number {
    const { term, request } = this;
    if (this.isStopping && request === undefined) return this.hasStopped ? Infinity : 0;
    const times = [term?.until ?? Infinity, this.leaderUntil()];
    if (request === undefined) {
      if (this.wantsRead()) times.push(this.retryAt);
      else if (!term) times.push(Math.max(this.retryAt, this.readAt));
      if (term) times.push(Math.max(this.retryAt, this.renewAt(term)));
      else if (this.unfinished === undefined) times.push(Math.max(this.retryAt, this.takeoverAt()));
    }
    return Math.min(...times);
  }

  private take(input: LeaseInput, now: Instant): void {
    switch (input.type) {
      case 'tick':
        return;
      case 'noticed':
        return this.notice(input.lease, now);
      case 'keepList':
        if (this.term?.token === input.token) this.list?.want(input.list);
        return;
      case 'eagerness':
        this.observed.eagerness = input.eagerness;
        return;
      case 'stepDown':
        if (this.term) this.end('steppedDown', now);
        return;
      case 'workEnded':
        if (this.unfinished === input.token) this.unfinished = undefined;
        return;
      case 'stop':
        this.isStopping = true;
        if (this.term) this.end('leaving', now);
        return;
      default:
        this.answer(input, now);
    }
  }

  private answer(input: LeaseAnswer, now: Instant): void {
    const { request } = this;
    this.request = undefined;
    if (request === undefined) return;
    this.list?.noteAnswer();
    const isKnown = input.type === 'read' || input.type === 'written';
    // A failed read counts as an attempt, because it was needed to release the lease.
    if (!isKnown && !this.term && this.unfinished === undefined) this.releaseTries--;
    if (input.type === 'failed') {
      this.retryAt = now.mono + pauseMs(this.timing, this.failures++, input.retryAfterMs, this.random);
      return;
    }
    this.failures = 0;
    this.mustRead = !isKnown || this.mayBeOutdated;
    this.mayBeOutdated = false;
    if (!isKnown) return;
    // The answer to a read may come after the event of a release, and would hide it until the next poll.
    if (input.type === 'read' && input.lease?.holder && this.observed.lease?.isGivenBack)
      this.mustRead ||= input.lease.token === this.observed.lease.token;
    // A write is only executed in the era that this node knows.
    const era = input.type === 'read' ? input.era : this.observed.era;
    this.observed.see(input.lease, now, era, input.type === 'read' && input.isFree);
    this.readAt = nextPollAt(this.timing, now.mono);
    if (input.type === 'read' && input.tokenFloor) this.observed.sent(input.tokenFloor);
    if (input.type === 'read') this.compare(now);
    else if (request.type === 'release') this.released(now);
    else this.granted(request, now);
  }

  /** The server has stored this node as holder at some time after the request was sent (L4). */
  private granted({ type, token, sent }: LeaseRequest, now: Instant): void {
    const { deadlineMs } = this.timing;
    const grant = { token, until: sent.mono + deadlineMs, wallUntil: sent.wall + deadlineMs };
    const isGood = now.mono < grant.until && !isClockJump(sent, now);
    if (type === 'renew' && this.term?.token !== token) return;
    if (type === 'acquire' && (this.isStopping || now.mono < this.holdOffUntil)) {
      this.releaseTries = RELEASE_TRIES;
      return;
    }
    if (!isGood) return;
    this.term = { ...grant, renewed: sent };
    this.effects.push({ type: 'grant', grant });
    this.report(
      type === 'acquire' ? this.list?.acquired(token) : this.list?.renewed(token, this.observed.lease),
    );
    if (type !== 'acquire') return;
    this.followsItself = this.lastToken !== undefined;
    this.lastToken = token;
    this.effects.push({ type: 'acquired', token });
  }

  private report(kept: KeptList | undefined): void {
    if (kept) this.effects.push({ type: 'listed', kept });
  }

  /** Others go first, so that a leader that steps down does not lead again at once. */
  private released(now: Instant): void {
    this.releaseTries = 0;
    this.holdOffUntil = now.mono + this.timing.holdOffMs;
  }

  /**
   * Handles a read while leading. If another node holds the lease, the term ends. If this node or none does,
   * the lease is renewed at once.
   */
  private compare(now: Instant): void {
    const { lease } = this.observed;
    if (this.term && lease && !this.observed.isOurs(lease, this.term.token)) this.end('leaseTaken', now);
  }

  /** An event of a watch triggers a read, and proves that time has passed. It never ends a current term. */
  private notice(lease: LeaseRecord | null | undefined, now: Instant): void {
    const { observed, term } = this;
    // A leader learns of a takeover at its next renewal. Frequent events must not delay that.
    if (lease === undefined) {
      this.mustRead ||= term === undefined;
      this.mayBeOutdated ||= term === undefined && this.request !== undefined;
    } else if (lease === null) this.mustRead ||= observed.lease !== null;
    else if (observed.lease !== undefined && observed.isUncertain(lease)) this.mustRead = true;
    else if (term) this.mustRead ||= !observed.isOurs(lease, term.token) && !observed.isOld(lease);
    else if (observed.lease !== undefined && !observed.isOld(lease)) {
      observed.see(lease, now);
      if (this.timing.eventsReplaceReads) this.readAt = nextPollAt(this.timing, now.mono);
    }
  }

  private act(now: Instant): void {
    if (this.request || (now.mono < this.retryAt && !this.isStopping)) return;
    const { observed } = this;
    const lease = observed.lease ?? null;
    const mayWrite = this.unfinished === undefined;
    if (this.term) {
      if (this.mustRead) this.read(now);
      else if (now.mono >= this.renewAt(this.term))
        this.write('renew', lease, this.self, this.term.token, now);
    } else if (mayWrite && this.releaseTries > 0 && lease && this.mayRelease(lease)) {
      if (this.mustRead) this.read(now);
      else this.write('release', lease, null, lease.token, now);
    } else if (this.isStopping) {
      // Work may end together with the term. Its input must be handled before the next step.
      if (this.effects.some(({ type }) => type === 'lost')) return;
      this.hasStopped = true;
      this.effects.push({ type: 'stopped' });
    } else if (this.wantsRead() || now.mono >= this.readAt) {
      this.read(now);
    } else if (mayWrite && now.mono >= this.takeoverAt()) {
      if (!lease || (lease.token !== this.lastToken && !observed.isOurs(lease))) this.lastToken = undefined;
      this.write('acquire', lease, this.self, observed.nextToken(now), now);
    }
  }

  /** A record of an earlier era may lack a takeover by another node, so it is left to expire. */
  private mayRelease(lease: LeaseRecord): boolean {
    return this.observed.isOurs(lease) && !this.observed.isUncertain(lease);
  }

  private read(sent: Instant): void {
    this.request = { type: 'read', token: 0, sent };
    this.effects.push({ type: 'read' });
  }

  private write(
    type: Exclude<LeaseRequest['type'], 'read'>,
    base: LeaseRecord | null,
    holder: LeaseHolder | null,
    token: number,
    sent: Instant,
  ): void {
    const { era } = this.observed;
    const durationMs = this.timing.leaseMs;
    this.observed.sent(token);
    this.request = { type, token, sent };
    const voters = this.list?.write(type, base, base !== null && !this.observed.isUncertain(base));
    this.effects.push({
      type: 'write',
      change: { base, era, holder, token, durationMs, ...(voters !== undefined && { voters }) },
    });
  }

  /** T3: checked on every input, because timers may fire in any order. */
  private expire(now: Instant): void {
    const { term } = this;
    if (!term) return;
    if (now.mono >= term.until) this.end(this.failures > 0 ? 'providerFailed' : 'expired', now);
    else if (isClockJump(term.renewed, now)) this.end('clockJump', now);
  }

  private end(reason: LossReason, now: Instant): void {
    const { term } = this;
    if (!term) return;
    this.term = undefined;
    this.unfinished = term.token;
    const isWilling = reason === 'steppedDown' || reason === 'leaving';
    this.releaseTries = isWilling ? RELEASE_TRIES : 0;
    if (isWilling) this.holdOffUntil = now.mono + this.timing.holdOffMs;
    this.effects.push({ type: 'grant', grant: NO_GRANT }, { type: 'lost', token: term.token, reason });
  }

  private wantsRead(): boolean {
    return this.mustRead || this.observed.lease === undefined;
  }

  private renewAt(term: { readonly renewed: Instant }): number {
    if (this.list?.isPending) return 0;
    // A missing record is created again at once. Other nodes wait for a full lease if they find none.
    return this.observed.lease ? nextRenewalAt(this.timing, term.renewed.mono) : 0;
  }

  /** Time from which this node may try to acquire the lease (L1). */
  private takeoverAt(): number {
    return Math.max(this.observed.takeoverAt(), this.holdOffUntil);
  }

  /** Time until which the last known holder counts as the leader. */
  private leaderUntil(): number {
    const until = this.term || this.reports.leader === null ? undefined : this.observed.ledUntil();
    return until ?? Infinity;
  }

  private leaderNow(now: Instant): LeaseLeader | null {
    if (this.hasStopped) return null;
    return this.term ? { ...this.self, token: this.term.token } : this.observed.leader(now);
  }
}
