/**
 * Sockets for gossip: one receives from the group on every interface, and one per interface sends. The nodes
 * of a host share the port, so everything is sent to the group. A unicast datagram to the shared port would
 * reach only the node that bound it last.
 *
 * Each `refresh` reads the interfaces again. An interface that cannot be used (no such device, no route) is
 * skipped and retried next time. `refresh` rejects only if none is left.
 */
import { createSocket } from 'node:dgram';
import type { Socket } from 'node:dgram';
import { once } from 'node:events';
import { codeOf } from '../../support/unknown-value.js';
import type { GossipInterface } from './interfaces.js';
import { isOnIpv6Alone, presentInterfaces } from './interfaces.js';
import type { GossipSettings } from './settings.js';

export class GossipSockets {
  private receiver: Socket | undefined;
  private readonly senders = new Map<string, { readonly on: GossipInterface; readonly socket: Socket }>();
  /** The names of the interfaces on which a socket has joined. All addresses of an interface share one membership. */
  private readonly joined = new WeakMap<Socket, Set<string>>();
  private refreshing: Promise<string | undefined> | undefined;
  private closed = false;

  constructor(
    private readonly settings: GossipSettings,
    private readonly loopbackOnly: boolean,
    private readonly receive: (datagram: Buffer, source: string) => void,
  ) {}

  /** Opens missing sockets, closes those of removed interfaces, and returns the problems of the others. */
  refresh(): Promise<string | undefined> {
    this.refreshing ??= this.reopen().finally(() => (this.refreshing = undefined));
    return this.refreshing;
  }

  private async reopen(): Promise<string | undefined> {
    const wanted = this.settings.interfaces;
    const present = presentInterfaces(wanted, this.loopbackOnly);
    const gone = [...this.senders.keys()].filter((address) => !present.some((on) => on.address === address));
    for (const address of gone) this.drop(address);

    this.receiver ??= await this.openReceiver();
    const isThere = (one: string): boolean => present.some((on) => on.name === one || on.address === one);
    const failures = wanted.filter((one) => !isThere(one)).map((one) => `${one}: not there`);
    if (!this.loopbackOnly && isOnIpv6Alone())
      failures.push('the network only supports IPv6, which gossip cannot use; use staticHosts() or dns()');
    for (const on of present) {
      try {
        if (!this.senders.has(on.address)) await this.openSender(on);
        this.join(on);
      } catch (error) {
        failures.push(`${on.name} ${on.address}: ${String(error)}`);
        this.drop(on.address);
      }
    }
    const problem = failures.join('; ');
    if (this.senders.size > 0 || this.closed) return problem || undefined;
    const only = this.loopbackOnly ? ' (only loopback without a secret)' : '';
    throw new Error(`gossip can use no network interface${only}: ${problem || 'there is none'}`);
  }

  /**
   * Sends one datagram per interface. Each is created separately, because a copy would look like a replay.
   */
  send(make: () => Buffer): void {
    const { port, multicastAddress, broadcastOnly } = this.settings;
    for (const { on, socket } of this.senders.values()) {
      socket.send(make(), port, broadcastOnly ? on.broadcast : multicastAddress, (error) => {
        // The interface is unreachable or gone. The next refresh reopens the socket if possible.
        if (error && this.forget(on.address, socket)) socket.close();
      });
    }
  }

  close(): void {
    this.closed = true;
    for (const address of this.senders.keys()) this.drop(address);
    this.receiver?.close();
    this.receiver = undefined;
  }

  private async openReceiver(): Promise<Socket | undefined> {
    const { port, multicastAddress, broadcastOnly } = this.settings;
    // A socket that is bound to the group receives only group traffic. Windows does not support this, and
    // broadcasts have no group.
    const address = broadcastOnly || process.platform === 'win32' ? '0.0.0.0' : multicastAddress;
    const socket = await this.open(port, address);
    socket?.once('close', () => {
      if (this.receiver === socket) this.receiver = undefined;
    });
    socket?.on('message', (datagram, { address: source }) => {
      if (!this.loopbackOnly || source.startsWith('127.')) this.receive(datagram, source);
    });
    return socket;
  }

  /** Joins on every refresh, because an interface that was gone for a while silently loses its membership. */
  private join(on: GossipInterface): void {
    if (this.settings.broadcastOnly || this.joinBy(this.receiver, on)) return;
    // On Linux, a socket can join on 20 interfaces. The receiver also gets what other sockets have joined.
    this.joinBy(this.senders.get(on.address)?.socket, on);
  }

  /** False if the socket has joined on as many interfaces as the system allows. */
  private joinBy(socket: Socket | undefined, { name, address }: GossipInterface): boolean {
    if (socket === undefined) return true;
    const joined = this.joined.get(socket) ?? new Set<string>();
    try {
      socket.addMembership(this.settings.multicastAddress, address);
      this.joined.set(socket, joined.add(name));
    } catch (error) {
      const code = codeOf(error);
      if (code === 'ENOBUFS') return false;
      // Linux and macOS have a code for a second join. Windows answers as it does for an address that cannot join.
      const isMember = code === 'EADDRINUSE' || (code === 'EADDRNOTAVAIL' && joined.has(name));
      if (!isMember) throw error;
    }
    return true;
  }

  private async openSender(on: GossipInterface): Promise<void> {
    const socket = await this.open(0, on.address);
    if (!socket) return;
    this.senders.set(on.address, { on, socket });
    socket.once('close', () => this.forget(on.address, socket));
    if (this.settings.broadcastOnly) return socket.setBroadcast(true);
    socket.setMulticastInterface(on.address);
    socket.setMulticastTTL(this.settings.ttl);
    socket.setMulticastLoopback(true);
  }

  /** Undefined if they were closed meanwhile. A socket that fails later closes itself. */
  private async open(port: number, address: string): Promise<Socket | undefined> {
    const socket = createSocket({ type: 'udp4', reuseAddr: true });
    try {
      socket.bind({ port, address, exclusive: true });
      await once(socket, 'listening');
    } catch (error) {
      socket.close();
      throw error;
    }
    socket.on('error', () => socket.close());
    if (!this.closed) return socket;
    socket.close();
    return undefined;
  }

  private drop(address: string): void {
    const sender = this.senders.get(address);
    this.senders.delete(address);
    sender?.socket.close();
  }

  private forget(address: string, socket: Socket): boolean {
    return this.senders.get(address)?.socket === socket && this.senders.delete(address);
  }
}
