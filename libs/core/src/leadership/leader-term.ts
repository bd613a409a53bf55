/**
 * One term of this node as leader, and the work that runs in it. Each piece of work has its own signal, so a
 * long term does not accumulate listeners. The lease is released only after all work has ended (L4, L9).
 */
import { ClusterError, TransientMap } from '@nest-cluster/protocol';
import { isAwaitedRun } from '../methods/call-origin.js';
import { LeasedWork, leaseSignal } from '../host/lease-signal.js';
import { inCleanContext } from '../support/clean-context.js';

/** One piece of leader work: token and signal. */
export interface LeaderWork {
  /** Fencing token of the term in which the work began (L3). */
  readonly token: number;
  /** Aborts before the lease expires if a renewal is overdue, and at once on loss (L9). */
  readonly signal: AbortSignal;
}

/** A client makes a `call`, a listener handles an `event`, and a job makes a `run`. */
export type WorkKind = 'work' | 'call' | 'event' | 'run';

/** A running handler of the start or of the end of a term. */
export interface TermHandler {
  readonly label: string;
  /** It has taken its signal, so it can end when the term does. */
  hasSignal: boolean;
}

export class LeaderTerm {
  private controller = new AbortController();
  /** A renewal is overdue, or the term is over. Its work was aborted. */
  private isAborted = false;
  private readonly running = new TransientMap<LeaderWork, AbortController>();
  /** The running calls of listeners, and the work inside them. */
  private readonly ofEvents = new Set<LeaderWork>();
  /** The running work of cron jobs that Nest awaits, each with the work that has started it. */
  private readonly awaited = new Map<LeaderWork, LeaderWork | undefined>();
  /** The running handlers of the start and of the end of this term. */
  readonly handlers = new Set<TermHandler>();
  /** The running work that only the lease keeps from overlapping with that of the next leader. */
  private readonly guarded = new Set<LeaderWork>();
  /** Called when the last of these handlers and pieces has ended. */
  private renewalsEnded: (() => void) | undefined;
  /** Why this node has ended the term by itself, if it has. */
  whyEnded: string | undefined;
  private over = false;
  private settled = false;

  /**
   * `settledNow` is called once, when the provider has reported the loss of the term and no work runs any
   * more. `isHeld` compares the lease with the clock.
   */
  constructor(
    readonly token: number,
    private readonly isHeld: () => boolean,
    private readonly settledNow: () => void,
  ) {
    this.watch(this.controller);
  }

  /** No new work may start: the term is over, or a renewal is overdue. */
  get isClosed(): boolean {
    return this.over || this.isAborted;
  }

  /** This node does not lead in this term any more, even if the lease is still valid. */
  get isOver(): boolean {
    return this.over;
  }

  get signal(): AbortSignal {
    return this.controller.signal;
  }

  get isWorking(): boolean {
    return this.hasCalledWork || this.hasHandlers;
  }

  get needsRenewals(): boolean {
    return this.hasHandlers || this.guarded.size > 0;
  }

  get hasHandlers(): boolean {
    return this.handlers.size > 0;
  }

  get hasCalledWork(): boolean {
    return this.running.size > 0;
  }

  /** The run of a job is under way, which is the only work that is not guarded. */
  get hasRun(): boolean {
    return !this.over && this.running.size > this.guarded.size;
  }

  /** Work runs that no event has caused, so a bootstrap hook may wait for it. */
  get hasOwnWork(): boolean {
    return this.running.size > this.ofEvents.size;
  }

  /** Calls `act` once, when no work needs renewals of the lease any more. */
  afterRenewals(act: () => void): void {
    this.renewalsEnded = act;
  }

  /** Keeps the lease until `endHandler`. A slow handler may get its event after the lease has ended. */
  beginHandler(handler: TermHandler): void {
    if (!this.settled) this.handlers.add(handler);
  }

  endHandler(handler: TermHandler): void {
    if (!this.handlers.delete(handler) || this.hasHandlers) return;
    if (this.settled) this.settle();
    else this.reviewRenewals();
  }

  /** `outer` is the work that starts this piece. */
  begin(kind: WorkKind, outer: LeaderWork | undefined): LeaderWork {
    const controller = new AbortController();
    const work = new LeasedWork(this.token, controller, () => this.review());
    this.running.set(work, controller);
    // The record of a job keeps its runs apart, so the other jobs need not wait for one.
    if (kind !== 'run') this.guarded.add(work);
    if (kind === 'event' || (outer && this.ofEvents.has(outer))) this.ofEvents.add(work);
    if (isAwaitedRun()) this.awaited.set(work, outer);
    return work;
  }

  finish(work: LeaderWork): void {
    if (this.running.get(work) === undefined) return;
    this.running.delete(work);
    this.awaited.delete(work);
    this.ofEvents.delete(work);
    this.settle();
    if (this.guarded.delete(work)) this.reviewRenewals();
  }

  /** Lets the lease expire although called work still runs. */
  abandonCalledWork(): void {
    if (this.guarded.size === 0) return;
    this.guarded.clear();
    this.reviewRenewals();
  }

  /** Stops waiting for the called work. */
  forgetCalledWork(): void {
    for (const work of this.running.keys()) this.finish(work);
  }

  /**
   * Aborts the work that Nest awaits, while the term goes on. Any other work would count as finished if it ended on its signal now.
   * Returns a function after whose call the awaited work no longer keeps the lease.
   */
  abortAwaitedWork(): () => void {
    const reason = new ClusterError('CLUSTER_NOT_LEADER', 'this node is shutting down');
    for (const work of this.awaited.keys()) inCleanContext(() => this.running.get(work)?.abort(reason));
    return () => [...this.awaited].flat().forEach((work) => work && this.finish(work));
  }

  /** Aborts running work before the lease expires, because a renewal is overdue. */
  suspend(): void {
    if (!this.isAborted) this.abort('the lease was not renewed in time');
  }

  /** Allows new work after a late renewal. */
  resume(): void {
    if (this.over || !this.isAborted) return;
    this.isAborted = false;
    this.controller = new AbortController();
    this.watch(this.controller);
  }

  /** Aborts running work and allows no more. */
  end(why: string): void {
    if (this.over) return;
    this.over = true;
    this.abort(why);
  }

  /** Called when the provider reports the loss of the term. */
  lost(why: string): void {
    this.end(why);
    this.settled = true;
    this.settle();
  }

  private reviewRenewals(): void {
    const { renewalsEnded } = this;
    if (this.settled || this.needsRenewals) return;
    this.renewalsEnded = undefined;
    renewalsEnded?.();
  }

  private settle(): void {
    if (this.settled && !this.isWorking) this.settledNow();
  }

  private watch(controller: AbortController): void {
    leaseSignal(controller, () => this.review());
  }

  private review(): void {
    if (!this.isAborted && !this.isHeld()) this.suspend();
  }

  private abort(why: string): void {
    this.isAborted = true;
    const reason = new ClusterError('CLUSTER_NOT_LEADER', `this node stopped leading: ${why}`);
    for (const controller of [this.controller, ...this.running.values()])
      inCleanContext(() => controller.abort(reason));
  }
}

/** Terms whose lease is not released yet. There may be several, because work can outlive its term. */
export class UnsettledTerms {
  private readonly terms = new Set<LeaderTerm>();
  private readonly waiting: (() => void)[] = [];

  get isWorking(): boolean {
    return [...this.terms].some((term) => term.isWorking);
  }

  get hasCalledWork(): boolean {
    return [...this.terms].some((term) => term.hasCalledWork);
  }

  /** Stops waiting for the handlers that have not taken their signal, and returns their labels. */
  abandonDeafHandlers(): string[] {
    return [...this.terms].flatMap((term) => {
      const deaf = [...term.handlers].filter(({ hasSignal }) => !hasSignal);
      for (const handler of deaf) term.endHandler(handler);
      return deaf.map(({ label }) => label);
    });
  }

  add(term: LeaderTerm): void {
    this.terms.add(term);
  }

  delete(term: LeaderTerm): void {
    this.terms.delete(term);
    if (this.terms.size === 0) for (const resolve of this.waiting.splice(0)) resolve();
  }

  /** Resolves when all terms are settled. */
  async settled(): Promise<void> {
    if (this.terms.size > 0) await new Promise<void>((resolve) => this.waiting.push(resolve));
  }
}
