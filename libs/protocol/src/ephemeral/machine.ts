/**
 * A state machine for ephemeral entries, which are visible on every node exactly while their writer is up
 * there (B6). A node only writes its own entries, so there are no conflicts. The driver reports which nodes
 * are up. Values are opaque.
 *
 * The driver executes the effects in order, and steps a `tick` no later than `nextDeadline()`. The deadline
 * is `-Infinity` while own changes are pending. The driver should then step a `flush` at the end of the
 * current turn, so one message contains all changes of the turn.
 */
import type { Instant } from '../instant.js';
import type { Incarnation, NodeInfo } from '../node.js';
import type { EphemeralMessage } from './message.js';
import type { EphemeralValue } from './value.js';

export type { EphemeralValue };

/** Limits and intervals of ephemeral entries. */
export interface EphemeralOptions {
  /** Interval at which a node announces its version to the peers that have not acknowledged it, in milliseconds. */
  readonly announceMs: number;
  /** Time for which a node does not keep its own entries up to date, in milliseconds, after which others are asked. */
  readonly silentMs: number;
  /** Interval of these requests, in milliseconds. */
  readonly askMs: number;
  /** Maximum size of the entries of one node, in bytes: keys, values, and `ENTRY_BYTES` per entry. */
  readonly bytesMax: number;
  /**
   * Number of recent changes that are kept per node. A node that missed only these does not need a snapshot.
   */
  readonly logMax: number;
  /** Maximum size of the entries in one message, in bytes. */
  readonly partBytes: number;
}

/** Defaults of ephemeral entries. */
export const EPHEMERAL_DEFAULTS: EphemeralOptions = {
  announceMs: 200,
  silentMs: 300,
  askMs: 50,
  bytesMax: 64 * 1024 * 1024,
  logMax: 1_024,
  partBytes: 128 * 1024,
};

/** Configuration of the ephemeral entries of a node. */
export interface EphemeralConfig {
  /** This node. */
  readonly self: NodeInfo;
  /** Limits and intervals. */
  readonly options: EphemeralOptions;
}

/** Inputs of the machine. */
export type EphemeralInput =
  | { readonly type: 'peerUp'; readonly node: NodeInfo }
  | { readonly type: 'peerDown'; readonly node: NodeInfo }
  /** Membership receives messages from this node directly, or not any more. Initially it does. */
  | { readonly type: 'peerSeen'; readonly incarnation: Incarnation; readonly seen: boolean }
  | { readonly type: 'linkOpened'; readonly peer: NodeInfo }
  | { readonly type: 'linkClosed'; readonly incarnation: Incarnation }
  /** The send queue of this peer's link is full. The peer receives nothing until `drained`. */
  | { readonly type: 'congested'; readonly incarnation: Incarnation }
  | { readonly type: 'drained'; readonly incarnation: Incarnation }
  | { readonly type: 'message'; readonly from: Incarnation; readonly message: EphemeralMessage }
  /** Writes an entry of this node. It must fit: see `fits`. */
  | { readonly type: 'write'; readonly key: string; readonly value: EphemeralValue }
  | { readonly type: 'delete'; readonly key: string }
  /** The turn has ended: sends pending changes only. */
  | { readonly type: 'flush' }
  | { readonly type: 'tick' };

/**
 * A change of the visible entries. `written` and the `deleted` that ends it alternate for each key of each
 * node.
 */
export type EphemeralChange =
  | {
      readonly type: 'written';
      readonly node: NodeInfo;
      readonly key: string;
      readonly value: EphemeralValue;
      /** The previous value; undefined for a new entry. */
      readonly previous: EphemeralValue | undefined;
    }
  | {
      readonly type: 'deleted';
      readonly node: NodeInfo;
      readonly key: string;
      readonly previous: EphemeralValue;
    };

/** Effects that the driver must execute. */
export type EphemeralEffect =
  | { readonly type: 'send'; readonly to: readonly Incarnation[]; readonly message: EphemeralMessage }
  | { readonly type: 'change'; readonly change: EphemeralChange };

/** Ephemeral entries of all nodes, as one node sees them. */
export interface EphemeralMachine {
  /** Handles one input, and returns the resulting effects in order. */
  step(input: EphemeralInput, now: Instant): EphemeralEffect[];
  /** Monotonic time in milliseconds by which `tick` must be stepped. */
  nextDeadline(): number;
  /** True if this node may write the entry without exceeding its limit. */
  fits(key: string, value: EphemeralValue): boolean;
  /** Grows with each change of the entries of this node or another one; 0 if they are unknown. */
  versionOf(incarnation: Incarnation): number;
  /** Visible entries of a node; empty if it is not up. */
  entriesOf(incarnation: Incarnation): ReadonlyMap<string, EphemeralValue>;
}
