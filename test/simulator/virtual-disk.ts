/**
 * The disk of a simulated host, with its faults. `MemoryDisk` has the others: with `failure` it is full, and with another `file` it has
 * gone back in time or is a copy.
 */
import { DiskDriver, MemoryDisk } from '@nest-cluster/core/internal';
import type { DiskBatch, DiskDone, DiskLoad, DiskTable, Runtime } from '@nest-cluster/core/internal';
import type { Random } from '@nest-cluster/protocol';
import { pick } from './settings.js';

const SYNC_MS = 4;

export class VirtualDisk extends MemoryDisk {
  /** Longest duration of a call, in milliseconds. */
  syncMs = SYNC_MS;
  /** The next transaction is stored, and reported as failed. */
  failsNextSync = false;
  /** The disk is full from the first transaction with this row on. */
  fillsAt: string | undefined;

  constructor(private readonly random: Random) {
    super({ after: () => () => undefined }, () => random() * this.syncMs);
  }

  /** The loaded driver for a new process. What the last one had not synced is lost. */
  open(runtime: Runtime): DiskDriver {
    this.crash();
    this.runtime = runtime;
    const driver = new DiskDriver(this, runtime);
    driver.load(() => undefined);
    return driver;
  }

  /** At once, because a simulated process starts in one step. */
  override load(done: (result: DiskLoad) => void): void {
    done({ type: 'loaded', rows: this.copy() });
  }

  /** The answer takes time too, so a process may end without knowing of its last transaction. */
  override commit(batches: readonly DiskBatch[], done: DiskDone): void {
    if (this.fillsAt && batches.some(({ rows }) => rows.some(([key]) => key === this.fillsAt)))
      this.failure = new Error('no space left');
    super.commit(batches, (error) => {
      const result = this.failsNextSync ? new Error('the sync has failed') : error;
      this.failsNextSync = false;
      this.runtime.after(0, () => done(result));
    });
  }

  mend(): void {
    this.syncMs = SYNC_MS;
    this.failsNextSync = false;
    this.failure = this.fillsAt = undefined;
  }

  wipe(): void {
    for (const table of Object.values(this.file)) table.clear();
  }

  /** No checksum of the disk notices it. Returns false if the table is empty. */
  dropRow(table: DiskTable): boolean {
    return this.file[table].delete(pick([...this.file[table].keys()], this.random));
  }
}
