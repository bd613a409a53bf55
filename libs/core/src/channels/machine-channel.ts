/**
 * Connects a state machine of the data plane to its channel. Reports a slow peer as congested, so the queue
 * for it stays bounded (W5).
 */
import type { Incarnation, NodeInfo } from '@nest-cluster/protocol';
import type { Runtime } from '../support/runtime.js';
import type { ChannelName } from '../codecs/channels.js';
import type { Channel, Links } from './links.js';
import type { Backpressure } from './backpressure.js';
import { PacedSender } from './paced-sender.js';

/** A peer counts as congested above this backlog, in bytes. */
export const CONGESTED_BYTES = 4 * 1024 * 1024;

export interface MessageCodec<Message> {
  /** Whether further parts of a large state follow this message. They are encoded and sent over several turns. */
  isPart?(message: Message): boolean;
  encode(message: Message, protocol: number): Uint8Array;
  /** Undefined for invalid bytes. */
  decode(bytes: Uint8Array, protocol: number): Message | undefined;
}

/** Inputs of a state machine that come from its links. */
export type LinkInput<Message> =
  | { readonly type: 'linkOpened'; readonly peer: NodeInfo }
  | { readonly type: 'linkClosed' | 'congested' | 'drained'; readonly incarnation: Incarnation }
  | { readonly type: 'message'; readonly from: Incarnation; readonly message: Message };

export class MachineChannel<Message> {
  private readonly channel: Channel;
  private readonly congested = new Set<Incarnation>();
  private readonly sender: PacedSender;

  /** `links` must not be started yet. */
  constructor(
    links: Links,
    name: ChannelName,
    private readonly codec: MessageCodec<Message>,
    private readonly feed: (input: LinkInput<Message>) => void,
    runtime: Runtime,
    /** Notified of the backlog after each message. */
    private readonly backpressure?: Backpressure,
  ) {
    this.sender = new PacedSender(
      { send: (to, frame) => this.transmit(to, frame), backlog: (to) => this.channel.backlog(to) },
      runtime,
    );
    this.channel = links.channel(name, {
      opened: (peer) => {
        this.sender.drop(peer.incarnation);
        this.congested.delete(peer.incarnation);
        feed({ type: 'linkOpened', peer });
      },
      closed: (incarnation) => {
        this.sender.drop(incarnation);
        this.congested.delete(incarnation);
        backpressure?.free(incarnation);
        feed({ type: 'linkClosed', incarnation });
      },
      frame: (from, bytes) => {
        const message = codec.decode(bytes, this.channel.protocol(from));
        if (message !== undefined) feed({ type: 'message', from, message });
        return message !== undefined;
      },
      drained: (incarnation) => {
        backpressure?.free(incarnation);
        if (this.congested.delete(incarnation)) feed({ type: 'drained', incarnation });
      },
    });
  }

  /** Encodes the message once for each version among the receivers. */
  send(to: readonly Incarnation[], message: Message): void {
    const frames: Uint8Array[] = [];
    for (const incarnation of to) {
      const protocol = this.channel.protocol(incarnation);
      if (this.codec.isPart?.(message))
        this.sender.send(incarnation, () => this.codec.encode(message, protocol));
      else this.sender.send(incarnation, (frames[protocol] ??= this.codec.encode(message, protocol)));
    }
  }

  /** Drops the messages that wait. */
  end(): void {
    this.sender.end();
  }

  private transmit(incarnation: Incarnation, frame: Uint8Array): void {
    this.channel.send(incarnation, frame);
    if (this.congested.has(incarnation)) return;
    const backlog = this.channel.backlog(incarnation);
    this.backpressure?.sent(incarnation, backlog);
    if (backlog <= CONGESTED_BYTES) return;
    this.congested.add(incarnation);
    this.feed({ type: 'congested', incarnation });
  }
}
