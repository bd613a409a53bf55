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
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { hasCode } from './failures.js';
import { openDatabase } from './sqlite.js';

const LOCK = 'lock';
/** Exists while the owner of a subdirectory shuts down. */
const CLOSING = 'closing';
const WAIT_MS = 60_000;
const RETRY_MS = 100;
/** How often a process notes that it still uses its subdirectory, in milliseconds. */
const IN_USE_MS = 1_000;

export interface FolderLock {
  readonly path: string;
  announceClose(): void;
  release(): void;
}

/**
 * Takes the free subdirectory that was used last. A process that replaces another one waits for its subdirectory: with an empty
 * one, it could found an empty cluster as soon as the other has ended.
 */
export function lockFolder(directory: string, nodes: number): FolderLock {
  const deadline = performance.now() + WAIT_MS;
  do {
    for (const path of candidates(directory, nodes)) {
      const lock = tryLock(path);
      if (lock !== undefined) return lock;
      if (existsSync(join(path, CLOSING))) break;
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MS);
  } while (performance.now() < deadline);
  throw new Error(
    `another process still uses it after ${WAIT_MS / 1000} s; stop that one first. If more than ${nodes} must share it, set CLUSTER_SIZE to the number of nodes`,
  );
}

function candidates(directory: string, nodes: number): string[] {
  const existing = readdirSync(directory)
    .filter((name) => /^\d+$/.test(name))
    .map((name) => ({ name, usedAt: lastUse(join(directory, name)) }))
    .sort((a, b) => b.usedAt - a.usedAt)
    .map(({ name }) => name);
  const names = new Set([...existing, ...Array.from({ length: nodes }, (_, at) => String(at))]);
  return [...names].slice(0, nodes).map((name) => join(directory, name));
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
  const closing = join(path, CLOSING);
  rmSync(closing, { force: true });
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
    announceClose: () => writeFileSync(closing, '', { mode: 0o600 }),
    release: () => {
      clearInterval(timer);
      noteUse();
      database.close();
      rmSync(closing, { force: true });
    },
  };
}
