/** The packets that nodes publish in an engine, and the inputs and effects of their machine. */
import type { Incarnation } from '../../node.js';
import type { EngineTurn } from '../entry.js';

/** The channel of all nodes. Each node also has one that is named by its incarnation. */
export const ALL_NODES = 'all';

/** The channel of one node, or that of all. */
export type PacketChannel = Incarnation | typeof ALL_NODES;

/** The kinds that carry a frame of the bus, or a part of one. Only these are counted. */
export const FRAME_PARTS = ['whole', 'first', 'middle', 'last'] as const;

/**
 * `counts` has only its header, and `poll` asks for such a packet. `reset`: the sender has given up its requests with the receiver.
 * `bye` is the last packet of a node. `wake` names a lock. `probe` goes to the sender itself, or is an `Inquiry`. These two have no order.
 */
export const PACKET_KINDS = [...FRAME_PARTS, 'counts', 'poll', 'reset', 'bye', 'wake', 'probe'] as const;

/** A receiver has the packets of a sender from two channels. The counts show whether any are missing before this one. */
export interface Packet {
  /** `PACKET_KINDS` describes each kind. */
  readonly kind: (typeof PACKET_KINDS)[number];
  /** The sender. */
  readonly from: Incarnation;
  /** Grows with each packet of the sender. */
  readonly serial: number;
  /** The version of the ephemeral entries of the sender. A reply may need a topic that it has just subscribed to. */
  readonly version: number;
  /** Number of parts that it has sent to all nodes before. */
  readonly shared: number;
  /** The same for single nodes. A packet to all names those that got a part since the last such packet. */
  readonly direct: readonly (readonly [node: Incarnation, count: number])[];
  /** In a packet to one node: both counts when the sender met that node. Earlier parts were not meant for it. */
  readonly start: readonly [shared: number, direct: number] | null;
  /**
   * The counts after the last part with messages: that of `shared`, and then one for each of `direct`. A later gap has cost only requests
   * and answers, whose callers learn of it by themselves.
   */
  readonly news?: readonly number[] | undefined;
  /** A part of a frame, the key of a lock with an optional wish, or an `Inquiry`. Other kinds leave it empty. */
  readonly body: string;
}

/** A packet with its channel. */
export interface AddressedPacket {
  /** Decides which nodes receive the packet. */
  readonly channel: PacketChannel;
  /** The packet itself. */
  readonly packet: Packet;
}

/** Configuration of the packets of one incarnation. */
export interface EnginePacketsConfig {
  /** This node, which also names its own channel. */
  readonly self: Incarnation;
  /** Maximum length of the body of a part. */
  readonly bodyMax: number;
  /** Time without a packet after which this node tests its subscription, in milliseconds. */
  readonly silenceMs: number;
  /** Returns the version of the ephemeral entries of this node. */
  readonly version: () => number;
}

/** Inputs of the packets. */
export type EnginePacketsInput =
  | EngineTurn
  | {
      readonly type: 'send';
      readonly channel: PacketChannel;
      readonly frame: string;
      /** The nodes for which the frame has messages. Other nodes may get it too, and ignore it. */
      readonly addressees: readonly Incarnation[];
    }
  | { readonly type: 'wake'; readonly node: Incarnation; readonly body: string }
  | { readonly type: 'leave' }
  | { readonly type: 'up' | 'down' | 'forgotten'; readonly node: Incarnation }
  | { readonly type: 'reached'; readonly node: Incarnation; readonly version: number }
  | { readonly type: 'subscribed' | 'unsubscribed' }
  | ({ readonly type: 'heard' } & AddressedPacket)
  | { readonly type: 'published'; readonly isDone: boolean };

/** Effects of the packets. */
export type EnginePacketsEffect =
  | { readonly type: 'publish'; readonly packets: readonly AddressedPacket[] }
  | { readonly type: 'frame'; readonly from: Incarnation; readonly frame: string }
  /** Requests between this node and that one can no longer complete. `missed`: the number of its packets that were lost, if messages may be among them. */
  | { readonly type: 'broken'; readonly node: Incarnation; readonly missed: number }
  | { readonly type: 'woken'; readonly from: Incarnation; readonly body: string }
  | { readonly type: 'parted'; readonly node: Incarnation }
  /** No packet waits to be published. */
  | { readonly type: 'drained' }
  /** `isHearing` has changed. */
  | { readonly type: 'status' }
  /** The subscription delivers nothing, and must be replaced. */
  | { readonly type: 'deaf' };

/** True for a packet that carries data of the bus. */
export function isFramePart(kind: Packet['kind']): boolean {
  return (FRAME_PARTS as readonly string[]).includes(kind);
}

/** Approximate memory of a packet, in bytes. */
export function packetBytes({ body }: Packet): number {
  return 128 + body.length;
}
