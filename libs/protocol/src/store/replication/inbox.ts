/**
 * The incoming stream of one peer. A write waits here until this node knows everything that the writer knew. The clock of a node
 * therefore has no gaps. Above the limit of waiting writes the stream is lost, and a transfer fetches the missing writes.
 */
import type { MessageOf } from '../message.js';
import { textOf } from '../state/entry.js';

export type Deltas = MessageOf<'deltas'>;

export interface Waiting {
  readonly message: Deltas;
  /** This node's origin indexes for the replicas of the message. */
  readonly numbers: readonly number[];
}

/** Number of writes in a message. An empty message counts as one, so the limits also apply to it (W5). */
export function sizeOf({ message }: Waiting): number {
  return Math.max(1, message.deltas.length);
}

/** Maximum size of the waiting values. The budget of the store does not count them, and a cache can write them without end. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;

function bytesOf({ message }: Waiting): number {
  let bytes = 0;
  for (const { value } of message.deltas) if (value !== undefined) bytes += textOf(value).length;
  return bytes;
}

/** `next`: the expected message. `old`: a repeated one. `gap`: an earlier message is missing. */
export type StreamPlace = 'next' | 'old' | 'gap';

export class StreamInbox {
  /** Number of the last message. Undefined while the stream is lost. */
  private stream: number | undefined;
  /** The clock of the writer in its last applied message. */
  readonly context: number[] = [];
  private readonly queue: Waiting[] = [];
  private size = 0;
  private bytes = 0;
  /** Monotonic time at which the first message started to wait. */
  blockedSince: number | undefined;

  get isLost(): boolean {
    return this.stream === undefined;
  }

  get first(): Waiting | undefined {
    return this.queue[0];
  }

  place(message: Deltas): StreamPlace {
    if (this.stream === undefined) return 'gap';
    if (message.stream <= this.stream) return 'old';
    return message.stream === this.stream + 1 ? 'next' : 'gap';
  }

  /** Starts the stream. */
  start(stream: number): void {
    this.reset();
    this.stream = stream;
  }

  /** Returns false if more than `max` writes wait, or too many bytes. The stream is then lost. */
  push(waiting: Waiting, max: number): boolean {
    this.stream = waiting.message.stream;
    this.queue.push(waiting);
    this.size += sizeOf(waiting);
    this.bytes += bytesOf(waiting);
    if (this.size <= max && (this.bytes <= WAITING_BYTES_MAX || this.queue.length === 1)) return true;
    this.reset();
    return false;
  }

  shift(): void {
    const taken = this.queue.shift();
    if (taken !== undefined) {
      this.size -= sizeOf(taken);
      this.bytes -= bytesOf(taken);
    }
    this.blockedSince = undefined;
  }

  /** Keeps the waiting messages. Later messages need a new start. */
  lose(): void {
    this.stream = undefined;
  }

  reset(): void {
    this.stream = undefined;
    this.context.length = 0;
    this.queue.length = 0;
    this.size = 0;
    this.bytes = 0;
    this.blockedSince = undefined;
  }
}
