/**
 * The state of one key: its siblings, each with the dot of its write. A deleted key has no siblings and no entry. Most keys have
 * one sibling, which is stored without an array or a nested object (S3, S4).
 */
import type { Incarnation, NodeName } from '../../node.js';

/** A value that the driver has read before, with its encoded text. */
export interface ReadValue {
  /** The encoded value, with one byte per character. */
  readonly text: string;
}

/**
 * A value as the driver encoded it, with one byte per character. Most values are plain texts, because an object for each would need
 * 40 bytes more.
 */
export type StoredValue = string | ReadValue;

/** The encoded text of a value. */
export function textOf(value: StoredValue): string {
  return typeof value === 'string' ? value : value.text;
}

/** Memory of an entry besides its key and value: its place in the tables, the headers of its strings, and its expiry. */
const OVERHEAD_BYTES = 200;

/** Estimated memory of an entry whose encoded value has this size. */
export function storedBytes(key: string, valueBytes: number): number {
  return OVERHEAD_BYTES + key.length + valueBytes;
}

/** A writer of dots: one copy of the store of one process, or a choice that the process has committed (P4). */
export interface Replica {
  /** Name of the node. */
  readonly name: NodeName;
  /** Incarnation of the node. */
  readonly incarnation: Incarnation;
  /** Distinguishes the replicas of one incarnation. */
  readonly generation: number;
}

/** A write without its writer. Messages and memory have different indexes for writers. */
export interface Write {
  readonly counter: number;
  readonly value: StoredValue;
  /** Hybrid time of the write. Only orders siblings. */
  readonly time: number;
  /** Wall-clock time of the expiry, in milliseconds. 0 = never (S5). */
  readonly expiresAt: number;
}

/** One write that no other known write has replaced. */
export interface Sibling extends Write {
  /** Index of the writer in this node's table of origins. */
  readonly origin: number;
}

/** An entry as a reader gets it. */
export interface EntryView {
  /** The visible value. */
  readonly value: StoredValue;
  /** Hybrid time of the latest sibling. */
  readonly time: number;
  /** Wall-clock time from which the value is not visible any more, in milliseconds. 0 = never (S5). */
  readonly expiresAt: number;
}

/** The inherited fields are those of the latest sibling. */
export interface Entry extends Sibling {
  /** All siblings, latest first, if there are several. `value` is then the result of the resolver. */
  readonly siblings: readonly Sibling[] | undefined;
}

export function siblingsOf(entry: Entry | undefined): readonly Sibling[] {
  if (entry === undefined) return [];
  if (entry.siblings !== undefined) return entry.siblings;
  const { origin, counter, value, time, expiresAt } = entry;
  return [{ origin, counter, value, time, expiresAt }];
}

export function replicaId(replica: Replica): string {
  return `${replica.incarnation}.${replica.generation}`;
}

/** Orders replicas. The order is the same on all nodes. */
export function compareReplicas(one: Replica, other: Replica): number {
  if (one.incarnation !== other.incarnation) return one.incarnation < other.incarnation ? -1 : 1;
  return one.generation - other.generation;
}
