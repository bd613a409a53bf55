/** A disk in memory, for tests and the simulator. It outlives the nodes that use it, one after the other. */
import type { Disk, DiskBatch, DiskDone, DiskLoad, DiskTable } from '../../backend/disk.js';
import type { Runtime } from '../../support/runtime.js';

export type MemoryFile = Record<DiskTable, Map<string, Uint8Array>>;

export class MemoryDisk implements Disk {
  readonly location = 'memory';
  /** What is synced. */
  file = copyOf();
  /** While set, each write fails with it. */
  failure: Error | undefined;
  isDamaged = false;
  /** Set it to false to delete the files that were moved aside. */
  hasDamagedFiles = false;
  private next: MemoryFile | undefined;
  private calls: (() => void)[] = [];

  /** `delayMs` gives the duration of each call. */
  constructor(
    public runtime: Pick<Runtime, 'after'>,
    public delayMs: () => number = () => 1,
  ) {}

  get bytes(): number {
    let sum = 0;
    for (const table of Object.values(this.file))
      for (const [key, bytes] of table) sum += key.length + bytes.length;
    return sum;
  }

  /** A copy of what is synced. Assign it to `file` to set a disk back. */
  copy(): MemoryFile {
    return copyOf(this.file);
  }

  /** A power failure: calls that have not ended have no effect. */
  crash(): void {
    this.calls = [];
    this.next = undefined;
  }

  load(done: (result: DiskLoad) => void): void {
    this.later(() => {
      this.next = undefined;
      if (this.isDamaged) done({ type: 'damaged', reason: 'a checksum is wrong' });
      else done({ type: 'loaded', rows: this.copy() });
    });
  }

  moveAside(done: DiskDone): void {
    this.write(done, () => {
      this.file = copyOf();
      this.isDamaged = false;
      this.hasDamagedFiles = true;
    });
  }

  commit(batches: readonly DiskBatch[], done: DiskDone): void {
    this.write(done, () => {
      for (const { table, clear, rows } of batches) {
        const stored = (this.next ?? this.file)[table];
        if (clear) stored.clear();
        for (const [key, bytes] of rows)
          if (bytes === undefined) stored.delete(key);
          else stored.set(key, new Uint8Array(bytes));
      }
    });
  }

  beginFile(done: DiskDone): void {
    this.write(done, () => (this.next = copyOf()));
  }

  completeFile(done: DiskDone): void {
    this.write(done, () => {
      this.file = this.next ?? this.file;
      this.next = undefined;
    });
  }

  close(done: DiskDone): void {
    this.later(done);
  }

  private write(done: DiskDone, act: () => unknown): void {
    this.later(() => {
      if (this.failure === undefined) act();
      done(this.failure);
    });
  }

  private later(act: () => void): void {
    const { calls } = this;
    calls.push(act);
    this.runtime.after(this.delayMs(), () => {
      if (calls === this.calls) calls.shift()?.();
    });
  }
}

function copyOf(file?: MemoryFile): MemoryFile {
  return {
    store: new Map(file?.store),
    registers: new Map(file?.registers),
    voters: new Map(file?.voters),
    clock: new Map(file?.clock),
  };
}
