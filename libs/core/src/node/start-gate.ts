/**
 * Where all calls wait for a node that is starting (N15). Nothing polls: what changes a milestone calls `review()`, and the callers
 * then wake in the order in which they came.
 */
import { hasFakeTimers, TIMER_MAX_MS, type Cancel, type Runtime } from '../support/runtime.js';

/**
 *   hooks     Nest has created all providers, and has begun to call `onModuleInit`
 *   joined    the node has entered its cluster, and may know no other node yet
 *   peers     it has met the running nodes
 *   store     it has the store, and its listeners have got the entries
 *   records   it has the store, and the locks and records of jobs
 *   leader    it knows a leader
 *   open      the bootstrap hooks of the application have ended
 */
export type Milestone = 'hooks' | 'joined' | 'peers' | 'store' | 'records' | 'leader' | 'open';

export interface WaitLimits {
  /** Default: no limit. */
  readonly ms?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** By default the wait ends when the shutdown begins (N6). */
  readonly outlastsShutdown?: boolean;
  /** The call does not look like a wait, so a test may await it without moving its clocks. */
  readonly isHidden?: boolean;
}

interface Waiter {
  readonly holds: () => boolean;
  readonly outlastsShutdown: boolean;
  readonly wake: (isReached: boolean) => void;
}

export class StartGate {
  private readonly milestones = new Map<Milestone, () => boolean>();
  private readonly waiters = new Set<Waiter>();
  private isReviewDue = false;
  private isClosed = false;

  constructor(private readonly runtime: Runtime) {}

  /** False if a hidden wait would never end. */
  get canWait(): boolean {
    return this.runtime.passTimeFor !== undefined || !hasFakeTimers();
  }

  define(milestone: Milestone, holds: () => boolean): void {
    this.milestones.set(milestone, holds);
  }

  has(milestone: Milestone): boolean {
    return this.milestones.get(milestone)?.() ?? false;
  }

  /** Resolves with true when the goal is reached, and with false when a limit ends the wait first. Never rejects. */
  until(goal: Milestone | (() => boolean), limits: WaitLimits = {}): Promise<boolean> {
    const { ms = Infinity, signal, outlastsShutdown = false, isHidden = false } = limits;
    const holds = typeof goal === 'string' ? (): boolean => this.has(goal) : goal;
    if (signal?.aborted) return Promise.resolve(false);
    const wait = new Promise<boolean>((resolve) => {
      const giveUp = (): void => wake(holds());
      const cancel: Cancel | undefined = ms > TIMER_MAX_MS ? undefined : this.runtime.after(ms, giveUp);
      const wake = (isReached: boolean): void => {
        this.waiters.delete(waiter);
        cancel?.();
        signal?.removeEventListener('abort', giveUp);
        resolve(isReached);
      };
      const waiter = { holds, outlastsShutdown, wake };
      signal?.addEventListener('abort', giveUp);
      this.waiters.add(waiter);
    });
    this.review();
    if (isHidden) this.runtime.passTimeFor?.(wait);
    return wait;
  }

  /** The goals are checked after the current event, when all parts of the node have seen it. */
  review(): void {
    if (this.isReviewDue || this.waiters.size === 0) return;
    this.isReviewDue = true;
    void Promise.resolve().then(() => {
      this.isReviewDue = false;
      for (const { holds, outlastsShutdown, wake } of this.waiters) {
        const isReached = holds();
        if (isReached || (this.isClosed && !outlastsShutdown)) wake(isReached);
      }
    });
  }

  close(): void {
    this.isClosed = true;
    this.review();
  }
}
