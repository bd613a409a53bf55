/**
 * The main thread's handle of one control loop, from start to end: the shared memory, the pending requests, and the
 * heartbeat that shows the control loop that the main thread makes progress (L8, M4). When the control loop fails, this
 * node stops leading at once.
 */
import { inBackground, onGrid, runtimeOf, type Cancel } from '../../support/runtime.js';
import type { ControlPlaneConfig } from './config.js';
import type { LoopHost, OpenLoopHost } from './loop-host.js';
import type { Command, LoopReport, LoopRequests, Update } from './loop-messages.js';
import { BEAT_MS } from './lag-watch.js';
import { LeaseCell } from './lease-cell.js';
import { LoopCalls } from './loop-calls.js';

/** Longest time for which the control loop may delay the exit of a leader, in milliseconds. */
const EXIT_MS = 200;

export interface LoopClientListener {
  updated(update: Update): void;
  /** Not called after `end`. */
  died(cause: Error): void;
}

export class LoopClient {
  readonly cell: LeaseCell;
  private readonly pending = new LoopCalls();
  private readonly port: LoopHost['port'];
  private readonly host: LoopHost;
  private readonly stopHeartbeat: Cancel | undefined;
  private readonly revokeWill: Cancel | undefined;
  private hasEnded = false;

  constructor(
    config: ControlPlaneConfig,
    openHost: OpenLoopHost,
    private readonly listener: LoopClientListener,
  ) {
    const runtime = runtimeOf(config);
    this.cell = new LeaseCell(undefined, runtime);
    this.host = openHost({ config, cell: this.cell }, (cause) => this.die(cause));
    this.port = this.host.port;
    this.port.on('message', (report) => this.receive(report));
    const beat = (): void => this.cell.heartbeat(runtime.mono());
    beat();
    if (config.thread !== 'worker') return;
    this.stopHeartbeat = onGrid(BEAT_MS, beat, inBackground(runtime));
    this.revokeWill = runtime.atExit?.(() => this.sendWill());
  }

  request<Kind extends keyof LoopRequests>(
    kind: Kind,
    argument: LoopRequests[Kind]['argument'],
  ): Promise<LoopRequests[Kind]['result']> {
    return this.pending.add(kind, argument, (request) => this.port.postMessage(request));
  }

  post(command: Command): void {
    if (!this.hasEnded) this.port.postMessage(command);
  }

  /** Resolves when the control loop has released everything. Rejects pending requests with `why`. */
  async end(why: Error): Promise<void> {
    this.finish(why);
    await this.host.end();
  }

  /** The others see the links close, so only a leader has something to say. */
  private sendWill(): void {
    if (this.cell.until() === 0) return;
    const sent = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
    this.post({ type: 'will', sent });
    Atomics.wait(sent, 0, 0, EXIT_MS);
  }

  private die(cause: Error): void {
    if (this.hasEnded) return;
    this.finish(cause);
    void this.host.end();
    this.listener.died(cause);
  }

  private finish(why: Error): void {
    this.hasEnded = true;
    this.stopHeartbeat?.();
    this.revokeWill?.();
    this.cell.clear();
    this.port.close();
    this.pending.abandon(why);
  }

  private receive(report: LoopReport): void {
    if (this.hasEnded) return;
    switch (report.type) {
      case 'reply':
      case 'refusal':
        return this.pending.settle(report);
      case 'update':
        try {
          this.listener.updated(report.update);
        } finally {
          this.post({ type: 'acknowledged' });
        }
    }
  }
}
