/**
 * Holds back what a sender has sent after a write, until this node has that write (B9). If the store is too slow, the messages pass, and
 * are reported as missed once it has caught up, because their handlers may have read old values.
 */
import { Fifo, type Incarnation, type NodeInfo } from '@nest-cluster/protocol';
import type { Cancel, Runtime } from '../../support/runtime.js';
import { joinParts } from '../../codecs/value-encoder.js';
import { StoreValue } from '../../codecs/store-value.js';
import type { BusMessage } from '../../codecs/bus-format.js';
import { isWriteMark, type AwaitedWrites, type WriteMark } from './awaited-writes.js';

/** Longest wait, in milliseconds. It leaves time for the answer to a request with the default timeout. */
export const HOLD_MS = 3_000;
/** Interval of checks, in milliseconds. A store may advance by a timer of its own. */
const CHECK_MS = 25;
/** Beyond this size of all held messages, the oldest pass. */
export const HELD_BYTES_MAX = 64 * 1024 * 1024;
const OVERHEAD_BYTES = 256;
/** Handlers get time to finish between so many messages, or their queues would overflow. */
const RELEASED_AT_ONCE = 1_024;

export interface HeldOwner {
  deliver(from: NodeInfo, message: BusMessage): void;
  /** This node now has the writes that so many messages have overtaken. */
  overtook(from: NodeInfo, count: number): void;
}

interface Held {
  readonly message: BusMessage;
  readonly mark: WriteMark;
  readonly until: number;
}

/** A sender with writes that this node lacks. */
interface Sender {
  readonly node: NodeInfo;
  mark: WriteMark;
  waiting: Fifo<Held>;
  /** The mark whose wait has ended in vain. No further message waits until it is reached. */
  overdue: WriteMark | undefined;
  overtaken: number;
}

export class HeldMessages {
  private readonly senders = new Map<Incarnation, Sender>();
  /** The last mark of each live node, as it was sent. Most frames repeat it. */
  private readonly texts = new Map<Incarnation, string>();
  private bytes = 0;
  private timer: Cancel | undefined;
  private nextTurn: Cancel | undefined;

  constructor(
    private readonly writes: AwaitedWrites,
    private readonly owner: HeldOwner,
    private readonly runtime: Runtime,
  ) {}

  takeMark(node: NodeInfo, text: string): void {
    const { incarnation } = node;
    if (this.texts.get(incarnation) === text) return;
    this.texts.set(incarnation, text);
    const mark = new StoreValue(text).copy();
    if (!isWriteMark(mark)) return;
    const sender = this.senders.get(incarnation);
    if (sender !== undefined) sender.mark = mark;
    else if (!this.writes.has(incarnation, mark)) {
      this.senders.set(incarnation, { node, mark, waiting: new Fifo(), overdue: undefined, overtaken: 0 });
      this.watch();
    }
  }

  isBehind(from: Incarnation): boolean {
    return this.senders.size > 0 && this.senders.has(from);
  }

  /** For a sender that `isBehind`. */
  add(from: Incarnation, message: BusMessage): void {
    const sender = this.senders.get(from) as Sender;
    sender.waiting.push({ message, mark: sender.mark, until: this.runtime.mono() + HOLD_MS });
    this.bytes += bytesOf(message);
    this.release(sender);
  }

  /** The link has closed. Only messages without an answer can wait any longer, so `settle` gets the others. */
  unlink(from: Incarnation, settle: (from: NodeInfo, message: BusMessage) => void): void {
    this.texts.delete(from);
    const sender = this.senders.get(from);
    if (sender === undefined) return;
    const { waiting } = sender;
    sender.waiting = new Fifo();
    for (const held of waiting) {
      const { message } = held;
      if (message.type === 'message' || message.type === 'missed') sender.waiting.push(held);
      else {
        this.bytes -= bytesOf(message);
        settle(sender.node, message);
      }
    }
  }

  unfinished(): { readonly topic: string }[] {
    return [...this.senders.values()].flatMap(({ waiting }) =>
      [...waiting].flatMap(({ message }) => ('topic' in message ? [message] : [])),
    );
  }

  end(): void {
    for (const { waiting } of this.senders.values()) waiting.clear();
    this.senders.clear();
    this.nextTurn?.();
    this.watch();
  }

  private readonly review = (): void => {
    for (const sender of this.senders.values()) this.release(sender);
  };

  private release(sender: Sender): void {
    if (this.nextTurn !== undefined) return;
    const { node } = sender;
    const has = (mark: WriteMark): boolean => this.writes.has(node.incarnation, mark);
    // The writes of a node without a link may never arrive.
    const isGone = !this.texts.has(node.incarnation) && sender.waiting.size === 0;
    if (sender.overdue !== undefined && (isGone || has(sender.overdue) || has(sender.mark)))
      this.catchUp(sender);
    for (let count = 0, held = sender.waiting.first; held !== undefined; held = sender.waiting.first) {
      if (count++ === RELEASED_AT_ONCE) return this.continueSoon();
      if (!has(held.mark)) {
        if (held.until <= this.runtime.mono() || this.bytes > HELD_BYTES_MAX) sender.overdue ??= held.mark;
        if (sender.overdue === undefined) return;
        if (held.message.type === 'message' || held.message.type === 'missed') sender.overtaken++;
      }
      sender.waiting.shift();
      this.bytes -= bytesOf(held.message);
      this.owner.deliver(node, held.message);
    }
    if (sender.overdue !== undefined || !(isGone || has(sender.mark))) return;
    this.senders.delete(node.incarnation);
    this.watch();
  }

  private catchUp(sender: Sender): void {
    const { node, overtaken } = sender;
    sender.overdue = undefined;
    sender.overtaken = 0;
    if (overtaken > 0) this.owner.overtook(node, overtaken);
  }

  private continueSoon(): void {
    this.nextTurn = this.runtime.soon(() => {
      this.nextTurn = undefined;
      this.review();
    });
  }

  private watch(): void {
    const isWaiting = this.senders.size > 0;
    this.writes.watchCounters(isWaiting ? this.review : undefined);
    if (isWaiting === (this.timer !== undefined)) return;
    this.timer?.();
    this.timer = isWaiting ? this.runtime.every(CHECK_MS, this.review) : undefined;
  }
}

function bytesOf(message: BusMessage): number {
  return OVERHEAD_BYTES + ('body' in message ? joinParts(message.body).length : 0);
}
