/** This package imports only types of the core, so that neither its thread nor a bundled application loads Nest for it. */
import { resolve } from 'node:path';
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
    openDisk: ({ cluster, nodes, threadEnv }) =>
      new ThreadDisk({ directory: resolve(directory), cluster, nodes }, threadEnv),
  };
}
