/**
 * Links of one process in the virtual network, for one run. Its kernel receives data, which the thread
 * handles when it is not paused.
 */
import type { DialFailure, TransportCounters } from '@nest-cluster/core';
import type { CloseMode, Transport, TransportListener } from '@nest-cluster/core/internal';
import type { Address, Incarnation, NodeInfo } from '@nest-cluster/protocol';
import type { Host } from './host.js';
import type { Endpoint } from './endpoint.js';
import type { Network } from './network.js';
import type { Thread } from './thread.js';

export class VirtualTransport implements Transport, Endpoint {
  framesSent = 0;
  ended = false;
  private listener: TransportListener | undefined;
  /** Congested peers. Data for them is queued. */
  private readonly congested = new Set<Incarnation>();
  /** The links that the thread knows of. Like a real transport, this one sends on no other, whose version the sender could not know. */
  private readonly reported = new Set<Incarnation>();

  constructor(
    readonly info: NodeInfo,
    readonly address: Address,
    readonly host: Host,
    private readonly network: Network,
    private readonly thread: Thread,
  ) {}

  get halted(): boolean {
    return this.thread.halted;
  }

  listen(): Promise<{ readonly port: number }> {
    return Promise.resolve({ port: Number(this.address.split(':').at(-1)) });
  }

  start(_self: NodeInfo, listener: TransportListener): void {
    this.listener = listener;
    this.network.listen(this);
  }

  dial(address: Address): void {
    this.network.dial(this, address);
  }

  send(to: Incarnation, frame: Uint8Array): void {
    this.framesSent++;
    if (this.reported.has(to)) this.network.send(this, to, frame);
  }

  closeLink(incarnation: Incarnation, mode: CloseMode = 'flush'): void {
    this.network.closeLink(this, incarnation, mode);
  }

  markSuspect(incarnation: Incarnation): void {
    this.network.markSuspect(this, incarnation);
  }

  backlog(incarnation: Incarnation): number {
    return this.congested.has(incarnation) ? Infinity : 0;
  }

  counters(): TransportCounters {
    return { bytesIn: 0, bytesOut: 0, links: [] };
  }

  close(): Promise<void> {
    this.end();
    return Promise.resolve();
  }

  /** The process has ended. */
  end(): void {
    this.ended = true;
    this.network.end(this);
  }

  /** Congests the link to this peer. */
  congest(incarnation: Incarnation): void {
    if (this.network.isOpen(this, incarnation)) this.congested.add(incarnation);
  }

  /** Drains the link to this peer. */
  drain(incarnation: Incarnation): void {
    if (this.congested.delete(incarnation)) this.thread.deliver(() => this.listener?.drained?.(incarnation));
  }

  drainAll(): void {
    for (const incarnation of this.congested) this.drain(incarnation);
  }

  opened(peer: NodeInfo): void {
    this.congested.delete(peer.incarnation);
    this.thread.deliver(() => {
      this.reported.add(peer.incarnation);
      this.listener?.opened(peer);
    });
  }

  closed(incarnation: Incarnation): void {
    this.congested.delete(incarnation);
    this.thread.deliver(() => {
      this.reported.delete(incarnation);
      this.listener?.closed(incarnation);
    });
  }

  dialFailed(address: Address, failure: DialFailure): void {
    this.thread.deliver(() => this.listener?.dialFailed(address, failure));
  }

  frame(from: Incarnation, bytes: Uint8Array): void {
    this.thread.deliver(() => this.listener?.frame(from, bytes));
  }
}
