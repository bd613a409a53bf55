/**
 * Queue of one listener. Delivers events in order and one at a time: while a promise or Observable of the listener is
 * pending, later events wait. Errors of the listener are caught (N4, S6).
 */
import { isObject } from '../../support/unknown-value.js';
import { callHandler, isAbortOf } from '../../methods/application-call.js';
import { Overflow, WAITING_MAX, type Standing } from './overflow.js';

/** Takes the events of one listener. */
export interface Receiver<Event> {
  /** It needs no event of the store whose key does not match this. */
  readonly pattern?: string | undefined;
  deliver(event: Event): void;
  close(): void;
}

export interface DeliveryListener<Event = unknown> {
  failed(error: unknown, event: Event): void;
  closed?(): void;
  /** Default: `current`. */
  judge?(event: Event): Standing;
  /** The queue is full with `waiting` events, and has dropped one. */
  overflowed(waiting: number): void;
  /** The queue is empty again; `missed` events were dropped. */
  caughtUp?(missed: number): void;
}

export class Delivery<Event> implements Receiver<Event> {
  private waiting: Event[] = [];
  /** The events that follow the waiting ones, by key. They share their values with the store. */
  private readonly latest = new Map<unknown, Event>();
  private readonly overflow = new Overflow();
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
    } else if (this.waiting.length < WAITING_MAX && this.latest.size === 0) this.waiting.push(event);
    else this.keepLatest(event);
  }

  /** Stops the delivery and drops the queue. */
  close(): void {
    this.closed = true;
    this.queueListener.closed?.();
    if (this.busy) this.closing.abort();
    this.waiting = [];
    this.latest.clear();
  }

  private keepLatest(event: Event): void {
    const { latest, queueListener } = this;
    const size = latest.size;
    if (isObject(event) && 'key' in event) latest.set(event.key, event);
    else if (this.waiting.length < WAITING_MAX) return void this.waiting.push(event);
    const judge = ([, each]: [unknown, Event]): Standing => queueListener.judge?.(each) ?? 'current';
    for (const [key] of this.overflow.findSurplus(size, () => latest, judge)) latest.delete(key);
    const dropped = size + 1 - latest.size;
    if (dropped > 0 && this.dropped === 0) queueListener.overflowed(WAITING_MAX);
    this.dropped += dropped;
  }

  private run(event: Event): void {
    // Set before the call: events that the listener causes are queued.
    this.busy = true;
    try {
      const ended = callHandler(() => this.listener(event), this.closing);
      if (ended) {
        ended.then(
          () => this.settled(),
          (error: unknown) => {
            if (!isAbortOf(this.closing.signal, error)) this.queueListener.failed(error, event);
            this.settled();
          },
        );
        return;
      }
    } catch (error) {
      this.queueListener.failed(error, event);
    }
    this.busy = false;
  }

  private settled(): void {
    this.busy = false;
    this.deliverNext();
  }

  private deliverNext(): void {
    while (!this.busy) {
      if (this.waiting.length === 0) this.refill();
      const event = this.waiting.shift();
      if (event === undefined) break;
      this.run(event);
    }
    if (this.busy || this.dropped === 0) return;
    const missed = this.dropped;
    this.dropped = 0;
    this.queueListener.caughtUp?.(missed);
  }

  private refill(): void {
    for (const [key, event] of this.latest) {
      this.latest.delete(key);
      if (this.waiting.push(event) === WAITING_MAX) return;
    }
  }
}
