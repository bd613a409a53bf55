/**
 * The logouts of this node. A failover of the engine may lose its last writes, and bring such a session back. So this node ends them again
 * whenever it has connected to an engine that may have lost writes (Z1).
 */
import type { ClusterStore } from '@nest-cluster/core';
import { inBatches, unfenced, withoutClaim } from '@nest-cluster/core/internal';
import { isMarker, keyOf, LEGACY_PREFIX, LOGGED_OUT, MARKER_MS } from './session-format.js';

/** No time bounds them, because nobody knows how far a standby lags. */
const LOGOUTS_MAX = 100_000;
const REPEATED_AT_ONCE = 64;
const RETRY_MS = 1_000;

interface Logout {
  /** Monotonic time. */
  readonly at: number;
  /** The id of a session of version 0.1, which is a part of its key. */
  readonly legacyId: string | undefined;
}

const byStore = new WeakMap<ClusterStore, RecentLogouts>();

export class RecentLogouts {
  /** By their keys, oldest first. */
  private readonly logouts = new Map<string, Logout>();
  /** A later failover ends the work for an earlier one, and begins again. */
  private failovers = 0;

  private constructor(private readonly store: ClusterStore) {
    store.internals.access.doubts.subscribe(
      () => void this.repeatAll([...this.logouts.keys()].toReversed(), ++this.failovers),
    );
  }

  static of(store: ClusterStore): RecentLogouts {
    return byStore.getOrInsertComputed(store, () => new RecentLogouts(store));
  }

  addLogout(id: string, isLegacy: boolean): void {
    const { logouts } = this;
    const key = keyOf(id);
    const legacyId = isLegacy ? id : logouts.get(key)?.legacyId;
    logouts.delete(key);
    logouts.set(key, { at: this.store.internals.runtime.mono(), legacyId });
    if (logouts.size <= LOGOUTS_MAX) return;
    // A `Map` skips its deleted entries anew for each iterator, so many are dropped at once.
    for (const oldest of logouts.keys()) {
      if (logouts.size <= 0.99 * LOGOUTS_MAX) return;
      logouts.delete(oldest);
    }
  }

  /** The application may use an id again when its marker has expired. An earlier save has either come first, or found the marker lost. */
  noteCreation(key: string): void {
    const at = this.logouts.get(key)?.at ?? Infinity;
    if (this.store.internals.runtime.mono() - at >= MARKER_MS) this.logouts.delete(key);
  }

  /** A failure needs no report, because the requests with a session fail in the same way. */
  private async repeatAll(keys: readonly string[], failover: number): Promise<void> {
    const { runtime, access } = this.store.internals;
    const failed: string[] = [];
    await inBatches(keys, REPEATED_AT_ONCE, runtime, async (key) => {
      if (failover !== this.failovers || !this.logouts.has(key)) return;
      // After a batch of failures, the others wait too, so that an engine in trouble gets few requests.
      if (failed.length >= REPEATED_AT_ONCE) return void failed.push(key);
      await this.repeatLogout(key).catch(() => failed.push(key));
    });
    if (failed.length > 0 && access.provider !== undefined)
      runtime.background(RETRY_MS, () => void this.repeatAll(failed, failover));
  }

  /** Writes only if the session is back. */
  private async repeatLogout(key: string): Promise<void> {
    const { store } = this;
    const records = store.internals.sessionRecords;
    const end = (value: unknown): unknown =>
      value === undefined || isMarker(value) ? undefined : LOGGED_OUT;
    const legacyId = this.logouts.get(key)?.legacyId;
    if (end(store.peek(key))) await store.internals.changeEntry(key, end, () => MARKER_MS);
    if (legacyId !== undefined && store.has(LEGACY_PREFIX + legacyId))
      await unfenced(() => store.delete(LEGACY_PREFIX + legacyId, withoutClaim()));
    if (await records.isUsable()) await records.changeEntry(key, end, () => MARKER_MS);
  }
}
