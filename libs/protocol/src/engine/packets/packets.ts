/**
 * Carries the frames of the bus by publish and subscribe. A gap acts like a broken link on both nodes. After an interruption, a node
 * exchanges counts with all others, so that a loss is found even if no further message follows.
 *
 * A subscription may look fine and deliver nothing, as behind a pooler. A node therefore relies on it only after it has heard itself.
 */
import type { Instant } from '../../instant.js';
import type { Incarnation } from '../../node.js';
import { decodeInquiry, encodeInquiry } from './inquiry.js';
import {
  ALL_NODES,
  type AddressedPacket,
  type EnginePacketsConfig,
  type EnginePacketsEffect,
  type EnginePacketsInput,
} from './machine.js';
import { PAST_MAX, Publisher } from './publisher.js';
import { SenderStream, type StreamListener } from './sender-stream.js';

/** Longest time from the publication of a probe until its arrival, in milliseconds. */
const ECHO_MS = 5_000;
/** Maximum number of senders whose packets wait. */
const WAITING_MAX = 1_024;

/** The packets of one incarnation. */
export class EnginePackets {
  /** Packets for this node arrive. */
  isHearing = false;
  private readonly publisher: Publisher;
  private readonly streams = new Map<Incarnation, SenderStream>();
  private readonly waiting = new Map<Incarnation, SenderStream>();
  private readonly forgotten = new Set<Incarnation>();
  private readonly effects: EnginePacketsEffect[] = [];
  private probe:
    | { readonly type: 'off' | 'due' | 'published'; readonly at: number }
    | { readonly type: 'queued'; readonly at: number; readonly serial: number } = {
    type: 'off',
    at: Infinity,
  };
  private readonly listener: StreamListener = {
    frame: (from, frame) => this.effects.push({ type: 'frame', from, frame }),
    control: (packet) => this.takeControl(packet),
    ask: (node, inquiry) => this.publisher.addPacket(node, 'probe', encodeInquiry(inquiry)),
    gap: (node, missed) => {
      this.effects.push({ type: 'broken', node, missed });
      this.publisher.addPacket(node, 'reset');
    },
  };

  constructor(private readonly config: EnginePacketsConfig) {
    this.publisher = new Publisher(config);
  }

  /** Bytes that the engine has not acknowledged. */
  get backlog(): number {
    return this.publisher.bytes;
  }

  /** Returns the monotonic time at which the machine needs a tick. */
  nextDeadline(): number {
    let next = Math.min(this.publisher.nextDeadline, this.probe.at);
    for (const { nextDeadline } of this.waiting.values()) next = Math.min(next, nextDeadline);
    return next;
  }

  /** Takes one input, and returns the effects that the driver must carry out. */
  step(input: EnginePacketsInput, { mono }: Instant): EnginePacketsEffect[] {
    this.handleInput(input, mono);
    return this.effects.splice(0);
  }

  private handleInput(input: EnginePacketsInput, mono: number): void {
    const { publisher } = this;
    switch (input.type) {
      case 'send':
        return publisher.addFrame(input.channel, input.frame, input.addressees);
      case 'wake':
        return publisher.addPacket(input.node, 'wake', input.body);
      case 'leave':
        return publisher.addPacket(ALL_NODES, 'bye');
      case 'up':
        return this.greetPeer(input.node);
      case 'down':
        publisher.removePeer(input.node);
        this.streamOf(input.node).state = 'down';
        this.streamOf(input.node).version = -1;
        return;
      case 'forgotten':
        return this.forgetPeer(input.node);
      case 'reached':
        this.streamOf(input.node).version = input.version;
        return this.deliverFrom(input.node, mono);
      case 'subscribed':
        return this.sendProbe();
      case 'unsubscribed':
        return this.stopHearing();
      case 'heard':
        return this.takePacket(input, mono);
      case 'published':
        return input.isDone ? this.completeBatch(mono) : this.failBatch(mono);
      case 'tick':
        this.checkDeadlines(mono);
        return this.publishBatch(mono);
      case 'flush':
        return this.publishBatch(mono);
    }
  }

  private greetPeer(node: Incarnation): void {
    const { publisher } = this;
    const stream = this.streamOf(node);
    this.forgotten.delete(node);
    publisher.addPeer(node);
    publisher.addPacket(node, stream.state === 'down' ? 'reset' : 'counts');
    // The counts in the answer show the loss, even if no further message follows (B1).
    if (stream.hasDropped) publisher.addPacket(node, 'poll');
    stream.hasDropped = false;
    stream.state = 'up';
  }

  /** The stream stays as long as there is room. If the node returns, all its earlier packets would otherwise seem lost. */
  private forgetPeer(node: Incarnation): void {
    const [oldest] = this.forgotten.add(node);
    if (oldest === undefined || this.forgotten.size <= PAST_MAX) return;
    for (const each of [this.forgotten, this.waiting, this.streams]) each.delete(oldest);
  }

  private checkDeadlines(mono: number): void {
    for (const node of this.waiting.keys()) this.deliverFrom(node, mono, true);
    if (mono < this.probe.at) return;
    if (this.probe.type === 'due') return this.sendProbe();
    this.stopHearing();
    this.effects.push({ type: 'deaf' });
  }

  private publishBatch(mono: number): void {
    const packets = this.publisher.takeBatch(mono);
    if (packets !== undefined) this.effects.push({ type: 'publish', packets });
  }

  private completeBatch(mono: number): void {
    const { publisher, probe } = this;
    publisher.completeBatch();
    if (probe.type === 'queued' && publisher.doneSerial >= probe.serial)
      this.probe = { type: 'published', at: mono + ECHO_MS };
    if (publisher.bytes === 0) this.effects.push({ type: 'drained' });
  }

  private failBatch(mono: number): void {
    if (!this.publisher.failBatch(mono)) return;
    for (const node of this.publisher.peers.keys()) this.effects.push({ type: 'broken', node, missed: 0 });
    this.publisher.addPacket(ALL_NODES, 'reset');
    this.publisher.addPacket(ALL_NODES, 'poll');
    if (this.probe.type === 'queued') this.sendProbe();
  }

  private sendProbe(): void {
    this.publisher.addPacket(this.config.self, 'probe');
    this.probe = { type: 'queued', at: Infinity, serial: this.publisher.serial };
  }

  private stopHearing(): void {
    this.probe = { type: 'off', at: Infinity };
    this.isHearing = false;
    this.effects.push({ type: 'status' });
  }

  private takePacket(addressed: AddressedPacket, mono: number): void {
    const { kind, from, body } = addressed.packet;
    if (addressed.channel !== ALL_NODES && this.probe.type !== 'off') this.confirmHearing(mono);
    if (kind === 'wake') return void this.effects.push({ type: 'woken', from, body });
    if (kind === 'probe') return this.takeInquiry(from, body, mono);
    if (from === this.config.self || (!this.streams.has(from) && this.waiting.size >= WAITING_MAX)) return;
    this.streamOf(from).addPacket(addressed, mono);
    this.deliverFrom(from, mono);
  }

  private takeInquiry(from: Incarnation, body: string, mono: number): void {
    const inquiry = decodeInquiry(body);
    if (inquiry === undefined) return;
    if (inquiry.hadMessages === undefined) return this.publisher.answerInquiry(from, inquiry);
    if (this.streams.get(from)?.takeAnswer(inquiry)) this.deliverFrom(from, mono);
  }

  private confirmHearing(mono: number): void {
    this.probe = { type: 'due', at: mono + this.config.silenceMs };
    if (this.isHearing) return;
    this.isHearing = true;
    this.effects.push({ type: 'status' });
    if (this.publisher.peers.size > 0) this.publisher.addPacket(ALL_NODES, 'poll');
  }

  private takeControl({ channel, packet: { kind, from: node } }: AddressedPacket): void {
    // The sender of a poll to all may have missed that of this node, so the answer asks back.
    if (kind === 'poll') this.publisher.addPacket(node, channel === ALL_NODES ? 'poll' : 'counts');
    else if (kind === 'reset') this.effects.push({ type: 'broken', node, missed: 0 });
    else if (kind === 'bye') this.effects.push({ type: 'parted', node });
  }

  private deliverFrom(node: Incarnation, mono: number, isTick = false): void {
    const stream = this.streamOf(node);
    stream.deliverPackets(mono, isTick);
    if (stream.nextDeadline < Infinity) return void this.waiting.set(node, stream);
    this.waiting.delete(node);
    // What was dropped of a stranger is remembered as long as there is room, so that it is reported if the node comes up.
    if (stream.state === 'new' && this.streams.size > this.publisher.peers.size + 2 * WAITING_MAX)
      this.streams.delete(node);
  }

  private streamOf(node: Incarnation): SenderStream {
    let stream = this.streams.get(node);
    if (stream === undefined)
      this.streams.set(node, (stream = new SenderStream(this.config.self, this.listener)));
    return stream;
  }
}
