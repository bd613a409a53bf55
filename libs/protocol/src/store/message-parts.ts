/** Parts of the messages between replicas: clocks, writes, and the states of keys. */
import type { Incarnation } from '../node.js';
import type { StoredValue } from './state/entry.js';

/** `keep` names any replica of the side that keeps its store. */
export type Choice = { readonly kind: 'merge' } | { readonly kind: 'keep'; readonly side: Incarnation };

/** The sender knows the dots 1 to `counter` of this replica. */
export interface ClockEntry {
  /** Index in the list of replicas. */
  readonly origin: number;
  /** The highest known counter. */
  readonly counter: number;
}

/** A version vector, or its difference from an earlier one. */
export type Clock = readonly ClockEntry[];

/** One write of the sender. It follows the context of the stream and all earlier writes of the sender. */
export interface Delta {
  /** Counter of the dot. */
  readonly counter: number;
  /** The written key. */
  readonly key: string;
  /** Undefined for a delete. */
  readonly value: StoredValue | undefined;
  /** Hybrid time of the write. */
  readonly time: number;
  /** Wall-clock time of the expiry, in milliseconds; 0 for never (S5). */
  readonly expiresAt: number;
  /** Dots that the writer knew in the bucket of the key beyond the context: origin, counter, origin, counter… */
  readonly beyond: readonly number[] | undefined;
}

/** A sibling in a message. */
export interface WireSibling {
  /** Index in the list of replicas. */
  readonly origin: number;
  /** Counter of the dot. */
  readonly counter: number;
  /** The written value. */
  readonly value: StoredValue;
  /** Hybrid time of the write. */
  readonly time: number;
  /** Wall-clock time of the expiry, in milliseconds; 0 for never (S5). */
  readonly expiresAt: number;
}

/** All siblings of a key. Empty for a deleted key. */
export interface KeyState {
  /** The key. */
  readonly key: string;
  /** Writes that no other known write has replaced. */
  readonly siblings: readonly WireSibling[];
}

/** A bucket in a transfer, sent in one or more parts. */
export interface BucketPart {
  /** Number of the bucket. */
  readonly bucket: number;
  /** Keys that the receiver may lack. If `dots` is null: all keys. */
  readonly states: readonly KeyState[];
  /** The dots of all siblings in the bucket: origin, counter, origin, counter… Only in the first part. */
  readonly dots: readonly number[] | null;
  /** Dots that the sender knows in the bucket beyond the clock of the transfer. */
  readonly beyond: readonly number[] | undefined;
  /** True for the last part of the bucket. */
  readonly isLast: boolean;
}
