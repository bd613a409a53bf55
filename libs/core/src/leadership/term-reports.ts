/**
 * Tells the application when its permanent work must begin and end in one term (L10). An overdue renewal aborts that work, so after a
 * late one the term is reported as lost, and as acquired with a new signal.
 *
 *   state        the term has a new signal   the handlers of the loss have ended   the term ends
 *   silent       reported
 *   reported     restarting                                                        silent
 *   restarting                               reported; silent while overdue        silent
 */
import type { LossReason } from '@nest-cluster/protocol';
import type { Cancel, Runtime } from '../support/runtime.js';
import { endOf, isAbortOf } from '../methods/application-call.js';
import type { ListenerCall } from '../node/events/event-dispatcher.js';
import { settlesWithin } from '../support/with-timeout.js';
import type { LeaderTerm, TermHandler } from './leader-term.js';

/** Longest time for which aborted work and its handlers delay the next start, in milliseconds. */
export const CLEAN_UP_MS = 10_000;

interface TermListener {
  acquired(signal: AbortSignal, call: ListenerCall): void;
  lost(reason: LossReason, call: ListenerCall): void;
  isShuttingDown(): boolean;
}

type State =
  { readonly type: 'silent' | 'restarting' } | { readonly type: 'reported'; readonly signal: AbortSignal };

export class TermReports {
  private state: State = { type: 'silent' };
  /** The handler that is being called, until its first `await`. */
  private calling: TermHandler | undefined;

  constructor(
    private readonly term: LeaderTerm,
    private readonly listener: TermListener,
    private readonly runtime: Runtime,
  ) {}

  /** Makes sure that the application has the current signal, if work may run. */
  review(): void {
    const { state, term } = this;
    if (term.isClosed) return;
    if (state.type === 'silent') this.reportStart();
    else if (state.type === 'reported' && state.signal !== term.signal) void this.restartWork();
  }

  private reportStart(): void {
    const { signal } = this.term;
    this.state = { type: 'reported', signal };
    this.listener.acquired(signal, (handle, event, label) => {
      const handler = { label, hasSignal: false };
      return this.runHandler(handler, () => handle(watchSignal(event, handler)), signal);
    });
  }

  /** The application has read `Leadership.signal`. After an `await`, any running handler may be the reader. */
  noteSignalTaken(): void {
    for (const handler of this.calling ? [this.calling] : this.term.handlers) handler.hasSignal = true;
  }

  /** While this node still has the lease, it keeps it for the handlers of the loss (L4). */
  reportEnd(reason: LossReason): void {
    if (this.state.type !== 'reported') return void (this.state = { type: 'silent' });
    const { signal } = this.state;
    this.state = { type: 'silent' };
    this.listener.lost(reason, (handle, event, label) => {
      const release = this.holdLease({ label, hasSignal: false }, signal);
      let ended: Promise<void> | undefined;
      try {
        ended = endOf(handle(event));
      } finally {
        if (ended === undefined) release();
      }
      return ended?.finally(release);
    });
  }

  /** A handler of the loss that still closes the old connection would also close the new one. */
  private async restartWork(): Promise<void> {
    this.state = { type: 'restarting' };
    const cleanUps: Promise<void>[] = [];
    this.listener.lost('expired', (handle, event) => {
      const ended = endOf(handle(event));
      if (ended) cleanUps.push(ended);
      return ended;
    });
    if (cleanUps.length > 0) await settlesWithin(CLEAN_UP_MS, Promise.allSettled(cleanUps), this.runtime);
    this.state = { type: 'silent' };
    this.review();
  }

  /** A handler that ignores its signal must not keep the lease for ever. A shutdown has its own timeout. */
  private holdLease(handler: TermHandler, signal: AbortSignal): () => void {
    this.term.beginHandler(handler);
    const end = (): void => this.term.endHandler(handler);
    let timer: Cancel | undefined;
    const limit = (): void => {
      timer = this.runtime.background(CLEAN_UP_MS, () => this.listener.isShuttingDown() || end());
    };
    if (signal.aborted) limit();
    else signal.addEventListener('abort', limit);
    return () => {
      signal.removeEventListener('abort', limit);
      timer?.();
      end();
    };
  }

  /** The lease is released only after the handler has ended (L4). */
  private runHandler(
    handler: TermHandler,
    handle: () => unknown,
    signal: AbortSignal,
  ): Promise<void> | undefined {
    const release = this.holdLease(handler, signal);
    let ended: Promise<void> | undefined;
    this.calling = handler;
    try {
      ended = endOf(handle(), { signal });
    } catch (error) {
      if (!isAbortOf(signal, error)) throw error;
    } finally {
      this.calling = undefined;
      if (ended === undefined) release();
    }
    return ended?.finally(release).catch((error: unknown) => {
      if (!isAbortOf(signal, error)) throw error;
    });
  }
}

/** All handlers share one event, so each gets a copy that notes who reads the signal. */
function watchSignal<Event extends object>(event: Event, handler: TermHandler): Event {
  return replaceSignal(event, () => {
    handler.hasSignal = true;
    return Reflect.get(event, 'signal');
  });
}

/** A copy of the event whose signal comes from `get`. A proxy could not be posted to a thread. */
export function replaceSignal<Event extends object>(event: Event, get: () => unknown): Event {
  const view = Object.create(Reflect.getPrototypeOf(event), {
    ...Object.getOwnPropertyDescriptors(event),
    signal: { enumerable: true, get },
  }) as Event;
  return Object.freeze(view);
}
