/**
 * The last time at which a ready node had a subdirectory, in a small file there. Other processes can read it while the database is
 * locked, and it survives a copy that drops the times of files.
 */
import { closeSync, constants, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode } from './failures.js';

const USED = 'used';

/** Wall time in milliseconds; 0 if no ready node has had it. */
export function lastUse(path: string): number {
  try {
    // A full disk may have taken only the name.
    return Number(readFileSync(join(path, USED), 'latin1')) || 1;
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return 0;
    throw error;
  }
}

/** Writes in place, so that a reader never finds the file empty. */
export function noteUse(path: string, time: number, flush: boolean): void {
  const file = openSync(join(path, USED), constants.O_WRONLY | constants.O_CREAT, 0o600);
  try {
    writeFileSync(file, String(time).padStart(16), { flush });
  } finally {
    closeSync(file);
  }
}

export function forgetUse(path: string): void {
  rmSync(join(path, USED), { force: true });
}
