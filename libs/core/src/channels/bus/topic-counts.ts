/**
 * Counts sent, received and dropped messages by topic. Above the limit, further topics are counted together.
 */
import type { Durations } from '../../support/durations.js';

const TOPICS_MAX = 256;
/** Name for all topics without their own counter. */
const OTHERS = 'others';

/** Numbers of messages and requests of one topic since the node joined. */
export interface TopicCount {
  /** Sent by this node. A published message counts once. */
  sent: number;
  /** Passed to handlers of this node. */
  received: number;
  /** Dropped on this node: once for each node that did not read, and for handlers that were too slow. */
  dropped: number;
}

/** Counters of `ClusterBus`. */
export interface BusCounters {
  /** Counters by topic. Above 256 topics, the others are counted together as `others`. */
  readonly topics: ReadonlyMap<string, Readonly<TopicCount>>;
  /** Response times of the requests of this node. */
  readonly requestSeconds: Durations;
}

export class TopicCounts {
  private readonly counts = new Map<string, TopicCount>();

  sent(topic: string): void {
    this.of(topic).sent++;
  }

  received(topic: string): void {
    this.of(topic).received++;
  }

  dropped(topic: string): void {
    this.of(topic).dropped++;
  }

  all(): ReadonlyMap<string, Readonly<TopicCount>> {
    return this.counts;
  }

  private of(topic: string): TopicCount {
    const known = this.counts.get(topic);
    if (known !== undefined) return known;
    if (this.counts.size >= TOPICS_MAX && topic !== OTHERS) return this.of(OTHERS);
    const count = { sent: 0, received: 0, dropped: 0 };
    this.counts.set(topic, count);
    return count;
  }
}
