/**
 * What a replica keeps on its disk: its entries, and records about them. Records are stored as JSON, so every later release must
 * read these fields. They share no types with messages, which may change.
 *
 * A disk numbers its origins by itself, because their indexes in memory differ in each process.
 */
import type { Incarnation, NodeName } from '../../node.js';
import type { KeyState } from '../message-parts.js';

interface StoredReplica {
  readonly name: NodeName;
  readonly incarnation: Incarnation;
  readonly generation: number;
}

/** One row besides the entries. */
export type StoredRecord =
  /** One counter of the clock. */
  | {
      readonly type: 'origin';
      readonly number: number;
      readonly replica: StoredReplica;
      readonly counter: number;
    }
  /** A retired origin that entries still name. Its dots up to `counter` are those of `into` after `offset`, the others those of `rest`. */
  | {
      readonly type: 'alias';
      readonly number: number;
      readonly counter: number;
      readonly into: number;
      readonly offset: number;
      readonly rest: number | null;
    }
  /** What a bucket knows beyond the clock: origin, counter, origin, counter… */
  | { readonly type: 'ahead'; readonly bucket: number; readonly pairs: readonly number[] }
  | {
      readonly type: 'plan';
      readonly after: number;
      readonly id: number;
      readonly origins: readonly { readonly replica: StoredReplica; readonly counter: number }[];
    }
  | {
      readonly type: 'side';
      /** False for the partial copy of a node that never became ready. */
      readonly isWhole: boolean;
      /** The partial copy replaces a whole store that had missed an epoch. */
      readonly isOutdated?: boolean;
      readonly epoch: Readonly<
        Record<'id' | 'next' | 'oldest' | 'youngest' | 'retired', number> & { readyAt?: number }
      >;
      readonly recovery: { readonly mode: 'automatic' | 'manual'; readonly time: number };
      readonly marks: readonly {
        readonly name: NodeName;
        readonly count: number;
        readonly stable: number;
        readonly votes: boolean;
      }[];
    }
  /** The digest of the dots of all entries, and the number of the other records (R4). */
  | { readonly type: 'seal'; readonly digest: number; readonly records: number };

/** All that a disk holds. */
export interface StoredState {
  /** By their keys. */
  readonly records: ReadonlyMap<string, StoredRecord>;
  /** Read once. */
  readonly entries: Iterable<KeyState>;
}

/** One transaction. */
export interface StoredChanges {
  /** Deletes all rows first. */
  readonly clear: boolean;
  /** A key without a record is deleted. */
  readonly records: ReadonlyMap<string, StoredRecord | undefined>;
  /** A key without siblings is deleted. */
  readonly entries: readonly KeyState[];
  /** No entry is left to write again. */
  readonly isWhole: boolean;
}
