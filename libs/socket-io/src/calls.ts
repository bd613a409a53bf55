/** What a node asks the socket.io servers of the other nodes to do with their sockets. */
import type { BroadcastOptions, Session } from 'socket.io-adapter';
import type { Head, Stamp } from './event-log.js';

/** An event for clients. */
export interface Packet {
  readonly type: number;
  readonly data: readonly unknown[];
  /** Set for events that clients acknowledge. */
  id?: number;
}

/** An event between servers: its name and arguments. */
export type ServerEvent = [name: string, ...args: unknown[]];

/** A socket of another node. */
export interface SocketDetails {
  readonly id: string;
  readonly handshake: { readonly url: string };
  readonly rooms: readonly string[];
  readonly data: unknown;
}

/** Orders have no answer. */
export type Order =
  | { readonly type: 'join' | 'leave'; readonly opts: BroadcastOptions; readonly rooms: string[] }
  | { readonly type: 'disconnect'; readonly opts: BroadcastOptions; readonly close: boolean }
  | { readonly type: 'emit'; readonly args: ServerEvent };

/** Questions have an answer. Some are answered in parts, which arrive before the answer. */
export type Question =
  /** Each part is the response of one client. The answer is the number of clients. */
  | { readonly type: 'broadcastWithAck'; readonly packet: Packet; readonly opts: BroadcastOptions }
  /** Each part is a list of `SocketDetails`. */
  | { readonly type: 'fetch'; readonly opts: BroadcastOptions }
  /** The answer is a list with the response of the server, or an empty one. */
  | { readonly type: 'emitWithAck'; readonly args: ServerEvent };

/** The children of a parent namespace, without those that get the event by their name. */
export interface Children {
  readonly parent: string;
  readonly except: ReadonlySet<string>;
}

export interface Broadcast {
  readonly packet: Packet;
  readonly opts: BroadcastOptions;
  /** Set for events that clients can recover. */
  readonly stamp?: Stamp | undefined;
}

/** A client learns an offset only with an event, but its node knows that later events were not for it. */
export interface Position {
  /** The last offset that was sent to the client. */
  readonly sent: string;
  /** If the client has that one, it has missed nothing up to this one. */
  readonly reached: string;
}

/** The head of a node's own events. */
export interface ClaimAnswer extends Head {
  /** The heads of senders that can no longer be asked. */
  readonly stopped: readonly Head[];
}

/** The state of a client whose connection broke. */
export type LeftSession = Omit<Session, 'missedPackets'> & { readonly position?: Position | undefined };

/** Orders and questions go to a namespace. The other calls matter even if the node does not have the namespace now. */
export type Call =
  | Order
  | Question
  | ({ readonly type: 'broadcast' } & Broadcast)
  | ({ readonly type: 'broadcastToChildren'; readonly children: Children } & Broadcast)
  | { readonly type: 'persist'; readonly session: LeftSession }
  /** The sender restores this session, so no other node may. The answer is a `ClaimAnswer` for the time of the offset. */
  | { readonly type: 'claim'; readonly pid: string; readonly since?: number }
  /** The server closes, and leaves what it would have answered to claims. */
  | { readonly type: 'close'; readonly heads: ClaimAnswer };

/** Sends a part of an answer. Resolves when it has arrived. */
export type SendPart = (part: unknown) => Promise<unknown>;

/** Names a call in the log. */
export function nameOf(call: Call): string {
  if ('packet' in call) return `the event ${String(call.packet.data[0])}`;
  return 'args' in call ? `the event ${call.args[0]}` : `the order to ${call.type}`;
}
