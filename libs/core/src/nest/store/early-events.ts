/**
 * A starting node replays its entries to the handlers before its store is ready, and programs rely on that order. A handler that fails
 * because it cannot read the store yet gets the last such event of each key again (S6).
 */
import { Inject, Injectable } from '@nestjs/common';
import type { Runtime } from '../../ports/runtime.js';
import { chainOf, codeOf } from '../../ports/unknown-value.js';
import type { ClusterEvent } from '../events/cluster-event.js';
import type { ClusterEvents } from '../events/cluster-events.js';
import { HandlerExplorer, type EventHandler } from '../events/handler.explorer.js';
import { keyMatcher } from '../key-pattern.js';
import { LoopBudget } from '../loop-budget.js';
import { LocalNode } from '../node/local-node.js';
import { TextLogger } from '../text-logger.js';
import { OWN_EVENTS, OWN_STORE, RUNTIME } from '../tokens.js';
import type { ClusterStore } from './cluster-store.js';
import type { StoreDeletedEvent, StoreWrittenEvent } from './store-event.js';

/** Maximum number of keys that wait for one handler. Further failures are reported. */
const KEYS_MAX = 10_000;
const CHANGES: readonly string[] = ['storeWritten', 'storeDeleted'];

type Change = StoreWrittenEvent | StoreDeletedEvent;

@Injectable()
export class EarlyEvents {
  private readonly logger = new TextLogger('ClusterStore');
  /** The events that each handler gets again, by key. */
  private readonly owed = new Map<EventHandler, Map<string, Change>>();
  private readonly turn: LoopBudget;

  constructor(
    @Inject(OWN_STORE) private readonly store: ClusterStore,
    @Inject(OWN_EVENTS) events: ClusterEvents,
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RUNTIME) runtime: Runtime,
  ) {
    this.turn = new LoopBudget(runtime);
    explorer.inspect({ handler: (handler) => this.watchHandler(handler) });
    events.subscribe('storeReady', () => this.repeatEvents(), 'the early events of the store');
    node.register('early events', { closed: () => this.warnOfOwed() });
  }

  private watchHandler(handler: EventHandler): void {
    if (handler.type !== '*' && !CHANGES.includes(handler.type)) return;
    const owed = new Map<string, Change>();
    this.owed.set(handler, owed);
    // The queue makes one call at a time, so this describes the call that fails.
    let isEarly = false;
    handler.intercept((event, next) => {
      if (!isChange(event)) return next(event);
      const isRepeat = owed.get(event.key) === event;
      owed.delete(event.key);
      isEarly = !isRepeat && !this.store.ready;
      if (!isRepeat) return next(event);
      // Thousands of calls that each walk the store must not block the event loop.
      return this.isUndone(handler, event) ? undefined : this.turn.run(async () => next(event));
    });
    handler.queue.excuseFailure = (error, event) => {
      if (!isEarly || !isChange(event) || owed.size >= KEYS_MAX) return false;
      if (!chainOf(error).some((link) => codeOf(link) === 'CLUSTER_STORE_NOT_READY')) return false;
      owed.set(event.key, event);
      if (this.store.ready) handler.queue.repeat([event]);
      return true;
    };
  }

  private repeatEvents(): void {
    for (const [{ queue }, owed] of this.owed) queue.repeat(owed.values());
  }

  /** Each handler has its own queue. An application that handles deletes must not get a write again after the delete of its key. */
  private isUndone(handler: EventHandler, { type, key }: Change): boolean {
    if (!this.store.ready || this.store.has(key) === (type === 'storeWritten')) return false;
    const opposite = type === 'storeWritten' ? 'storeDeleted' : 'storeWritten';
    return [...this.owed.keys()].some(
      (other) => other !== handler && [opposite, '*'].includes(other.type) && keyMatcher(other.pattern)(key),
    );
  }

  private warnOfOwed(): void {
    for (const [{ label }, { size }] of this.owed)
      if (size > 0)
        this.logger.warn(
          `${label} could not read the store for ${size} of its keys, and this node has closed before it could repeat those calls`,
        );
  }
}

function isChange(event: ClusterEvent): event is Change {
  return CHANGES.includes(event.type);
}
