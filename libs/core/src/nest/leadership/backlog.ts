/**
 * The unfinished events of one leader-only listener (L11). Each node keeps them in the order in which it has seen them. The leader
 * finishes them, and its receipts end them on the other nodes. This machine has no clock, and sends nothing.
 *
 * Versions are only compared for equality, because neither clocks nor revisions order all changes of a key. An event ends only by a
 * receipt for itself or for a later event of its subject, so any doubt repeats an event, and loses none.
 */
import { WAITING_MAX } from '../events/overflow.js';

/** Each generation of what a backlog remembers has at most so many subjects. */
const REMEMBERED_MAX = 50_000;
/** Most receipts of one subject that wait for their events. */
const EARLY_MAX = 64;

export interface Change<Event> {
  /** What has changed, such as a key or a node. */
  readonly subject: string;
  /** All nodes give the same change the same version. */
  readonly version: string;
  readonly event: Event;
}

/** The subjects whose changes this node has followed, each with the receipts that have overtaken their events. */
type Memory = Map<string, readonly string[]>;

const NONE: readonly string[] = [];

export class Backlog<Entry extends Change<unknown>> {
  private readonly queue = new Set<Entry>();
  /** A new iterator would pass all deleted places of the set again. */
  private cursor = this.queue.values();
  private readonly bySubject = new Map<string, Entry[]>();
  private running: Entry | undefined;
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

  includes(entry: Entry): boolean {
    return this.queue.has(entry);
  }

  /** Whether this node has followed the subject, so that no other node can know of a change that it lacks. */
  hasFollowed(subject: string): boolean {
    return this.recall(subject) !== undefined;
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
    const replaces = this.queue.size >= WAITING_MAX && last !== undefined && last !== this.running;
    if (replaces) this.queue.delete(entries.pop() ?? last);
    entries.push(entry);
    this.bySubject.set(subject, entries);
    this.queue.add(entry);
    return !replaces;
  }

  /** Returns the oldest event. It stays in the backlog until `finish`. */
  take(): Entry | undefined {
    this.running = this.findOldest();
    // The listener now learns an older state than such a receipt stands for, so the later events must follow again.
    if (this.running) this.remember(this.running.subject, NONE);
    return this.running;
  }

  /** The taken event is not finished, and is the next one again. */
  release(): void {
    this.running = undefined;
    this.cursor = this.queue.values();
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

  /** Forgets what has not changed since the last call. A receipt whose event never came must not end a later event that is alike. */
  age(): void {
    [this.older, this.recent] = [this.recent, new Map<string, readonly string[]>()];
  }

  private findOldest(): Entry | undefined {
    const { value } = this.cursor.next();
    if (value !== undefined) return value;
    this.cursor = this.queue.values();
    return this.cursor.next().value;
  }

  private dropFirst(subject: string, count: number): void {
    const entries = this.bySubject.get(subject) ?? [];
    for (const entry of entries.splice(0, count)) this.queue.delete(entry);
    if (entries.length === 0) this.bySubject.delete(subject);
    // An idle iterator keeps each former table of the set alive.
    if (this.running === undefined) this.release();
  }

  private recall(subject: string): readonly string[] | undefined {
    return this.recent.get(subject) ?? this.older.get(subject);
  }

  private remember(subject: string, early: readonly string[]): void {
    if (this.recent.set(subject, early).size >= REMEMBERED_MAX) this.age();
  }
}
