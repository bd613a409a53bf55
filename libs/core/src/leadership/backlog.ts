/**
 * The unfinished events of one leader-only listener (L11). Each node keeps them in the order in which it has seen them. The leader
 * finishes them, and its receipts end them on the other nodes. This machine has no clock, and sends nothing.
 *
 * Versions are only compared for equality, because neither clocks nor revisions order all changes of a key. An event ends only by a
 * receipt for itself or for a later event of its subject, so any doubt repeats an event, and loses none.
 */
import { WAITING_MAX } from '../node/events/overflow.js';

/** Each generation of what a backlog remembers has at most so many subjects. */
const REMEMBERED_MAX = 50_000;
/** Most receipts of one subject that wait for their events. */
const EARLY_MAX = 64;
/** Values of this size wait in their order. Beyond that, only the latest event of each subject waits. */
export const BYTES_MAX = 16 * 1_024 * 1_024;

export interface Change<Event> {
  /** What has changed, such as a key or a node. */
  readonly subject: string;
  /** All nodes give the same change the same version. */
  readonly version: string;
  readonly event: Event;
  /** The value of the store that the event keeps in memory. */
  readonly value?: { readonly byteLength: number } | undefined;
}

/** The subjects whose changes this node has followed, each with the receipts that have overtaken their events. */
type Memory = Map<string, readonly string[]>;

const NONE: readonly string[] = [];

export class Backlog<Entry extends Change<unknown>> {
  /** The size of the values of all events. */
  bytes = 0;
  private readonly queue = new Set<Entry>();
  /** A new iterator would pass all deleted places of the set again. */
  private cursor = this.queue.values();
  private readonly bySubject = new Map<string, Entry[]>();
  private readonly taken = new Set<Entry>();
  private recent: Memory = new Map();
  private older: Memory = new Map();

  get size(): number {
    return this.queue.size;
  }

  /** The latest unfinished event of each subject. */
  *listLatest(): IterableIterator<Entry> {
    for (const entries of this.bySubject.values()) yield* entries.slice(-1);
  }

  has(subject: string): boolean {
    return this.bySubject.has(subject);
  }

  count(subject: string): number {
    return this.bySubject.get(subject)?.length ?? 0;
  }

  find(subject: string, version: string): Entry | undefined {
    return this.bySubject.get(subject)?.find((each) => each.version === version);
  }

  findLatest(subject: string): Entry | undefined {
    return this.bySubject.get(subject)?.at(-1);
  }

  hasTaken(subject: string): boolean {
    return this.bySubject.get(subject)?.some((each) => this.taken.has(each)) ?? false;
  }

  includes(entry: Entry): boolean {
    return this.queue.has(entry);
  }

  /** Whether this node knows what has become of this change. The receipt of a change that it has never seen says nothing about another. */
  hasFollowed(subject: string, version: string): boolean {
    const early = this.recall(subject);
    return early !== undefined && (early.length === 0 || early.includes(version));
  }

  /** Returns false if the backlog was full, so that this event has replaced an earlier one of its subject. */
  add(entry: Entry): boolean {
    const { subject, version } = entry;
    const early = this.recall(subject) ?? NONE;
    const at = early.indexOf(version);
    this.remember(subject, at < 0 ? early : early.slice(at + 1));
    if (at >= 0) {
      this.drop(subject);
      return true;
    }
    const entries = this.bySubject.get(subject) ?? [];
    const last = entries.at(-1);
    const isFull = this.queue.size >= WAITING_MAX || this.bytes >= BYTES_MAX;
    const replaces = isFull && last !== undefined && !this.taken.has(last);
    if (replaces) this.remove(entries.pop() ?? last);
    entries.push(entry);
    this.bySubject.set(subject, entries);
    this.queue.add(entry);
    this.bytes += entry.value?.byteLength ?? 0;
    return !replaces;
  }

  /** Returns the oldest event that is not taken, and whose subject need not wait. It stays in the backlog until `finish`. */
  take(mustWait: (subject: string) => boolean = () => false): Entry | undefined {
    for (let { value } = this.cursor.next(); value !== undefined; { value } = this.cursor.next()) {
      if (mustWait(value.subject)) continue;
      // The listener now learns an older state than such a receipt stands for, so the later events must follow again.
      this.remember(value.subject, NONE);
      this.taken.add(value);
      return value;
    }
    if (this.taken.size === 0) this.release();
    return undefined;
  }

  /** The taken events are not finished, and are the next ones again. */
  release(): void {
    this.taken.clear();
    this.cursor = this.queue.values();
  }

  /** The events of these subjects go before all others. */
  putFirst(subjects: ReadonlySet<string>): void {
    const others = [...this.queue].filter(({ subject }) => !subjects.has(subject));
    for (const entry of others) this.queue.delete(entry);
    for (const entry of others) this.queue.add(entry);
  }

  /** Ends this event, and the earlier ones of its subject. */
  finish(entry: Entry): void {
    this.dropFirst(entry.subject, (this.bySubject.get(entry.subject)?.indexOf(entry) ?? -1) + 1);
  }

  /** A leader has finished this event. `isCurrent`: the subject has this version on this node. */
  takeReceipt(subject: string, version: string, isCurrent: boolean): void {
    const count = (this.bySubject.get(subject)?.findIndex((each) => each.version === version) ?? -1) + 1;
    this.dropFirst(subject, count);
    if (count > 0 || isCurrent) this.remember(subject, NONE);
    else this.remember(subject, [...(this.recall(subject) ?? NONE), version].slice(-EARLY_MAX));
  }

  drop(subject: string): void {
    this.dropFirst(subject, Infinity);
  }

  keepLatest(subject: string): void {
    this.dropFirst(subject, this.count(subject) - 1);
  }

  /** Forgets what has not changed since the last call. A receipt whose event never came must not end a later event that is alike. */
  age(): void {
    [this.older, this.recent] = [this.recent, new Map<string, readonly string[]>()];
  }

  private remove(entry: Entry): void {
    this.queue.delete(entry);
    this.taken.delete(entry);
    this.bytes -= entry.value?.byteLength ?? 0;
  }

  private dropFirst(subject: string, count: number): void {
    const entries = this.bySubject.get(subject) ?? [];
    for (const entry of entries.splice(0, count)) this.remove(entry);
    if (entries.length === 0) this.bySubject.delete(subject);
    // An idle iterator keeps each former table of the set alive.
    if (this.taken.size === 0) this.cursor = this.queue.values();
  }

  private recall(subject: string): readonly string[] | undefined {
    return this.recent.get(subject) ?? this.older.get(subject);
  }

  private remember(subject: string, early: readonly string[]): void {
    if (this.recent.set(subject, early).size >= REMEMBERED_MAX) this.age();
  }
}
