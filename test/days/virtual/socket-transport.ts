/** Links that behave like TCP: they take time, lose nothing while they are open, and each end learns of a close by itself. */
import type { Transport, TransportListener } from '@nest-cluster/core/internal';
import type { Address, Incarnation, NodeInfo } from '@nest-cluster/protocol';
import type { Clock } from './clock.js';
import type { EventLoop } from './event-loop.js';

const DIAL_TIMEOUT_MS = 2_000;

export interface Network {
  readonly clock: Clock;
  readonly listening: Map<string, SocketTransport>;
  readonly drawLatency: () => number;
}

export interface Machine {
  readonly loop: EventLoop;
  readonly host: number;
  cutUntil: number;
  /** The end of the cut to each other host. */
  readonly cutLinks: Map<number, number>;
}

function findEndOfCut(near: Machine, far = near): number {
  return Math.max(
    near.cutUntil,
    far.cutUntil,
    near.cutLinks.get(far.host) ?? 0,
    far.cutLinks.get(near.host) ?? 0,
  );
}

/** One end of a link. */
interface Socket {
  readonly far: SocketTransport;
  /** Both ends share it. */
  readonly link: { isAborted: boolean };
  lastArrival: number;
}

export class SocketTransport implements Transport {
  private readonly sockets = new Map<Incarnation, Socket>();
  private readonly dialling = new Set<string>();
  private started: { readonly self: NodeInfo; readonly listener: TransportListener } | undefined;

  constructor(
    private readonly network: Network,
    private readonly machine: Machine,
    private readonly host: string,
    private readonly port: number,
  ) {}

  async listen(): Promise<{ readonly port: number }> {
    this.network.listening.set(`${this.host}:${this.port}`, this);
    return { port: this.port };
  }

  start(self: NodeInfo, listener: TransportListener): void {
    for (const peer of this.sockets.keys()) this.hangUp(peer);
    this.started = { self, listener };
  }

  updateSelf(self: NodeInfo): void {
    this.started &&= { ...this.started, self };
  }

  dial(address: Address): void {
    if (this.dialling.has(address)) return;
    this.dialling.add(address);
    this.machine.loop.runtime.after(2 * this.network.drawLatency(), () => {
      if (this.reaches(address)) this.connect(address);
      else this.machine.loop.runtime.after(DIAL_TIMEOUT_MS, () => this.connect(address));
    });
  }

  send(to: Incarnation, frame: Uint8Array): void {
    this.transmit(to, ({ far, link }, from) => link.isAborted || far.started?.listener.frame(from, frame));
  }

  closeLink(peer: Incarnation, mode?: 'flush' | 'abort'): void {
    const socket = this.sockets.get(peer);
    if (socket === undefined) return;
    socket.link.isAborted ||= mode === 'abort';
    this.machine.loop.runtime.soon(() => {
      if (this.sockets.get(peer) !== socket) return;
      this.hangUp(peer);
      this.started?.listener.closed(peer);
    });
  }

  breakLinks(): void {
    for (const peer of this.sockets.keys()) this.closeLink(peer, 'abort');
  }

  backlog(): number {
    return 0;
  }

  counters(): ReturnType<Transport['counters']> {
    return { bytesIn: 0, bytesOut: 0, links: [] };
  }

  async close(): Promise<void> {
    for (const peer of this.sockets.keys()) this.hangUp(peer);
    this.started = undefined;
  }

  private reaches(address: Address): boolean {
    const far = this.network.listening.get(address);
    if (far === this) return true;
    if (findEndOfCut(this.machine, far?.machine) > this.network.clock.now) return false;
    return far?.started === undefined || !(far.machine.loop.isBlocked || far.machine.loop.isDead);
  }

  private connect(address: Address): void {
    this.dialling.delete(address);
    const far = this.network.listening.get(address);
    const [here, there] = [this.started, far?.started];
    if (!here) return;
    if (!this.reaches(address)) return here.listener.dialFailed(address, 'unreachable');
    if (!far || !there) return here.listener.dialFailed(address, 'refused');
    if (far === this) return here.listener.dialFailed(address, 'self');
    if (this.sockets.has(there.self.incarnation)) return;
    far.drop(here.self.incarnation);
    const link = { isAborted: false };
    this.sockets.set(there.self.incarnation, { far, link, lastArrival: 0 });
    far.sockets.set(here.self.incarnation, { far: this, link, lastArrival: 0 });
    there.listener.opened(here.self);
    here.listener.opened(there.self);
  }

  private hangUp(peer: Incarnation): void {
    this.transmit(peer, ({ far }, from) => far.drop(from));
    this.sockets.delete(peer);
  }

  private drop(peer: Incarnation): void {
    if (this.sockets.delete(peer)) this.started?.listener.closed(peer);
  }

  private transmit(to: Incarnation, arrive: (socket: Socket, from: Incarnation) => void): void {
    const [socket, from] = [this.sockets.get(to), this.started?.self.incarnation];
    if (socket === undefined || from === undefined) return;
    const { clock, drawLatency } = this.network;
    const { far, link } = socket;
    const leavesAt = Math.max(clock.now, findEndOfCut(this.machine, far.machine));
    socket.lastArrival = Math.max(socket.lastArrival, leavesAt + drawLatency());
    clock.after(socket.lastArrival - clock.now, () =>
      far.machine.loop.enter(() => far.sockets.get(from)?.link === link && arrive(socket, from)),
    );
  }
}
