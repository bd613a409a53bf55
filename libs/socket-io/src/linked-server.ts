/** One socket.io server of this node, with what its namespaces share. They come and go with their clients. */
import type { ClusterMessage } from '@nest-cluster/core';
import { plainBody, type BodyForm } from '@nest-cluster/core/internal';
import type { ServerOptions } from 'socket.io';
import type { BroadcastOptions, Session } from 'socket.io-adapter';
import type {
  Broadcast,
  Call,
  Children,
  ClaimAnswer,
  LeftSession,
  Packet,
  Position,
  SendPart,
} from './calls.js';
import { offsetIn } from './event-log.js';
import type { OwnSockets } from './host/own-sockets.js';
import { ParentNamespaces } from './host/parent-namespaces.js';
import { Recovery } from './recovery.js';
import type { Asking, OwnServer, Servers } from './servers.js';

/** socket.io's default of `maxDisconnectionDuration`. */
const KEEP_MS = 120_000;
/** Maximum time that a client which reconnects waits for a silent node, in milliseconds. */
const CLAIM_MS = 1_000;
/** A client chooses the private id that goes to all nodes. Those of socket.io have 20 characters. */
const PID_LENGTH_MAX = 100;

export class LinkedServer {
  readonly namespaces = new Map<string, OwnSockets>();
  readonly parents = new ParentNamespaces((to, packet, opts) => void this.broadcast(to, packet, opts));
  private readonly self: OwnServer;
  private readonly recovery: Recovery | undefined;
  private readonly form: BodyForm;

  constructor(
    readonly servers: Servers,
    port: number | undefined,
    { path, parser, connectionStateRecovery: recovery }: Partial<ServerOptions> = {},
  ) {
    this.self = servers.add((path || '/socket.io').replace(/\/$/, ''), port, (...call) =>
      this.receive(...call),
    );
    this.recovery = recovery
      ? new Recovery(recovery.maxDisconnectionDuration ?? KEEP_MS, servers.runtime, () => servers.listNodes())
      : undefined;
    this.form = parser === undefined ? 'json' : 'typed';
  }

  /** Sends to the other nodes, and never throws. Returns the plain copy, if there is one. */
  order<Sent extends Call>(namespace: string, call: Sent): Sent | undefined {
    const plain = this.servers.attempt(call, () => this.plain(call));
    if (plain !== undefined) this.servers.order(this.self, namespace, plain);
    return plain;
  }

  async ask<Part>(node: string, namespace: string, call: Call, asking: Asking<Part>): Promise<unknown> {
    return this.servers.ask(node, this.self, namespace, this.plain(call), asking);
  }

  /** Sends an event to the other nodes. Returns it as the clients of this node must get it. */
  broadcast(to: string | Children, packet: Packet, opts: BroadcastOptions): Packet {
    const { recovery } = this;
    const stamp = opts.flags?.volatile === true ? undefined : recovery?.log.stamp();
    const mayBeJson = this.form === 'json' && stamp === undefined && typeof to === 'string';
    if (mayBeJson && this.servers.broadcastAsJson(this.self, to, { packet, opts })) return packet;
    const plain =
      typeof to === 'string'
        ? this.order(to, { type: 'broadcast', packet, opts, stamp })
        : this.order('/', { type: 'broadcastToChildren', children: to, packet, opts, stamp });
    if (recovery === undefined || stamp === undefined) return packet;
    if (plain === undefined) recovery.log.learn(stamp);
    else recovery.record(to, plain, stamp);
    return withOffset(packet, recovery);
  }

  persist(namespace: string, left: LeftSession, last: Position | undefined): void {
    const reached = last && this.recovery?.log.advanceOffset(last.reached);
    const session = last && reached ? { ...left, position: { sent: last.sent, reached } } : left;
    this.recovery?.keep(namespace, session, this.order(namespace, { type: 'persist', session })?.session);
  }

  announceClose(): void {
    if (this.recovery) this.order('/', { type: 'close', heads: this.recovery.listHeads() });
  }

  async restore(
    namespace: string,
    pid: string,
    offset: string,
  ): Promise<(Session & LeftSession) | undefined> {
    const since = offsetIn(offset)?.since;
    // Links keep their order. After the answer of a node, its sessions and events have arrived, or are known to be lost.
    const claim = async (node: string): Promise<void> => {
      const heads = await this.ask(node, namespace, { type: 'claim', pid, since }, { timeoutMs: CLAIM_MS });
      if (heads !== undefined) this.recovery?.learnHeads(heads as ClaimAnswer, node);
    };
    if (pid.length > PID_LENGTH_MAX) return undefined;
    await Promise.allSettled(this.servers.others().map(claim));
    return this.recovery?.restore(namespace, pid, offset, (children) =>
      this.parents.namesOf(children).includes(namespace),
    );
  }

  private receive(namespace: string, call: Call, sendPart: SendPart, message: ClusterMessage): unknown {
    if ('stamp' in call && call.stamp) this.recovery?.noteSender(call.stamp, message.from);
    if (call.type === 'close') return this.recovery?.learnHeads(call.heads);
    if (call.type === 'broadcast') return this.deliver(namespace, call);
    if (call.type === 'broadcastToChildren') return this.deliver(call.children, call);
    if (call.type === 'persist') return this.recovery?.keep(namespace, call.session, call.session);
    if (call.type !== 'claim') return this.namespaces.get(namespace)?.receive(call, sendPart, message);
    this.recovery?.drop(call.pid);
    return this.recovery?.listHeads(call.since);
  }

  private deliver(to: string | Children, { packet, opts, stamp }: Broadcast): void {
    const { recovery } = this;
    if (stamp !== undefined) recovery?.record(to, { packet, opts }, stamp);
    else if (opts.flags?.volatile !== true) recovery?.log.skip();
    const sent = recovery === undefined || stamp === undefined ? packet : withOffset(packet, recovery);
    for (const name of typeof to === 'string' ? [to] : this.parents.namesOf(to))
      this.namespaces.get(name)?.broadcast(sent, opts, sent !== packet);
  }

  /** Of an event for clients, the copy has only what the parser would send them. */
  private plain<Sent extends Call>(call: Sent): Sent {
    if (!('packet' in call)) return plainBody(call) as Sent;
    const { packet, ...rest } = call;
    return { ...(plainBody(rest) as Sent), packet: plainBody(packet, this.form) };
  }
}

/** Clients take a last argument that is a text as their offset. */
function withOffset(packet: Packet, { log }: Recovery): Packet {
  return { ...packet, data: [...packet.data, log.offset()] };
}
