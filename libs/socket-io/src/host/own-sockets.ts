/** Does what other nodes ask for with the sockets of this node. */
import type { ClusterMessage } from '@nest-cluster/core';
import { plainBody } from '@nest-cluster/core/internal';
import type { Namespace, Socket } from 'socket.io';
import { Adapter, type BroadcastOptions } from 'socket.io-adapter';
import type { Order, Packet, Position, Question, SendPart, ServerEvent, SocketDetails } from '../calls.js';
import { codeOf, type Servers } from '../servers.js';

/** Sockets in one part of an answer. Their headers alone can take 16 KiB each, and a large message pauses both nodes. */
const SOCKETS_AT_ONCE = 50;
/** Methods that only act on the sockets of this node. */
const own = Adapter.prototype;

export class OwnSockets {
  /** By the id of the socket. It stays empty without connection state recovery. */
  readonly positions = new Map<string, Position>();
  /** Each ends a question that waits for a listener of this server. */
  private readonly unanswered = new Set<() => void>();

  constructor(
    private readonly namespace: Namespace,
    private readonly adapter: Adapter,
    private readonly servers: Servers,
  ) {}

  close(): void {
    for (const end of this.unanswered) end();
  }

  broadcast(packet: Packet, opts: BroadcastOptions, hasOffset: boolean): void {
    if (hasOffset) {
      const sent = String(packet.data.at(-1));
      const position = { sent, reached: sent };
      this.adapter['apply'](opts, ({ id }: Socket) => this.positions.set(id, position));
    }
    own.broadcast.call(this.adapter, packet, opts);
  }

  receive(call: Order | Question, sendPart: SendPart, message: ClusterMessage): unknown {
    const { adapter, namespace } = this;
    switch (call.type) {
      case 'join':
        return own.addSockets.call(adapter, call.opts, call.rooms);
      case 'leave':
        return own.delSockets.call(adapter, call.opts, call.rooms);
      case 'disconnect':
        return own.disconnectSockets.call(adapter, call.opts, call.close);
      case 'emit':
        return namespace._onServerSideEmit(call.args);
      case 'emitWithAck':
        return this.emit(call.args, message.signal);
      case 'fetch':
        return this.sendSockets(call.opts, sendPart);
      case 'broadcastWithAck':
        return this.sendResponses(call.packet, call.opts, sendPart, message.signal);
    }
  }

  private async emit(args: ServerEvent, signal: AbortSignal): Promise<unknown> {
    if (this.namespace.listenerCount(args[0]) === 0) return [];
    let end = (): void => undefined;
    const responses = new Promise<readonly unknown[]>((resolve) => {
      end = () => resolve([]);
      this.unanswered.add(end);
      signal.addEventListener('abort', end, { once: true });
      this.namespace._onServerSideEmit([...args, (response: unknown) => resolve([response])]);
    });
    return plainBody(await responses.finally(() => this.unanswered.delete(end)));
  }

  private async sendSockets(opts: BroadcastOptions, sendPart: SendPart): Promise<number> {
    const sockets = (await own.fetchSockets.call(this.adapter, opts)) as readonly Socket[];
    for (let start = 0; start < sockets.length; start += SOCKETS_AT_ONCE)
      await this.sendDetails(sockets.slice(start, start + SOCKETS_AT_ONCE), sendPart);
    return sockets.length;
  }

  /** Clients choose a part of their handshake. A client whose details cannot be sent is left out, and no other. */
  private async sendDetails(sockets: readonly Socket[], sendPart: SendPart): Promise<void> {
    try {
      await sendPart(sockets.map(detailsOf));
    } catch (error) {
      if (!['CLUSTER_VALUE_INVALID', 'CLUSTER_VALUE_TOO_LARGE'].includes(codeOf(error))) throw error;
      if (sockets.length === 1) return this.servers.failed(`the socket ${sockets[0]?.id}`, error);
      for (const socket of sockets) await this.sendDetails([socket], sendPart);
    }
  }

  /** Resolves with the number of clients when the responses of all have arrived. */
  private sendResponses(
    packet: Packet,
    opts: BroadcastOptions,
    sendPart: SendPart,
    signal: AbortSignal,
  ): Promise<number> {
    return new Promise((resolve) => {
      let clients = Infinity;
      let sent = 0;
      const check = (): void => {
        if (sent === clients) resolve(clients);
      };
      const send = async (response: unknown): Promise<void> => {
        await sendPart(response);
        sent++;
        check();
      };
      const failed = (error: unknown): void => {
        if (!signal.aborted) this.servers.failed(`a response to ${String(packet.data[0])}`, error);
      };
      own.broadcastWithAck.call(
        this.adapter,
        packet,
        opts,
        (count) => (clients = count),
        (response: unknown) => void send(response).catch(failed),
      );
      check();
      const forget = (): void => {
        for (const socket of this.namespace.sockets.values()) socket['acks'].delete(packet.id ?? -1);
        resolve(sent);
      };
      signal.addEventListener('abort', forget, { once: true });
    });
  }
}

function detailsOf({ id, handshake, rooms, data }: Socket): SocketDetails {
  // express-session adds its store to the handshake.
  const sent = { ...handshake };
  Reflect.deleteProperty(sent, 'sessionStore');
  return { id, handshake: sent, rooms: [...rooms], data: data as unknown };
}
