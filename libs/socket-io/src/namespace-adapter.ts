/** The sockets of one namespace on all nodes. The methods of the base class only act on those of this node. */
import { AsyncResource } from 'node:async_hooks';
import { ClusterError } from '@nest-cluster/core';
import type { Namespace, Socket } from 'socket.io';
import { Adapter, type BroadcastOptions, type Session } from 'socket.io-adapter';
import {
  nameOf,
  type LeftSession,
  type Order,
  type Packet,
  type Question,
  type ServerEvent,
  type SocketDetails,
} from './calls.js';
import type { LinkedServer } from './linked-server.js';
import { OwnSockets } from './host/own-sockets.js';
import { codeOf, type Servers } from './servers.js';

type Counted = (clients: number) => void;
type Acknowledged = (response: unknown) => void;
type AllAcknowledged = (error: unknown, responses: readonly unknown[]) => void;

export class NamespaceAdapter extends Adapter {
  private readonly name: string;
  private readonly servers: Servers;
  private readonly own: OwnSockets;

  constructor(
    namespace: Namespace,
    private readonly server: LinkedServer,
  ) {
    super(namespace);
    this.name = namespace.name;
    this.servers = server.servers;
    this.own = new OwnSockets(namespace, this, this.servers);
    server.namespaces.set(this.name, this.own);
  }

  override close(): void {
    this.own.close();
    if (this.name === '/') this.server.announceClose();
    if (this.server.namespaces.get(this.name) === this.own) this.server.namespaces.delete(this.name);
  }

  override persistSession(session: LeftSession): void {
    this.server.persist(this.name, session, this.own.positions.get(session.sid));
  }

  override delAll(id: string): void {
    this.own.positions.delete(id);
    super.delAll(id);
  }

  override async restoreSession(pid: string, offset: string): Promise<Session> {
    const session = await this.server.restore(this.name, pid, offset);
    if (session?.position) this.own.positions.set(session.sid, session.position);
    // socket.io expects no session for a client that cannot recover, although its types do not say so.
    return session as Session;
  }

  override serverCount(): Promise<number> {
    return Promise.resolve(1 + this.servers.others().length);
  }

  override broadcast(packet: Packet, opts: BroadcastOptions): void {
    // With recovery, `socket.emit` comes here. An id belongs to a callback of that socket.
    const staysHere = isLocal(opts) || packet.id !== undefined;
    const sent = staysHere ? packet : this.server.broadcast(this.name, packet, opts);
    this.own.broadcast(sent, opts, sent !== packet);
  }

  override addSockets(opts: BroadcastOptions, rooms: string[]): void {
    this.order({ type: 'join', opts, rooms });
    super.addSockets(opts, rooms);
  }

  override delSockets(opts: BroadcastOptions, rooms: string[]): void {
    this.order({ type: 'leave', opts, rooms });
    super.delSockets(opts, rooms);
  }

  override disconnectSockets(opts: BroadcastOptions, close: boolean): void {
    this.order({ type: 'disconnect', opts, close });
    super.disconnectSockets(opts, close);
  }

  override async fetchSockets(opts: BroadcastOptions): Promise<(Socket | SocketDetails)[]> {
    const joining = isLocal(opts) ? undefined : this.servers.awaitJoin();
    if (joining) await joining;
    const own = super.fetchSockets(opts) as Promise<Socket[]>;
    const nodes = isLocal(opts) ? [] : this.servers.others();
    const others = nodes.map(async (node) => {
      const sockets: SocketDetails[] = [];
      const take = (part: readonly SocketDetails[]) => void sockets.push(...part);
      const question = { type: 'fetch', opts } as const;
      const count = await this.ask(node, question, take);
      return count === undefined ? [] : sockets;
    });
    const error = failureIn(await Promise.allSettled(others));
    if (error !== null) throw error;
    return [...(await own), ...(await Promise.all(others)).flat()];
  }

  override broadcastWithAck(
    packet: Packet,
    opts: BroadcastOptions,
    onCounted: Counted,
    onAcknowledged: Acknowledged,
  ): void {
    // The last response calls the application's callback, which keeps the context of its caller (N9).
    const counted = AsyncResource.bind(onCounted);
    const acknowledged = AsyncResource.bind(onAcknowledged);
    // socket.io waits until it has the number of clients of each server.
    for (const node of this.servers.others())
      if (isLocal(opts)) counted(0);
      else void this.collect(node, { type: 'broadcastWithAck', packet, opts }, counted, acknowledged);
    super.broadcastWithAck(packet, opts, counted, acknowledged);
  }

  /** The last argument may be a function that takes the responses of the other nodes. */
  override serverSideEmit(args: ServerEvent): void {
    const last = args.at(-1);
    if (typeof last !== 'function') this.server.order(this.name, { type: 'emit', args });
    else void this.emitWithAck(args.slice(0, -1) as ServerEvent, last as AllAcknowledged);
  }

  private order(order: Exclude<Order, { readonly type: 'emit' }>): void {
    if (!isLocal(order.opts)) this.server.order(this.name, order);
  }

  private ask<Part>(node: string, question: Question, take?: (part: Part) => void): Promise<unknown> {
    const timeoutMs = ('opts' in question && question.opts.flags?.timeout) || this.servers.timeoutMs;
    return this.server.ask(node, this.name, question, { timeoutMs, take });
  }

  /** An error of the application's callback is uncaught, as it is if a client of this node responds last. */
  private callBack(callback: () => void): void {
    try {
      callback();
    } catch (error) {
      process.nextTick(() => {
        throw error;
      });
    }
  }

  /** If the node goes down, only the clients that have responded count. */
  private async collect(
    node: string,
    question: Extract<Question, { readonly type: 'broadcastWithAck' }>,
    counted: Counted,
    acknowledged: Acknowledged,
  ): Promise<void> {
    let responses = 0;
    const take = (response: unknown): void => {
      responses++;
      this.callBack(() => acknowledged(response));
    };
    try {
      const clients = await this.ask(node, question, take);
      this.callBack(() => counted(typeof clients === 'number' ? clients : responses));
    } catch (error) {
      // socket.io reports the timeout to the caller.
      if (codeOf(error) !== 'CLUSTER_CALL_TIMEOUT') this.servers.failed(nameOf(question), error);
    }
  }

  private async emitWithAck(args: ServerEvent, acknowledged: AllAcknowledged): Promise<void> {
    const question = { type: 'emitWithAck', args } as const;
    const asked = this.servers.others().map((node) => this.ask(node, question));
    const results = await Promise.allSettled(asked);
    const answers = results.map((result) => (result.status === 'fulfilled' ? result.value : undefined));
    const responses = answers.flatMap((answer) => (answer ?? []) as unknown[]);
    this.callBack(() => acknowledged(failureIn(results), responses));
  }
}

/** A timeout has the message of socket.io's own adapters, by which applications know it. */
function failureIn(results: readonly PromiseSettledResult<unknown>[]): Error | null {
  const errors = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as Error] : []));
  const [cause = null] = errors;
  if (codeOf(cause) !== 'CLUSTER_CALL_TIMEOUT') return cause;
  return new ClusterError('CLUSTER_CALL_TIMEOUT', `timeout reached: missing ${errors.length} responses`, {
    cause,
  });
}

function isLocal({ flags }: BroadcastOptions): boolean {
  return flags?.local === true;
}
