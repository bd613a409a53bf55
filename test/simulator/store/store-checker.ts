/**
 * Checkers of the store see client calls, reported events, and visible entries. They do not see the internal state of a store.
 */
import type { StoreChange, StoreEffect } from '@nest-cluster/protocol';
import type { Snapshot, StoreNode } from './store-node.js';
import type { Operation } from './operations.js';

export interface StoreChecker {
  started?(node: StoreNode): void;
  /** Its process ended. */
  ended?(node: StoreNode): void;
  /** Called before each client call. */
  asked?(operation: Operation): void;
  acked?(operation: Operation): void;
  changed?(node: StoreNode, change: StoreChange): void;
  /** Any other effect. */
  effect?(node: StoreNode, effect: StoreEffect): void;
  /** The resolver was called. Each candidate is a list of words. */
  resolved?(node: StoreNode, key: string, candidates: readonly (readonly string[])[]): void;
  /** Called periodically. */
  observed?(looks: readonly Snapshot[]): void;
  /** All faults have ended, no client writes, and all nodes show the same entries. */
  converged?(): void;
  /** A new phase with new keys starts. */
  phaseStarted?(): void;
}
