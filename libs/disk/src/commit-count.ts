/**
 * The number of synced commits, in a small file beside the database. SQLite takes a damaged log for one that a crash has cut, and
 * returns an earlier state without an error. This number reveals that. It is never synced, so it may be too low, but not too high.
 */
import { closeSync, constants, openSync, readSync, writeSync } from 'node:fs';
import { crc32 } from 'node:zlib';

export class CommitCount {
  private readonly file: number;
  private readonly bytes = Buffer.alloc(12);

  constructor(readonly path: string) {
    this.file = openSync(path, constants.O_RDWR | constants.O_CREAT, 0o600);
  }

  /** 0 if it is not known. */
  read(): number {
    const { bytes } = this;
    readSync(this.file, bytes, 0, bytes.length, 0);
    return bytes.readUInt32LE(8) === crc32(bytes.subarray(0, 8)) ? bytes.readDoubleLE(0) : 0;
  }

  write(count: number): void {
    const { bytes } = this;
    bytes.writeDoubleLE(count, 0);
    bytes.writeUInt32LE(crc32(bytes.subarray(0, 8)), 8);
    writeSync(this.file, bytes, 0, bytes.length, 0);
  }

  close(): void {
    closeSync(this.file);
  }
}
