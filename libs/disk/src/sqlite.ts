/** The part of SQLite that `node:sqlite` and `better-sqlite3` offer in the same way. */
import { closeSync, openSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { hasCode, messageOf } from './failures.js';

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

type Driver = new (path: string, options: { timeout: number }) => Database;

let driver: Driver | undefined;

/** Creates a missing file for its owner only. SQLite gives its log the same mode. */
export function openDatabase(path: string): Database {
  driver ??= findDriver();
  try {
    // Closing a file that exists would release the locks that this process has on it.
    closeSync(openSync(path, 'wx', 0o600));
  } catch (error) {
    if (!hasCode(error, 'EEXIST')) throw error;
  }
  return new driver(path, { timeout: 0 });
}

function findDriver(): Driver {
  const builtIn = process.getBuiltinModule('node:sqlite') as { DatabaseSync: Driver } | undefined;
  if (builtIn !== undefined) return builtIn.DatabaseSync;
  let cause: unknown;
  // In a thread, the second argument is the file of that thread.
  for (const from of [...process.argv.slice(1, 2), join(process.cwd(), 'package.json')]) {
    try {
      const found = createRequire(from)('better-sqlite3') as Driver;
      // This loads its binary.
      new found(':memory:', { timeout: 0 }).close();
      return found;
    } catch (error) {
      cause ??= error;
    }
  }
  throw new Error(
    `Node ${process.versions.node} has no SQLite; use Node 22.13 or newer, or run npm install better-sqlite3@12 ` +
      `and allow its install script (${messageOf(cause).split('\n', 1)[0]})`,
  );
}
