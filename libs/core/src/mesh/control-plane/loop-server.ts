/** Serves a control loop at a message port: commands in, reports out. Runs on the main thread or in a worker thread. */
import { ClusterError } from '@nest-cluster/protocol';
import { messageOf } from '../../support/unknown-value.js';
import type { Transport } from '../../backend/transport.js';
import { createTcpTransport } from '../links/tcp-transport.js';
import type { LoopPort } from './loop-port.js';
import type { ControlPlaneConfig } from './config.js';
import { ControlLoop } from './control-loop.js';
import type { Command, ListenResult, LoopReport, LoopRequest } from './loop-messages.js';
import { LagWatch } from './lag-watch.js';
import type { LeaseCell } from './lease-cell.js';

export class LoopServer {
  private readonly transport: Transport;
  private loop: ControlLoop | undefined;

  constructor(
    private readonly config: ControlPlaneConfig,
    private readonly cell: LeaseCell,
    private readonly port: LoopPort<LoopReport, Command>,
    /** The control loop has failed and stopped. */
    private readonly failed: (error: Error) => void,
  ) {
    this.transport = createTransport(config);
    port.on('message', (command: Command) => this.receive(command));
  }

  close(): Promise<void> {
    return this.loop ? this.loop.close() : this.transport.close();
  }

  private receive(command: Command): void {
    switch (command.type) {
      case 'request':
        return void this.respond(command);
      case 'start':
        this.loop?.start();
        return;
      case 'will':
        this.loop?.releaseAtExit();
        // The links write at the end of this turn.
        return void setImmediate(() => {
          Atomics.store(command.sent, 0, 1);
          Atomics.notify(command.sent, 0);
        });
      case 'move':
        return this.loop?.move(command.host);
      case 'contacts':
      case 'keepList':
      case 'disks':
      case 'useList':
      case 'recover':
      case 'stepDown':
      case 'standBack':
      case 'eagerness':
      case 'expectHandover':
      case 'workEnded':
        return this.loop?.input(command);
      case 'acknowledged':
        return this.loop?.acknowledged();
    }
  }

  private async respond(request: LoopRequest): Promise<void> {
    const { id } = request;
    try {
      this.post({ type: 'reply', id, result: await this.perform(request) });
    } catch (cause) {
      const code = cause instanceof ClusterError ? cause.code : undefined;
      this.post({ type: 'refusal', id, code, message: messageOf(cause) });
    }
  }

  private perform(request: LoopRequest): unknown {
    if (request.kind === 'listen') return this.listen();
    if (request.kind === 'close') return this.close();
    if (!this.loop) throw new ClusterError('CLUSTER_NOT_STARTED', 'the control plane is not listening yet');
    switch (request.kind) {
      case 'counters':
        return this.loop.counters();
      case 'leave':
        return this.loop.leave();
      case 'rejoin':
        return this.loop.rejoin(request.argument);
    }
  }

  private async listen(): Promise<ListenResult> {
    const { port } = await this.transport.listen();
    const lag = new LagWatch(this.config.thread === 'worker' ? this.cell : undefined);
    this.loop = new ControlLoop(
      { ...this.config, port },
      this.transport,
      this.cell,
      lag,
      this.port,
      this.failed,
    );
    return { view: this.loop.view, port };
  }

  private post(report: LoopReport): void {
    this.port.postMessage(report);
  }
}

function createTransport(config: ControlPlaneConfig): Transport {
  const { transport, name, cluster, features = [], host, port, security } = config;
  if (typeof transport === 'function') return transport({ name, host, port });
  return transport ?? createTcpTransport({ cluster, features, host, port, security });
}
