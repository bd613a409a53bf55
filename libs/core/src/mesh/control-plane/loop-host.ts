/** Starts a control loop at the other end of a message port, on the main thread or in a worker thread. */
import { runtimeOf } from '../../support/runtime.js';
import type { Command, LoopReport } from './loop-messages.js';
import { localChannel, type LoopPort } from './loop-port.js';
import type { ControlPlaneConfig } from './config.js';
import { LoopServer } from './loop-server.js';
import type { LeaseCell } from './lease-cell.js';

export interface LoopLaunch {
  readonly config: ControlPlaneConfig;
  readonly cell: LeaseCell;
}

export interface LoopHost {
  /** The main thread's end. Commands wait in it until the control loop runs. */
  readonly port: LoopPort<Command, LoopReport>;
  /** Resolves when the control loop has released everything. */
  end(): Promise<void>;
}

/** `died` reports that the control loop died. It is called at most once, and not after `end`. */
export type OpenLoopHost = (launch: LoopLaunch, died: (cause: Error) => void) => LoopHost;

export const openInlineHost: OpenLoopHost = ({ config, cell }, died) => {
  const [port, far] = localChannel<Command, LoopReport>(runtimeOf(config));
  const server = new LoopServer(config, cell, far, died);
  return { port, end: () => server.close() };
};
