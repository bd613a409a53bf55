/** The disk as its node sees it. SQLite runs in a thread of its own, so that a slow sync delays neither requests nor the lease. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Worker } from 'node:worker_threads';
import type { Disk, DiskBatch, DiskDone, DiskLoad, LaterData } from '@nest-cluster/core/internal';
import type { Answer, DiskSettings, Page, Request } from './messages.js';
// oxlint-disable-next-line import/default -- what a CommonJS file exports is its default export
import ownFolder from './own-folder.cjs';
import { pack, TABLES, unpack, unpackByBucket, type BucketOf } from './packed-rows.js';

const WORKER = 'nest-cluster-disk-worker.js';
/** Time after which the thread is given up, in milliseconds. The node has its own deadline for writes. */
const DEADLINES_MS: Partial<Record<Request['type'], number>> = {
  load: 300_000,
  moveAside: 60_000,
  close: 5_000,
};

/** The thread keeps no objects, and frees its buffers sooner with a small heap. */
const LIMITS = { maxYoungGenerationSizeMb: 4 };

type Settle = (failure: Answer['failure'], later?: LaterData) => void;

export class ThreadDisk implements Disk {
  location: string;
  bytes = 0;
  hasDamagedFiles = false;
  private readonly worker: Worker;
  private readonly calls: Settle[] = [];
  private readonly pages: Page[] = [];
  private ended: Answer['failure'];

  constructor(settings: DiskSettings, env: NodeJS.ProcessEnv) {
    this.location = settings.directory;
    this.worker = new Worker(workerFile(), {
      name: 'cluster disk',
      workerData: settings,
      // The thread needs none of the application's flags, such as those that preload modules.
      execArgv: [],
      env,
      resourceLimits: LIMITS,
    })
      .on('message', (message: Answer | Page) => this.receive(message))
      .on('error', (error: Error) => this.end(`its thread failed: ${error.message}; restart the process`))
      .on('exit', () => this.end('its thread has ended; restart the process'));
  }

  load(done: (result: DiskLoad) => void, bucketOf: BucketOf = () => 0): void {
    this.call({ type: 'load' }, (failure) => done(loadOf(this.pages.splice(0), failure, bucketOf)));
  }

  moveAside(done: DiskDone): void {
    this.call({ type: 'moveAside' }, withError(done));
  }

  commit(batches: readonly DiskBatch[], done: DiskDone): void {
    const changes = pack(batches);
    this.call({ type: 'commit', changes }, withError(done), [changes.buffer]);
  }

  beginFile(done: DiskDone): void {
    this.call({ type: 'beginFile' }, withError(done));
  }

  completeFile(done: DiskDone): void {
    this.call({ type: 'completeFile' }, withError(done));
  }

  checkFiles(done: DiskDone): void {
    this.call({ type: 'checkFiles' }, withError(done));
  }

  laterData(done: (later: LaterData) => void): void {
    // What cannot be read may be data.
    this.call({ type: 'laterData' }, (_, later = 'held') => done(later));
  }

  announceReady(isReady: boolean): void {
    this.call({ type: isReady ? 'beginUse' : 'endUse' }, () => undefined);
  }

  announceClose(): void {
    this.call({ type: 'announceClose' }, () => undefined);
  }

  close(done: DiskDone): void {
    this.call({ type: 'close' }, withError(done));
  }

  private call(request: Request, settle: Settle, moved: ArrayBuffer[] = []): void {
    if (this.ended !== undefined) return void setImmediate(settle, this.ended);
    const ms = DEADLINES_MS[request.type];
    const timer = ms && setTimeout(() => this.end(`it has not answered for ${ms / 1000} s`), ms);
    this.calls.push((failure, later) => {
      clearTimeout(timer);
      settle(failure, later);
    });
    this.worker.postMessage(request, moved);
  }

  private receive(message: Answer | Page): void {
    if (message.type === 'page') return void this.pages.push(message);
    this.location = message.location;
    this.bytes = message.bytes;
    this.hasDamagedFiles = message.hasDamagedFiles;
    this.calls.shift()?.(message.failure, message.later);
  }

  private end(message: string): void {
    this.ended ??= { message, isDamage: false };
    void this.worker.terminate();
    for (const settle of this.calls.splice(0)) settle(this.ended);
  }
}

function loadOf(pages: readonly Page[], failure: Answer['failure'], bucketOf: BucketOf): DiskLoad {
  if (failure?.isDamage) return { type: 'damaged', reason: failure.message };
  if (failure) return { type: 'refused', error: new Error(failure.message) };
  const pagesOf = (table: number): Uint8Array[] =>
    pages.filter((page) => page.table === table).map(({ rows }) => rows);
  return {
    type: 'loaded',
    rows: {
      store: unpackByBucket(pagesOf(TABLES.store), bucketOf),
      registers: unpack(pagesOf(TABLES.registers)),
      voters: unpack(pagesOf(TABLES.voters)),
      clock: unpack(pagesOf(TABLES.clock)),
    },
  };
}

function withError(done: DiskDone): Settle {
  return (failure) => done(failure && new Error(failure.message));
}

/** Beside this file; in the last build if a tool runs the sources; or beside a bundle. */
function workerFile(): string {
  const own = ownFolder === undefined ? [] : [ownFolder, join(ownFolder, '../dist')];
  const file = [...own, ...process.argv.slice(1, 2).map(dirname)]
    .map((folder) => join(folder, WORKER))
    .find(existsSync);
  if (file !== undefined) return file;
  throw new Error(
    `the file of its thread is missing, probably because the application is bundled; put @nest-cluster/disk/worker (as ${WORKER}) beside the bundle`,
  );
}
