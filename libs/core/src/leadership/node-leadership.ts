/** The work that this node does as the leader of one election. Each piece gets a signal, and a fence that refuses its late writes (X8). */
import { ClusterError } from '@nest-cluster/protocol';
import type { Observable } from 'rxjs';
import { traced } from '../telemetry/traced.js';
import { LoopBudget } from '../support/loop-budget.js';
import {
  currentWork,
  endFence,
  noteLead,
  noteSignalUse,
  runWork,
  takeTick,
  type Fence,
} from './current-work.js';
import type { WorkKind } from './leader-term.js';
import { HOLDS_WORK } from './holds-work.js';
import { TermKeeper } from './term-keeper.js';
import { holdsWithin } from '../support/with-timeout.js';
import { callHeld } from '../methods/application-call.js';
import { runAlone } from '../methods/call-origin.js';

/** Longest time for which running calls delay a handover, in milliseconds. New ones wait meanwhile, and have timeouts. */
const CALLS_MS = 2_000;
/** Further calls do not wait for an election. */
const WAITING_CALLS_MAX = 1_000;
const NOT_LEADING = AbortSignal.abort(new ClusterError('CLUSTER_NOT_LEADER', 'this node does not lead'));

interface Offered {
  isLeader(): boolean;
}

export abstract class NodeLeadership extends TermKeeper {
  readonly turn = new LoopBudget(this.runtime);
  /** The jobs and handlers of this node that belong to this election. */
  readonly jobs = new Set<{ readonly hasRun: boolean }>();
  /** What the application has for this election, once it has asked for it. */
  offered: Offered | undefined;
  /** The cluster itself calls `isLeader()`, and not the work in whose context that happens. */
  protected isOwnQuestion = false;
  /** Number of running pieces of work for which a client waits. */
  private calls = 0;
  private waitingCalls = 0;

  /** Reports an error of leader work that no caller receives. */
  protected abstract reportError(error: unknown): void;

  offerAs(offered: Offered): void {
    this.offered = offered;
  }

  isLeader(): boolean {
    const leads = !this.holdsWork && this.hasLease;
    if (leads && !this.isOwnQuestion) noteLead(this, this.term?.token ?? 0);
    return leads;
  }

  /** The answer of `isLeader()`, which a test may have replaced. It lifts no fence of the current work (X8). */
  get isLeading(): boolean {
    this.isOwnQuestion = true;
    try {
      return (this.offered ?? this).isLeader();
    } finally {
      this.isOwnQuestion = false;
    }
  }

  get token(): number {
    const work = currentWork(this);
    if (work !== undefined) return work.token;
    return this.isLeading ? (this.term?.token ?? 0) : 0;
  }

  get signal(): AbortSignal {
    const work = currentWork(this);
    noteSignalUse();
    if (work !== undefined) return work.signal;
    this.reports?.noteSignalTaken();
    return this.isLeading ? (this.term?.signal ?? NOT_LEADING) : NOT_LEADING;
  }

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

  /**
   * Waits if this node may be about to lead: just after its start, or after a pause in which no other node could take over.
   * Undefined if there is nothing to wait for.
   */
  awaitElection(): Promise<unknown> | undefined {
    // Work of an ended term holds up the next one, so it would wait for itself.
    if (!this.isUndecided || currentWork(this) || this.waitingCalls >= WAITING_CALLS_MAX) return undefined;
    const ms = this.since === 'stepDown' ? 0 : (this.parts.patienceMs?.(this.since === 'start') ?? 0);
    if (ms === 0) return undefined;
    this.waitingCalls++;
    return this.gate
      .until(() => !this.isUndecided, { ms, outlastsShutdown: true })
      .finally(() => this.waitingCalls--);
  }

  private get isUndecided(): boolean {
    if (!this.isStarted || this.candidacy.has('follower') || this.holdsWork || !this.candidacy.takesCalls)
      return false;
    return (!this.isLeading || this.isSuspended) && (this.leader === null || this.isLastLeader);
  }

  /** Leader work runs for which a caller may wait. Nothing waits for the handler of a new term, which may never end. */
  get isWorking(): boolean {
    return this.unsettled.hasCalledWork;
  }

  /** The next leader may be waiting for work or for a handler of this node. */
  get delaysSuccessor(): boolean {
    return this.unsettled.isWorking;
  }

  /** That work is not only that of listeners. */
  get hasOwnWork(): boolean {
    return this.term?.hasOwnWork === true;
  }

  /** A change of the leader would restart the run of a job, or has just interrupted one (C14). */
  get hasJobRun(): boolean {
    return [...this.jobs].some(({ hasRun }) => hasRun);
  }

  /** Like `runAsLeader`, but returns the function's own result, error or promise. A `run` of a job gets the signal of the whole term. */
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
          () => runAlone(this, () => work((kind === 'run' ? term : piece).signal, piece.token), fence),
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
   * Refuses writes once the lease with this token has ended, and for a tick only when the next one is due too (X8). A later term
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

  /** Like `attempt`, for work for which a client waits. A handover lets it finish before it aborts the rest. */
  serve<Result>(
    work: (signal: AbortSignal, token: number) => Result,
    kind: 'call' | 'event' = 'call',
  ): LeaderAttempt<Result> {
    if (!this.candidacy.takesCalls && !currentWork(this)) return { isDone: false };
    return this.attempt(work, kind);
  }

  /** As `LeaderTerm.abortAwaitedWork`. Undefined unless this node leads. */
  abortAwaitedWork(): (() => void) | undefined {
    return this.isLeading ? this.term?.abortAwaitedWork() : undefined;
  }

  /** Leaves new calls to the next leader, and waits for the running ones. Resolves with the rest of the time. */
  async finishCalls(timeoutMs: number): Promise<number> {
    this.candidacy.takeStep('finishCalls');
    this.gate.review();
    if (this.calls === 0) return timeoutMs;
    const deadline = this.runtime.mono() + timeoutMs;
    await holdsWithin(Math.min(timeoutMs / 2, this.callsMs), () => this.calls === 0, this.runtime);
    return Math.max(0, Math.floor(deadline - this.runtime.mono()));
  }

  /** Undoes `finishCalls` after a move. */
  resumeCalls(): void {
    this.candidacy.takeStep('resumeCalls');
  }

  /** The error for callers when this node does not lead. */
  refusal(): ClusterError {
    if (this.holdsWork) return new ClusterError('CLUSTER_NOT_LEADER', HOLDS_WORK);
    const name = this.isLastLeader ? undefined : this.leader?.name;
    const who = name === undefined ? 'there is no known leader' : `${name} leads`;
    return new ClusterError('CLUSTER_NOT_LEADER', `this node does not lead; ${who}`);
  }

  protected get callsMs(): number {
    return CALLS_MS;
  }
}

/** Whether the work was started, and its result. */
export type LeaderAttempt<Result> =
  { readonly isDone: true; readonly result: Result } | { readonly isDone: false };
