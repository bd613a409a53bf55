/**
 * Entry point of the control plane's worker thread, which serves links while the application is blocked (M4).
 * It identifies itself before it receives the configuration, because that holds the secrets.
 */
import { parentPort } from 'node:worker_threads';
import { invariant } from '@nest-cluster/protocol';
import { alignClock } from '../../support/clock.js';
import { LoopServer } from './loop-server.js';
import { LeaseCell } from './lease-cell.js';
import { WORKER_HELLO, type WorkerLaunch } from './worker-messages.js';

invariant(parentPort !== null, 'this file must run in a worker thread');

parentPort.once('message', ({ config, memory, port, sentAt }: WorkerLaunch) => {
  alignClock(sentAt);
  new LoopServer(config, new LeaseCell(memory), port, (error) =>
    // Throw to end the worker. The main thread then clears the lease and starts another worker.
    process.nextTick(() => {
      throw error;
    }),
  );
});
parentPort.postMessage(WORKER_HELLO);
