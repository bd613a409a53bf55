/**
 * Keys whose delete or replacement has failed in an outage. Their callers go on, so this node misses these keys, and deletes them when it
 * can. That may remove a newer value of another node, which costs only a miss.
 */
import { ClusterBus, type ClusterStore } from '@nest-cluster/core';
import { inBatches, messageOf, runtimeOf, settlesWithin, TextLogger } from '@nest-cluster/core/internal';
import { isPassing, RETRY_MS } from './clears.js';

type Delete = () => Promise<unknown>;

/** Beyond this number, only keys that this node has are kept, and the size of the cache bounds those. */
const KEYS_MAX = 10_000;
const DELETED_AT_ONCE = 64;
/** A shutdown waits so long for the last attempt, in milliseconds. */
const PARTING_MS = 500;

const byStore = new WeakMap<ClusterStore, LateDeletes>();

export class LateDeletes {
  private readonly logger = new TextLogger('ClusterKeyv');
  private readonly pending = new Map<string, Delete>();
  private isRepeating = false;
  private isRegistered = false;

  private constructor(private readonly store: ClusterStore) {}

  static of(store: ClusterStore): LateDeletes {
    let deletes = byStore.get(store);
    if (deletes === undefined) byStore.set(store, (deletes = new LateDeletes(store)));
    return deletes;
  }

  hides(key: string): boolean {
    return this.pending.size > 0 && this.pending.has(key);
  }

  /** Returns false if too many keys wait. */
  add(key: string, act: Delete): boolean {
    const { pending, store } = this;
    if (pending.size >= KEYS_MAX && !pending.has(key) && !(store.ready && store.has(key))) return false;
    pending.set(key, act);
    if (!this.isRepeating) void this.repeatDeletes();
    return true;
  }

  /** A change that succeeds makes the delete needless, unless another change has failed since it began. */
  supersede<Result>(key: string, change: Promise<Result>): Promise<Result> {
    const earlier = this.pending.get(key);
    if (earlier === undefined) return change;
    return change.then((result) => {
      if (this.pending.get(key) === earlier) this.pending.delete(key);
      return result;
    });
  }

  private async repeatDeletes(): Promise<void> {
    const { store } = this;
    // A mock of the store has no node.
    if (!this.isRegistered)
      store.internals?.providers
        .get(ClusterBus)
        .internals?.node.register('cache', { finish: () => this.finishDeletes() });
    this.isRegistered = this.isRepeating = true;
    while (this.pending.size > 0) {
      await new Promise<void>((resolve) => runtimeOf(store).background(RETRY_MS, resolve));
      await this.deleteAll().catch(
        (error: unknown) => isPassing(error, store) || this.giveUp(messageOf(error)),
      );
    }
    this.isRepeating = false;
  }

  private async finishDeletes(): Promise<void> {
    if (this.pending.size > 0)
      await settlesWithin(
        PARTING_MS,
        this.deleteAll().catch(() => undefined),
        runtimeOf(this.store),
      );
    this.giveUp('this node stops');
  }

  /** One key goes first, so that an engine in trouble gets one request in each attempt. */
  private async deleteAll(): Promise<void> {
    const { pending } = this;
    const deleteKey = async (key: string): Promise<unknown> => {
      const act = pending.get(key);
      return act && this.supersede(key, act());
    };
    const [first] = pending.keys();
    if (first !== undefined) await deleteKey(first);
    await inBatches([...pending.keys()], DELETED_AT_ONCE, runtimeOf(this.store), deleteKey);
  }

  private giveUp(reason: string): void {
    const { size } = this.pending;
    this.pending.clear();
    if (size > 0)
      this.logger.warn(
        `Other nodes may serve outdated values (up to ${size}). Call clear() on a node that runs: ${reason}`,
      );
  }
}
