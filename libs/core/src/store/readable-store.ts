/**
 * Reading the replicated store: local, without a message (S1).
 */
import { Inject, Injectable } from '@nestjs/common';
import type { ApplicationValue } from '../backend/store-provider.js';
import { LoopBudget } from '../support/loop-budget.js';
import { keyMatcher, prefixOf } from '../support/key-pattern.js';
import { notReady } from './store-access.js';
import type { StoreReadOptions } from './store-options.js';
import { statusOf, type ClusterStoreStatus } from './store-status.js';
import { StoreSubscriptions, type StoreEvent } from './store-subscriptions.js';
import { flagOption, noteUnknown, readMs, isUnset } from '../options/call-options.js';
import { numberOf } from '../support/typed-value.js';
import type { Duration, WithDurations } from '../support/duration-options.js';
import { StoreInternals } from './store-internals.js';

const READ_OPTIONS = ['wait'];

/** The methods of `ClusterStore` that read. */
@Injectable()
export abstract class ReadableStore {
  protected readonly turn: LoopBudget;

  constructor(
    @Inject(StoreSubscriptions) private readonly subscriptions: StoreSubscriptions,
    /** @internal */
    @Inject(StoreInternals) readonly internals: StoreInternals,
  ) {
    this.turn = internals.turn;
  }

  /** True once this node has the store. */
  get ready(): boolean {
    return this.internals.access.isReady;
  }

  /**
   * Resolves once this node has the store. Rejects with `CLUSTER_STORE_NOT_READY` after `timeoutMs`
   * milliseconds, and with `CLUSTER_STOPPED` when the application closes first. Default: no limit.
   */
  whenReady(timeoutMs?: Duration): Promise<void> {
    return this.turn.spend(
      this.internals.access.whenReady(isUnset(timeoutMs) ? undefined : readMs('timeoutMs', timeoutMs)),
    );
  }

  /**
   * A copy of the value, which the caller may change; undefined without an entry. A node that still copies the store
   * waits for it, and rejects with `CLUSTER_STORE_NOT_READY` after `wait`.
   */
  get<Value = unknown>(key: string, options?: WithDurations<StoreReadOptions>): Promise<Value | undefined> {
    noteUnknown('store.get()', options, READ_OPTIONS);
    const { provider } = this.internals.access;
    if (options?.wait === undefined && this.internals.access.mustDefer)
      return this.turn.spend(this.internals.access.defer(() => this.getNow<Value>(key)));
    if (provider === undefined || !provider.isReady)
      return this.turn.spend(this.getLater(key, options?.wait ?? false));
    return this.turn.spend(this.getNow<Value>(key));
  }

  /**
   * The value without a promise, deeply frozen; a copy if it contains bytes, `Map`, `Set` or `Date`. Throws
   * `CLUSTER_STORE_NOT_READY` before the store is ready.
   */
  peek<Value = unknown>(key: string): Value | undefined {
    return this.lookup(key)?.peek() as Value | undefined;
  }

  /**
   * True if the key exists. Like all synchronous reads, throws `CLUSTER_STORE_NOT_READY` before the store is
   * ready.
   */
  has(key: string): boolean {
    return this.lookup(key) !== undefined;
  }

  /** Milliseconds until the entry expires, by this node's copy. `Infinity` if it has no `ttl`; undefined without an entry. */
  ttl(key: string): number | undefined {
    const write = this.lookup(key) && this.internals.keySpace.lastWrite(key);
    return (
      write &&
      (write.expiresAt === 0
        ? Infinity
        : Math.max(1, Math.ceil(write.expiresAt - this.internals.runtime.wall())))
    );
  }

  /** Number of keys. Throws `CLUSTER_STORE_NOT_READY` before the store is ready. */
  get size(): number {
    this.internals.access.readable();
    return this.internals.keySpace.size;
  }

  /** Keys that match the pattern, unordered. `*` matches any characters. Only the keys that begin like the pattern are visited. */
  *keys(pattern?: string): IterableIterator<string> {
    for (const [key] of this.select(pattern)) yield key;
  }

  /** Pairs of key and copied value, unordered. */
  *entries<Value = unknown>(pattern?: string): IterableIterator<[key: string, value: Value]> {
    for (const [key, value] of this.select(pattern)) yield [key, valueOf<Value>(value)];
  }

  /** Calls the function with a copy of each value and its key, unordered. */
  forEach<Value = unknown>(act: (value: Value, key: string) => void): void {
    for (const [key, value] of this.internals.all()) act(valueOf<Value>(value), key);
  }

  /** Reduces all entries, unordered, starting with `initial`. */
  reduce<Value = unknown, Result = unknown>(
    combine: (result: Result, value: Value, key: string) => Result,
    initial: Result,
  ): Result {
    let result = initial;
    for (const [key, value] of this.internals.all()) result = combine(result, valueOf<Value>(value), key);
    return result;
  }

  /**
   * Calls the listener for each future change of matching keys. The pattern is a key, a prefix (`user:*`) or
   * any text in which `*` matches any characters. If the listener returns a promise, the next change is
   * delivered after it has settled. Subscribing the same listener twice to one pattern has no effect. Returns a
   * function that ends the subscription.
   */
  subscribe(pattern: string, listener: (event: StoreEvent) => unknown): () => void {
    this.subscriptions.add(pattern, listener);
    return () => void this.subscriptions.remove(pattern, listener);
  }

  /** Returns true if the subscription existed. Drops its queued changes. */
  unsubscribe(pattern: string, listener: (event: StoreEvent) => unknown): boolean {
    return this.subscriptions.remove(pattern, listener);
  }

  /** Current state of this node's store. */
  get status(): ClusterStoreStatus {
    const { bytes, bytesMax } = this.internals.budget;
    const disk = this.internals.access.disk.status;
    const status = statusOf(this.internals.access.provider, this.subscriptions.size);
    return {
      ...status,
      size: this.internals.access.provider ? status.size + this.internals.conditional.size : 0,
      bytes,
      bytesMax,
      ...(disk && { disk }),
    };
  }

  /** Rejects if the entry has an unknown format. */
  private async getNow<Value>(key: string): Promise<Value | undefined> {
    // The caller knows the type of the value.
    return this.internals.keySpace.read(key)?.copy() as Value | undefined;
  }

  private async getLater<Value>(key: string, given: Duration | boolean): Promise<Value | undefined> {
    const wait = numberOf(given, 'milliseconds') ?? flagOption('wait', given, false);
    if (wait === false) throw notReady();
    await this.whenReady(wait === true ? undefined : wait);
    return this.get<Value>(key);
  }

  private lookup(key: string): ApplicationValue | undefined {
    this.internals.access.readable();
    return this.internals.keySpace.read(key);
  }

  private *select(pattern: string | undefined): IterableIterator<readonly [string, ApplicationValue]> {
    const matches = keyMatcher(pattern);
    if (pattern?.includes('*') === false) {
      const value = this.lookup(pattern);
      if (value !== undefined) yield [pattern, value];
    } else for (const entry of this.internals.all(prefixOf(pattern))) if (matches(entry[0])) yield entry;
  }
}

function valueOf<Value>(held: ApplicationValue): Value {
  return held.copy() as Value;
}
