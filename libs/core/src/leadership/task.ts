/**
 * One method in one election (L12). It begins with each term, and its calls never overlap. A call holds the lease (L4), and a delay
 * holds nothing.
 *
 *   state     the call returns   the call fails   the delay ends   the signal of the term aborts
 *   calling   done               delayed                           done when the call has ended
 *   delayed                                       calling          done
 */
import { setMaxListeners } from 'node:events';
import { inCleanContext } from '../support/clean-context.js';
import { inBackground, pause, type Runtime } from '../support/runtime.js';
import { callHandler } from '../methods/application-call.js';
import type { ClusterEvent } from '../node/events/cluster-event.js';
import { callListener } from '../node/events/event-dispatcher.js';
import { leaseSignal } from '../host/lease-signal.js';
import type { ElectionAcquiredEvent, LeadershipAcquiredEvent } from './leadership-event.js';
import { replaceSignal } from './term-reports.js';

/** The delay doubles after each failure, in milliseconds. */
const DELAY_MS = { min: 1_000, max: 30_000 };
/** A call that lasts so long has worked, so earlier failures no longer count. In milliseconds. */
export const WORKING_MS = 30_000;
/** Work that has failed for so long counts as blocked, in milliseconds. */
export const BLOCKED_MS = 60_000;

export type TermEvent = LeadershipAcquiredEvent | ElectionAcquiredEvent;

export interface TaskMethod {
  readonly label: string;
  /** Default true. */
  readonly retry?: boolean | undefined;
  readonly call: (event: TermEvent) => unknown;
  /** Runs a whole call, including its Observable. Default: as it is. */
  readonly around?: (event: TermEvent, act: () => unknown) => unknown;
}

/** Failures in a row. */
interface Streak {
  readonly term: AbortSignal;
  /** The monotonic times of the first and of the last failure. */
  readonly since: number;
  readonly failedAt: number;
  /** Infinite if the call is not repeated. */
  delayMs: number;
  /** From this time on, the work counts as recovered. It is infinite during a delay. */
  endsAt: number;
}

export class Task {
  isRunning = false;
  private next: TermEvent | undefined;
  private streak: Streak | undefined;

  constructor(
    private readonly method: TaskMethod,
    private readonly runtime: Runtime,
    private readonly failed: (error: unknown, event: TermEvent, delayMs: number) => void,
  ) {}

  /** A term has begun, but the call of an earlier one still runs. */
  get isWaiting(): boolean {
    return this.next?.signal.aborted === false;
  }

  get label(): string {
    return this.method.label;
  }

  /** The last call in this term has failed, and no later one has lasted long enough to count as a success. */
  get isTroubled(): boolean {
    const { streak } = this;
    return streak !== undefined && !streak.term.aborted && this.runtime.mono() < streak.endsAt;
  }

  /** The method has failed again after a minute of failures, and is still repeated. */
  get keepsFailing(): boolean {
    const { streak } = this;
    return (
      this.isTroubled &&
      streak !== undefined &&
      streak.endsAt === Infinity &&
      streak.failedAt >= streak.since + BLOCKED_MS
    );
  }

  /** The method has failed for good in this term, or has kept failing for a minute. */
  get isFailing(): boolean {
    const { streak } = this;
    if (streak === undefined || streak.term.aborted) return false;
    const now = this.runtime.mono();
    return streak.delayMs === Infinity || (now >= streak.since + BLOCKED_MS && now < streak.endsAt);
  }

  async begin(event: TermEvent): Promise<void> {
    // A term that waited before has ended, so the new one replaces it.
    this.next = event;
    if (this.isRunning) return;
    this.isRunning = true;
    for (let term: TermEvent | undefined = event; term !== undefined; term = this.next) {
      this.next = this.streak = undefined;
      await this.repeatWork(term);
    }
    this.isRunning = false;
  }

  private async repeatWork(event: TermEvent): Promise<void> {
    const { runtime } = this;
    const term = event.signal;
    // Each task adds a few listeners, which Node would take for a leak.
    setMaxListeners(0, term);
    while (!term.aborted) {
      if (this.streak) this.streak.endsAt = runtime.mono() + WORKING_MS;
      try {
        await this.callOnce(event);
        return void (this.streak = undefined);
      } catch (error) {
        const { delayMs } = (this.streak = this.extendStreak(term));
        this.failed(error, event, delayMs);
        if (delayMs === Infinity) return;
        await pause(delayMs, term, inBackground(runtime));
      }
    }
  }

  private extendStreak(term: AbortSignal): Streak {
    const [{ streak }, now] = [this, this.runtime.mono()];
    if (streak && now < streak.endsAt)
      return {
        ...streak,
        failedAt: now,
        delayMs: Math.min(2 * streak.delayMs, DELAY_MS.max),
        endsAt: Infinity,
      };
    const delayMs = this.method.retry === false ? Infinity : DELAY_MS.min;
    return { term, since: now, failedAt: now, delayMs, endsAt: Infinity };
  }

  /** Before a repetition, the signal of the failed call aborts, so that what it has opened is closed. */
  private async callOnce(event: TermEvent): Promise<void> {
    const { label, retry, call, around } = this.method;
    const term = event.signal;
    const controller = new AbortController();
    // Reading the signal of the term compares the lease with the clock (L9).
    const signal = leaseSignal(controller, () => void term.aborted);
    const abort = (): void => controller.abort(term.reason);
    term.addEventListener('abort', abort, { once: true });
    // The view notes that the method has taken its signal.
    const handle = (view: ClusterEvent): unknown =>
      call(replaceSignal(event, () => Reflect.get(view, 'signal') && signal));
    const act = (): unknown => callListener(handle, event, label);
    try {
      await callHandler(around ? () => around(event, act) : act);
    } catch (error) {
      if (retry === false) throw error;
      term.removeEventListener('abort', abort);
      inCleanContext(() => controller.abort(error));
      throw error;
    }
  }
}
