/**
 * The places that this node wants in the queue of one lock, for itself and for other nodes (G3). A node that may not write the entry,
 * or that always loses the race for it, sends its wish to a node that can.
 */
import type { Incarnation } from '../../node.js';
import { POLL_MS, type LockRecord, type LockTicket } from './lock-record.js';
import type { LockContext, QueueWish } from './machine.js';

/** In a longer queue, each node has one place, and its further calls wait behind that. */
const QUEUE_MAX = 64;

type Waiters = ReadonlyMap<number, { readonly waitsUntil: number; readonly isWatching: boolean }>;

export class Tickets {
  /** The wishes of other nodes that no write has fulfilled yet. Each change makes a new map, so a write knows which it contains. */
  guests: ReadonlyMap<Incarnation, QueueWish> | undefined;
  private asked:
    { readonly node: Incarnation; readonly calls: readonly number[]; readonly at: number } | undefined;

  constructor(
    private readonly key: string,
    private readonly waiters: Waiters,
    private readonly context: LockContext,
  ) {}

  addGuest(node: Incarnation, wish: QueueWish): void {
    this.guests = new Map(this.guests).set(node, wish);
  }

  /** A write with these wishes has succeeded, or none was needed. */
  dropGuests(served: Tickets['guests']): void {
    const left = [...(this.guests ?? [])].filter(([node, wish]) => served?.get(node) !== wish);
    this.guests = left.length > 0 ? new Map(left) : undefined;
  }

  /** They read the lock again, and find the node that can serve them. */
  dismissGuests(): void {
    for (const [node] of this.guests ?? []) this.context.effects.push({ type: 'wake', node, key: this.key });
    this.guests = undefined;
  }

  /** Removes the tickets of ended calls and of nodes that are down, and appends those of new calls. */
  updateQueue({ owner, queue: stored }: LockRecord): LockTicket[] {
    const { self, isUp, isAdmitted, gate, now } = this.context;
    const queue = stored.filter((ticket) => this.isWanted(ticket));
    if (!isAdmitted || gate.state.type !== 'open') return queue;
    for (const [node, { calls }] of this.guests ?? []) {
      if (isUp(node) === false) continue;
      let last = lastCallOf(queue, node);
      for (const id of calls)
        if (id > last && (last === 0 || queue.length < QUEUE_MAX)) queue.push([node, (last = id)]);
    }
    let last = lastCallOf(queue, self);
    for (const [id, { waitsUntil, isWatching }] of this.waiters) {
      if (last > 0 && queue.length >= QUEUE_MAX) break;
      // A call that does not wait needs a ticket only to take a free lock.
      const needsTicket = now.mono < waitsUntil || isWatching || (owner === null && queue.length === 0);
      if (id > last && needsTicket) queue.push([self, (last = id)]);
    }
    return queue;
  }

  /** Asks that node to give places to these calls. An unchanged wish is repeated with each poll. */
  sendWish(node: Incarnation, calls: readonly number[]): void {
    const { now, effects, lastId } = this.context;
    const { asked } = this;
    if (asked?.node === node && asked.calls.join() === calls.join() && now.mono < asked.at + POLL_MS) return;
    this.asked = { node, calls, at: now.mono };
    effects.push({ type: 'wake', node, key: this.key, wish: { calls, lastId } });
  }

  /** A call may end before this node has seen the ticket for which it asked. */
  withdrawEnded(): void {
    const { asked, waiters } = this;
    if (asked === undefined) return;
    const calls = asked.calls.filter((id) => waiters.has(id));
    if (calls.length < asked.calls.length) this.sendWish(asked.node, calls);
  }

  forgetWish(): void {
    this.asked = undefined;
  }

  private isWanted([node, id]: LockTicket): boolean {
    const { self, isUp } = this.context;
    if (node === self) return this.waiters.has(id);
    const wish = this.guests?.get(node);
    return isUp(node) !== false && (wish === undefined || id > wish.lastId || wish.calls.includes(id));
  }
}

/** The calls of one node in a queue, in their order. */
export function callsOf(queue: readonly LockTicket[], node: Incarnation): number[] {
  return queue.flatMap(([each, id]) => (each === node ? id : []));
}

function lastCallOf(queue: readonly LockTicket[], node: Incarnation): number {
  return queue.findLast(([each]) => each === node)?.[1] ?? 0;
}
