/** The store of a node whose entries an engine keeps, as the features and the mesh see it. */
import type { NodeInfo } from '@nest-cluster/protocol';
import type { Refusals } from './refusals.js';
import type { StoreEngine, StoreEngineEntry } from './store-engine.js';
import type { StoreCounters, StoreProvider, StoreProviderListener, StoreRevision } from './store-provider.js';

/** The keys of reserved entries begin with this in the engine. */
export const RESERVED_PREFIX = 'nest-cluster:reserved:';

/** Entries that features keep in the engine of the store, apart from those of the application. */
export interface ReservedStore {
  readonly reserved: {
    subscribe(listener: (key: string, entry: StoreEngineEntry | undefined) => void): void;
  };
  readonly isReady: boolean;
  /** The era of this node's copy, if the engine reports one. It changes whenever writes may have been lost. */
  readonly era: string | undefined;
  /** This node's copy has all changes up to this revision. Undefined while a list replaces the copy. */
  readonly revision: number | undefined;
  /** Throws unless this node may write now. */
  checkWriter(): void;
  /** `task` completes the warning "this node cannot". */
  watchRefusals(task: string): Refusals;
  catchUp(): Promise<void>;
  /** The last change in this node's copy has this revision, and the copy lacks no earlier one. */
  isAt(revision: number): boolean;
  readReserved(key: string): Promise<StoreEngineEntry | undefined>;
  writeReserved(key: string, bytes: Uint8Array | null, expected: StoreRevision): Promise<number>;
}

/** This node's copy of the entries in an engine. */
export interface MirroredStore extends Omit<StoreProvider, 'catchUp'>, ReservedStore {
  /** Starts to copy the entries for this incarnation of the node. */
  start(self: NodeInfo, listener: StoreProviderListener): void;
  /** Resolves when the copies of all nodes have what this one has. */
  awaitCopies(): Promise<void>;
  stop(): Promise<void>;
  close(): Promise<void>;
}

/** `countLinks` gives the counters of the links that carry the messages of the node. */
export type CreateMirror = (
  name: string,
  engine: StoreEngine,
  countLinks: () => Pick<StoreCounters, 'transport' | 'rejected'>,
) => MirroredStore;

/** Requests to an engine, with the timeout and the errors of the store. */
export interface EngineRequests {
  /** Rejects with `CLUSTER_STORE_UNAVAILABLE`, whose message has the consequence, if the engine fails or does not respond in time. */
  read<Answer>(request: (signal: AbortSignal) => Promise<Answer>, consequence?: string): Promise<Answer>;
  close(): void;
}
