/**
 * Outgoing messages (B1). Messages of one turn of the event loop to the same nodes share a frame. If a peer
 * does not read and its queue is full, further messages to it are dropped. When it reads again, it receives
 * their number.
 */
import type { Incarnation, NodeInfo } from '@nest-cluster/protocol';
import type { Cancel, Runtime } from '../../support/runtime.js';
import { BusFrameWriter } from '../../codecs/bus-writer.js';
import { VERSIONS } from '../../codecs/versions.js';
import type { BusMessage, BusMessageOf } from '../../codecs/bus-format.js';
import type { Channel } from '../links.js';
import { FrameAudience, type AddressedMessage } from './audience.js';
import type { AwaitedWrites } from './awaited-writes.js';
import { isHousekeeping } from './own-topics.js';
import { STREAM_TOPIC } from './stream-writer.js';
import type { TopicHandlers } from './topic-handlers.js';

/**
 * Maximum size of the queue for one peer, in bytes. Further messages are dropped. Answers may use twice as
 * much, and failures are always sent, because a caller waits for them.
 */
export const QUEUE_BYTES_MAX = 16 * 1024 * 1024;
/** Frames above this size have a room of their own, or a few of them would fill the queue before the peer could read the first. */
const LARGE_BYTES = 1024 * 1024;
/** The size of that room, which holds three bodies of the largest size. */
export const LARGE_ROOM_BYTES = 48 * 1024 * 1024;
/** An engine carries a frame as base64, in packets with headers. */
const ENCODED_SIZE = 1.5;
/** A frame is sent when it exceeds this size, in bytes. Small frames let the store use the link, too. */
const FRAME_BYTES = 64 * 1024;
/** Maximum number of topics with cached recipients. */
const CACHED_TOPICS_MAX = 1_024;
/** Maximum number of topics for which lost messages are counted per peer, besides those that it announced. */
export const LOST_TOPICS_MAX = 4_096;
/** Messages that may wait are a flood when they are so many ahead of one per `GATHER_MS`. A frame then stays open for that time. */
const FLOOD_MESSAGES = 32;
const GATHER_MS = 1;

interface Recipient {
  readonly node: NodeInfo;
  /** The list of recipients for frames to this peer only. */
  readonly alone: readonly Incarnation[];
  isUp: boolean;
  isLinked: boolean;
  isFull: boolean;
  /** Frames that wait until there is a link. */
  waiting: Uint8Array[];
  waitingBytes: number;
  /** Number of lost messages by topic, since the queue was full. */
  readonly lost: Map<string, number>;
}

/** The traffic of the library itself does not wait for the store, which may depend on it (B9). */
export function followsWrites(message: BusMessage | { readonly topic: string }): boolean {
  return !('topic' in message) || !isHousekeeping(message.topic) || message.topic === STREAM_TOPIC;
}

export class Outbox {
  private readonly recipients = new Map<Incarnation, Recipient>();
  private readonly full = new Set<Recipient>();
  private readonly recipientsByTopic = new Map<string, readonly Incarnation[]>();
  private allPeers: readonly Incarnation[] = [];
  private readonly frame = new BusFrameWriter(() =>
    Math.min(VERSIONS.max, ...this.to.map((peer) => this.channel.protocol(peer))),
  );
  /** Recipients of the current frame. */
  private to: readonly Incarnation[] = [];
  /** The last mark in the current frame. Each frame has its own, because an engine may lose the one before. */
  private mark: BusMessage | undefined;
  private readonly audience = new FrameAudience();
  /** Bytes of the large frames that may still wait. They count for all peers, because those share one queue on an engine. */
  private largeBytes = 0;
  private isFlushing = false;
  private flood: { count: number; lastAt: number } | undefined = { count: 0, lastAt: -Infinity };
  private gathering: Cancel | undefined;

  constructor(
    private readonly channel: Channel,
    private readonly runtime: Runtime,
    private readonly handlers: TopicHandlers,
    private readonly dropped: (topic: string) => void,
    private readonly writes: AwaitedWrites,
  ) {}

  /** The set of possible recipients has changed. */
  changed(): void {
    this.recipientsByTopic.clear();
    this.allPeers = [];
  }

  up(node: NodeInfo): void {
    this.recipient(node).isUp = true;
    this.changed();
  }

  down(incarnation: Incarnation): void {
    const recipient = this.recipients.get(incarnation);
    if (recipient === undefined) return;
    // Only a message that was sent can be found missing if the node returns.
    this.flush();
    recipient.isUp = false;
    this.forget(recipient);
  }

  linked(node: NodeInfo): void {
    const { incarnation } = node;
    const recipient = this.recipient(node);
    recipient.isLinked = true;
    const { waiting } = recipient;
    recipient.waiting = [];
    recipient.waitingBytes = 0;
    for (const frame of waiting) this.channel.send(incarnation, frame);
    this.drained(incarnation);
  }

  unlinked(incarnation: Incarnation): void {
    const recipient = this.recipients.get(incarnation);
    if (recipient === undefined) return;
    recipient.isLinked = false;
    this.forget(recipient);
  }

  /** The peer has read all queued frames. */
  drained(incarnation: Incarnation): void {
    const recipient = this.recipients.get(incarnation);
    if (recipient === undefined || !this.full.delete(recipient)) return;
    recipient.isFull = false;
    this.changed();
    let dropped = 0;
    for (const [topic, count] of recipient.lost) {
      this.write(recipient.alone, { type: 'missed', topic, count });
      dropped += count;
    }
    recipient.lost.clear();
    this.handlers.listener.resumed(recipient.node, dropped);
  }

  /** Sends to every live node that may handle the message. */
  publish(message: BusMessageOf<'message'>, mayWait: boolean): void {
    const { topic } = message;
    for (const recipient of this.full) if (this.mayHandle(recipient, topic)) this.lose(recipient, topic);
    const to = this.recipientsOf(topic);
    if (to.length > 0) this.write(to, message, mayWait && this.isFlood());
  }

  /** From now on, no message waits beyond its turn. */
  stopGathering(): void {
    this.flood = undefined;
    if (this.gathering !== undefined) this.flush();
  }

  /** Returns false if the queue of this peer is full. */
  send(to: Incarnation, message: BusMessage): boolean {
    const recipient = this.recipients.get(to);
    if (recipient === undefined) return true;
    if (recipient.isFull) {
      if (message.type === 'message') this.lose(recipient, message.topic);
      if (message.type === 'message' || message.type === 'request') return false;
      if (message.type === 'answer' && this.backlog(recipient) > this.bytesMax + QUEUE_BYTES_MAX)
        return false;
    }
    this.write(recipient.alone, message);
    return true;
  }

  private write(to: readonly Incarnation[], message: BusMessage, waits = false): void {
    if (to !== this.to) {
      this.flush();
      this.to = to;
    }
    const mark = this.writes.describe();
    if (mark !== undefined && mark !== this.mark && followsWrites(message))
      this.frame.add((this.mark = mark));
    const audience = message.type === 'message' ? (message as AddressedMessage).audience : undefined;
    const audienceMark = audience && this.audience.writeMark(audience);
    if (audienceMark) this.frame.add(audienceMark);
    this.frame.add(message);
    if (audience) this.audience.advance();
    if (this.frame.bytes >= FRAME_BYTES) this.flush();
    if (waits) this.gathering ??= this.runtime.after(GATHER_MS, () => this.flush());
    if (waits || this.isFlushing) return;
    this.isFlushing = true;
    this.runtime.turnEnd(this.turnEnded);
  }

  private isFlood(): boolean {
    const { flood } = this;
    if (flood === undefined) return false;
    const now = this.runtime.mono();
    const left = Math.max(0, flood.count - (now - flood.lastAt) / GATHER_MS);
    flood.count = Math.min(left + 1, 2 * FLOOD_MESSAGES);
    flood.lastAt = now;
    return flood.count > FLOOD_MESSAGES;
  }

  private readonly turnEnded = (): void => {
    this.isFlushing = false;
    this.flush();
  };

  private flush(): void {
    this.gathering?.();
    this.gathering = undefined;
    if (this.frame.bytes === 0) return;
    const frame = this.frame.take();
    this.mark = undefined;
    this.audience.reset();
    this.countLargeBytes(frame);
    for (const incarnation of this.to) {
      const recipient = this.recipients.get(incarnation);
      if (recipient !== undefined) this.forward(recipient, frame);
    }
  }

  private countLargeBytes({ length }: Uint8Array): void {
    if (
      this.largeBytes > 0 &&
      [...this.recipients.values()].every((each) => this.backlog(each) < LARGE_BYTES)
    )
      this.largeBytes = 0;
    if (length > LARGE_BYTES) this.largeBytes = Math.min(this.largeBytes + length, LARGE_ROOM_BYTES);
  }

  /** A queue is full beyond this size. */
  private get bytesMax(): number {
    return QUEUE_BYTES_MAX + ENCODED_SIZE * this.largeBytes;
  }

  private forward(recipient: Recipient, frame: Uint8Array): void {
    if (recipient.isLinked) this.channel.send(recipient.node.incarnation, frame);
    else {
      recipient.waiting.push(frame);
      recipient.waitingBytes += frame.length;
    }
    if (recipient.isFull || this.backlog(recipient) <= this.bytesMax) return;
    recipient.isFull = true;
    this.full.add(recipient);
    this.changed();
    this.handlers.listener.busy?.();
    this.handlers.listener.stalled(recipient.node);
  }

  private backlog({ isLinked, node, waitingBytes }: Recipient): number {
    return isLinked ? this.channel.backlog(node.incarnation) : waitingBytes;
  }

  private lose({ node, lost }: Recipient, topic: string): void {
    const count = lost.get(topic) ?? 0;
    // A node can only announce a limited number of topics, but its patterns match any number.
    if (count > 0 || lost.size < LOST_TOPICS_MAX || this.handlers.isNamedBy(node.incarnation, topic))
      lost.set(topic, count + 1);
    else if (this.handlers.isHandledBy(node.incarnation, topic)) lost.set('*', (lost.get('*') ?? 0) + 1);
    this.dropped(topic);
  }

  /** Returns the same list until something changes, which allows messages to share a frame. */
  private recipientsOf(topic: string): readonly Incarnation[] {
    const known = this.recipientsByTopic.get(topic);
    if (known !== undefined) return known;
    const open = [...this.recipients.values()].filter(({ isUp, isFull }) => isUp && !isFull);
    if (open.length !== this.allPeers.length) this.allPeers = open.map(({ node }) => node.incarnation);
    const willing = open.filter((recipient) => this.mayHandle(recipient, topic));
    const recipients =
      willing.length === open.length ? this.allPeers : willing.map(({ node }) => node.incarnation);
    if (this.recipientsByTopic.size >= CACHED_TOPICS_MAX) this.recipientsByTopic.clear();
    this.recipientsByTopic.set(topic, recipients);
    return recipients;
  }

  private mayHandle({ node }: Recipient, topic: string): boolean {
    return this.handlers.mayBeHandledBy(node.incarnation, topic);
  }

  private recipient(node: NodeInfo): Recipient {
    const { incarnation } = node;
    const known = this.recipients.get(incarnation);
    if (known !== undefined) return known;
    const recipient: Recipient = {
      node,
      alone: [incarnation],
      isUp: false,
      isLinked: false,
      isFull: false,
      waiting: [],
      waitingBytes: 0,
      lost: new Map(),
    };
    this.recipients.set(incarnation, recipient);
    return recipient;
  }

  /** A node that is neither up nor linked cannot receive messages. */
  private forget(recipient: Recipient): void {
    if (!recipient.isUp && !recipient.isLinked) {
      this.recipients.delete(recipient.node.incarnation);
      this.full.delete(recipient);
    }
    this.changed();
  }
}
