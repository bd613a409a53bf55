/** This package imports only types of the core, so that neither its thread nor a bundled application loads Nest for it. */
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { DiskProvider } from '@nest-cluster/core';
import { ThreadDisk } from './thread-disk.js';

/** Options of `disk()`. */
export interface DiskOptions {
  /** A directory on a local file system; created if it is missing. Each process takes a numbered subdirectory. */
  readonly directory: string;
}

/** Keeps the data of a node in a directory, so that it survives a stop of all nodes. Pass it as `store.disk`. */
export function disk(options: DiskOptions): DiskProvider {
  const directory: unknown = options?.directory;
  if (typeof directory !== 'string' || directory.trim() === '')
    throw new TypeError("disk() needs the path of a directory, as in disk({ directory: '/data' })");
  return {
    directory,
    openDisk: ({ cluster, nodes, threadEnv, isTemporary }) =>
      new ThreadDisk(
        { directory: isTemporary ? substituteFor(directory) : resolve(directory), cluster, nodes },
        threadEnv,
      ),
  };
}

let temporary: string | undefined;

/** The same directory gets the same substitute, so a test can restart its application. */
function substituteFor(directory: string): string {
  if (temporary === undefined) {
    const folder = (temporary = mkdtempSync(join(tmpdir(), 'nest-cluster-disk-')));
    process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  }
  return join(temporary, createHash('sha256').update(resolve(directory)).digest('hex').slice(0, 16));
}
