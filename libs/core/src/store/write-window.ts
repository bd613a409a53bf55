/**
 * Limits the writes that are on their way to the engine or the leader, so that a job record, which needs no place here, never waits behind
 * a long queue. The other writes wait in a lane for each kind, and the lane with the least on its way goes next. So no kind starves another.
 */
import type { Runtime } from '../support/runtime.js';

/** A lane refuses a write that would wait for more than this part of its timeout. */
const WAIT_SHARE = 0.6;
/** The pace of a lane counts once it was measured for this part of the timeout. */
const MEASURED_SHARE = 0.1;

/** The place of one write. Call `leave` once, whether or not it was granted. */
export interface Place {
  /** Undefined if the write can be sent at once. Never settles after `leave`. */
  readonly granted: Promise<void> | undefined;
  leave(): void;
}

interface Waiter {
  readonly bytes: number;
  state: 'waiting' | 'sent' | 'left';
  start?: () => void;
  next?: Waiter;
}

class Lane {
  sentBytes = 0;
  waitingBytes = 0;
  /** The bytes that have left the queue since a time at which it was not empty. */
  pace: { since: number; bytes: number } | undefined;
  private first: Waiter | undefined;
  private last: Waiter | undefined;

  add(waiter: Waiter): void {
    this.waitingBytes += waiter.bytes;
    if (this.peek() === undefined || this.last === undefined) this.first = waiter;
    else this.last.next = waiter;
    this.last = waiter;
  }

  peek(): Waiter | undefined {
    while (this.first !== undefined && this.first.state !== 'waiting') this.first = this.first.next;
    return this.first;
  }
}

export class WriteWindow<Kind> {
  private readonly lanes = new Map<Kind, Lane>();
  private sentBytes = 0;

  constructor(
    private readonly timeoutMs: number,
    /** The size of the window, in bytes. One more write may exceed it. */
    private readonly measureSize: () => number,
    private readonly runtime: Pick<Runtime, 'mono'>,
  ) {}

  /** True if a further write of this kind would hardly be sent before its timeout. */
  isOverloaded(kind: Kind): boolean {
    const lane = this.lanes.get(kind);
    if (lane?.pace === undefined) return false;
    const measuredMs = this.runtime.mono() - lane.pace.since;
    if (measuredMs < MEASURED_SHARE * this.timeoutMs) return false;
    return (lane.waitingBytes * measuredMs) / lane.pace.bytes > WAIT_SHARE * this.timeoutMs;
  }

  /** `bytes` must not be 0. */
  enter(kind: Kind, bytes: number): Place {
    const lane = this.lanes.get(kind) ?? new Lane();
    this.lanes.set(kind, lane);
    const waiter: Waiter = { bytes, state: 'waiting' };
    lane.add(waiter);
    this.grant();
    return {
      granted: waiter.state === 'sent' ? undefined : new Promise((start) => (waiter.start = start)),
      leave: () => this.leave(lane, waiter),
    };
  }

  private leave(lane: Lane, waiter: Waiter): void {
    if (waiter.state === 'waiting') lane.waitingBytes -= waiter.bytes;
    else {
      lane.sentBytes -= waiter.bytes;
      this.sentBytes -= waiter.bytes;
    }
    waiter.state = 'left';
    if (lane.waitingBytes === 0) lane.pace = undefined;
    this.grant();
  }

  private grant(): void {
    while (this.sentBytes < this.measureSize()) {
      let lane: Lane | undefined;
      for (const each of this.lanes.values())
        if (each.waitingBytes > 0 && (lane === undefined || each.sentBytes < lane.sentBytes)) lane = each;
      const waiter = lane?.peek();
      if (lane === undefined || waiter === undefined) return;
      waiter.state = 'sent';
      lane.waitingBytes -= waiter.bytes;
      lane.sentBytes += waiter.bytes;
      this.sentBytes += waiter.bytes;
      this.measure(lane, waiter.bytes);
      waiter.start?.();
    }
  }

  private measure(lane: Lane, bytes: number): void {
    if (lane.waitingBytes === 0) return void (lane.pace = undefined);
    const now = this.runtime.mono();
    const pace = (lane.pace ??= { since: now, bytes: 0 });
    pace.bytes += bytes;
    // Older measurements fade.
    if (now - pace.since > this.timeoutMs)
      lane.pace = { since: (now + pace.since) / 2, bytes: pace.bytes / 2 };
  }
}
