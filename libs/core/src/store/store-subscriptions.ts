/**
 * Subscriptions to keys (S6), one per listener and pattern. Each receives all changes of its keys in order,
 * one at a time. Errors and delays of a listener do not affect other listeners or the replica.
 *
 * Changes for a slow listener are queued up to a limit. Beyond it, only the latest change of each key waits. Once the queue
 * is empty, the listener receives one `StoreMissedEvent` with the number of the others.
 */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError } from '@nest-cluster/protocol';
import { Delivery } from '../node/events/delivery.js';
import { nameListener } from '../node/events/listener-names.js';
import { PatternIndex } from '../support/pattern-index.js';
import { StoreMissedEvent, type StoreDeletedEvent, type StoreWrittenEvent } from './store-event.js';
import { NODE_RUNTIME, type Runtime } from '../support/runtime.js';
import { OWN_EVENTS, RUNTIME } from '../node/tokens.js';
import { TextLogger } from '../telemetry/text-logger.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';

/** Events for listeners of `ClusterStore.subscribe`. */
export type StoreEvent = StoreWrittenEvent | StoreDeletedEvent | StoreMissedEvent;

/** May return a promise. The next change is delivered after it has settled. */
export type StoreListener = (event: StoreEvent) => unknown;

interface Group {
  /** Undefined for a single key. */
  readonly unfile: (() => void) | undefined;
  readonly deliveries: Map<StoreListener, Delivery<StoreEvent>>;
}

@Injectable()
export class StoreSubscriptions {
  private readonly logger = new TextLogger('ClusterStore');
  /** Subscriptions to a single key, by key. */
  private readonly exact = new Map<string, Group>();
  private readonly patterns = new Map<string, Group>();
  private index = new PatternIndex<Group['deliveries']>();
  private count = 0;

  constructor(
    @Inject(OWN_EVENTS) private readonly events: EventDispatcher,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {}

  get size(): number {
    return this.count;
  }

  add(pattern: string, listener: StoreListener): void {
    if (typeof pattern !== 'string' || typeof listener !== 'function')
      throw new ClusterError('CLUSTER_OPTIONS_INVALID', 'subscribe takes a key or pattern, and a function');
    const groups = this.groupsFor(pattern);
    const group = groups.getOrInsertComputed(pattern, () => this.createGroup(pattern));
    if (group.deliveries.has(listener)) return;
    group.deliveries.set(listener, this.deliveryTo(pattern, listener));
    this.count++;
  }

  remove(pattern: string, listener: StoreListener): boolean {
    const groups = this.groupsFor(pattern);
    const group = groups.get(pattern);
    group?.deliveries.get(listener)?.close();
    const wasThere = group?.deliveries.delete(listener) ?? false;
    if (wasThere) this.count--;
    if (group?.deliveries.size === 0) {
      group.unfile?.();
      groups.delete(pattern);
    }
    return wasThere;
  }

  /** Calls `make` only if the key has a listener. */
  emit(key: string, make: () => StoreEvent): void {
    const exact = this.exact.get(key);
    if (exact === undefined && this.patterns.size === 0) return;
    const receivers: Delivery<StoreEvent>[] = exact === undefined ? [] : [...exact.deliveries.values()];
    if (this.patterns.size > 0)
      for (const deliveries of this.index.find(key)) receivers.push(...deliveries.values());
    if (receivers.length === 0) return;
    const event = make();
    // All listeners receive the same object.
    Object.freeze(event);
    for (const delivery of receivers) delivery.deliver(event);
  }

  /** The keys of the missed writes are unknown, so all listeners get the event. */
  missed(count: number): void {
    const event = Object.freeze(new StoreMissedEvent(count, this.runtime.wall()));
    for (const delivery of this.all()) delivery.deliver(event);
  }

  close(): void {
    for (const delivery of this.all()) delivery.close();
    this.exact.clear();
    this.patterns.clear();
    this.index = new PatternIndex();
    this.count = 0;
  }

  private all(): Delivery<StoreEvent>[] {
    return [...this.exact.values(), ...this.patterns.values()].flatMap(({ deliveries }) => [
      ...deliveries.values(),
    ]);
  }

  private createGroup(pattern: string): Group {
    const deliveries: Group['deliveries'] = new Map();
    return { deliveries, unfile: pattern.includes('*') ? this.index.add(pattern, deliveries) : undefined };
  }

  private groupsFor(pattern: string): Map<string, Group> {
    return pattern.includes('*') ? this.patterns : this.exact;
  }

  private deliveryTo(pattern: string, listener: StoreListener): Delivery<StoreEvent> {
    const label = `listener ${listener.name || '(anonymous)'} for ${pattern}`;
    const { hear, remove } = this.events.names.add(nameListener(label, listener));
    const call = (event: StoreEvent): unknown => hear(event.type, () => listener(event));
    const delivery = new Delivery<StoreEvent>(call, {
      closed: remove,
      failed: (error) => {
        this.logger.reportFailure(`${label} failed`, error);
        this.events.emitFailure(error, 'listener', label, pattern);
      },
      judge: (event) => this.events.judgeChange(event),
      overflowed: (waiting) =>
        this.logger.error(
          `${label} is too slow: ${waiting} changes wait, so it gets only the latest one of each key until it catches up`,
        ),
      caughtUp: (missed) => delivery.deliver(new StoreMissedEvent(missed, this.runtime.wall())),
    });
    return delivery;
  }
}
