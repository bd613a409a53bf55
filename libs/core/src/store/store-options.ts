/** Options of store calls, as applications use them. */
import type { AckLevel } from '@nest-cluster/protocol';
import type { StoreRevision } from '../backend/store-provider.js';

/** Options for reads. */
export interface StoreReadOptions {
  /**
   * How long the read waits if the store is not ready. Pass milliseconds, `true` for no limit, or `false` to reject at once.
   * Default: `store.writeTimeoutMs` once the application has started.
   */
  readonly wait?: number | boolean;
}

/** Options for writes and deletes. */
export interface StoreWriteOptions {
  /**
   * Nodes that must hold the write before it resolves: this one, a quorum, or all live ones. Default
   * `quorum`.
   */
  readonly ack?: AckLevel;
}

/** Options for `set`. */
export interface StoreSetOptions extends StoreWriteOptions {
  /** Time after which the entry expires, in milliseconds. Default: never. */
  readonly ttl?: number;
  /** The same as `ttl`, in milliseconds, under the name that locks and sessions use. Default: never. */
  readonly ttlMs?: number;
  /** An existing entry keeps its expiry, and `ttl` applies only to a new one. Default: true for an `update()` without `ttl`, and otherwise false. */
  readonly keepTtl?: boolean;
  /**
   * `node`: the entry belongs to this node and disappears everywhere when this node is down. It is sent to
   * all nodes at once, may have up to 4 KiB, and supports neither `ttl` nor `ack`. Default: it stays until it
   * is deleted.
   */
  readonly lifetime?: 'node';
}

/** Options for `delete`. */
export interface StoreDeleteOptions extends StoreWriteOptions {
  /** Deletes only if the last write has this revision. `read()` returns it. Default: any revision. */
  readonly if?: number;
}

/** Options for a conditional `set`. */
export interface StoreConditionalOptions {
  /** Writes only if the key does not exist (`absent`), or if its last write has this revision. `read()` returns it. */
  readonly if: StoreRevision;
  /** Time after which the leader deletes the entry, in milliseconds. Default: never. */
  readonly ttl?: number;
  /** The same as `ttl`, in milliseconds, under the name that locks and sessions use. Default: never. */
  readonly ttlMs?: number;
  /** An existing entry keeps its expiry, and `ttl` applies only to a new one. Default false. */
  readonly keepTtl?: boolean;
}
