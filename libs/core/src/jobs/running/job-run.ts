/** One call of a job's method: its signal, its timeout, and what its end means. The first cause of an abort decides. */
import { getEventListeners } from 'node:events';
import { ClusterError, type MethodCall, type RunResult, type Lapse } from '@nest-cluster/protocol';
import { pause, TIMER_MAX_MS, type Runtime } from '../../support/runtime.js';
import { isAbortOf } from '../../methods/application-call.js';
import { RunWaits } from '../../coordination/run-waits.js';
import { LeasedWork } from '../../host/lease-signal.js';
import { settlesWithin } from '../../support/with-timeout.js';
import { inCleanContext } from '../../support/clean-context.js';
import type { Gate, GateControl, GateWait } from '../../methods/method-gate.js';
import { PostponeError } from '../declaring/postpone-error.js';
import type { ClusterTick } from '../declaring/tick-and-events.js';
import { isUnrecoverable } from '../declaring/unrecoverable-error.js';
import type { GatedClaim } from './gated-claim.js';
import { postponesRun, type Refusal } from './refusals.js';
import { ABORT_RESULTS, UNAWAITED, type AbortReason } from './abort-reasons.js';
import { hidesCombinedSignals, isCombined } from '../../host/combined-signals.js';

export interface RunOutcome {
  readonly result: RunResult;
  readonly error?: unknown;
  /** Why the run is postponed, unless it was aborted. */
  readonly refusal?: Refusal;
  /** What the method has thrown after the loss of its lock, if that was not the abort. */
  readonly thrown?: unknown;
}

/** Time for a method to end after its timeout, or after it has closed its node, in milliseconds. Then the job goes on without it. */
const GRACE_MS = 1_000;
const HANDOVERS: readonly AbortReason[] = ['stopped', 'closedNode', 'lapse', 'countedLapse'];
const LOSS_REASONS = { limit: 'lockLost', gone: 'lockLost', stopped: 'stopped' } as const;

export class JobRun {
  /**
   * False once the method has ended without an abort, or has cancelled its own schedule. If the method calls `schedule()` after that, the
   * call no longer counts as a renewal.
   */
  ownsSchedule = true;
  /** Ends the watch over the right to this run. Called when the run is aborted, and when it has ended. */
  private cancelWatch: (() => void) | undefined;
  private methodEnded: ((hasFailed: boolean) => void) | undefined;
  isCancelled = false;
  /** Set if a late lease, session or lock has aborted the run. */
  lapse: Lapse | undefined;
  /** The method has returned, and not thrown. */
  hasReturned = false;
  /** The method has scheduled its own name with other data, which a repetition of this tick gets only after a postponement. */
  hasChangedData = false;
  /** The method has read the signal of its tick. */
  hasGivenSignal = false;
  /** The method has taken the signal of the leader, which aborts by itself and hides its readers. */
  hasLeaderSignal = false;
  /** An abort that may still wait. An error of the method ends that wait, because it may have the same cause. */
  private pendingAbort: (() => void) | undefined;
  readonly waits = new RunWaits();
  readonly claimedAt: number;
  traceId: string | null = null;
  /** What the method has received. */
  tick: ClusterTick | undefined;
  private calledAt: number | undefined;
  private readonly controller = new AbortController();
  private aborted: RunOutcome | undefined;
  /** A lost lock aborts the signal, but any other abort decides the result. */
  private lockLoss: (RunOutcome & { readonly isLate: boolean }) | undefined;
  private lockReviews: (() => void)[] | undefined;
  private hasSeenAbort = false;
  private wasOvertaken = false;
  /** The method has ended without an early stop, and only its decorators still wait. */
  private hasFinished = false;
  private reason: AbortReason | undefined;
  private settle: ((outcome: RunOutcome) => void) | undefined;
  private isAbandoned = false;
  /** A decorator of the method waits, or has refused the run. */
  private isAtGate = false;
  private refusal: Refusal | undefined;
  /** The monotonic time at which the current wait at a gate began, and the duration of the earlier ones. */
  private waitingSince: number | undefined;
  private waitedMs = 0;
  /** The time before the gates opened. Unlike `waitedMs`, it includes waits with a `waitMs`, and not the release of a lock. */
  private gatesMs = 0;
  private rejectWait: ((error: unknown) => void) | undefined;

  constructor(
    private readonly runtime: Runtime,
    private readonly gated?: GatedClaim,
    private readonly isRepeatable = true,
  ) {
    this.claimedAt = runtime.mono();
  }

  /** Ends the last watch over the right to this run, and begins another one. */
  watchRight(begin: () => () => void): void {
    this.stopWatch();
    this.cancelWatch = begin();
  }

  stopWatch(): void {
    this.cancelWatch?.();
  }

  /** Calls `ended` when the method itself has ended, which may be long after a timeout. */
  afterMethod(ended: (hasFailed: boolean) => void): void {
    this.methodEnded = ended;
  }

  get hasPendingAbort(): boolean {
    return this.pendingAbort !== undefined;
  }

  deferAbort(abort: () => void): void {
    this.pendingAbort = abort;
  }

  abortIfPending(): void {
    this.pendingAbort?.();
  }

  /** For how many milliseconds the method has worked; 0 while it waits at a gate. */
  get workedMs(): number {
    return this.isAtGate ? 0 : (this.measureCall()?.durationMs ?? 0);
  }

  get isAborted(): boolean {
    return this.aborted !== undefined;
  }

  /** The cluster may repeat the tick without waiting for this method. */
  get mayBeRepeated(): boolean {
    return this.wasOvertaken || this.pendingAbort !== undefined;
  }

  /** Returns the duration and the trace of the call, or undefined if the method was not called. */
  measureCall(): MethodCall | undefined {
    const { calledAt, traceId, isCancelled } = this;
    if (calledAt === undefined) return undefined;
    return {
      durationMs: Math.round(this.runtime.mono() - calledAt - this.waitedMs),
      waitedMs: this.gatesMs,
      traceId,
      isCancelled,
    };
  }

  abort(reason: AbortReason, error: unknown): void {
    if (reason === 'cancelled') this.isCancelled = true;
    if (this.endsWaits(reason)) this.waits.endAll(error);
    this.wasOvertaken ||= UNAWAITED.includes(reason);
    if (this.aborted !== undefined) return;
    const aborted = (this.aborted = { result: ABORT_RESULTS[reason], error });
    this.reason = reason;
    if (reason === 'closedNode') this.runtime.background(GRACE_MS, () => this.settle?.(aborted));
    this.abortSignal(error);
    this.rejectWait?.(error);
    this.stopWatch();
  }

  /** Settles like `before`, or rejects when the run is aborted. A listener on the signal would cost several times as much. */
  unlessAborted(before: Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.rejectWait = reject;
      before.then(resolve, reject);
    });
  }

  /** The providers of the application are destroyed now. A method that catches their errors must not count as completed. */
  abandon(): void {
    this.isAbandoned = true;
  }

  /** Gives the run up if its method has not begun, so that a node which stops leaves it to another one. */
  withdraw(error: unknown): void {
    if (this.isAtGate) this.abort('stopped', error);
  }

  /** Resolves after this time, or when the run is aborted. */
  rest(ms: number): Promise<void> {
    return pause(ms, this.controller.signal, this.runtime);
  }

  /** Calls the method, and never rejects. `abortIfLost` aborts the run if this node has lost the right to it. */
  perform(
    method: (work: LeasedWork) => unknown,
    token: number,
    timeoutMs: number,
    abortIfLost: () => void,
  ): Promise<RunOutcome> {
    const review = (): void => {
      abortIfLost();
      this.lockReviews?.forEach((reviewLock) => reviewLock());
      this.hasSeenAbort = (this.aborted ?? this.lockLoss) !== undefined;
      // A decorator of the application may have work of its own after the method.
      if (this.hasSeenAbort) this.hasFinished = false;
    };
    const call = async (): Promise<RunOutcome> => {
      try {
        await method(new LeasedWork(token, this.controller, review));
        this.hasReturned = true;
        // Another decorator may have caught the error of the gate.
        return (
          this.findPostponement() ?? this.findEarlyStop() ?? { result: this.isAbandoned ? 'moved' : 'done' }
        );
      } catch (error) {
        abortIfLost();
        this.pendingAbort?.();
        // The next node must not begin a run at once that has asked for a later time.
        const asksForDelay = error instanceof PostponeError && this.reason === 'stopped';
        return this.findPostponement() ?? (asksForDelay ? undefined : this.aborted) ?? this.judgeError(error);
      } finally {
        this.waits.close();
        this.ownsSchedule &&= this.aborted !== undefined;
        this.methodEnded?.(!this.hasReturned);
      }
    };
    this.calledAt = this.runtime.mono();
    return new Promise((resolve) => {
      this.settle = resolve;
      void (timeoutMs > TIMER_MAX_MS ? call() : this.limitTime(call(), timeoutMs)).then(resolve);
    });
  }

  /** The wait of a decorator ends with the run. `signal` is that of the tick. `judgeLate` returns the reason of an abort after a late renewal. */
  async passGate(
    gate: Gate,
    wait: GateWait,
    signal: AbortSignal,
    judgeLate: () => AbortReason,
  ): Promise<unknown> {
    const { signal: given, waitMs } = gate.options ?? {};
    let isOpen = false;
    const since = this.runtime.mono();
    this.isAtGate = true;
    this.hasFinished = false;
    this.refusal = undefined;
    if (waitMs === undefined) this.waitingSince = this.runtime.mono();
    const longMs = this.gated?.beginWait(gate);
    const limits = {
      signal: given ? AbortSignal.any([given, signal]) : signal,
      ...(longMs && { waitMs: longMs }),
    };
    const open = (): void => {
      const reason = this.gated?.findWithdrawal();
      if (reason)
        this.abort(
          reason,
          new ClusterError('CLUSTER_STOPPED', 'the work was cancelled, paused or moved to a later time'),
        );
      signal.throwIfAborted();
      isOpen = true;
      this.gatesMs += this.runtime.mono() - since;
      this.isAtGate = false;
      this.endWait();
    };
    // The release of a lock waits out an outage, and must not make a timeout or an early stop of a success.
    const close = (): void => {
      this.waitingSince ??= this.runtime.mono();
      this.hasFinished = this.findEarlyStop() === undefined;
    };
    const hold: GateControl['hold'] = (review) => {
      (this.lockReviews ??= []).push(review);
      return (error, cause) => {
        this.lockLoss ??= {
          result: ABORT_RESULTS[cause === 'late' ? judgeLate() : LOSS_REASONS[cause]],
          error,
          isLate: cause === 'late',
        };
        this.abortSignal(error);
      };
    };
    try {
      return await wait({ limits, confirm: (wasTaken) => this.confirmClaim(wasTaken), open, hold, close });
    } catch (error) {
      if (!isOpen) this.refusal = { gate, error };
      throw error;
    } finally {
      if (!isOpen) this.gatesMs += this.runtime.mono() - since;
      this.endWait();
    }
  }

  /**
   * The abort on which a method that has returned may have stopped early (C20). A shutdown has given it time to finish before. Other
   * aborts may come without that, so they count only if the method can have noticed them.
   */
  private findEarlyStop(): RunOutcome | undefined {
    const { reason } = this;
    if (reason === 'cancelled' || reason === 'renewalRefused' || this.hasFinished) return undefined;
    const mayHaveStopped =
      this.waits.hasEndedAny || (this.hasGivenSignal && (this.hasSeenAbort || reason === 'stopped'));
    return mayHaveStopped || this.hasLeaderSignal ? (this.aborted ?? this.lockLoss) : undefined;
  }

  /** A method that has cancelled its own schedule means to go on. Work that only leaves this node would be lost if no other repeats it. */
  private endsWaits(reason: AbortReason): boolean {
    if (reason === 'cancelled') return this.ownsSchedule;
    return this.isRepeatable || !HANDOVERS.includes(reason);
  }

  private abortSignal(error: unknown): void {
    const { signal } = this.controller;
    const mayBeCombined = isCombined(signal) || (this.hasGivenSignal && hidesCombinedSignals());
    this.hasSeenAbort ||= mayBeCombined || getEventListeners(signal, 'abort').length > 0;
    inCleanContext(() => this.controller.abort(error));
  }

  /**
   * An error of the method's own may say what is to follow, and tells more than the loss of a lock that fails the run anyway.
   * A late renewal cannot have caused the error of a method that takes no signal.
   */
  private judgeError(error: unknown): RunOutcome {
    const { lockLoss, controller } = this;
    if (lockLoss === undefined) return { result: 'failed', error };
    // A run that would be repeated gets the benefit of the doubt.
    const mayHaveObeyed = this.lapse === undefined ? this.hasSeenAbort : this.hasGivenSignal;
    const isAbort = isAbortOf(controller.signal, error);
    const isOwn =
      lockLoss.result === 'failed' || (lockLoss.isLate && !mayHaveObeyed)
        ? !isAbort
        : isUnrecoverable(error) || error instanceof PostponeError;
    return isOwn ? { result: 'failed', error } : { ...lockLoss, thrown: isAbort ? undefined : error };
  }

  private confirmClaim(wasTaken = false): Promise<number> | undefined {
    const since = this.runtime.mono();
    return this.gated?.confirmClaim(wasTaken)?.then((isConfirmed) => {
      if (!isConfirmed)
        this.abort(
          'unconfirmed',
          new ClusterError('CLUSTER_STOPPED', 'the claim of the run could not be confirmed'),
        );
      return this.runtime.mono() - since;
    });
  }

  private endWait(): void {
    if (this.waitingSince !== undefined) this.waitedMs += this.runtime.mono() - this.waitingSince;
    this.waitingSince = undefined;
  }

  private findPostponement(): RunOutcome | undefined {
    const { refusal, aborted } = this;
    if (refusal === undefined || aborted?.result === 'failed') return undefined;
    if (aborted) return { result: aborted.result === 'notStarted' ? 'notStarted' : 'postponed' };
    return postponesRun(refusal) ? { result: 'postponed', refusal } : undefined;
  }

  /** The wait at a gate does not count, unless the application has set its `waitMs`. */
  private async limitTime(outcome: Promise<RunOutcome>, timeoutMs: number): Promise<RunOutcome> {
    const { runtime } = this;
    const until = runtime.mono() + timeoutMs;
    for (let leftMs = timeoutMs; leftMs > 0;) {
      if (await settlesWithin(leftMs, outcome, runtime)) return outcome;
      leftMs =
        this.waitingSince === undefined ? Math.floor(until + this.waitedMs - runtime.mono()) : timeoutMs;
    }
    const error = new ClusterError(
      'CLUSTER_CALL_TIMEOUT',
      `the run did not end within ${timeoutMs} ms (timeoutMs)`,
    );
    this.abort('timeout', error);
    await settlesWithin(GRACE_MS, outcome, runtime);
    return this.aborted ?? { result: 'failed', error };
  }
}
