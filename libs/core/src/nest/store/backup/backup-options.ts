/** Arguments and results of `export()` and `import()`. */

/** Options of `export()`. */
export interface StoreExportOptions {
  /** Only keys that begin with this text, and no jobs or schedules. Default: everything. */
  readonly prefix?: string | undefined;
}

/** Opens an export at its beginning. It is called twice: to verify, and to write. */
export type StoreImportSource = () =>
  AsyncIterable<Uint8Array | string> | Promise<AsyncIterable<Uint8Array | string>>;

/** Options of `import()`. */
export interface StoreImportOptions {
  /** What happens to keys, jobs and schedules that the cluster has already. Default `keep`. */
  readonly existing?: 'keep' | 'replace' | undefined;
  /** Called when the file is verified, and after each batch of writes. Default: none. */
  readonly onProgress?: ((progress: StoreImportResult) => void) | undefined;
}

/** Numbers of items: entries, jobs and schedules. At the end, `total` is the sum of the others. */
export interface StoreImportResult {
  /** Items in the file. */
  readonly total: number;
  /** Items whose write was acknowledged. */
  readonly written: number;
  /** Items that were left out, because the cluster has them already. */
  readonly kept: number;
  /** Entries that were left out, because their time to live has passed. */
  readonly expired: number;
}

export type Existing = NonNullable<StoreImportOptions['existing']>;
export type Outcome = Exclude<keyof StoreImportResult, 'total'>;
