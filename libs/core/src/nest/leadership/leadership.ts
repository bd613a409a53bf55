/**
 * Leadership of this node in one election, and the work that it does as leader.
 *
 * L2: `isLeader()` compares the end of the lease with the clock and sends nothing. The provider ends the
 * lease if the machine slept (T2). L9: work receives an `AbortSignal`. It aborts before the lease expires if
 * a renewal is overdue, and at once on loss. L4: the lease is released only after all work of the term has
 * ended.
 */
import { ClusterError, type Eagerness, type Guarantee, type LossReason } from '@nest-cluster/protocol';
import type { Observable } from 'rxjs';
import type {
  LeaderView,
  LeadershipProvider,
  LeadershipSelf,
  LeadershipListener,
} from '../../ports/leadership-provider.js';
import { traced } from '../tracing/traced.js';
import { NODE_RUNTIME, type Runtime } from '../../ports/runtime.js';
import { LoopBudget } from '../loop-budget.js';
import {
  currentWork,
  endFence,
  noteLead,
  noteSignalUse,
  runWork,
  takeTick,
  type Fence,
} from './current-work.js';
import { limitDeafHandlers, workEnded, warnOfWork } from './handover.js';
import { Reign } from './reign.js';
import { describeEnd } from './term-ends.js';
import { RenewalWatch } from './renewal-watch.js';
import { LeaderTerm, UnsettledTerms, type WorkKind } from './leader-term.js';
import { CLEAN_UP_MS, TermReports } from './term-reports.js';
import type { ListenerCall } from '../events/cluster-events.js';
import { TextLogger } from '../text-logger.js';
import { HOLDS_WORK } from './holds-work.js';
import { StartGate } from '../node/start-gate.js';
import { holdsWithin } from '../with-timeout.js';
import { callHeld } from '../application-call.js';
import { runAlone } from '../call-origin.js';
import { messageOf } from '../../ports/unknown-value.js';

/** Longest time for which running calls delay a handover, in milliseconds. New ones wait meanwhile, and have timeouts. */
const CALLS_MS = 2_000;
/** Further calls do not wait for an election. */
const WAITING_CALLS_MAX = 1_000;
const NOT_LEADING = AbortSignal.abort(new ClusterError('CLUSTER_NOT_LEADER', 'this node does not lead'));

/**
 * The leader of one election, and work that this node does as leader. At most one node leads at a time;
 * `guarantee` says how that is enforced. `isLeader()` compares the lease with the clock and sends nothing.
 */
export abstract class Leadership {
  /** @internal */
  readonly turn: LoopBudget;
  /** @internal The jobs and handlers of this node that belong to this election. */
  readonly jobs = new Set<{ readonly hasRun: boolean }>();
  /** @internal The application sees no term of this node. It may still lead, because locks and conditional writes need that (R9). */
  holdsWork = false;
  /** @internal The monotonic time since which work could begin in the current term, without a break. */
  openSince = 0;
  protected readonly logger = new TextLogger('ClusterLeadership');
  private readonly renewals: RenewalWatch;
  /** @internal */
  protected readonly unsettled = new UnsettledTerms();
  private provider: LeadershipProvider | undefined;
  private term: LeaderTerm | undefined;
  private reports: TermReports | undefined;
  private knownLeader: LeaderView | null = null;
  private knownToken = 0;
  protected isEndingWork = false;
  private starting: Promise<void> | undefined;
  /** False if this node is not a candidate. Overrides the provider. */
  private mayLead = true;
  private standsBack = false;
  private goesLast = false;
  private readonly deferrals = new Set<string>();
  /** Starts the provider again as one that only follows the leader. Undefined once that has happened. */
  private startAsFollower: (() => Promise<void>) | undefined;
  /** Number of running pieces of work for which a client waits. */
  private calls = 0;
  private takesCalls = true;
  /** The term is over for the application, but this node still decides its own locks and conditional writes. */
  protected keepsLease = false;
  /** @internal How long a call waits for an election in milliseconds, by whether it is the first one since the start. */
  patienceMs: (isFirst: boolean) => number = () => 0;
  /** @internal Where calls wait for the election. */
  gate: StartGate;
  private since: 'start' | 'election' | 'stepDown' = 'start';
  private incarnation: string | undefined;
  private waitingCalls = 0;
  private reign = new Reign();
  /** @internal The cluster itself calls `isLeader()`, and not the work in whose context that happens. */
  protected isOwnQuestion = false;
  /** @internal Whether no other node can ever lead. */
  isAlone: () => boolean = () => false;

  constructor(protected readonly runtime: Runtime = NODE_RUNTIME) {
    this.turn = new LoopBudget(runtime);
    this.gate = new StartGate(runtime);
    this.renewals = new RenewalWatch(runtime);
  }

  /** Reports a new term of this node. */
  protected abstract reportAcquired(token: number, signal: AbortSignal, call: ListenerCall): void;
  /** Reports the end of a term of this node. */
  protected abstract reportLost(token: number, reason: LossReason, cause: string, call?: ListenerCall): void;
  /** Calls `act` when the listeners have received all reports. */
  protected abstract afterEvents(act: () => void): void;
  /** Reports an error of leader work that no caller receives. */
  protected abstract reportError(error: unknown): void;
  /** Reports another leader, or none. */
  protected abstract reportLeader(leader: LeaderView | null, previous: LeaderView | null): void;

  /** True while this node holds the lease. False before the start, and with the option `holdWork`. */
  isLeader(): boolean {
    const leads = !this.holdsWork && this.hasLease;
    if (leads && !this.isOwnQuestion) noteLead(this, this.term?.token ?? 0);
    return leads;
  }

  /** @internal The answer of `isLeader()`, which a test may have replaced. It lifts no fence of the current work (X8). */
  get isLeading(): boolean {
    this.isOwnQuestion = true;
    try {
      return this.isLeader();
    } finally {
      this.isOwnQuestion = false;
    }
  }

  /** @internal Like `isLeader()`, but also true if this node leads only for the cluster itself. */
  get hasLease(): boolean {
    const { provider, term } = this;
    if (provider === undefined || term === undefined || term.isOver) return false;
    // The next term may have begun before this thread received the end of the last one (L3).
    const until = provider.leadsUntil(term.token);
    // The clock is read last. Otherwise a lease that expires in a pause between the two reads would look
    // valid (L1).
    return this.runtime.mono() < until;
  }

  /** @internal True while this node holds the lease with this token. Also while it steps down and its work ends. */
  holds(token: number): boolean {
    const until = this.leadsUntil(token);
    return this.runtime.mono() < until;
  }

  /** @internal The monotonic time at which the lease with this token ends; 0 if this node does not hold it. */
  leadsUntil(token: number): number {
    return this.provider?.leadsUntil(token) ?? 0;
  }

  /** @internal */
  findTerm(token: number): LeaderTerm | undefined {
    return this.term?.token === token ? this.term : undefined;
  }

  /** @internal This node still leads, but a renewal is overdue, so no work may begin. */
  get isSuspended(): boolean {
    return this.term !== undefined && !this.term.isOver && this.term.isClosed;
  }

  /** The leader, as far as this node knows; null if there is none. */
  get leader(): LeaderView | null {
    return this.provider?.leader() ?? null;
  }

  /**
   * Fencing token. Pass it to the resources that the work changes, so they can reject a smaller one.
   * Inside leader work it is the token of the term in which the work began. Elsewhere it is the token of the
   * current term, or 0 if this node does not lead.
   */
  get token(): number {
    const work = currentWork(this);
    if (work !== undefined) return work.token;
    return this.isLeading ? (this.term?.token ?? 0) : 0;
  }

  /**
   * Aborts when the work should stop. Inside leader work, also after `await`, it is the signal of that
   * work. Elsewhere it is the signal of the current term, already aborted if this node does not lead.
   */
  get signal(): AbortSignal {
    const work = currentWork(this);
    noteSignalUse();
    if (work !== undefined) return work.signal;
    this.reports?.noteSignalTaken();
    return this.isLeading ? (this.term?.signal ?? NOT_LEADING) : NOT_LEADING;
  }

  /**
   * Says what rules out a second leader: a `quorum` of the nodes, or an `engine`. With `best-effort`, two nodes may lead during a
   * failure. It is also `best-effort` before the start.
   */
  get guarantee(): Guarantee {
    return this.provider?.guarantee ?? 'best-effort';
  }

  /**
   * Sentences for operators that say what the guarantee assumes, and what can still go wrong. An engine may add some once it is
   * connected. The list is empty before the start.
   */
  get limits(): readonly string[] {
    return this.provider?.limits ?? [];
  }

  /**
   * Name of the leadership provider, such as `quorum-lease` or `kubernetes-lease`; empty before the start.
   */
  get providerName(): string {
    return this.provider?.name ?? '';
  }

  /**
   * Runs the function if this node leads; otherwise rejects with `CLUSTER_NOT_LEADER`. The lease is not
   * released before the function's promise settles, so it should stop soon after the signal aborts.
   */
  runAsLeader<Result>(
    work: (signal: AbortSignal, token: number) => Promise<Result> | Result,
  ): Promise<Awaited<Result>> {
    return this.turn.run(async (): Promise<Awaited<Result>> => {
      noteSignalUse();
      const election = this.awaitElection();
      if (election !== undefined) await election;
      const attempt = this.attempt((signal, token) => traced('leader work', {}, () => work(signal, token)));
      if (!attempt.isDone) throw this.refusal();
      return await attempt.result;
    });
  }

  /** Stops leading. Another node may take over as soon as running work has ended. */
  stepDown(): void {
    this.resign(this.isEndingWork ? 'this node is shutting down' : 'it was asked to step down');
  }

  /** @internal `stepDown()` with a reason for the log. */
  resign(why: string): void {
    const { provider, term } = this;
    if (provider === undefined || term === undefined || term.isOver) return;
    this.since = 'stepDown';
    this.giveUp(provider, term, why);
  }

  /**
   * @internal Waits if this node may be about to lead: just after its start, or after a pause in which no other node could take over.
   * Undefined if there is nothing to wait for.
   */
  awaitElection(): Promise<unknown> | undefined {
    // Work of an ended term holds up the next one, so it would wait for itself.
    if (!this.isUndecided || currentWork(this) || this.waitingCalls >= WAITING_CALLS_MAX) return undefined;
    const ms = this.since === 'stepDown' ? 0 : this.patienceMs(this.since === 'start');
    if (ms === 0) return undefined;
    this.waitingCalls++;
    return this.gate
      .until(() => !this.isUndecided, { ms, outlastsShutdown: true })
      .finally(() => this.waitingCalls--);
  }

  /** @internal The token of the current term on any node, or else of the last one that this node has known. */
  get lastToken(): number {
    return this.leader?.token ?? this.knownToken;
  }

  /** @internal The last known leader is this node. Its lease may have ended since. */
  get isLastLeader(): boolean {
    return this.incarnation !== undefined && this.leader?.incarnation === this.incarnation;
  }

  private get isUndecided(): boolean {
    if (!this.isStarted || !this.mayLead || this.holdsWork || this.isEndingWork || !this.takesCalls)
      return false;
    return (!this.isLeading || this.isSuspended) && (this.leader === null || this.isLastLeader);
  }

  /** @internal While on, this node does not run for the lease. */
  standBack(isOn: boolean): void {
    this.standsBack = isOn;
    this.provider?.setEagerness?.(this.eagerness);
    if (isOn) this.resign('this node is not a candidate');
  }

  /** @internal The shutdown has begun. This node still leads if no other one does, because the list of voters must change (V2, V9). */
  goLast(): void {
    this.goesLast = true;
    this.provider?.setEagerness?.(this.eagerness);
  }

  /** @internal While on, this node lets all others try first. */
  deferToOthers(isOn: boolean, cause: 'methods' | 'heir' = 'methods'): void {
    if (isOn === this.deferrals.has(cause)) return;
    this.deferrals[isOn ? 'add' : 'delete'](cause);
    this.provider?.setEagerness?.(this.eagerness);
  }

  /** @internal Leader work runs for which a caller may wait. Nothing waits for the handler of a new term, which may never end. */
  get isWorking(): boolean {
    return this.unsettled.hasCalledWork;
  }

  /** @internal That work is not only that of listeners. */
  get hasOwnWork(): boolean {
    return this.term?.hasOwnWork === true;
  }

  /** @internal A change of the leader would restart the run of a job, or has just interrupted one (C14). */
  get hasJobRun(): boolean {
    return [...this.jobs].some(({ hasRun }) => hasRun);
  }

  /** @internal Like `runAsLeader`, but returns the function's own result, error or promise. A `run` of a job gets the signal of the whole term. */
  attempt<Result>(
    work: (signal: AbortSignal, token: number) => Result,
    kind: WorkKind = 'work',
  ): LeaderAttempt<Result> {
    const isCall = kind === 'call' || kind === 'event';
    const { provider, term } = this;
    if (term === undefined || term.isClosed || !this.isLeading) return { isDone: false };
    // Checked last: the held lease must belong to this token.
    if (provider?.token() !== term.token) return { isDone: false };
    const piece = term.begin(kind, currentWork(this));
    // The method of a job is fenced only if it is leader-only itself.
    const fence = kind === 'run' ? undefined : this.createFence(piece.token, takeTick());
    if (isCall) this.calls++;
    const finish = (hasFailed = false): void => {
      if (fence) endFence(fence, hasFailed, this.runtime);
      if (isCall) this.calls--;
      term.finish(piece);
    };
    const again = (source: Observable<unknown>): Promise<Observable<unknown>> =>
      this.runAsLeader(() => source);
    const result = runWork(
      this,
      piece,
      () =>
        callHeld(
          () => runAlone(this, () => work((kind === 'run' ? term : piece).signal, piece.token)),
          piece,
          again,
          finish,
          (error) => this.reportError(error),
        ),
      fence,
    );
    return { isDone: true, result };
  }

  /**
   * @internal Refuses writes once the lease with this token has ended, and for a tick only when the next one is due too (X8). A later term
   * of this node counts as well, if no other node has led in between, or if the work has learned of that term.
   */
  createFence(token: number, isNextDue?: () => boolean): Fence {
    let known = token;
    return {
      owner: this,
      noteLead: (current) => void (known = current),
      check: () => {
        if (this.holds(known) || isNextDue?.() === false) return;
        if (this.reign.includes(known) && this.holds(this.reign.last)) return;
        throw new ClusterError(
          'CLUSTER_NOT_LEADER',
          'nothing was written, because this work has outlived the term of its node, and another leader may have begun it',
        );
      },
    };
  }

  /** @internal Like `attempt`, for work for which a client waits. A handover lets it finish before it aborts the rest. */
  serve<Result>(
    work: (signal: AbortSignal, token: number) => Result,
    kind: 'call' | 'event' = 'call',
  ): LeaderAttempt<Result> {
    if (!this.takesCalls && !currentWork(this)) return { isDone: false };
    return this.attempt(work, kind);
  }

  /** @internal As `LeaderTerm.abortAwaitedWork`. Undefined unless this node leads. */
  abortAwaitedWork(): (() => void) | undefined {
    return this.isLeading ? this.term?.abortAwaitedWork() : undefined;
  }

  /** @internal Leaves new calls to the next leader, and waits for the running ones. Resolves with the rest of the time. */
  async finishCalls(timeoutMs: number): Promise<number> {
    this.takesCalls = false;
    this.gate.review();
    if (this.calls === 0) return timeoutMs;
    const deadline = this.runtime.mono() + timeoutMs;
    await holdsWithin(Math.min(timeoutMs / 2, this.callsMs), () => this.calls === 0, this.runtime);
    return Math.max(0, Math.floor(deadline - this.runtime.mono()));
  }

  /** @internal Undoes `finishCalls` after a move. */
  resumeCalls(): void {
    this.takesCalls = !this.isEndingWork && !this.goesLast;
  }

  /** @internal Like `endLeaderWork` for the last node, whose open requests would find no other leader. `stop` releases the lease. */
  async endLastTerm(timeoutMs: number): Promise<void> {
    const { term } = this;
    if (term === undefined || term.isOver) return this.endLeaderWork(timeoutMs);
    this.isEndingWork = this.keepsLease = true;
    this.provider?.setEagerness?.(this.eagerness);
    term.end((term.whyEnded = 'this node is shutting down'));
    this.reports?.reportEnd('steppedDown');
    const cancelLimit = limitDeafHandlers(this.unsettled, timeoutMs, this.logger, this.runtime);
    if (!(await holdsWithin(timeoutMs, () => !this.unsettled.isWorking, this.runtime)))
      warnOfWork(this.logger, timeoutMs);
    cancelLimit();
  }

  /** @internal The error for callers when this node does not lead. */
  refusal(): ClusterError {
    if (this.holdsWork) return new ClusterError('CLUSTER_NOT_LEADER', HOLDS_WORK);
    const name = this.isLastLeader ? undefined : this.leader?.name;
    const who = name === undefined ? 'there is no known leader' : `${name} leads`;
    return new ClusterError('CLUSTER_NOT_LEADER', `this node does not lead; ${who}`);
  }

  /** @internal False before the start, and again when this node leaves. */
  get isStarted(): boolean {
    return this.provider !== undefined;
  }

  /** @internal */
  async start(
    provider: LeadershipProvider,
    self: LeadershipSelf,
    listed?: LeadershipListener['listed'],
  ): Promise<void> {
    this.isEndingWork = this.goesLast = false;
    this.takesCalls = true;
    this.keepsLease = false;
    this.mayLead = self.candidate;
    this.incarnation = self.incarnation;
    this.since = 'start';
    this.reign = new Reign();
    this.provider = provider;
    const listener: LeadershipListener = {
      listed,
      acquired: (token) => this.acquired(provider, token),
      lost: (token, reason) => this.lost(token, reason),
      leaderChanged: (leader) => this.leaderChanged(leader),
    };
    this.startAsFollower = () => provider.start({ ...self, candidate: false }, listener);
    this.starting = provider.start(self, listener);
    await this.starting;
    this.starting = undefined;
    if (this.eagerness !== 'normal') provider.setEagerness?.(this.eagerness);
  }

  /**
   * @internal Starts no more leader work, aborts running work and waits for it up to `timeoutMs` milliseconds
   * (N2). Work that runs longer keeps its lease until it expires, so no other node starts the same work.
   */
  async endLeaderWork(timeoutMs: number): Promise<void> {
    this.isEndingWork = true;
    this.gate.review();
    this.provider?.setEagerness?.(this.eagerness);
    this.stepDown();
    const cancelLimit = limitDeafHandlers(this.unsettled, timeoutMs, this.logger, this.runtime);
    await workEnded(this.unsettled, timeoutMs, this.logger, this.runtime);
    cancelLimit();
    if (this.term?.needsRenewals) this.provider?.stepDown();
  }

  /** @internal Ends the candidacy for good. The lease is released when the work has ended, however long that takes (L4). */
  async withdraw(why: string): Promise<void> {
    this.mayLead = false;
    this.gate.review();
    this.resign(why);
    await this.starting?.catch(() => undefined);
    await this.unsettled.settled();
    await this.stop();
  }

  /** @internal Ends the term, because the provider has failed. */
  loseLeadership(reason: LossReason): void {
    if (this.term !== undefined) this.lost(this.term.token, reason);
    this.leaderChanged(null);
  }

  /** @internal */
  async stop(): Promise<void> {
    const { provider, starting } = this;
    this.startAsFollower = undefined;
    this.renewals.stop();
    if (this.keepsLease) {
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

  /** @internal */
  protected get callsMs(): number {
    return CALLS_MS;
  }

  private get eagerness(): Eagerness {
    if (this.isEndingWork || this.standsBack) return 'never';
    return this.goesLast || this.deferrals.size > 0 ? 'last' : 'normal';
  }

  /** A provider that cannot stand back would pass the lease between the nodes that shut down (V9). */
  private endCandidacy(provider: LeadershipProvider): void {
    const { startAsFollower } = this;
    if (startAsFollower === undefined) return;
    this.startAsFollower = undefined;
    // `stop` ends the provider again after this start.
    this.starting = this.unsettled
      .settled()
      .then(async () => {
        if (this.provider === provider && this.isEndingWork) await provider.stop();
        if (this.provider === provider && this.isEndingWork) await startAsFollower();
      })
      .catch((error: unknown) =>
        this.logger.warn(`this node could not end its candidacy: ${messageOf(error)}`),
      );
  }

  /** @internal */
  protected acquired(provider: LeadershipProvider, token: number): void {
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
    this.reign.extend(token, provider.followsItself?.() === true || this.isAlone());
    this.unsettled.add(term);
    this.gate.review();
    if (this.isEndingWork) {
      this.giveUp(provider, term, 'this node is shutting down');
      if (provider.setEagerness === undefined) this.endCandidacy(provider);
      return;
    }
    if (!this.mayLead || this.standsBack) return this.giveUp(provider, term, 'this node is not a candidate');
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
        lost: (reason, call) => this.reportLost(token, reason, describeEnd(reason, term.whyEnded), call),
        isShuttingDown: () => this.isEndingWork,
      },
      this.runtime,
    );
    this.reports.reportStart();
  }

  /** @internal */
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
      else if (!this.isEndingWork) term.forgetCalledWork();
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

  private giveUp(provider: LeadershipProvider, term: LeaderTerm, why: string): void {
    if (term.isOver) return;
    term.end((term.whyEnded = why));
    this.renewals.stop();
    const stepDown = (): void => {
      if (!term.needsRenewals) return provider.stepDown();
      // A provider that has stepped down renews nothing, and the lease may be shorter than the last batch of the work.
      const cancelLimit = this.runtime.background(
        CLEAN_UP_MS,
        () => this.isEndingWork || term.abandonCalledWork(),
      );
      term.renewalsEnded = () => {
        term.renewalsEnded = undefined;
        cancelLimit();
        provider.stepDown();
      };
    };
    this.reports?.reportEnd('steppedDown');
    // A listener that steps down has delayed the handlers of the loss until its own event is delivered.
    this.afterEvents(stepDown);
  }
}

/** Whether the work was started, and its result. */
export type LeaderAttempt<Result> =
  { readonly isDone: true; readonly result: Result } | { readonly isDone: false };
