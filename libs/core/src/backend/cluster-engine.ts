/**
 * An engine that decides everything: members, leader, store, locks and messages. The nodes then talk only to the engine.
 * An adapter stores, compares and notifies. All rules are in this package, and are the same for each engine.
 */
import type { ContactRegistry } from './contact-registry.js';
import type { EngineCounts } from './engine-counts.js';
import type { EngineRecords } from './engine-records.js';
import type { LeaseServer } from './lease-register.js';
import type { ScheduleIndex } from './schedule-index.js';
import type { StoreEngine, StoreEngineEntry, StoreEngineHead, StoreEngineSource } from './store-engine.js';

/** A text for all nodes that listen to a channel. */
export interface EnginePacket {
  /** Up to 64 letters, digits, dashes and underscores. Each cluster has channels of its own. */
  readonly channel: string;
  /** Printable ASCII characters: at least one, and at most `textMax`. */
  readonly text: string;
}

/**
 * Publish and subscribe. A packet may be lost. The packets of a sender arrive in their order, also across channels, if it
 * awaits each `publish` before the next. After a call that rejected, its packets may still arrive, also after later ones.
 */
export interface PubSub {
  /** Maximum length of the text of a packet. At least 4,000. */
  readonly textMax: number;
  /** Optional. Longest time for which a packet waits because its receiver polls, in milliseconds. It may change. Default: 0. */
  readonly delayMs?: number;
  /**
   * Calls `heard` for each packet in the channel, also for those of this node. Calls `began` once, as soon as later packets
   * will arrive. Resolves when the signal aborts. If the subscription is lost or refused, it resolves or rejects earlier, and
   * the caller listens again after a delay.
   */
  listen(
    channel: string,
    heard: (text: string) => void,
    signal: AbortSignal,
    began: () => void,
  ): Promise<void>;
  /** Sends the packets with one request if they fit. Resolves when the engine has them. The texts of a channel must differ. */
  publish(packets: readonly EnginePacket[], signal: AbortSignal): Promise<void>;
  /**
   * Optional. Whether a connection may still listen to this channel, even if its process does not answer. Without it, the run of a
   * crashed node is awaited like that of a blocked one. It may send an empty text to the channel, which nodes ignore.
   */
  mayHaveListener?(channel: string, signal: AbortSignal): Promise<boolean>;
}

/** What lets the nodes notice the end of a process early. Each part only saves time. */
export interface EngineLookout {
  /** Like `list` of `sessions`, with the remaining time of each entry in milliseconds. */
  listSessions(signal: AbortSignal): Promise<Map<string, number>>;
  /** Like `mayHaveListener` of `pubSub`, but false only if the engine would certainly see a listener. */
  mayBeConnected(channel: string, signal: AbortSignal): Promise<boolean>;
  /**
   * Returns for how many milliseconds the engine is known to have lost no write. Returns 0 if it cannot know that, or if any
   * connection may watch the lease of the leader.
   */
  measureSolitude(signal: AbortSignal): Promise<number>;
  /** Makes the listeners of the channel hear an empty text. */
  sendAlert(channel: string, signal: AbortSignal): Promise<void>;
  /**
   * Returns a function for the `exit` event of the process. Before it returns, that function writes one request to an open socket, if it
   * can. The request puts the entry into `sessions` under an id of its own, and then sends an alert.
   */
  prepareWill(entry: string, ttlMs: number, channel: string): Promise<() => void>;
}

/** The sets of entries of a cluster. No node follows `locks`, so its writes need not notify. */
export type EngineSpaceName = 'store' | 'members' | 'locks';

/** A set of entries with revisions of its own. It has at most one `follow` at a time, which comes after a `list`. */
export interface EngineSpace extends StoreEngine {
  /** Returns the latest revision and the era, with one small request. */
  head(signal: AbortSignal): Promise<StoreEngineHead>;
  /** Optional. Returns the entries that exist for up to 1,001 keys, with one request. Without it, a search for permits lists all locks. */
  readMany?(keys: readonly string[], signal: AbortSignal): Promise<readonly StoreEngineEntry[]>;
}

/** The access of one node to its cluster in an engine. All parts share their connections, which only `close` ends. */
export interface EngineConnection {
  /** The leases of the leader and of elections by name. They are the same records that a mesh keeps in this engine. */
  readonly lease: LeaseServer;
  /** Entries that expire, one for each running node. Their writes do not notify. */
  readonly sessions: ContactRegistry;
  /** Carries the messages. An engine without publish and subscribe uses `EntryPubSub` of `@nest-cluster/core/engine`. */
  readonly pubSub: PubSub;
  /** Optional. Without it, a crash is noticed when its lease and its session have ended, and a new cluster waits for a lease. */
  readonly lookout?: EngineLookout;
  /** Optional. Without it, schedules stay entries of `store`, and the option `schedules` has no effect. */
  readonly schedules?: ScheduleIndex;
  /** Optional. Holds the web sessions, which are otherwise entries of `store`. */
  readonly records?: EngineRecords;
  /** Optional. Holds the counts of the throttler, which are otherwise entries of `store`. */
  readonly counts?: EngineCounts;
  /** Returns the same object for each call with a name. `store` has the same entries that a mesh keeps in this engine. */
  space(name: EngineSpaceName): EngineSpace;
  /**
   * Optional. Returns for how many milliseconds the engine is known to have lost no acknowledged write: 0 if it cannot know,
   * and `Infinity` if it never loses one. A new cluster need not wait for holders of lost locks if this is long enough. Call it
   * after the request that found no locks, because the engine may restart between the two.
   */
  intactMs?(signal: AbortSignal): Promise<number>;
  /**
   * Optional, for an engine without eras that may lose its last writes in a restart. Returns a text without spaces that changes with
   * each start of the server that sent the last answer. Returns undefined unless that server alone stores the locks.
   */
  serverId?(): string | undefined;
  /**
   * Optional. Returns the head of `store` from the same atomic step as the latest acknowledged write of bytes to `locks`. A new holder
   * whose copy has reached it needs no request to learn that.
   */
  storeHeadAtLock?(): StoreEngineHead | undefined;
  /**
   * Optional, for an engine in which nodes may choose different places for one cluster. Calls `report` with a description when this
   * node finds the cluster in another place too, and with undefined when that has ended.
   */
  watchSplit?(report: (text: string | undefined) => void): void;
  /** Closes the connections, and ends all pending calls. Never closes a client of the application. */
  close(): Promise<void>;
}

/** An engine for the option `engine`. The result of functions such as `postgresEngine()`. */
export interface ClusterEngine extends Pick<StoreEngineSource, 'explainConflict'> {
  /** Short name for logs and status, such as `postgres`. */
  readonly name: string;
  /**
   * Called once for each node, which does not start if it rejects. It only rejects invalid settings and missing packages,
   * and does not wait for the engine: calls fail while it cannot be reached, and are repeated.
   */
  connect(cluster: string): Promise<EngineConnection> | EngineConnection;
}

/** A client of `pg`, `postgres`, `ioredis`, `redis` or `@nats-io/transport-node`, by one of its methods. */
export type EngineClient =
  | { query(sql: string, values: string[]): Promise<unknown> }
  | { unsafe(sql: string, values: string[]): PromiseLike<unknown> }
  | { duplicate(...options: never[]): object }
  | { requestMany(subject: string): Promise<unknown> };

/** The URL of an engine, the application's client for it, or the result of a function such as `postgresEngine()`. */
export type EngineOption = string | URL | EngineClient | ClusterEngine;
