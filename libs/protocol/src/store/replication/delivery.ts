/**
 * Applies new writes of peers in causal order (S2, S3). A write is applied when this node knows everything that its writer knew.
 * A stream with a gap is lost. This node then requests a new start, and a transfer fetches the missing writes.
 */
import type { Core } from '../core.js';
import type { Sibling } from '../state/entry.js';
import { bucketOf } from '../state/key-map.js';
import { readPairs } from '../state/replica-list.js';
import { contextOf, raise, type DotContext } from '../state/version-vector.js';
import { sizeOf, type Deltas, type Waiting } from './inbox.js';
import { isTogether, type Peer } from './peers.js';
import type { Stream } from './stream.js';

export class WriteDelivery {
  /** Number of writes that were not applied, because a transfer had already completed their bucket. */
  skipped = 0;
  /** Some writes are due, and wait for the next tick. */
  hasWork = false;
  /** Number of writes that the current step may still apply. */
  private room = 0;

  constructor(
    private readonly core: Core,
    /** Acknowledges applied writes. */
    private readonly stream: Stream,
  ) {}

  /** Monotonic time at which the next waiting write is applied, or becomes late. */
  get nextDeadline(): number {
    if (this.hasWork) return this.core.now.mono;
    let next = Infinity;
    for (const { inbox } of this.core.peers.all())
      if (inbox.blockedSince !== undefined)
        next = Math.min(next, inbox.blockedSince + this.core.options.lateMs);
    return next;
  }

  receive(peer: Peer, message: Deltas): void {
    const { core } = this;
    const sender = message.replicas[0];
    if (!isTogether(peer) || sender?.generation !== peer.replica?.generation) return;
    const { inbox } = peer;
    const numbers = core.state.origins.numbers(message.replicas);
    if (message.isStart) {
      inbox.start(message.stream);
      core.state.origins.readInto(inbox.context, message.context, numbers);
      core.state.origins.readInto(peer.clock, message.context, numbers);
      return;
    }
    const place = inbox.place(message);
    if (place === 'old') return;
    if (place === 'gap') return this.stream.lose(peer);
    inbox.push({ message, numbers }, core.options.inboxMax);
    // The peer knows its own writes, even if they still wait here.
    core.state.origins.readInto(peer.clock, message.context, numbers);
    const last = message.deltas[message.deltas.length - 1];
    if (last !== undefined) raise(peer.clock, peer.origin, last.counter);
    this.drainDue(peer);
  }

  /**
   * Applies writes that do not wait any more, starting with those of `first`. Thousands may become due at the end of a transfer.
   * One step applies only some of them, because all together would block the node (S7).
   */
  drainDue(first?: Peer): void {
    this.room = this.core.isBacklogged ? 0 : this.core.options.stepWritesMax;
    this.hasWork = false;
    if (first !== undefined) this.drain(first);
    this.drainOthers(first);
  }

  /** Peers whose writes have waited too long for other writes. */
  late(): Peer[] {
    const { mono } = this.core.now;
    const { lateMs } = this.core.options;
    return this.core.peers.where(
      ({ inbox }) => inbox.blockedSince !== undefined && inbox.blockedSince + lateMs <= mono,
    );
  }

  private drainOthers(drained: Peer | undefined): void {
    for (let moved = true; moved;) {
      moved = false;
      for (const peer of this.core.peers.all()) {
        if (peer === drained || peer.inbox.first === undefined) continue;
        moved = this.drain(peer) || moved;
      }
      if (moved) drained = undefined;
    }
  }

  /** Returns whether it applied anything. */
  private drain(peer: Peer): boolean {
    const { inbox } = peer;
    let moved = false;
    for (let first = inbox.first; first !== undefined; first = inbox.first) {
      if (!this.isDue(peer, first)) {
        inbox.blockedSince ??= this.core.now.mono;
        return moved;
      }
      if (this.room <= 0) {
        inbox.blockedSince = undefined;
        this.hasWork = true;
        return moved;
      }
      this.room -= sizeOf(first);
      inbox.shift();
      this.apply(peer, first);
      const origin = this.core.state.origins.at(peer.origin);
      // Otherwise the acknowledgement follows the sync.
      if (this.core.held(origin) === origin.counter) this.stream.scheduleAck(peer);
      moved = true;
    }
    return moved;
  }

  /** Whether this node knows everything that the writer knew. */
  private isDue(peer: Peer, { message, numbers }: Waiting): boolean {
    const { origins, knowledge } = this.core.state;
    const own = origins.at(peer.origin);
    const { deltas, context } = message;
    const last = deltas[deltas.length - 1];
    const first = deltas[0];
    if (first === undefined || last === undefined || last.counter <= own.counter) return true;
    if (first.counter > own.counter + 1) return false;
    const isKnown = (origin: number, counter: number): boolean =>
      origin === peer.origin || origin === origins.self.index || origins.has(origin, counter);
    if (!context.every(({ origin, counter }) => isKnown(numbers[origin] ?? 0, counter))) return false;
    return deltas.every(({ key, beyond }) => {
      if (beyond === undefined) return true;
      const pairs = readPairs(beyond, numbers);
      const bucket = bucketOf(key);
      for (let at = 0; at < pairs.length; at += 2)
        if (!knowledge.has(bucket, pairs[at] as number, pairs[at + 1] as number)) return false;
      return true;
    });
  }

  private apply(peer: Peer, { message, numbers }: Waiting): void {
    const { core } = this;
    const { origins, entries, knowledge } = core.state;
    const {
      now: { wall },
      expiredUpTo,
    } = core;
    const { context: seen } = peer.inbox;
    origins.readInto(seen, message.context, numbers);
    const origin = origins.at(peer.origin);
    const { index } = origin;
    // Increases with each applied write.
    const plain = contextOf(seen);
    for (const { counter, key, value, time, expiresAt, beyond } of message.deltas) {
      if (counter !== origin.counter + 1) continue;
      core.time.see(time, wall);
      const isIncluded = knowledge.isPartial && knowledge.has(bucketOf(key), index, counter);
      raise(seen, index, counter - 1);
      const context = beyond === undefined ? plain : contextWith(seen, readPairs(beyond, numbers));
      const sibling: Sibling | undefined =
        value === undefined ? undefined : { origin: index, counter, value, time, expiresAt };
      if (isIncluded) this.skipped++;
      origins.append(origin, isIncluded ? key : entries.apply(key, sibling, index, context, expiredUpTo));
    }
    const last = message.deltas[message.deltas.length - 1];
    if (last !== undefined) raise(seen, index, last.counter);
  }
}

function contextWith(seen: readonly number[], beyond: readonly number[]): DotContext {
  return {
    has(origin, counter) {
      if (counter <= (seen[origin] ?? 0)) return true;
      for (let at = 0; at < beyond.length; at += 2)
        if (beyond[at] === origin) return counter <= (beyond[at + 1] as number);
      return false;
    },
  };
}
