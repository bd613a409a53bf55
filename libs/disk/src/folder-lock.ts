/**
 * Gives each process a numbered subdirectory of its own (R6). The lock is an open transaction of SQLite on an empty file, which the
 * system ends with the process.
 */
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  statSync,
  utimesSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { hasCode } from './failures.js';
import { openDatabase } from './sqlite.js';

const LOCK = 'lock';
const FOLDERS_MAX = 1_024;
/** How often a process notes that it still uses its subdirectory, in milliseconds. */
const IN_USE_MS = 1_000;

export interface FolderLock {
  readonly path: string;
  release(): void;
}

/** Takes the free subdirectory that was used last: after a deploy with an additional process, an outdated one is left over. */
export function lockFolder(directory: string): FolderLock {
  makeFolder(directory);
  const existing = readdirSync(directory)
    .filter((name) => /^\d+$/.test(name))
    .map((name) => ({ name, usedAt: lastUse(join(directory, name)) }))
    .sort((a, b) => b.usedAt - a.usedAt)
    .map(({ name }) => name);
  for (const name of new Set([...existing, ...Array.from({ length: FOLDERS_MAX }, (_, at) => String(at))])) {
    const lock = tryLock(join(directory, name));
    if (lock !== undefined) return lock;
  }
  throw new Error(`${FOLDERS_MAX} subdirectories are locked; use a local file system`);
}

/** Makes the names in a folder durable. Windows cannot sync a folder. */
export function syncFolder(path: string): void {
  if (process.platform === 'win32') return;
  const folder = openSync(path, 'r');
  try {
    fsyncSync(folder);
  } finally {
    closeSync(folder);
  }
}

/** The recursive `mkdir` of Node reports a read-only file system as a missing path. */
export function makeFolder(path: string): void {
  if (existsSync(path) || dirname(path) === path) return;
  makeFolder(dirname(path));
  try {
    mkdirSync(path, 0o700);
  } catch (error) {
    if (!hasCode(error, 'EEXIST')) throw error;
  }
  syncFolder(dirname(path));
}

function lastUse(path: string): number {
  const names = readdirSync(path);
  // A start that failed may have left only the lock.
  if (names.length <= 1) return 0;
  const times = names.map((name) => statSync(join(path, name), { throwIfNoEntry: false })?.mtimeMs ?? 0);
  return Math.max(0, ...times);
}

function tryLock(path: string): FolderLock | undefined {
  makeFolder(path);
  const file = join(path, LOCK);
  const database = openDatabase(file);
  try {
    // SQLite would open the file for reading, and take no lock.
    for (const needed of [path, file]) accessSync(needed, constants.W_OK);
    // Of two processes that ask for an exclusive lock at once, both can fail. This one has exactly one winner.
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN IMMEDIATE');
  } catch (error) {
    database.close();
    if (hasCode(error, 'BUSY')) return undefined;
    throw error;
  }
  const noteUse = (): void => {
    try {
      utimesSync(file, new Date(), new Date());
    } catch {
      // The next commit fails too, and is reported.
    }
  };
  const timer = setInterval(noteUse, IN_USE_MS).unref();
  return {
    path,
    release: () => {
      clearInterval(timer);
      noteUse();
      database.close();
    },
  };
}
