/**
 * A node of version 0.2 writes the marker of each logout into the store, also for a session that is a record. The marker hides that record
 * only until it expires, so this node writes it into the record as well (Z1).
 */
import type { ClusterStore } from '@nest-cluster/core';
import {
  codeOf,
  inSlices,
  TextLogger,
  WEB_SESSION_PREFIX,
  type SessionRecords,
} from '@nest-cluster/core/internal';
import { isMarker, LOGGED_OUT, MARKER_MS } from './session-format.js';

const KEYS = `${WEB_SESSION_PREFIX}*`;
const LOGGER = new TextLogger('ClusterSessions');
const ENDED: readonly unknown[] = ['CLUSTER_STOPPED', 'CLUSTER_STORE_NOT_READY'];
const RETRY_MS = 1_000;
const PASSING: readonly unknown[] = ['CLUSTER_STORE_UNAVAILABLE', 'CLUSTER_BUSY', 'CLUSTER_CONDITION_FAILED'];

const followed = new WeakSet<ClusterStore>();

export class StoreLogouts {
  /** The keys of markers that are not applied yet. The budget of the store bounds them. */
  private readonly pending = new Set<string>();
  private isApplying = false;

  private constructor(
    private readonly store: ClusterStore,
    private readonly records: SessionRecords,
  ) {}

  /** Begins once for each store, and ends with it. */
  static follow(store: ClusterStore, records: SessionRecords): void {
    if (followed.has(store)) return;
    followed.add(store);
    void records.whenOpen.then(() => new StoreLogouts(store, records).begin());
  }

  private begin(): Promise<void> {
    this.store.subscribe(KEYS, (event) => {
      if (event.type === 'storeWritten') this.noteEntry(event.key, event.value);
      return event.type === 'storeMissed' && this.noteAll();
    });
    return this.noteAll();
  }

  private async noteAll(): Promise<void> {
    const { store } = this;
    try {
      await store.access.whenReady(undefined);
      await inSlices(store.keys(KEYS), store.runtime, (key) => this.noteEntry(key, store.peek(key)));
    } catch (error) {
      if (!ENDED.includes(codeOf(error)))
        LOGGER.reportFailure('the logouts in the store were not read', error);
    }
  }

  private noteEntry(key: string, value: unknown): void {
    if (!isMarker(value)) return;
    this.pending.add(key);
    if (!this.isApplying) void this.applyPending();
  }

  private async applyPending(): Promise<void> {
    const { records, pending, store } = this;
    const end = (value: unknown): unknown =>
      value === undefined || isMarker(value) ? undefined : LOGGED_OUT;
    this.isApplying = true;
    for (const key of pending) {
      try {
        if (await records.isUsable()) await records.changeEntry(key, end, () => MARKER_MS);
      } catch (error) {
        if (ENDED.includes(codeOf(error))) return;
        if (PASSING.includes(codeOf(error)))
          return void store.runtime.background(RETRY_MS, () => void this.applyPending());
        LOGGER.reportFailure(`the logout of ${key} was not applied`, error);
      }
      pending.delete(key);
    }
    this.isApplying = false;
  }
}
