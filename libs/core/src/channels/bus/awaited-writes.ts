/**
 * How far the writes of this node have got, and whether it has those of another one (B9). Each kind of entry has a counter that grows
 * with the writes. A frame of the bus carries these numbers before its messages.
 */
import type { Incarnation } from '@nest-cluster/protocol';
import { encodeValue } from '../../codecs/value-encoder.js';
import type { BusMessageOf } from '../../codecs/bus-format.js';
import { WRITES_TOPIC } from './own-topics.js';

export interface WriteCounter {
  /** Covers each write of this node that has resolved; 0 without any. */
  own(): number;
  /** The copy of this node has the writes of that one up to this number. */
  reached(from: Incarnation): number;
}

/** Their order is the wire format. */
const KINDS = ['plain', 'conditional', 'engine', 'ephemeral'] as const;
const NO_COUNTER: WriteCounter = { own: () => 0, reached: () => Infinity };
const MARK_BYTES_MAX = 256;

/** The counters of a sender, by kind. */
export type WriteMark = readonly number[];

export class AwaitedWrites {
  private waiter: (() => void) | undefined;
  private readonly counters = KINDS.map(() => NO_COUNTER);
  private readonly own = KINDS.map(() => 0);
  private message: BusMessageOf<'message'> | undefined;

  /** Set while messages wait. A counter calls it when it may have reached more. */
  get review(): (() => void) | undefined {
    return this.waiter;
  }

  /** `undefined` ends the watch. */
  watchCounters(review: (() => void) | undefined): void {
    this.waiter = review;
  }

  setCounter(kind: (typeof KINDS)[number], counter: WriteCounter): void {
    this.counters[KINDS.indexOf(kind)] = counter;
  }

  /** The same object until this node writes again; undefined before its first write. */
  describe(): BusMessageOf<'message'> | undefined {
    const { counters, own } = this;
    let hasChanged = false;
    for (let at = 0; at < counters.length; at++) {
      const count = (counters[at] as WriteCounter).own();
      hasChanged ||= count !== own[at];
      own[at] = count;
    }
    if (hasChanged)
      this.message = {
        type: 'message',
        topic: WRITES_TOPIC,
        traceparent: '',
        body: encodeValue(own, MARK_BYTES_MAX),
      };
    return this.message;
  }

  has(from: Incarnation, mark: WriteMark): boolean {
    return this.counters.every((counter, at) => !mark[at] || counter.reached(from) >= mark[at]);
  }
}

/** Later versions may append further kinds. */
export function isWriteMark(body: unknown): body is WriteMark {
  return Array.isArray(body) && body.every(Number.isFinite);
}
