/** Arguments and results of `export()` and `import()`. */

/** Options of `export()`. */
export interface StoreExportOptions {
  /** Only keys that begin with this text, and no jobs or schedules. Default: everything. */
  readonly prefix?: string | undefined;
  /** Also exports caches, web sessions and rate limits. Default: only if `prefix` names such keys. */
  readonly includeTransient?: boolean | undefined;
  /** Exports this node's copy even if it may lack acknowledged writes, as without a quorum or the engine. Default false. */
  readonly ownCopy?: boolean | undefined;
}

/** Opens an export at its beginning. It is called twice: to verify, and to write. */
export type StoreImportSource = () =>
  AsyncIterable<Uint8Array | string> | Promise<AsyncIterable<Uint8Array | string>>;

/** Options of `import()`. */
export interface StoreImportOptions {
  /** What happens to keys, jobs and schedules that the cluster has already. Default `keep`. */
  readonly existing?: 'keep' | 'replace' | undefined;
  /** Only keys that begin with this text, and no jobs or schedules. Default: everything. */
  readonly prefix?: string | undefined;
  /** Verifies the file and reports what an import would do, but writes nothing. Default false. */
  readonly dryRun?: boolean | undefined;
  /** Accepts a file that no longer matches its checksum. It must still have its first and its last line. Default false. */
  readonly acceptEdits?: boolean | undefined;
  /** Also imports caches, web sessions and rate limits, as in a move to another engine. Default false. */
  readonly includeTransient?: boolean | undefined;
  /** Stops the import, which then rejects and says how far it came. Default: none. */
  readonly signal?: AbortSignal | undefined;
  /** Called when the file is verified, and after each batch of writes. Default: none. */
  readonly onProgress?: ((progress: StoreImportResult) => void) | undefined;
}

/** Numbers of items: entries, jobs and schedules. At the end, `total` is the sum of the others. */
export interface StoreImportResult {
  /** Items in the file, or those with the `prefix`. */
  readonly total: number;
  /** Items whose write was acknowledged. */
  readonly written: number;
  /** Items that were left out, because the cluster has them already. */
  readonly kept: number;
  /** Entries that were left out, because their time to live has passed. */
  readonly expired: number;
  /** Entries that were left out, because they are caches, web sessions, rate limits or locks. Missing if there are none. */
  readonly skipped?: number;
  /** Only after a dry run, in which `written` counts the writes that an import would make. */
  readonly dryRun?: {
    /** How many of these writes would replace an item that exists. */
    readonly replaced: number;
    /** The keys of the first 100 writes. */
    readonly keys: readonly string[];
    /** The keys of the first 100 items that would be replaced. */
    readonly replacedKeys: readonly string[];
  };
}

export type Existing = NonNullable<StoreImportOptions['existing']>;
export type Outcome = 'written' | 'kept' | 'expired';
/** What the write of an item would do. */
export type Forecast = 'added' | 'replaced' | 'kept' | 'expired';
