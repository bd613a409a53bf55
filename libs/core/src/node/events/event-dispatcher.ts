/**
 * Distributes all events to decorated handlers, subscribed functions and `events$`. Each listener receives
 * events in order, even if a listener causes the next event. An error in one listener is logged and does not
 * affect the others.
 */
import { Inject, Injectable, Optional } from '@nestjs/common';
import { Observable, Subject } from 'rxjs';
import type { ClusterEvent, ClusterEventMap, ClusterEventType } from './cluster-event.js';
import { Delivery, type Receiver } from './delivery.js';
import { checkEventType } from './event-types.js';
import { HeldEvents } from './held-events.js';
import { ListenerNames, nameListener } from './listener-names.js';
import type { Standing } from './overflow.js';
import { PatternIndex } from '../../support/pattern-index.js';
import { TextLogger } from '../../telemetry/text-logger.js';
import { inCleanContext } from '../../support/clean-context.js';
import { NODE_RUNTIME, type Runtime } from '../../support/runtime.js';
import { RUNTIME } from '../tokens.js';
import { BURST, FailureBudget } from './failure-budget.js';
import { HandlerFailedEvent, type FailureSource } from './failure-event.js';

/** What a listener can subscribe to. */
export type ListenedType = ClusterEventType | '*';

/** Event type of a listener; `*` means every event but `cronEnded`. */
export type ClusterEventOf<Type extends ListenedType> = Type extends ClusterEventType
  ? ClusterEventMap[Type]
  : Exclude<ClusterEvent, { readonly type: 'cronEnded' }>;

/** Calls one listener of an event, for an emitter that must know when its listeners end. */
export type ListenerCall = (
  handle: (event: ClusterEvent) => unknown,
  event: ClusterEvent,
  label: string,
) => unknown;

/** The time between an early join and the bootstrap hooks (N17). */
interface Hold {
  readonly events: HeldEvents;
  /** What has subscribed since `onModuleInit`. Such a listener counts on getting the events of the join. */
  late?: { readonly receivers: Set<Receiver<ClusterEvent>>; readonly subject: Subject<ClusterEventOf<'*'>> };
  readonly afterwards: (() => void)[];
}

const calls = new WeakMap<ClusterEvent, ListenerCall>();

/** For an event that is delivered without `emit()`. */
export function attachCall(event: ClusterEvent, call: ListenerCall | undefined): void {
  if (call) calls.set(event, call);
}

/** Calls one listener in the way that the emitter of the event has asked for. */
export const callListener: ListenerCall = (handle, event, label) => {
  const call = calls.get(event);
  return call ? call(handle, event, label) : handle(event);
};

@Injectable()
export class EventDispatcher {
  private readonly logger = new TextLogger('ClusterEvents');
  private readonly subject = new Subject<ClusterEventOf<'*'>>();
  private readonly listeners = new Map<string, Map<object, Receiver<ClusterEvent>>>();
  /** The listeners of each type of the store's changes, by their patterns. Each is built when it is needed. */
  private readonly indexes = new Map<string, PatternIndex<Receiver<ClusterEvent>>>();
  private readonly pending: (ClusterEvent | (() => void))[] = [];
  readonly names: ListenerNames;
  private emitting = false;
  private hold: Hold | undefined;
  private judge: ((event: { readonly type: string }) => Standing) | undefined;
  private readonly failures = new FailureBudget((handler) =>
    this.logger.warn(
      `${handler} has failed ${BURST} times in a short time, so @OnHandlerFailed() gets one of its errors per second; check that this listener does not cause them`,
    ),
  );

  readonly events$: Observable<ClusterEvent> = new Observable((subscriber) => {
    const { hear, remove } = this.names.add('events$');
    subscriber.add(remove);
    return (this.hold?.late?.subject ?? this.subject).subscribe({
      next: (event) => hear(event.type, () => subscriber.next(event)),
      complete: () => subscriber.complete(),
    });
  });

  constructor(@Optional() @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME) {
    this.names = new ListenerNames(runtime);
  }

  /** The store says which of its events are outdated. */
  registerJudge(judge: (event: { readonly type: string }) => Standing): void {
    this.judge = judge;
  }

  judgeChange(event: { readonly type: string }): Standing {
    return this.judge?.(event) ?? 'current';
  }

  subscribe<Type extends ListenedType>(
    type: Type,
    listener: (event: ClusterEventOf<Type>) => unknown,
    label = `listener ${listener.name || '(anonymous)'}`,
  ): () => void {
    checkEventType(type);
    // The key of the map guarantees that only events of this type reach the listener.
    const handle = listener as (event: ClusterEvent) => unknown;
    if (!this.listeners.get(type)?.has(listener))
      this.attach(
        type,
        this.createQueue(type, handle, label, nameListener(`${label} of ${type}`, listener)),
        listener,
      );
    return () => this.unsubscribe(type, listener);
  }

  unsubscribe<Type extends ListenedType>(
    type: Type,
    listener: (event: ClusterEventOf<Type>) => unknown,
  ): boolean {
    return this.detach(type, listener);
  }

  /** Passes each event of the type to the receiver. Returns a function that closes it. */
  attach(type: ListenedType, receiver: Receiver<ClusterEvent>, key: object = receiver): () => void {
    const listeners = this.listeners.get(type) ?? new Map<object, Receiver<ClusterEvent>>();
    this.listeners.set(type, listeners.set(key, receiver));
    this.hold?.late?.receivers.add(receiver);
    this.indexes.delete(type);
    return () => void this.detach(type, key);
  }

  createQueue(
    type: ListenedType,
    handle: (event: ClusterEvent) => unknown,
    label: string,
    name = label,
  ): Receiver<ClusterEvent> {
    const { hear, remove } = this.names.add(name);
    const call = (event: ClusterEvent): unknown =>
      hear(event.type, () => (type === '*' ? handle(event) : callListener(handle, event, label)));
    return new Delivery(call, {
      closed: remove,
      failed: (error, event) => this.reportFailure(label, error, event, type),
      judge: (event) => this.judgeChange(event),
      overflowed: (waiting) =>
        this.logger.error(
          `${label} is too slow for ${type}: ${waiting} events wait, so it gets only the latest event of each key, and no other, until it catches up`,
        ),
    });
  }

  /** Logs the error of a listener, and passes it on. */
  reportFailure(label: string, error: unknown, event: ClusterEvent, occasion: string = event.type): void {
    this.logger.reportFailure(`${label} failed on ${occasion}`, error);
    if (event.type !== 'handlerFailed') this.emitFailure(error, 'listener', label, event.type);
  }

  /** True if an event of this type has a listener. */
  hasListener(type: ClusterEventType): boolean {
    return this.isHeld || this.subject.observed || this.listeners.has(type) || this.listeners.has('*');
  }

  /** Delivers the event after those that are being delivered. `call` applies to the listeners of just this type. */
  emit(event: ClusterEvent, call?: ListenerCall): void {
    attachCall(event, call);
    // All listeners receive the same object.
    Object.freeze(event);
    this.enqueue(event);
  }

  private enqueue(item: ClusterEvent | (() => void)): void {
    this.pending.push(item);
    if (this.emitting) return;
    this.emitting = true;
    try {
      for (let next = this.pending.shift(); next !== undefined; next = this.pending.shift())
        if (typeof next === 'function') next();
        else if (this.hold) this.distributeHeld(next, this.hold);
        else this.distribute(next);
    } finally {
      this.emitting = false;
    }
  }

  /** Calls `act` after the events that are being delivered. */
  afterPending(act: () => void): void {
    if (this.emitting) this.pending.push(act);
    else act();
  }

  /** Passes on an error that was caught from the application's code. */
  emitFailure(error: unknown, source: FailureSource, handler: string, subject?: string): void {
    const isHeard = this.subject.observed || this.listeners.has('handlerFailed');
    if (isHeard && this.failures.admitFailure(handler, this.runtime.mono()))
      this.emit(new HandlerFailedEvent(error, source, handler, subject, this.runtime.wall()));
  }

  get isHeld(): boolean {
    return this.hold !== undefined;
  }

  /** The node joins before the application has its listeners. */
  beginHold(): void {
    this.hold ??= { events: new HeldEvents(), afterwards: [] };
  }

  /** Listeners that subscribe from now on wait for the end of the hold. */
  holdNewListeners(): void {
    if (this.hold) this.hold.late ??= { receivers: new Set(), subject: new Subject() };
  }

  /** Calls `act` at once, or at the end of the hold. */
  afterHold(act: () => void): void {
    if (this.hold) this.hold.afterwards.push(act);
    else act();
  }

  /** Gives the waiting listeners the events of the join, before any later event. */
  endHold(): void {
    const { hold } = this;
    if (hold === undefined) return;
    this.enqueue(() => {
      this.hold = undefined;
      const { late } = hold;
      for (const event of hold.events.list())
        this.distribute(event, (receiver) => late?.receivers.has(receiver) === true, late?.subject ?? null);
      if (late?.subject.observed) this.subject.subscribe(late.subject);
      for (const act of hold.afterwards) act();
    });
  }

  /** The application closes before it has started, so its listeners get nothing of the join. */
  abandonHold(): void {
    this.hold?.late?.subject.complete();
    this.hold = undefined;
  }

  /** Ends every subscription. */
  close(): void {
    for (const listeners of this.listeners.values())
      for (const delivery of listeners.values()) delivery.close();
    this.listeners.clear();
    this.indexes.clear();
    this.subject.complete();
  }

  private distributeHeld(event: ClusterEvent, { events, late }: Hold): void {
    events.add(event);
    this.distribute(event, (receiver) => late?.receivers.has(receiver) !== true);
  }

  private distribute(
    event: ClusterEvent,
    isDue?: (receiver: Receiver<ClusterEvent>) => boolean,
    subject: Subject<ClusterEventOf<'*'>> | null = this.subject,
  ): void {
    // Each run has such an event, which would flood the listeners of all events.
    const isFrequent = event.type === 'cronEnded';
    // A listener of all events that throws would be called again for its own error.
    const all = event.type === 'handlerFailed' || isFrequent ? [] : ['*'];
    for (const key of [event.type, ...all]) {
      // A copy: a listener that subscribes during the delivery receives the next event first.
      for (const delivery of this.findReceivers(key, event))
        if (isDue?.(delivery) !== false) delivery.deliver(event);
    }
    if (subject?.observed && !isFrequent) inCleanContext(() => subject.next(event));
  }

  private findReceivers(type: string, event: ClusterEvent): readonly Receiver<ClusterEvent>[] {
    const receivers = this.listeners.get(type);
    if (receivers === undefined || receivers.size === 1 || !('key' in event))
      return Array.from(receivers?.values() ?? []);
    let index = this.indexes.get(type);
    if (index === undefined) {
      this.indexes.set(type, (index = new PatternIndex()));
      for (const receiver of receivers.values()) index.add(receiver.pattern, receiver);
    }
    return index.find(event.key);
  }

  private detach(type: ListenedType, key: object): boolean {
    this.indexes.delete(type);
    const listeners = this.listeners.get(type);
    listeners?.get(key)?.close();
    const wasSubscribed = listeners?.delete(key) ?? false;
    if (listeners?.size === 0) this.listeners.delete(type);
    return wasSubscribed;
  }
}
