/**
 * Queue of one listener. Delivers events in order and one at a time: while a promise or Observable of the listener is
 * pending, later events wait. Errors of the listener are caught (N4, S6).
 */
import { callHandler, isAbortOf } from '../application-call.js';

/** Maximum number of queued events for a slow listener. Newer ones are dropped and counted. */
const WAITING_MAX = 10_000;

export class Delivery<Event> {
  /** Also learns of each error of the listener. */
  onFailure: ((error: unknown, event: Event) => void) | undefined;
  /** Sees each error first. If it returns true, it takes care of the event, and the error is not reported. */
  excuseFailure: ((error: unknown, event: Event) => boolean) | undefined;
  /** The event whose promise or Observable has not ended yet. */
  pending: Event | undefined;
  private waiting: Event[] = [];
  /** These are older than the waiting events, and do not take their room. */
  private repeats: Event[] = [];
  private busy = false;
  private dropped = 0;
  private closed = false;
  private readonly closing = new AbortController();

  constructor(
    private readonly listener: (event: Event) => unknown,
    private readonly queueListener: DeliveryListener<Event>,
  ) {}

  deliver(event: Event): void {
    if (this.closed) return;
    if (!this.busy) {
      this.run(event);
      this.deliverNext();
    } else if (this.waiting.length < WAITING_MAX) {
      this.waiting.push(event);
    } else if (this.dropped++ === 0) {
      this.queueListener.overflowed(WAITING_MAX);
    }
  }

  /** Delivers earlier events again, before those that wait. The caller bounds their number. */
  repeat(events: Iterable<Event>): void {
    if (this.closed) return;
    this.repeats.push(...events);
    this.deliverNext();
  }

  isWaiting(event: Event): boolean {
    return this.waiting.includes(event);
  }

  /** Stops the delivery and drops the queue. */
  close(): void {
    this.closed = true;
    if (this.busy) this.closing.abort();
    this.waiting = [];
    this.repeats = [];
  }

  private run(event: Event): void {
    // Set before the call: events that the listener causes are queued.
    this.busy = true;
    try {
      const ended = callHandler(() => this.listener(event), this.closing);
      if (ended) {
        this.pending = event;
        ended.then(
          () => this.settled(),
          (error: unknown) => {
            if (!isAbortOf(this.closing.signal, error)) this.reportFailure(error, event);
            this.settled();
          },
        );
        return;
      }
    } catch (error) {
      this.reportFailure(error, event);
    }
    this.busy = false;
  }

  private reportFailure(error: unknown, event: Event): void {
    if (this.excuseFailure?.(error, event)) return;
    this.queueListener.failed(error, event);
    this.onFailure?.(error, event);
  }

  private settled(): void {
    this.pending = undefined;
    this.busy = false;
    this.deliverNext();
  }

  private deliverNext(): void {
    while (!this.busy) {
      const event = this.repeats.shift() ?? this.waiting.shift();
      if (event === undefined) break;
      this.run(event);
    }
    if (this.waiting.length > 0 || this.busy || this.dropped === 0) return;
    const missed = this.dropped;
    this.dropped = 0;
    this.queueListener.caughtUp?.(missed);
  }
}

export interface DeliveryListener<Event = unknown> {
  failed(error: unknown, event: Event): void;
  /** The queue is full with `waiting` events. Newer ones are dropped until it is empty. */
  overflowed(waiting: number): void;
  /** The queue is empty again; `missed` events were dropped. */
  caughtUp?(missed: number): void;
}
