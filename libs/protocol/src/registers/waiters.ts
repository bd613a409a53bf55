/**
 * Writes that wait until a register is deleted, in order of arrival (X4). Removed ones stay in their queue until their turn.
 */
import { Fifo } from '../fifo.js';
import { addTo, takeEarliest } from '../heap.js';
import type { Incarnation } from '../node.js';
import type { Attempt, RegisterOperation } from './message.js';

export type WriteOperation = Extract<RegisterOperation, { readonly type: 'write' }>;

/** An operation of a node, and the id of its call there. */
export interface Asked<Operation = RegisterOperation> {
  readonly from: Incarnation;
  readonly id: number;
  readonly operation: Operation;
  readonly attempt?: Attempt | undefined;
}

export interface Waiter extends Asked<WriteOperation> {
  /** Monotonic time of the timeout. */
  readonly at: number;
}

/** Number of removed writes that may stay in the queues besides as many as wait. */
const REMOVED_MAX = 1_000;

export class Waiters {
  private readonly byKey = new Map<string, Fifo<Waiter>>();
  /** All writes that wait, in order of arrival. */
  private readonly live = new Map<string, Waiter>();
  private deadlines: Waiter[] = [];

  get size(): number {
    return this.live.size;
  }

  get next(): number {
    return this.deadlines[0]?.at ?? Infinity;
  }

  counts(): ReadonlyMap<string, number> {
    const counts = new Map<string, number>();
    for (const { operation } of this.live.values())
      counts.set(operation.key, (counts.get(operation.key) ?? 0) + 1);
    return counts;
  }

  listFirst(key: string, count: number): Waiter[] {
    const first: Waiter[] = [];
    for (const waiter of this.byKey.get(key) ?? []) {
      if (first.length === count) break;
      if (this.live.get(idOf(waiter)) === waiter) first.push(waiter);
    }
    return first;
  }

  add(waiter: Waiter): void {
    this.live.set(idOf(waiter), waiter);
    this.queue(waiter);
  }

  /** Removes and returns the first write that waits for this register. */
  shift(key: string): Waiter | undefined {
    const queue = this.byKey.get(key);
    for (let waiter = queue?.shift(); waiter !== undefined; waiter = queue?.shift()) {
      if (queue?.size === 0) this.byKey.delete(key);
      if (this.take(waiter)) return waiter;
    }
    this.byKey.delete(key);
    return undefined;
  }

  /** Removes the write of this call. */
  cancel(from: Incarnation, id: number): void {
    this.live.delete(idOf({ from, id }));
    this.compact();
  }

  /** Removes the writes of a node. */
  removeFrom(node: Incarnation): void {
    for (const [id, { from }] of this.live) if (from === node) this.live.delete(id);
    this.compact();
  }

  /** Removes and returns the writes whose timeout has passed. */
  late(mono: number): Waiter[] {
    const late: Waiter[] = [];
    while (this.next <= mono) {
      const waiter = takeEarliest(this.deadlines);
      if (waiter !== undefined && this.take(waiter)) late.push(waiter);
    }
    return late;
  }

  /** Removes and returns all of them. */
  clear(): Waiter[] {
    const waiters = [...this.live.values()];
    this.live.clear();
    this.byKey.clear();
    this.deadlines = [];
    return waiters;
  }

  private queue(waiter: Waiter): void {
    const { key } = waiter.operation;
    const queue = this.byKey.get(key) ?? new Fifo<Waiter>();
    this.byKey.set(key, queue);
    queue.push(waiter);
    addTo(this.deadlines, waiter);
  }

  /** False if the write was removed before. */
  private take(waiter: Waiter): boolean {
    const id = idOf(waiter);
    return this.live.get(id) === waiter && this.live.delete(id);
  }

  /** Calls may be cancelled much faster than their timeouts pass. */
  private compact(): void {
    if (this.deadlines.length <= 2 * this.live.size + REMOVED_MAX) return;
    this.byKey.clear();
    this.deadlines = [];
    for (const waiter of this.live.values()) this.queue(waiter);
  }
}

function idOf({ from, id }: Pick<Asked, 'from' | 'id'>): string {
  return `${id} ${from}`;
}
