/**
 * Connects a state machine of the data plane to its channel. Reports a slow peer as congested, so the queue
 * for it stays bounded (W5).
 */
import type { Incarnation, NodeInfo } from '@nest-cluster/protocol';
import type { ChannelName } from '../../wire/index.js';
import type { Channel, Links } from './links.js';
import type { Backpressure } from './backpressure.js';

/** A peer counts as congested above this backlog, in bytes. */
export const CONGESTED_BYTES = 4 * 1024 * 1024;

export interface MessageCodec<Message> {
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

  /** `links` must not be started yet. */
  constructor(
    links: Links,
    name: ChannelName,
    private readonly codec: MessageCodec<Message>,
    private readonly feed: (input: LinkInput<Message>) => void,
    /** Notified of the backlog after each message. */
    private readonly backpressure?: Backpressure,
  ) {
    this.channel = links.channel(name, {
      opened: (peer) => {
        this.congested.delete(peer.incarnation);
        feed({ type: 'linkOpened', peer });
      },
      closed: (incarnation) => {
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
      this.channel.send(incarnation, (frames[protocol] ??= this.codec.encode(message, protocol)));
      if (this.congested.has(incarnation)) continue;
      const backlog = this.channel.backlog(incarnation);
      this.backpressure?.sent(incarnation, backlog);
      if (backlog <= CONGESTED_BYTES) continue;
      this.congested.add(incarnation);
      this.feed({ type: 'congested', incarnation });
    }
  }
}
