/**
 * Values that only the engine holds, for web sessions. A record has no log and no notification, so the cost of a write does not depend on
 * the number of nodes. The clock of the engine ends it.
 */

/** A record that has not expired. */
export interface EngineRecord {
  /** The bytes of its last write. */
  readonly bytes: Uint8Array;
  /** A safe integer above 0 that differs after each write. Versions have no order. */
  readonly version: number;
  /** Time until it expires, in milliseconds. */
  readonly ttlMs: number;
}

/** A write of one record. */
export interface EngineRecordWrite {
  /** A SHA-256 hash in `base64url`, so keys are spread evenly. */
  readonly key: string;
  /** Any bytes. */
  readonly bytes: Uint8Array;
  /** Time until the record expires, in whole milliseconds. 0 deletes it. */
  readonly ttlMs: number;
  /** The version that the record must have. A record that has expired is absent. */
  readonly expected: number | 'absent' | 'any';
  /** The write needs no further room, so an engine whose memory is full should take it. */
  readonly isEssential: boolean;
}

/** Some keys of a listing. */
export interface EngineRecordKeys {
  /** A key may come more than once, and its record may have expired. */
  readonly keys: readonly string[];
  /** Continues the listing. Undefined on its last page. */
  readonly cursor: string | undefined;
}

/** The records of one cluster. Each call goes to the primary, and rejects when its signal aborts. */
export interface EngineRecords {
  /** Resolves with undefined if the other methods can work. Otherwise it says which permission is missing, and how to grant it. */
  check(signal: AbortSignal): Promise<string | undefined>;
  /** Sees each write that has resolved before the call. */
  read(key: string, signal: AbortSignal): Promise<EngineRecord | undefined>;
  /** Compares and writes in one atomic step, and resolves with the new version. After `conflict` and `full`, nothing was written. */
  write(write: EngineRecordWrite, signal: AbortSignal): Promise<number | 'conflict' | 'full'>;
  /** A listing begins without a cursor, and has each key that exists from its start to its end. */
  list(cursor: string | undefined, signal: AbortSignal): Promise<EngineRecordKeys>;
  /** Estimates the bytes of all records, with what the engine needs to keep them. Its cost must not grow with their number. */
  measure(signal: AbortSignal): Promise<number>;
  /** For an engine that does not delete expired records by itself. Deletes some, and resolves with true if more may be left. */
  sweep?(signal: AbortSignal): Promise<boolean>;
}
