/** What the drivers of one incarnation see of the disk. No callback is called from within a call of the driver. */
import type { DiskBatch, DiskRow, DiskTable } from './disk.js';

export interface DiskHandle {
  /** See `Disk.hasDamagedFiles`. */
  readonly hasDamagedFiles?: boolean;
  /** The verified rows of a table, in any order, once for each incarnation. Copy the bytes that you keep. */
  takeRows(table: DiskTable): Iterable<DiskRow>;
  /** The rows of a small table, which stay for `takeRows`. */
  peekRows(table: DiskTable): readonly DiskRow[];
  /** Call it in the turn in which the incarnation starts. A new file has only the rows of attached users. */
  attach(user: DiskUser): DiskWriter;
}

export interface DiskWriter {
  /**
   * Stores the batches atomically, and ends with `persisted` or `failed`. At most one may be outstanding. After `rewrite`,
   * `isWhole` says that the commits since then add up to the whole state. Ignored between `failed` and `rewrite`.
   */
  commit(batches: readonly DiskBatch[], isWhole?: boolean): void;
}

export interface DiskUser {
  /** The outstanding commit is synced. Between `rewrite` and `recovered`, it only asks for the next: nothing is durable yet. */
  persisted(): void;
  /** The outstanding commit may be stored or not, and gets no answer. May also follow `rewrite`. */
  failed(): void;
  /** A new, empty file has begun. Commit the whole state in bounded parts, and then changes as usual. */
  rewrite(): void;
  /** The new file has replaced the old one. Each commit that was answered with `persisted` is durable. */
  recovered(): void;
}
