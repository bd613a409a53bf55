/**
 * Elections by name as a state machine (L1, L3, L4). It runs on the registers of the cluster: each node has a session, a register
 * with a time to live that the node renews. The register of an election names the session that holds it, and its revision is the
 * fencing token. The driver encodes the contents, executes the operations, and reports each change of these registers.
 */
import type { LossReason } from '../event.js';
import type { Instant } from '../instant.js';
import type { Lease } from '../machine.js';
import type { Condition } from '../registers/index.js';

/** First part of the key of a session's register. */
export const SESSIONS = 'session';
/** First part of the key of an election's register. */
export const ELECTIONS = 'election';

/** Content of a session's register. */
export interface SessionContent {
  /** Name of the node. */
  readonly node: string;
  /** Incarnation of the node. */
  readonly incarnation: string;
  /** The elections in which the node is a candidate. */
  readonly elections: readonly string[];
}

/** Content of an election's register. */
export interface ElectionContent {
  /** The leader's session; empty if no node leads. */
  readonly session: string;
  /** The leader, or the last one; empty if there was none. */
  readonly node: string;
  /** Makes each content unique, so that a write can be repeated. */
  readonly id: string;
}

/** A register with its decoded content. */
export interface ElectionRecord<Content> {
  /** The decoded value. */
  readonly content: Content;
  /** Version of the last write. */
  readonly revision: number;
}

/** The leader of an election. */
export interface ElectionLeader {
  /** Name of the node. */
  readonly name: string;
  /** Incarnation of the node. */
  readonly incarnation: string;
  /** Fencing token (L3). */
  readonly token: number;
}

/** Configuration of the elections of a node. */
export interface ElectionConfig {
  /** This node. */
  readonly self: { readonly name: string; readonly incarnation: string };
  /** False if this node must not lead. It still follows the leaders. */
  readonly isCandidate: boolean;
  /** Duration of a session without renewal, in milliseconds. */
  readonly ttlMs: number;
  /** An election returns to its preferred node when the candidates have not changed for this time, in milliseconds. */
  readonly rebalanceAfterMs: number;
  /** Whether one node is a quorum, so no other one can lead without it. Called when it matters. */
  readonly isAlone: () => boolean;
  /** Whether this node deletes the registers of elections without a candidate (L18). One node is enough. Default: false. */
  readonly isSweeper?: () => boolean;
  /** Whether the node with this name is in its bootstrap hooks (L7). Default: no node is. */
  readonly isStarting?: (node: string) => boolean;
  /** The name of the node that should follow the node `last` in this election, if that must not be left to the hash (C14). */
  readonly findHeir?: (election: string, last: string) => string | undefined;
  /** The number of turns that this node leaves to others after the node `last`. Undefined leaves that to `findHeir` and the hash. */
  readonly rank?: (election: string, last: string) => number | undefined;
  /** Whether this node needs a session although it lists no election, because it may lead open ones. Default: false. */
  readonly needsSession?: () => boolean;
  /** Identifies the term of the cluster's leader, if one is known. Without it, open elections wait like all others (L21). */
  readonly findTerm?: () => string | undefined;
}

/** An operation on a register, without its key. */
export type ElectionOperation =
  | {
      readonly type: 'write';
      readonly content: SessionContent | ElectionContent;
      readonly ttlMs: number;
      readonly condition: Condition;
      readonly isUnique: boolean;
    }
  | { readonly type: 'renew'; readonly revision: number }
  | { readonly type: 'delete'; readonly revision?: number };

/** The result of an operation. `failed`: it may have been executed. */
export type ElectionOutcome =
  | { readonly type: 'failed' }
  | {
      readonly type: 'done' | 'conflict';
      /** The register after the operation, if the answer contains it. */
      readonly record: ElectionRecord<SessionContent | ElectionContent> | undefined;
    };

/** The part that a node takes in an open election. */
export type OpenRole = 'candidate' | 'follower';

/** Inputs of the machine. */
export type ElectionInput =
  /** This node is a candidate in the election from now on. In an open one it has a `role`, and its session does not list the name. */
  | { readonly type: 'enter'; readonly election: string; readonly role?: OpenRole | undefined }
  /** This node is no longer a candidate in the election, whose work has ended. */
  | { readonly type: 'exit'; readonly election: string }
  /** A session's register has changed; undefined if it was deleted. */
  | { readonly type: 'session'; readonly id: string; readonly content: SessionContent | undefined }
  /** An election's register has changed; undefined if it was deleted. */
  | {
      readonly type: 'election';
      readonly election: string;
      readonly record: ElectionRecord<ElectionContent> | undefined;
    }
  | { readonly type: 'answered'; readonly request: number; readonly outcome: ElectionOutcome }
  | { readonly type: 'stepDown'; readonly election: string }
  /** No leader work of this term is running any more. */
  | { readonly type: 'workEnded'; readonly election: string; readonly token: number }
  /** The shutdown has begun: take only the elections that no other node takes (V9). */
  | { readonly type: 'goLast' }
  /** Take no more elections. */
  | { readonly type: 'leave' }
  /** End the session, so that other nodes take over at once. Ends with `closed`. */
  | { readonly type: 'close' }
  /** The turn has ended. The registers are consistent now. */
  | { readonly type: 'flush' }
  | { readonly type: 'tick' };

/** Effects that the driver must execute. */
export type ElectionEffect =
  /** Ends with `answered`. After `timeoutMs` milliseconds the outcome is `failed`. */
  | {
      readonly type: 'execute';
      readonly request: number;
      readonly key: string;
      readonly operation: ElectionOperation;
      readonly timeoutMs: number;
    }
  /** This node leads. */
  | { readonly type: 'acquired'; readonly election: string; readonly token: number }
  /** This node no longer leads. Its work must end, and `workEnded` follows. */
  | {
      readonly type: 'lost';
      readonly election: string;
      readonly token: number;
      readonly reason: LossReason;
    }
  | { readonly type: 'leaderChanged'; readonly election: string; readonly leader: ElectionLeader | null }
  /** Another node should lead. Start no more work, and step down. */
  | { readonly type: 'handOver'; readonly election: string }
  | { readonly type: 'closed' };

/** The elections, as one node sees them. */
export interface ElectionMachine {
  /** Handles one input, and returns the resulting effects in order. */
  step(input: ElectionInput, now: Instant): ElectionEffect[];
  /**
   * Monotonic time in milliseconds by which `tick` must be stepped. `-Infinity` after changes of registers: step a `flush` at the
   * end of the turn.
   */
  nextDeadline(): number;
  /** This node's lease of the election. Compare it with the clocks at each use (L2). */
  lease(election: string): Lease;
  /** The leader, as far as this node knows; null if none is known. */
  leader(election: string): ElectionLeader | null;
  /** The leaders of all elections in the cluster that have a candidate, as far as this node knows. */
  leaders(): ReadonlyMap<string, ElectionLeader | null>;
}
