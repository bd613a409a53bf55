/**
 * `retry: true` on a handler of a new term (L12). The calls leave the queue of the handler, so that one election does not wait for
 * another. Each call holds the lease as any such handler does (L4). A delay holds nothing.
 *
 *   state     the call returns   the call fails   the delay ends   the signal of the term aborts
 *   calling   done               delayed                           done when the call has ended
 *   delayed                                       calling          done
 */
import { setMaxListeners } from 'node:events';
import { Inject, Injectable } from '@nestjs/common';
import { inCleanContext } from '../../ports/clean-context.js';
import { inBackground, pause, type Runtime } from '../../ports/runtime.js';
import { messageOf } from '../../ports/unknown-value.js';
import { callHandler } from '../application-call.js';
import type { ClusterEvent } from '../events/cluster-event.js';
import { callListener, type ClusterEvents } from '../events/cluster-events.js';
import { HandlerExplorer, type EventHandler } from '../events/handler.explorer.js';
import { leaseSignal } from '../lease-signal.js';
import { TextLogger } from '../text-logger.js';
import { OWN_EVENTS, RUNTIME } from '../tokens.js';
import { ClusterWarnings } from '../warnings/warnings.js';
import type { ElectionAcquiredEvent, LeadershipAcquiredEvent } from './leadership-event.js';
import { findSharedEvent, replaceSignal } from './term-reports.js';

/** The delay doubles after each failure, in milliseconds. */
const DELAY_MS = { min: 1_000, max: 30_000 };
/** A call that lasts so long has worked, so earlier failures no longer count. In milliseconds. */
const WORKING_MS = 30_000;
/** Work that has failed for so long raises a warning, in milliseconds. */
const BLOCKED_MS = 60_000;

type TermEvent = LeadershipAcquiredEvent | ElectionAcquiredEvent;
type Method = (event: ClusterEvent) => unknown;

/** Failures in a row. */
interface Streak {
  readonly since: number;
  delayMs: number;
  /** From this time on, the work counts as recovered. It is infinite during a delay. */
  endsAt: number;
}

/** Has an entry for each election with running work. Its value is the next term, if one waits for the end of that work. */
type Turns = Map<string | undefined, TermEvent | undefined>;

@Injectable()
export class WorkRetries {
  private readonly logger = new TextLogger('ClusterEvents');
  private readonly turns = new Map<EventHandler, Turns>();
  /** The terms whose work has failed for a minute, by the label of its handler. */
  private readonly blocked = new Map<string, Map<TermEvent, Streak>>();

  constructor(
    @Inject(OWN_EVENTS) private readonly events: ClusterEvents,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    explorer.inspect({
      handler: (handler) => {
        if (!handler.retry) return;
        const turns: Turns = new Map();
        this.turns.set(handler, turns);
        // Only the decorators of a new term have the option.
        handler.intercept(
          (view, next) => void this.takeTurn(handler, next, turns, findSharedEvent(view) as TermEvent),
        );
      },
    });
  }

  /** True while the work of this term cannot begin, because a call of an earlier one still runs. */
  isWaiting(handler: EventHandler, event: TermEvent): boolean {
    return this.turns.get(handler)?.get(electionOf(event)) === event;
  }

  private async takeTurn(
    handler: EventHandler,
    method: Method,
    turns: Turns,
    event: TermEvent,
  ): Promise<void> {
    const election = electionOf(event);
    // A term that waited before has ended, so the new one replaces it.
    if (turns.has(election)) return void turns.set(election, event);
    for (let next: TermEvent | undefined = event; next !== undefined; next = turns.get(election)) {
      turns.set(election, undefined);
      await this.repeatWork(handler.label, method, next);
      this.blocked.get(handler.label)?.delete(next);
    }
    turns.delete(election);
  }

  private async repeatWork(label: string, method: Method, event: TermEvent): Promise<void> {
    const { runtime } = this;
    const term = event.signal;
    // Each handler adds a few listeners, which Node would take for a leak.
    setMaxListeners(0, term);
    let streak: Streak | undefined;
    while (!term.aborted) {
      if (streak) streak.endsAt = runtime.mono() + WORKING_MS;
      try {
        return await this.callOnce(label, method, event);
      } catch (error) {
        const now = runtime.mono();
        if (streak && now < streak.endsAt) {
          streak.delayMs = Math.min(2 * streak.delayMs, DELAY_MS.max);
          streak.endsAt = Infinity;
        } else streak = { since: now, delayMs: DELAY_MS.min, endsAt: Infinity };
        this.reportFailure(label, event, error, streak);
        await pause(streak.delayMs, term, inBackground(runtime));
      }
    }
  }

  /** The signal of the call also aborts when it fails, so that what it has opened is closed before the next one. */
  private async callOnce(label: string, method: Method, event: TermEvent): Promise<void> {
    const term = event.signal;
    const controller = new AbortController();
    // Reading the signal of the term compares the lease with the clock (L9).
    const signal = leaseSignal(controller, () => void term.aborted);
    const abort = (): void => controller.abort(term.reason);
    term.addEventListener('abort', abort, { once: true });
    // The view notes that the method has taken its signal.
    const handle = (view: ClusterEvent): unknown =>
      method(replaceSignal(view, () => Reflect.get(view, 'signal') && signal));
    try {
      await callHandler(() => callListener(handle, event, label));
    } catch (error) {
      term.removeEventListener('abort', abort);
      inCleanContext(() => controller.abort(error));
      throw error;
    }
  }

  private reportFailure(label: string, event: TermEvent, error: unknown, streak: Streak): void {
    const { runtime } = this;
    const led = electionOf(event) ?? 'the cluster';
    const next = event.signal.aborted
      ? `after its term as the leader of ${led}`
      : `and is called again in ${streak.delayMs / 1_000} s if this node still leads ${led}`;
    this.logger.reportFailure(`${label} failed on ${event.type} ${next}`, error);
    this.events.emitFailure(error, 'listener', label, event.type);
    if (event.signal.aborted || runtime.mono() < streak.since + BLOCKED_MS) return;
    // A handler has one warning for all its elections, because hundreds would push out the other warnings of this node.
    const blocked = this.blocked.get(label) ?? new Map<TermEvent, Streak>();
    this.blocked.set(label, blocked.set(event, streak));
    this.warnings.raise(
      'CLUSTER_JOB_BLOCKED',
      `this node leads ${led}, but ${label} has kept failing for a minute or more. It is still called again, so remove the cause. The last error was: ${messageOf(error)}`,
      { about: label, holds: () => this.isFailing(blocked) },
    );
  }

  private isFailing(blocked: ReadonlyMap<TermEvent, Streak>): boolean {
    for (const [{ signal }, { endsAt }] of blocked)
      if (!signal.aborted && this.runtime.mono() < endsAt) return true;
    return false;
  }
}

function electionOf(event: TermEvent): string | undefined {
  return 'election' in event ? event.election : undefined;
}
