/** The stored value of one key, which is read again whenever an event names that key. */
import type { EntryResponse } from '@nest-cluster/management/internal';
import { useRef } from 'preact/hooks';
import { CallError } from './api.js';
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
  /** The last write that an event has told of, in words. */
  const told = useRef('');
  const read = async (previous: StoredEntry | undefined): Promise<StoredEntry> => {
    if (previous === undefined) told.current = '';
    const change = told.current;
    try {
      return existing(await api.entry(key ?? ''), change);
    } catch (error) {
      if (error instanceof CallError && error.status === NOT_FOUND) return gone(previous, 'This key is gone');
      throw error;
    }
  };
  const query = useQuery(key, read, { isOfStore: true });
  useEntryEvents((event) => {
    if (key === undefined || event['key'] !== key) return;
    const isWrite = event.type === 'storeWritten';
    const verb = isWrite ? 'Changed' : event['reason'] === 'expired' ? 'Expired' : 'Deleted';
    const change = `${verb} at ${clock(event.at)}${typeof event['node'] === 'string' ? ` by ${event['node']}` : ''}`;
    told.current = isWrite ? change : '';
    if (isWrite) query.reload();
    else query.replace(gone(query.data, change));
  });
  return query;
}

export function existing(entry: EntryResponse, change = ''): StoredEntry {
  return { entry, last: entry, change, readAt: Date.now() };
}

function gone(previous: StoredEntry | undefined, change: string): StoredEntry {
  return { entry: undefined, last: previous?.last, change, readAt: Date.now() };
}
