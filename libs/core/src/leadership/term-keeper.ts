/**
 * Follows the provider of one election: begins a term when this node gets the lease, and ends it. A term's signal aborts before the lease
 * expires if a renewal is overdue, and at once on loss (L9). The lease is released only after all work of the term has ended (L4), so a
 * handover waits for slow work instead of overlapping with it.
 */
import type { Guarantee, LossReason } from '@nest-cluster/protocol';
import type {
  LeaderView,
  OwnLeadershipProvider,
  LeadershipSelf,
  OwnLeadershipListener,
} from '../backend/leadership-provider.js';
import type { Runtime } from '../support/runtime.js';
import { Candidacy } from './candidacy.js';
import { limitDeafHandlers, workEnded, warnOfWork } from './handover.js';
import { Reign } from './reign.js';
import { describeEnd } from './term-ends.js';
import { RenewalWatch } from './renewal-watch.js';
import { LeaderTerm, UnsettledTerms } from './leader-term.js';
import { CLEAN_UP_MS, TermReports } from './term-reports.js';
import type { EventDispatcher, ListenerCall } from '../node/events/event-dispatcher.js';
import { TextLogger } from '../telemetry/text-logger.js';
import type { StartGate } from '../node/start-gate.js';
import { holdsWithin } from '../support/with-timeout.js';
import { messageOf } from '../support/unknown-value.js';

/** What the elections of one node share. */
export interface ElectionParts {
  readonly events: EventDispatcher;
  readonly runtime: Runtime;
  /** Calls wait here until the election is decided. */
  readonly gate: StartGate;
  readonly holdsWork?: boolean;
  /** How long a call waits for an election in milliseconds, by whether it is the first one since the start. Default: not at all. */
  readonly patienceMs?: (isFirst: boolean) => number;
  /** Whether no other node can ever lead. */
  readonly isAlone?: () => boolean;
}

export abstract class TermKeeper {
  /** The application sees no term of this node. It may still lead, because locks and conditional writes need that (R9). */
  readonly holdsWork: boolean;
  /** The monotonic time since which work could begin in the current term, without a break. */
  openSince = 0;
  provider: OwnLeadershipProvider | undefined;
  protected readonly runtime: Runtime;
  protected readonly events: EventDispatcher;
  protected readonly gate: StartGate;
  protected readonly logger = new TextLogger('ClusterLeadership');
  protected readonly candidacy = new Candidacy();
  protected readonly unsettled = new UnsettledTerms();
  protected term: LeaderTerm | undefined;
  protected reports: TermReports | undefined;
  protected reign = new Reign();
  protected since: 'start' | 'election' | 'stepDown' = 'start';
  private readonly renewals: RenewalWatch;
  private knownLeader: LeaderView | null = null;
  private knownToken = 0;
  private starting: Promise<void> | undefined;
  /** Starts the provider again as one that only follows the leader. Undefined once that has happened. */
  private startAsFollower: (() => Promise<void>) | undefined;
  private incarnation: string | undefined;

  constructor(protected readonly parts: ElectionParts) {
    this.runtime = parts.runtime;
    this.events = parts.events;
    this.gate = parts.gate;
    this.holdsWork = parts.holdsWork ?? false;
    this.renewals = new RenewalWatch(parts.runtime);
  }

  /** Reports a new term of this node. */
  protected abstract reportAcquired(token: number, signal: AbortSignal, call: ListenerCall): void;
  /** Reports the end of a term of this node. */
  protected abstract reportLost(token: number, reason: LossReason, cause: string, call?: ListenerCall): void;
  /** Reports another leader, or none. */
  protected abstract reportLeader(leader: LeaderView | null, previous: LeaderView | null): void;

  /** Compares the end of the lease with the clock, and sends nothing (L2). The provider ends the lease if the machine slept (T2). */
  get hasLease(): boolean {
    const { provider, term } = this;
    if (provider === undefined || term === undefined || term.isOver) return false;
    // The next term may have begun before this thread received the end of the last one (L3).
    const until = provider.leadsUntil(term.token);
    // The clock is read last. Otherwise a lease that expires in a pause between the two reads would look
    // valid (L1).
    return this.runtime.mono() < until;
  }

  /** True while this node holds the lease with this token. Also while it steps down and its work ends. */
  holds(token: number): boolean {
    const until = this.leadsUntil(token);
    return this.runtime.mono() < until;
  }

  /** The monotonic time at which the lease with this token ends; 0 if this node does not hold it. */
  leadsUntil(token: number): number {
    return this.provider?.leadsUntil(token) ?? 0;
  }

  findTerm(token: number): LeaderTerm | undefined {
    return this.term?.token === token ? this.term : undefined;
  }

  /** This node still leads, but a renewal is overdue, so no work may begin. */
  get isSuspended(): boolean {
    return this.term !== undefined && !this.term.isOver && this.term.isClosed;
  }

  get leader(): LeaderView | null {
    return this.provider?.leader() ?? null;
  }

  get limits(): readonly string[] {
    return this.provider?.limits ?? [];
  }

  get guarantee(): Guarantee {
    return this.provider?.guarantee ?? 'best-effort';
  }

  /** The token of the current term on any node, or else of the last one that this node has known. */
  get lastToken(): number {
    return this.leader?.token ?? this.knownToken;
  }

  /** The last known leader is this node. Its lease may have ended since. */
  get isLastLeader(): boolean {
    return this.incarnation !== undefined && this.leader?.incarnation === this.incarnation;
  }

  /** False before the start, and again when this node leaves. */
  get isStarted(): boolean {
    return this.provider !== undefined;
  }

  stepDown(): void {
    this.resign(this.candidacy.isEnding ? 'this node is shutting down' : 'it was asked to step down');
  }

  /** `stepDown()` with a reason for the log. */
  resign(why: string): void {
    const { provider, term } = this;
    if (provider === undefined || term === undefined || term.isOver) return;
    this.since = 'stepDown';
    this.giveUp(provider, term, why);
  }

  /** While on, this node does not run for the lease. */
  standBack(isOn: boolean): void {
    this.candidacy.setRestraint('standsBack', isOn);
    this.tellEagerness();
    if (isOn) this.resign('this node is not a candidate');
  }

  /** The shutdown has begun, so this node lets all others try first. */
  goLast(): void {
    this.candidacy.takeStep('drain');
    this.tellEagerness();
  }

  /** While on, this node lets all others try first. */
  deferToOthers(isOn: boolean, cause: 'methods' | 'heir' = 'methods'): void {
    if (isOn === this.candidacy.has(cause)) return;
    this.candidacy.setRestraint(cause, isOn);
    this.tellEagerness();
  }

  async start(
    provider: OwnLeadershipProvider,
    self: LeadershipSelf,
    listed?: OwnLeadershipListener['listed'],
  ): Promise<void> {
    this.candidacy.takeStep('start');
    this.candidacy.setRestraint('follower', !self.candidate);
    this.incarnation = self.incarnation;
    this.since = 'start';
    this.reign = new Reign();
    this.provider = provider;
    const listener: OwnLeadershipListener = {
      listed,
      acquired: (token) => this.acquired(provider, token),
      lost: (token, reason) => this.lost(token, reason),
      leaderChanged: (leader) => this.leaderChanged(leader),
    };
    this.startAsFollower = () => provider.start({ ...self, candidate: false }, listener);
    this.starting = provider.start(self, listener);
    await this.starting;
    this.starting = undefined;
    if (this.candidacy.eagerness !== 'normal') provider.setEagerness?.(this.candidacy.eagerness);
  }

  /**
   * Starts no more leader work, aborts running work and waits for it up to `timeoutMs` milliseconds, as one stage of the
   * shutdown (N2). Work that runs longer keeps its lease until it expires, so no other node starts the same work.
   */
  async endLeaderWork(timeoutMs: number): Promise<void> {
    this.candidacy.takeStep('endWork');
    this.gate.review();
    this.tellEagerness();
    this.stepDown();
    const cancelLimit = limitDeafHandlers(this.unsettled, timeoutMs, this.logger, this.runtime);
    await workEnded(this.unsettled, timeoutMs, this.logger, this.runtime);
    cancelLimit();
    if (this.term?.needsRenewals) this.provider?.stepDown();
  }

  /** Like `endLeaderWork` for the last node, whose open requests would find no other leader. `stop` releases the lease. */
  async endLastTerm(timeoutMs: number): Promise<void> {
    const { term } = this;
    if (term === undefined || term.isOver) return this.endLeaderWork(timeoutMs);
    this.candidacy.takeStep('endLastTerm');
    this.tellEagerness();
    term.end((term.whyEnded = 'this node is shutting down'));
    this.reports?.reportEnd('steppedDown');
    const cancelLimit = limitDeafHandlers(this.unsettled, timeoutMs, this.logger, this.runtime);
    if (!(await holdsWithin(timeoutMs, () => !this.unsettled.isWorking, this.runtime)))
      warnOfWork(this.logger, timeoutMs);
    cancelLimit();
  }

  /** Ends the candidacy for good. The lease is released when the work has ended, however long that takes (L4). */
  async withdraw(why: string): Promise<void> {
    this.candidacy.setRestraint('follower', true);
    this.gate.review();
    this.resign(why);
    await this.starting?.catch(() => undefined);
    await this.unsettled.settled();
    await this.stop();
  }

  /** Ends the term, because the provider has failed. */
  loseLeadership(reason: LossReason): void {
    if (this.term !== undefined) this.lost(this.term.token, reason);
    this.leaderChanged(null);
  }

  async stop(): Promise<void> {
    const { provider, starting } = this;
    this.startAsFollower = undefined;
    this.renewals.stop();
    if (this.candidacy.keepsLease) {
      provider?.stepDown();
      if (!this.unsettled.isWorking) await workEnded(this.unsettled, Infinity, this.logger, this.runtime);
    }
    await provider?.stop();
    // Stops the provider again if it was still starting.
    starting?.then(() => provider?.stop()).catch(() => undefined);
    this.loseLeadership('leaving');
    this.provider = undefined;
    this.gate.review();
  }

  private tellEagerness(): void {
    this.provider?.setEagerness?.(this.candidacy.eagerness);
  }

  /** A provider that cannot stand back would pass the lease between the nodes that shut down (V9). */
  private endCandidacy(provider: OwnLeadershipProvider): void {
    const { startAsFollower } = this;
    if (startAsFollower === undefined) return;
    this.startAsFollower = undefined;
    // `stop` ends the provider again after this start.
    this.starting = this.unsettled
      .settled()
      .then(async () => {
        if (this.provider === provider && this.candidacy.isEnding) await provider.stop();
        if (this.provider === provider && this.candidacy.isEnding) await startAsFollower();
      })
      .catch((error: unknown) =>
        this.logger.warn(`this node could not end its candidacy: ${messageOf(error)}`),
      );
  }

  protected acquired(provider: OwnLeadershipProvider, token: number): void {
    if (this.term?.token === token) return;
    if (this.term !== undefined) this.lost(this.term.token, 'expired');
    const term = new LeaderTerm(
      token,
      () => this.runtime.mono() < provider.leadsUntil(token),
      () => {
        this.unsettled.delete(term);
        provider.workEnded(token);
      },
    );
    this.term = term;
    this.openSince = this.runtime.mono();
    this.reign.extend(token, provider.followsItself?.() === true || this.parts.isAlone?.() === true);
    this.unsettled.add(term);
    this.gate.review();
    if (this.candidacy.isEnding) {
      this.giveUp(provider, term, 'this node is shutting down');
      if (provider.setEagerness === undefined) this.endCandidacy(provider);
      return;
    }
    if (this.candidacy.has('follower') || this.candidacy.has('standsBack'))
      return this.giveUp(provider, term, 'this node is not a candidate');
    this.renewals.watch(
      () => (provider.token() === token ? provider.leadsUntil() - this.runtime.mono() : 0),
      (isOverdue) => {
        if (isOverdue) return term.suspend();
        if (term.isClosed) this.openSince = this.runtime.mono();
        term.resume();
        this.gate.review();
        this.reports?.review();
      },
    );
    if (this.holdsWork) return;
    this.reports = new TermReports(
      term,
      {
        acquired: (signal, call) => this.reportAcquired(token, signal, call),
        lost: (reason, call) =>
          this.reportLost(
            token,
            reason,
            describeEnd(reason, term.whyEnded, this.renewals.measureBlock()),
            call,
          ),
        isShuttingDown: () => this.candidacy.isEnding,
      },
      this.runtime,
    );
    this.reports.review();
  }

  protected lost(token: number, reason: LossReason): void {
    const { term, reports } = this;
    if (term === undefined || term.token !== token) return;
    this.term = this.reports = undefined;
    this.renewals.stop();
    term.lost(reason);
    reports?.reportEnd(reason);
    this.limitCalledWork(term);
  }

  /** Once the lease has expired, any other node may lead beside work that ignores its signal. So may this one, which could be the only one. */
  private limitCalledWork(term: LeaderTerm): void {
    if (!term.hasCalledWork) return;
    this.runtime.background(CLEAN_UP_MS, () => {
      if (this.holds(term.token)) this.limitCalledWork(term);
      else if (!this.candidacy.isEnding) term.forgetCalledWork();
    });
  }

  private leaderChanged(leader: LeaderView | null): void {
    const previous = this.knownLeader;
    if (previous?.incarnation === leader?.incarnation && previous?.token === leader?.token) return;
    this.knownLeader = leader;
    this.knownToken = leader?.token ?? this.knownToken;
    if (leader && leader.incarnation !== this.incarnation) this.reign.noteOtherLeader(leader.token);
    this.gate.review();
    if (leader !== null) this.since = 'election';
    this.reportLeader(leader, previous);
  }

  private giveUp(provider: OwnLeadershipProvider, term: LeaderTerm, why: string): void {
    if (term.isOver) return;
    term.end((term.whyEnded = why));
    this.renewals.stop();
    const stepDown = (): void => {
      if (!term.needsRenewals) return provider.stepDown();
      // A provider that has stepped down renews nothing, and the lease may be shorter than the last batch of the work.
      const cancelLimit = this.runtime.background(
        CLEAN_UP_MS,
        () => this.candidacy.isEnding || term.abandonCalledWork(),
      );
      term.afterRenewals(() => {
        cancelLimit();
        provider.stepDown();
      });
    };
    this.reports?.reportEnd('steppedDown');
    // A listener that steps down has delayed the handlers of the loss until its own event is delivered.
    this.events.afterPending(stepDown);
  }
}
