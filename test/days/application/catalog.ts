/** The recipe of a search index: a slow leader-only listener follows items that are rewritten, are deleted and expire. */
import {
  ClusterLeadership,
  ClusterStore,
  LeaderOnly,
  OnHandlerFailed,
  OnLeadershipAcquired,
  OnStoreDeleted,
  OnStoreWritten,
  type HandlerFailedEvent,
  type StoreDeletedEvent,
  type StoreWrittenEvent,
} from '@nest-cluster/core';
import { Injectable, type Type } from '@nestjs/common';
import type { Call } from '../story/notes.js';
import type { Runs } from './runs.js';
import type { Surroundings } from './surroundings.js';

/** The calls that name no item share so many. */
const ITEMS = 24;
const TTL_MS = 3_000;
/** The director has harmed a real process after this time. */
const HARM_MS = 200;

type ItemEvent = StoreWrittenEvent<number> | StoreDeletedEvent;

const itemOf = ({ key, id }: Call): string => (key.startsWith('item-') ? key : `item-${id % ITEMS}`);
const describeEvent = (event: ItemEvent): { key: string; id: number } => ({
  key: event.key,
  id: event.type === 'storeWritten' ? event.value : 0,
});

@Injectable()
export class CatalogCalls {
  constructor(private readonly store: ClusterStore) {}

  stock(call: Call): Promise<void> {
    return this.store.set(itemOf(call), call.id);
  }

  discard(call: Call): Promise<boolean> {
    return this.store.delete(itemOf(call));
  }

  lend(call: Call): Promise<void> {
    return this.store.set(itemOf(call), call.id, { ttl: TTL_MS });
  }

  /** The index gets only the write of a leaflet, which may have expired by then. */
  leaflet({ id }: Call): Promise<void> {
    return this.store.set(`leaflet-${id}`, id, { ttl: TTL_MS });
  }
}

export function defineCatalog({ story, isApi, note, sleep, random }: Surroundings, runs: Runs): Type[] {
  const { catalog } = story.setup;
  if (catalog === undefined) return [];
  const { callMs } = catalog;

  @Injectable()
  class Search {
    constructor(private readonly leadership: ClusterLeadership) {}

    @OnStoreWritten('item-*')
    @OnStoreDeleted('item-*')
    @OnStoreWritten('leaflet-*')
    witness(event: ItemEvent): void {
      note({ type: 'item', step: 'seen', ...describeEvent(event) });
    }

    @OnStoreWritten('item-*')
    @OnStoreDeleted('item-*')
    @OnStoreWritten('leaflet-*')
    @LeaderOnly()
    async index(event: ItemEvent): Promise<void> {
      note({ type: 'item', step: 'began', ...describeEvent(event) });
      if (event.key.startsWith('item-spoilt')) {
        await sleep(HARM_MS);
        this.leadership.signal.throwIfAborted();
      } else if (!runs.isHurried) await sleep(callMs * random());
      note({ type: 'item', step: 'ended', ...describeEvent(event) });
    }

    @OnLeadershipAcquired()
    warmUp(): void {
      note({ type: 'warming' });
    }

    @OnHandlerFailed()
    alert({ error, handler }: HandlerFailedEvent): void {
      if (handler.includes('index')) note({ type: 'gaveUp', text: String(error) });
    }
  }
  return isApi ? [CatalogCalls] : [CatalogCalls, Search];
}
