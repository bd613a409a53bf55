/**
 * Spreads the parts of a large state over many turns, as fast as the peer reads. Later messages to this peer wait behind them, so the
 * state machines see only a slow link.
 */
import { Fifo, type Incarnation } from '@nest-cluster/protocol';
import type { Cancel, Runtime } from '../support/runtime.js';

const TURN_BYTES = 256 * 1024;
/** Parts wait above this backlog. A congested peer would miss changes, and fetch the whole state again. */
const BACKLOG_BYTES = 1024 * 1024;
const RETRY_MS = 5;
/** What waits beyond this goes to the link, whose own limits deal with a peer that does not read (W5). */
const WAITING_BYTES_MAX = 8 * 1024 * 1024;
/** A part is not encoded while it waits, and shares its values with the table. */
const PART_BYTES = 8 * 1024;
const FRAME_BYTES = 128;

/** An encoded message, or a function that encodes a part. */
type Item = Uint8Array | (() => Uint8Array);

interface Queue {
  readonly items: Fifo<Item>;
  bytes: number;
  cancel: Cancel;
}

export interface PacedLink {
  send(to: Incarnation, frame: Uint8Array): void;
  backlog(to: Incarnation): number;
}

export class PacedSender {
  private readonly queues = new Map<Incarnation, Queue>();
  /** Bytes of the parts that were sent in a row. */
  private burst = 0;

  constructor(
    private readonly link: PacedLink,
    private readonly runtime: Pick<Runtime, 'soon' | 'background'>,
  ) {}

  send(to: Incarnation, item: Item): void {
    const queue = this.queues.get(to);
    if (queue !== undefined) {
      queue.items.push(item);
      queue.bytes += bytesOf(item);
      return;
    }
    const frame = frameOf(item);
    this.burst = frame === item ? 0 : this.burst + frame.length;
    if (this.burst > TURN_BYTES)
      this.queues.set(to, { items: new Fifo(), bytes: 0, cancel: this.runtime.soon(() => this.resume(to)) });
    this.link.send(to, frame);
  }

  /** The link has ended. What waited for it must not reach the next one. */
  drop(to: Incarnation): void {
    this.queues.get(to)?.cancel();
    this.queues.delete(to);
  }

  end(): void {
    for (const to of this.queues.keys()) this.drop(to);
  }

  private resume(to: Incarnation): void {
    const queue = this.queues.get(to);
    // Sending can close the link.
    for (let sent = 0; queue !== undefined && this.queues.get(to) === queue;) {
      const isSlow = this.link.backlog(to) > BACKLOG_BYTES;
      if ((isSlow || sent > TURN_BYTES) && queue.bytes <= WAITING_BYTES_MAX) {
        const again = (): void => this.resume(to);
        queue.cancel = isSlow ? this.runtime.background(RETRY_MS, again) : this.runtime.soon(again);
        return;
      }
      const item = queue.items.shift();
      if (item === undefined) return this.drop(to);
      queue.bytes -= bytesOf(item);
      const frame = frameOf(item);
      sent += frame.length;
      this.link.send(to, frame);
    }
  }
}

function frameOf(item: Item): Uint8Array {
  return typeof item === 'function' ? item() : item;
}

function bytesOf(item: Item): number {
  return typeof item === 'function' ? PART_BYTES : FRAME_BYTES + item.length;
}
