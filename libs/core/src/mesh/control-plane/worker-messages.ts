/** Messages between the main thread and the worker thread before the control loop runs. */
import type { MessagePort } from 'node:worker_threads';
import type { ControlPlaneConfig } from './config.js';

/** First message of the worker thread. A foreign file with the same name does not send it. */
export const WORKER_HELLO = { from: '@nest-cluster/core' } as const;

/** The answer to it. Starts the control loop. */
export interface WorkerLaunch {
  /** By the monotonic clock of the main thread. */
  readonly sentAt: number;
  readonly config: ControlPlaneConfig;
  /** Of the lease cell. */
  readonly memory: SharedArrayBuffer;
  readonly port: MessagePort;
}
