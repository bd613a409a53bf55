/**
 * Leadership by a system that other services use as well: a database, a key-value store, the Kubernetes API.
 * It only has to store one small record for each election, and to replace it under a condition. Everything
 * else is the same for all of them: who may lead, renewals, fencing tokens, retries, logs.
 *
 * An adapter has two parts: `LeaseServer` is a connection, and `LeaseRegister` is one record. `docs/reference/extending.md`
 * has an example. `leaseServerConformance()` and `leadershipConformance()` of the testing package check the result.
 */
import type { LeaseChange, LeaseRecord } from '@nest-cluster/protocol';

/** What a register contains. */
export interface LeaseState {
  /** The record; null if there is none. */
  readonly lease: LeaseRecord | null;
  /**
   * Identifies the server that answered, and changes whenever writes may have been lost: after a fail-over to
   * a replica, a restart without persistence, or a restored backup. Examples are the `run_id` of Redis, and
   * the timeline with the start time of PostgreSQL. It must be read in the same atomic step as the record.
   * Candidates then wait for a whole lease after each change, because the record may lack the last takeover.
   * Leave it out if the system never loses an acknowledged write, as etcd does.
   */
  readonly era?: string | undefined;
}

/**
 * One record with compare-and-swap. All calls must reach the server that decides, not a replica or a cache.
 * At most one `read` or `write` is pending at a time, except that one may still run after its signal has
 * aborted; its result is then ignored.
 *
 * A call that fails must reject. It is repeated after a delay, which is at least the error's `retryAfterMs` if
 * it has one, and at most half a lease. A log line appears when failures begin and when they end. While they
 * last, the leader leads until its lease expires.
 */
export interface LeaseRegister {
  /** For the log, such as `Lease shop/demo` or `the lease in Redis`. */
  readonly subject: string;
  /** For the log: where the fencing token is, if an operator must remove an invalid one. Default: the record. */
  readonly tokenPlace?: string;
  /** Returns the current content. The signal aborts after a quarter of a lease. */
  read(signal: AbortSignal): Promise<LeaseState>;
  /**
   * Replaces the record in one atomic step, if its version is still that of `change.base`, or if there is none
   * and `base` is null, and if the era is still `change.era`. Otherwise returns `conflict`. Returns the new
   * record, with a version that no earlier record of this era had. `leaseToText()` and `leaseFromText()` do the
   * conversion.
   */
  write(change: LeaseChange, signal: AbortSignal): Promise<LeaseRecord | 'conflict'>;
  /**
   * Optional. Makes handovers faster: without it, the other nodes notice a release at their next read, after
   * up to half a lease. Calls `changed` when the record has changed, with the new record or null if they are
   * known. Events may be late, lost or repeated. Resolves when the signal aborts. If it ends earlier, it is
   * called again after a delay.
   */
  watch?(changed: (lease?: LeaseRecord | null) => void, signal: AbortSignal): Promise<void>;
  /** Optional. The events come in their order, and a read would tell nothing more. A node on an engine then polls only when they stop. */
  readonly eventsReplaceReads?: boolean;
}

/** A `read` of the record of an election by name, or a `write` if it has a change. */
export interface LeaseRequest {
  /** Name of the election. */
  readonly election: string;
  /** As for `write`. */
  readonly change?: LeaseChange;
  /** The write needs no event of `watch`, because the other nodes read the record soon anyway. */
  readonly isQuiet?: boolean;
}

/** The records of all elections by name. */
export interface ElectionRecords {
  /** Returns the names that have a record, at most `limit` of them. */
  list(limit: number, signal: AbortSignal): Promise<readonly string[]>;
  /** Deletes the record in one atomic step, if its version is still that of `base`. */
  remove(election: string, base: LeaseRecord, signal: AbortSignal): Promise<void>;
  /**
   * Optional. Executes requests for different elections in one round trip, and returns an answer for each: the state after a read
   * or a write, `conflict` for a refused write, or the error if its record cannot be understood.
   */
  exchange?(
    requests: readonly LeaseRequest[],
    signal: AbortSignal,
  ): Promise<readonly (LeaseState | 'conflict' | Error)[]>;
}

/** A connection to the system that stores the records. */
export interface LeaseServer {
  /**
   * Duration of a lease after its last renewal, in milliseconds. Five renewals fit into it, and a request may
   * take a quarter of it. It should be longer than a fail-over of the system takes. At least 2,000, except in
   * tests.
   */
  readonly leaseMs: number;
  /**
   * `best-effort` if two servers may accept writes at the same time, as with Redis Sentinel. Default
   * `engine`. May change when the system is known, so it can be a getter.
   */
  readonly guarantee?: 'engine' | 'best-effort';
  /**
   * What the system may still do to the leases, for operators. One short sentence each, such as `While Redis fails over,
   * two nodes may lead.` Logged once. May change when the system is known, so it can be a getter. Default: none.
   */
  readonly limits?: readonly string[];
  /**
   * The record of the election with this name, or of the cluster's leader without a name. Each must have a key
   * of its own.
   */
  register(election?: string): LeaseRegister;
  /** Optional. Without it, the record of an election by name stays for ever, and each election sends its own requests. */
  readonly elections?: ElectionRecords | undefined;
  /** Closes the connection, after the last election has ended. Leave it out if the application owns it. */
  close?(): Promise<void> | void;
}

/** What only the node adds to the state of an election by name. */
export interface OwnLeaseState extends LeaseState {
  /** Without a record: no token of an election that was forgotten is greater (L3). */
  readonly tokenFloor?: number;
  /** Without a record: the name is new, so no node can lead (L21). */
  readonly isFree?: boolean;
}

/** What only the node adds to a register. */
export interface OwnLeaseRegister extends LeaseRegister {
  /** Set for a node that talks only to its engine. Other nodes refuse a record that excludes a mesh. */
  readonly excludesMesh?: boolean;
  /** Its requests travel together with those of other elections that are made at the same time, and have the deadline of their batch. */
  readonly isBatched?: boolean;
  read(signal: AbortSignal): Promise<OwnLeaseState>;
}
