/**
 * The disk of one node: rows in tables, whose meaning it does not know. Calls end with a callback, never synchronously, so
 * that the simulator can run a disk without promises. They take effect in order.
 */

/** A table of a disk. */
export type DiskTable = 'store' | 'registers' | 'voters' | 'clock';

/** A key, which must be well-formed Unicode, and its bytes. */
export type DiskRow = readonly [key: string, bytes: Uint8Array];

/** Changes of one table. */
export interface DiskBatch {
  readonly table: DiskTable;
  /** Deletes all rows of the table first. */
  readonly clear?: boolean;
  /** Applied in order. A key without bytes is deleted. The bytes must not change afterwards. */
  readonly rows: readonly (readonly [key: string, bytes: Uint8Array | undefined])[];
}

/** The rows of each table, in any order. Each table can be iterated once. Bytes of `store` are valid only until the next row. */
export type DiskRows = Readonly<Record<DiskTable, Iterable<DiskRow>>>;

/** A disk is loaded whole and verified, or not at all: a missing row would delete its key on all nodes (R4). */
export type DiskLoad =
  | { readonly type: 'loaded'; readonly rows: DiskRows }
  | { readonly type: 'damaged'; readonly reason: string }
  /** The files may be intact, so they must stay as they are. */
  | { readonly type: 'refused'; readonly error: Error };

/**
 * What other processes on the same directory have (R6). `free`: one has ended with later data, which the next `load` takes. `held`: a
 * running one has data, and this one has none.
 */
export type LaterData = 'none' | 'held' | 'free';

/** Ends a call of a disk. */
export type DiskDone = (error?: Error) => void;

/** The disk of one node. After an error, no `commit` follows until `beginFile`: a failed sync is never repeated. */
export interface Disk {
  /** Where the data is, for messages. */
  readonly location: string;
  /** Size of its files. */
  readonly bytes: number;
  /** The last `load` found files that `moveAside` has kept, also for an earlier process. They show that a cluster had data (V10). */
  readonly hasDamagedFiles?: boolean;
  /**
   * Reads the last complete file, and drops an incomplete one. A new disk has no rows. The store loads faster if its rows come bucket
   * by bucket, but any order is valid.
   */
  load(done: (result: DiskLoad) => void, bucketOf?: (key: string) => number): void;
  /** Keeps a damaged file under another name. The next `load` finds no rows. */
  moveAside(done: DiskDone): void;
  /** Applies all batches or none, and ends after the sync. */
  commit(batches: readonly DiskBatch[], done: DiskDone): void;
  /** Further commits go to a new, empty file. A crash before `completeFile` leaves the old one. */
  beginFile(done: DiskDone): void;
  /** Replaces the old file with the new one. */
  completeFile(done: DiskDone): void;
  /** Fails like a `commit` if the files were deleted, and writes nothing. */
  checkFiles?(done: DiskDone): void;
  /** Asks for the data of other processes. `none` while this one is ready. */
  laterData?(done: (later: LaterData) => void): void;
  /** Whether the node is ready, and these files follow the data of the cluster. */
  announceReady?(isReady: boolean): void;
  /** The node shuts down, so a process that starts now must wait for these files. */
  announceClose?(): void;
  /** Releases the files. */
  close(done: DiskDone): void;
}

/** What the option `store.disk` takes. `disk()` of `@nest-cluster/disk` creates it. */
export interface DiskProvider {
  /** @internal A node with an engine looks here for the data that it leaves behind. */
  readonly directory?: string;
  /** @internal Called at each start of a node. `threadEnv` has no preloads of the application. */
  openDisk(node: {
    readonly cluster: string;
    /** The number of nodes by the settings; 1 if they have none. */
    readonly nodes: number;
    /** The name of the cluster ends with this test run, so no later process could use a directory that has it. */
    readonly isTemporary?: boolean;
    readonly threadEnv: Record<string, string | undefined>;
  }): Disk;
}
