/**
 * The store in a system that other services use as well: a database, a key-value store. Every node keeps a copy of
 * all entries in its memory, so reads stay local. The system decides the order of all writes.
 *
 * An adapter only stores bytes under a key, and delivers changes. `storeConformance()` of the testing package
 * checks the result.
 */

/** An entry as the system stores it. */
export interface StoreEngineEntry {
  /** Up to 512 bytes in UTF-8, with any characters. */
  readonly key: string;
  /** Written by this package. */
  readonly bytes: Uint8Array;
  /**
   * Identifies the last write of this entry: a whole number, greater than those of all earlier changes of any
   * key.
   */
  readonly revision: number;
  /** Only from `read`: the era in which it was read, as in `StoreEngineHead`. */
  readonly era?: string | undefined;
}

/** The state of all entries at one moment. */
export interface StoreEngineHead {
  /** No acknowledged change has a greater revision. `list` or `follow` reaches it without a further write. */
  readonly revision: number;
  /**
   * Changes whenever acknowledged writes may have been lost, as in `LeaseState`. It must be read in the same atomic step as
   * the rest of an answer. Leave it out if the system never loses a write.
   */
  readonly era?: string | undefined;
}

/** A change of one entry. `bytes` is null if it was deleted. */
export type StoreEngineChange = Omit<StoreEngineEntry, 'bytes'> & { readonly bytes: Uint8Array | null };

/** A write that replaces or deletes one entry. */
export interface StoreEngineWrite {
  /** The key of the entry. */
  readonly key: string;
  /** Null to delete the entry. */
  readonly bytes: Uint8Array | null;
  /** Write only if the entry has this revision, or if there is none. */
  readonly expected: number | 'absent';
  /**
   * The writer knows all changes up to this revision. An entry that was deleted after it does not count as absent: the
   * request may be late, and the entry must not come back. The result then has `latest`. Undefined: no such check.
   */
  readonly known?: number;
  /** The era in which `expected` was read. A system that reports eras, and whose revisions can repeat, must answer `conflict` in any other. */
  readonly era?: string | undefined;
  /** Jobs stop without this write. A system whose memory is full should take it if it can. */
  readonly isEssential?: boolean;
  /** Only in the space `locks`. The loss of this write only delays the next holder, so the system may answer before it is on the disk. */
  readonly mayBeLost?: boolean;
}

/** The memory of a system that has a limit, in bytes. */
export interface StoreEngineMemory {
  /** The limit. */
  readonly bytesMax: number;
  /** What all its data takes, also that of other programs. Leave it out if the system evicts their data to make room. */
  readonly usedBytes?: number | undefined;
  /** In place of `usedBytes`, for a system that evicts: what it cannot evict, besides the entries of the store. */
  readonly lastingBytes?: number | undefined;
  /** The system would evict, but has nothing to evict now. Then `usedBytes` counts as lasting data. */
  readonly evicts?: boolean | undefined;
}

/** Result of a write. `era` is the one in which it was written, as in `StoreEngineHead`. Only the space `locks` needs it. */
export type StoreEngineResult =
  /** The revision of the change. The delete of a missing entry is a change as well, because it must stop a late write. */
  | { readonly type: 'written'; readonly revision: number; readonly era?: string | undefined }
  /**
   * Nothing was written. The revision of the current entry, undefined without one. `latest`: the write can be repeated with
   * this as `known`.
   */
  | { readonly type: 'conflict'; readonly revision: number | undefined; readonly latest?: number };

/**
 * The entries of one cluster. All calls must reach the server that decides, not a replica or a cache. A call that
 * fails must reject; reads are repeated after a delay. Several calls may share a signal, so a call must remove its listeners.
 */
export interface StoreEngine {
  /** Maximum length of an entry, in bytes. Default: only `store.maxValueBytes` applies. */
  readonly entryBytesMax?: number;
  /**
   * `best-effort` if a crash or a fail-over of the system may lose writes that it has acknowledged. Default `engine`. May
   * change when the system is known, so it can be a getter.
   */
  readonly guarantee?: 'engine' | 'best-effort';
  /** What may happen to the entries, for operators. One short sentence each. Like `guarantee`, it may change. Default: none. */
  readonly limits?: readonly string[];
  /**
   * Calls `listed` for every entry, in any order. Resolves with a revision; `follow` delivers all changes after
   * it. Changes during the call may be listed or not.
   */
  list(listed: (entry: StoreEngineEntry) => void, signal: AbortSignal): Promise<number>;
  /**
   * Calls `changed` for all changes after this revision, in their order, until the signal aborts. Of several
   * changes of one key, only the last one is necessary. Resolves with `incomplete` if it cannot deliver all
   * changes, because the system has deleted or lost some. The entries are then listed again.
   *
   * The delete of the empty key only reports a revision. Pass `isBehind` while a change that was left out may still wait for
   * the later one that replaces it, unless both calls are in one turn of the event loop.
   */
  follow(
    after: number,
    changed: (change: StoreEngineChange, isBehind?: boolean) => void,
    signal: AbortSignal,
  ): Promise<'incomplete' | void>;
  /**
   * Optional. Returns the latest revision, so that a node can wait until its copy is current. Without it, the node deletes
   * an entry that does not exist, and waits for that change.
   */
  head?(signal: AbortSignal): Promise<StoreEngineHead>;
  /**
   * Optional. The last `list` lacked these keys, which the node had when it knew the changes up to `known`. Returns those that a write
   * has deleted since. The others are reported as lost. Return all if the system has lost nothing.
   */
  findDeleted?(
    keys: readonly string[],
    known: StoreEngineHead,
    signal: AbortSignal,
  ): Promise<readonly string[]>;
  /**
   * Optional, for a system that forgets deletions, and cannot tell whether it has lost writes. Gets the keys that `findDeleted` has left,
   * and returns those whose deletion it may have forgotten. Each node then writes an entry of its own after changes, by which it judges them.
   */
  findUntraced?(
    keys: readonly string[],
    known: StoreEngineHead,
    signal: AbortSignal,
  ): Promise<readonly string[]>;
  /** Optional. Resolves with undefined if the system has no limit. Caches and rate limits give way before it is reached. */
  memory?(signal: AbortSignal): Promise<StoreEngineMemory | undefined>;
  /**
   * Optional. Resolves with the cause and its remedy if the system may evict entries of the cluster when its memory is full.
   * In production, a node that handles schedules then does not start.
   */
  explainEviction?(signal: AbortSignal): Promise<string | undefined>;
  /**
   * Only for an engine whose revisions follow its clock: returns that clock, in microseconds since 1970. No later write has a smaller
   * revision. Entries then expire by this clock, and fencing tokens do not run ahead of it.
   */
  readClock?(signal: AbortSignal): Promise<number>;
  /** Returns the current entry; undefined if there is none. */
  read(key: string, signal: AbortSignal): Promise<StoreEngineEntry | undefined>;
  /**
   * Changes one entry in one atomic step. Resolves when the system promises to keep the change. Every change must
   * reach `follow`.
   */
  write(write: StoreEngineWrite, signal: AbortSignal): Promise<StoreEngineResult>;
  /**
   * True if this error of `write` means that the system has refused the write, and will not execute it later. Without
   * this, the outcome of every failed write counts as unknown.
   */
  isRefusal?(error: unknown): boolean;
  /** Closes the connection. Leave it out if the application owns it. */
  close?(): Promise<void> | void;
}

/** A system that can keep the store. The result of functions such as `redisStore()`. */
export interface StoreEngineSource {
  /** Short name for logs and status, such as `redis`. All nodes must use the same. */
  readonly name: string;
  /**
   * Connects to the entries of this cluster. Called at each start, and the node does not start if it rejects. It
   * should only reject invalid settings: if the system cannot be reached yet, calls are repeated.
   */
  connectStore(cluster: string): Promise<StoreEngine> | StoreEngine;
  /**
   * Optional. Gets the providers of the application before their `onModuleInit`, and also as soon as a MikroORM exists. Resolves with the
   * cause and its remedy if one of them, such as an ORM, would delete the data of the cluster. The node then does not start.
   */
  explainConflict?(
    cluster: string,
    providers: readonly object[],
    signal: AbortSignal,
  ): Promise<string | undefined>;
}
