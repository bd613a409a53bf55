/** Events of the store (S6). Changes of one key are reported in causal order, each once. */
import type { NodeInfo } from '@nest-cluster/protocol';
import type { ApplicationValue } from '../backend/store-provider.js';

/** An entry was written on any node. */
export class StoreWrittenEvent<Value = unknown> {
  readonly type = 'storeWritten';
  readonly #held: ApplicationValue;

  constructor(
    /** The key that was written. */
    readonly key: string,
    held: ApplicationValue,
    /** Name of the node that wrote it. */
    readonly node: string,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {
    this.#held = held;
  }

  /**
   * The value, deeply frozen, decoded on first access. If it contains bytes, `Map`, `Set` or `Date`, each
   * access returns a new copy.
   */
  get value(): Value {
    // The listener knows the type of the value.
    return this.#held.peek() as Value;
  }

  /** Includes the value, for logs and streams. */
  toJSON(): object {
    const { type, key, value, node, at } = this;
    return { type, key, value, node, at };
  }
}

/** An entry is gone: a node deleted it, or it has expired. */
export class StoreDeletedEvent {
  readonly type = 'storeDeleted';
  constructor(
    /** The key that is gone. */
    readonly key: string,
    /** `deleted` by a node, or `expired` at the end of its `ttl`. */
    readonly reason: 'deleted' | 'expired',
    /** Name of the node that deleted it; for an expired entry, of the node that wrote it. */
    readonly node: string,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

/** The subscription may have missed changes, because its listener or its node was too slow or disconnected. Read the keys again. */
export class StoreMissedEvent {
  readonly type = 'storeMissed';
  constructor(
    /** Number of missed changes. If the node missed them, this is an estimate for all keys together. */
    readonly missed: number,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

/** Replication with another node started. */
export class StoreConnectedEvent {
  readonly type = 'storeConnected';
  constructor(
    /** The other node. */
    readonly node: NodeInfo,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

/** Replication with another node stopped. */
export class StoreDisconnectedEvent {
  readonly type = 'storeDisconnected';
  constructor(
    /** The other node. */
    readonly node: NodeInfo,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

/** This node has the store. */
export class StoreReadyEvent {
  readonly type = 'storeReady';
  constructor(
    /** Number of entries at that time. */
    readonly size: number,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
    /** False if no reachable node has the rest of the copy, or if a voter that may hold acknowledged writes did not answer. */
    readonly isComplete: boolean = true,
  ) {}
}

/** The events of the store by type. */
export interface StoreEventMap {
  /** An entry was written. */
  readonly storeWritten: StoreWrittenEvent;
  /** An entry was deleted, or has expired. */
  readonly storeDeleted: StoreDeletedEvent;
  /** Replication with a node started. */
  readonly storeConnected: StoreConnectedEvent;
  /** Replication with a node stopped. */
  readonly storeDisconnected: StoreDisconnectedEvent;
  /** This node has the store. */
  readonly storeReady: StoreReadyEvent;
}

declare module '../node/events/cluster-event.js' {
  interface ClusterEventMap extends StoreEventMap {}
}
