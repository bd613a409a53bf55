/**
 * Frames queued for one peer, with a queue per channel. The queues share the link by bytes, so a burst on one
 * channel delays another by at most one frame (start-time fair queueing, Goyal, Vin, Cheng 1996).
 */
import { Fifo } from '@nest-cluster/protocol';
import type { ChannelName } from '../codecs/channels.js';

interface Queue {
  readonly channel: ChannelName;
  readonly frames: Fifo<Uint8Array>;
  bytes: number;
  /** Virtual start time: bytes sent, as if the queue had never been idle. */
  served: number;
}

export class FairQueue {
  private readonly queues = new Map<ChannelName, Queue>();
  /** `served` of the queue that sent last. */
  private reached = 0;
  private count = 0;

  get isEmpty(): boolean {
    return this.count === 0;
  }

  /** Bytes queued for one channel. */
  bytes(channel: ChannelName): number {
    return this.queues.get(channel)?.bytes ?? 0;
  }

  add(channel: ChannelName, frame: Uint8Array): void {
    let queue = this.queues.get(channel);
    if (queue === undefined) {
      queue = { channel, frames: new Fifo(), bytes: 0, served: 0 };
      this.queues.set(channel, queue);
    }
    if (queue.bytes === 0) queue.served = Math.max(queue.served, this.reached);
    queue.frames.push(frame);
    queue.bytes += frame.length;
    this.count++;
  }

  take(): Uint8Array | undefined {
    let next: Queue | undefined;
    for (const queue of this.queues.values())
      if (queue.bytes > 0 && (next === undefined || queue.served < next.served)) next = queue;
    const frame = next?.frames.shift();
    if (next === undefined || frame === undefined) return undefined;
    this.reached = next.served;
    next.served += frame.length;
    next.bytes -= frame.length;
    this.count--;
    return frame;
  }
}
