/** Brings the changes of the store to its listeners (S6). Those of a start wait until the listeners can read the store. */
import { Inject, Injectable } from '@nestjs/common';
import { Subject } from 'rxjs';
import { inSlices } from '../support/in-slices.js';
import type { Runtime } from '../support/runtime.js';
import type { ApplicationChange } from '../backend/store-provider.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import { OWN_EVENTS, OWN_STORE, RUNTIME } from '../node/tokens.js';
import type { ClusterStore } from './cluster-store.js';
import { StoreAccess } from './store-access.js';
import { StoreDeletedEvent, StoreWrittenEvent } from './store-event.js';
import { StoreSubscriptions } from './store-subscriptions.js';

@Injectable()
export class ChangeReporter {
  private readonly live = new Subject<ApplicationChange>();
  /** The latest change of each key from before this node had the store. */
  private readonly replay = new Map<string, ApplicationChange>();

  constructor(
    @Inject(OWN_EVENTS) private readonly events: EventDispatcher,
    @Inject(StoreSubscriptions) private readonly subscriptions: StoreSubscriptions,
    @Inject(StoreAccess) private readonly access: StoreAccess,
    @Inject(OWN_STORE) store: ClusterStore,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    events.registerJudge((event) => {
      if (!(event instanceof StoreWrittenEvent)) return 'end';
      return store.internals.keySpace.read(event.key) ? 'current' : 'outdated';
    });
    store.internals.keySpace.changes.subscribe((change) => {
      store.internals.indexes.changed(change.key, change.type === 'written' ? change.value : undefined);
      this.report(change);
    });
  }

  get hasListeners(): boolean {
    const { events, subscriptions, live } = this;
    return (
      subscriptions.size > 0 ||
      live.observed ||
      events.hasListener('storeWritten') ||
      events.hasListener('storeDeleted')
    );
  }

  /** Calls back with the changes since this node has had the store, and with all that this node has made. */
  followChanges(take: (change: ApplicationChange) => void): void {
    this.access.isFollowed = true;
    this.live.subscribe(take);
  }

  /** Reports the changes that have waited, and then calls back. A small store needs no further turn of the event loop. */
  replayChanges(done: () => void): void {
    const { access, replay } = this;
    const changes = function* (): IterableIterator<ApplicationChange> {
      for (const change of replay.values()) {
        if (!access.isReady) return;
        replay.delete(change.key);
        yield change;
      }
      access.isReplaying = false;
      done();
    };
    access.isReplaying = true;
    void inSlices(changes(), this.runtime, (change) => {
      // An entry with a lifetime has no time, and its write does not wait for the store.
      if (change.local && change.time === 0) this.live.next(change);
      this.emit(change);
    });
  }

  private report(change: ApplicationChange): void {
    if (!this.hasListeners) return;
    if (!this.access.isReady || this.events.isHeld) return this.keep(change);
    if (this.replay.size > 0) this.replay.delete(change.key);
    // A listener may write the key again, so the backlogs must have this change first.
    this.live.next(change);
    this.emit(change);
  }

  /** An entry that expires before the replay is left out of it, like one that had expired before the start (R7). */
  private keep(change: ApplicationChange): void {
    const isUnseen = change.type === 'deleted' && change.expired && this.replay.delete(change.key);
    if (!isUnseen) this.replay.set(change.key, change);
  }

  private emit(change: ApplicationChange): void {
    const { events, subscriptions, runtime } = this;
    let event: StoreWrittenEvent | StoreDeletedEvent | undefined;
    const make = (): StoreWrittenEvent | StoreDeletedEvent => (event ??= eventOf(change, runtime.wall()));
    subscriptions.emit(change.key, make);
    if (events.hasListener(change.type === 'written' ? 'storeWritten' : 'storeDeleted')) events.emit(make());
  }
}

export function eventOf(change: ApplicationChange, at: number): StoreWrittenEvent | StoreDeletedEvent {
  const { key, node } = change;
  return change.type === 'written'
    ? new StoreWrittenEvent(key, change.value, node, at)
    : new StoreDeletedEvent(key, change.expired ? 'expired' : 'deleted', node, at);
}
