/** The operations that depend on who orders the writes of a key: the nodes and their leader (`KeyWrites`), or an engine. */
import type { AckLevel } from '@nest-cluster/protocol';
import type { StoreValue } from '../codecs/store-value.js';
import type { ConditionalStore, StoreProvider } from '../backend/store-provider.js';

export interface StoreWrites {
  readonly conditions: ConditionalStore;
  /** Whether a node can write a value before it has its copy. */
  readonly writesWithoutCopy: boolean;
  /** Whether this node has got the conditional entries, so that it can export them without a leader. */
  readonly hasConditionalEntries: boolean;
  write(store: StoreProvider, key: string, value: StoreValue, ttlMs: number, ack: AckLevel): Promise<void>;
  /** Resolves with true if the key existed. `isExclusive`: no other call may do so for the same entry, although that costs more. */
  delete(store: StoreProvider, key: string, ack: AckLevel, isExclusive: boolean): Promise<boolean>;
  clear(store: StoreProvider, ack: AckLevel): Promise<void>;
  /** Whether a write of this key goes into this node's copy at once, where the budget of the store counts it. */
  storesAtOnce(key: string): boolean;
  /** Whether this entry has a revision. */
  isConditional(key: string): boolean;
  /** Whether an imported entry takes one of the leader's registers. */
  needsRegister(key: string, wasConditional: boolean): boolean;
  /** Writes an imported entry. Where it gets a revision, it must meet `expected`. */
  restore(store: StoreProvider, entry: RestoredEntry, expected: 'absent' | undefined): Promise<unknown>;
  /** Makes sure that a quorum has a plain entry that this node shows. */
  confirm(store: StoreProvider, key: string, value: StoreValue, ttlMs: number): Promise<void>;
}

export interface RestoredEntry {
  readonly key: string;
  readonly value: StoreValue;
  readonly ttlMs: number;
  readonly wasConditional: boolean;
}

/** An engine gives each entry a revision, and a node shows only what the engine has. */
export function createEngineWrites(conditions: ConditionalStore): StoreWrites {
  return {
    conditions,
    writesWithoutCopy: true,
    hasConditionalEntries: true,
    write: (store, key, value, ttlMs, ack) => store.write(key, value, ttlMs, ack),
    delete: (store, key, ack) => store.delete(key, ack),
    clear: (store, ack) => store.clear(ack),
    storesAtOnce: () => false,
    isConditional: () => true,
    needsRegister: () => false,
    restore: (_store, { key, value, ttlMs }, expected) => conditions.write(key, value, ttlMs, expected),
    confirm: () => Promise.resolve(),
  };
}
