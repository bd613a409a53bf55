/** Opens SQLite files, whose statements have typed rows. */
import { closeSync, openSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { hasCode } from './failures.js';

type Value = number | string | Uint8Array;

export interface Statement<Row = never> {
  run(...values: Value[]): unknown;
  get(...values: Value[]): Row | undefined;
  iterate(...values: Value[]): Iterable<Row>;
}

export interface Database {
  exec(sql: string): unknown;
  prepare<Row = never>(sql: string): Statement<Row>;
  function(name: string, call: (first: number, second: number) => number): unknown;
  close(): unknown;
}

/** Creates a missing file for its owner only. SQLite gives its log the same mode. */
export function openDatabase(path: string): Database {
  try {
    // Closing a file that exists would release the locks that this process has on it.
    closeSync(openSync(path, 'wx', 0o600));
  } catch (error) {
    if (!hasCode(error, 'EEXIST')) throw error;
  }
  return new DatabaseSync(path, { timeout: 0 }) as Database;
}
