/** The store under test: its state machine and its values. */
import type { ReplicaConfig, StoreMachine, StoredValue, isDiscoveryComplete } from '@nest-cluster/protocol';

/** The tested code of the store. */
export interface StoreImplementation {
  /** Creates the replica of one node. */
  createReplica(config: ReplicaConfig): StoreMachine;
  /** Decides when discovery is complete. */
  readonly isDiscoveryComplete: typeof isDiscoveryComplete;
  /** Encodes a text as a value of the store. */
  valueOf(text: string): StoredValue;
  /** Decodes such a value. */
  textOf(value: StoredValue): string;
}
