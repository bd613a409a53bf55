/** The worker thread of a control loop. It starts without any data, and says hello when it has loaded its code. */
import { Worker } from 'node:worker_threads';
import { ClusterError } from '@nest-cluster/protocol';
import { messageOf } from '../../support/unknown-value.js';
import { onlyPnp, withoutPreloads } from './node-options.js';
// oxlint-disable-next-line import/default -- what a CommonJS file exports is its default export
import workerFile from './worker-location.cjs';
import { WORKER_HELLO } from './worker-messages.js';

const FILE = '@nest-cluster/core/worker (as nest-cluster-worker.js)';

export class ControlThread {
  readonly worker: Worker;
  /** Resolves when the thread has identified itself. */
  readonly hello: Promise<void>;
  /** Resolves when the thread has failed or ended. */
  readonly failure: Promise<Error>;

  /** Throws if Node does not start the thread. */
  constructor(readonly file: string) {
    const worker = startThread(file);
    this.worker = worker;
    this.hello = new Promise((resolve) => worker.on('message', (message) => isHello(message) && resolve()));
    this.failure = new Promise((resolve) => {
      worker.on('error', (cause: Error) => resolve(inThread(cause)));
      worker.on('messageerror', resolve);
      worker.on('exit', (code) =>
        resolve(new Error(`the cluster's worker thread ended with exit code ${code}`)),
      );
    });
  }
}

/** Throws if the file is missing. */
export function threadFile(): string {
  const file = workerFile();
  if (file === undefined)
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      `the file of the cluster's worker thread is missing, probably because the application is bundled; put ${FILE} beside the bundle, or set thread: 'main'`,
    );
  return file;
}

function startThread(file: string): Worker {
  const { NODE_OPTIONS: given = '', ...rest } = process.env;
  const start = (nodeOptions: string): Worker =>
    new Worker(file, { name: 'cluster', execArgv: [], env: { ...rest, NODE_OPTIONS: nodeOptions } });
  try {
    return start(withoutPreloads(given));
  } catch {
    // Node rejects some process options for a thread.
    return startOrExplain(() => start(onlyPnp(given)));
  }
}

/** Node's permission model, for example, allows worker threads only with `--allow-worker`. */
function startOrExplain(start: () => Worker): Worker {
  try {
    return start();
  } catch (cause) {
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      `Node does not start the cluster's worker thread: ${messageOf(cause)}; allow it, or set thread: 'main'`,
      { cause },
    );
  }
}

function isHello(message: unknown): boolean {
  return (
    typeof message === 'object' && message !== null && 'from' in message && message.from === WORKER_HELLO.from
  );
}

/** The stack does not show that the error occurred in the worker thread. */
function inThread(cause: Error): Error {
  return new Error(`the cluster's worker thread failed: ${cause.message}`, { cause });
}
