/** The stored value of one key, which is read again whenever an event names that key. */
import type { EntryResponse } from '@nest-cluster/management/internal';
import { useRef } from 'preact/hooks';
import { CallError } from './api.js';
import type { StreamedEvent } from './event-source.js';
import { clock } from './format.js';
import { useEntryEvents, usePage } from './page-state.js';
import { useQuery, type Query } from './use-query.js';

const NOT_FOUND = 404;

export interface StoredEntry {
  /** Undefined if the key does not exist. */
  readonly entry: EntryResponse | undefined;
  /** The last value that the page has read. It stays after a delete, so that Save can restore it. */
  readonly last: EntryResponse | undefined;
  /** Its last change, in words. */
  readonly change: string;
  readonly readAt: number;
}

export function useEntry(key: string | undefined): Query<StoredEntry> {
  const { api } = usePage();
  const told = useRef<StreamedEvent>(undefined);
  const read = async (previous: StoredEntry | undefined): Promise<StoredEntry> => {
    if (previous === undefined) told.current = undefined;
    const event = told.current?.['key'] === key ? told.current : undefined;
    const entry = await api.entry(key ?? '').catch((error: unknown) => {
      if (error instanceof CallError && error.status === NOT_FOUND) return undefined;
      throw error;
    });
    return {
      entry,
      last: entry ?? previous?.last,
      change: describeChange(event, entry !== undefined),
      readAt: Date.now(),
    };
  };
  const query = useQuery(key, read, () => Infinity, true);
  useEntryEvents((event) => {
    if (key === undefined || event['key'] !== key) return;
    told.current = event;
    query.reload();
  });
  return query;
}

function describeChange(event: StreamedEvent | undefined, exists: boolean): string {
  if (event?.type !== (exists ? 'storeWritten' : 'storeDeleted')) return exists ? '' : 'This key is gone';
  const verb = exists ? 'Changed' : event['reason'] === 'expired' ? 'Expired' : 'Deleted';
  return `${verb} at ${clock(event.at)}${typeof event['node'] === 'string' ? ` by ${event['node']}` : ''}`;
}
