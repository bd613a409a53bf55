/** The receiver's state of one transfer. */
import type { MessageOf } from '../message.js';
import type { StoreState } from '../state/store-state.js';
import type { VersionVector } from '../state/version-vector.js';
import type { MissedWrites } from './missed-writes.js';
import type { Peer } from './peers.js';
import type { Staging } from './staging.js';

export type Part = MessageOf<'chunk'> | MessageOf<'recent'>;

export interface TransferSession {
  readonly peer: Peer;
  readonly number: number;
  readonly request: MessageOf<'pull'>;
  /** Generation of the source. */
  readonly generation: number | undefined;
  /** The target: the store, or a copy beside it (P4). */
  readonly target: StoreState;
  /** The clock of the pull. */
  readonly asked: VersionVector;
  seq: number;
  until: number;
  /** The sender's clock in its last message. Immutable. */
  vector: VersionVector;
  /** The sender's first clock. At the end of the transfer, all buckets know it. */
  floor: VersionVector | undefined;
  /** Digest of the dots that the sender's buckets knew beyond its clock. */
  ahead: number;
  readonly staging: Staging;
  readonly missed: MissedWrites;
  /** Parts that are not merged yet, by sequence number. */
  readonly arrived: Map<number, Part>;
}
