/**
 * The position of one listener (L11). A node that begins to lead adds the entries behind it that it has found at its start, and no node
 * may have seen. From then on its backlog has all unfinished entries, so the next position follows from that.
 */
import { hash } from 'node:crypto';
import { keyMatcher, prefixOf } from '../support/key-pattern.js';
import type { Backlog } from '../leadership/backlog.js';
import type { Entry } from './backlog-exchange.js';
import { recordKeyOf } from './listener-records.js';
import type { PositionRecord, Positions } from './positions.js';
import { keyOfSubject, subjectOfKey, type EventChange, type Subjects } from './subjects.js';

/** A write of a mesh may have a time that differs by so much from that of its arrival, in milliseconds. */
const SKEW_MS = 60_000;
/** Most finished entries that a position lists. */
const DONE_MAX = 1_000;

type Timed = readonly [key: string, time: number];

export class Position {
  /** The patterns of the keys whose writes the listener gets. */
  readonly patterns: (string | undefined)[] = [];
  private readonly key: string;
  /** This node has seen each write after this time as a change. Undefined once it has replayed the earlier ones. */
  private foundUntil: number | undefined = Infinity;
  /** While this node leads, the keys that may have a time after `floor`. */
  private late: Set<string> | undefined;
  private floor = Infinity;
  private isDirty = false;
  /** This node has found, created, opened or discarded the record. */
  private isSettled = false;
  /** A write that is repeated after a conflict must not undo a later one. */
  private latest: PositionRecord | null = null;

  constructor(
    name: string,
    private readonly backlog: Backlog<Entry>,
    private readonly positions: Positions,
    private readonly subjects: Subjects,
  ) {
    this.key = recordKeyOf('position', name);
  }

  get isOpen(): boolean {
    return this.late !== undefined;
  }

  /** The listener may have no record yet. */
  get mayBeMissing(): boolean {
    return !this.isSettled && this.patterns.length > 0;
  }

  /** This node has copied the store, and sees its changes from now on. */
  noteCopy(): void {
    this.foundUntil = this.positions.readTime(SKEW_MS) ?? Infinity;
    this.close();
  }

  /** An event of the subject has entered or left the backlog. */
  noteChange(subject: string): void {
    const key = this.late && keyOfSubject(subject);
    if (key === undefined || this.patterns.length === 0) return;
    this.late?.add(key);
    this.isDirty = true;
  }

  /** Gives a new listener its first position, which no term may ever store. The next call repeats a write that fails. */
  async create(): Promise<void> {
    let exists = false;
    await this.positions.records.change(this.key, (value) => {
      const record = value === undefined && this.mayBeMissing ? this.describe() : undefined;
      exists = (value ?? record) !== undefined;
      return record;
    });
    this.isSettled ||= exists;
  }

  /** Passes on the unfinished entries that this node has found, oldest first. Without a valid position, there are none. */
  async open(term: AbortSignal, isTrusted: boolean, take: (change: EventChange) => void): Promise<void> {
    const needsReplay = isTrusted && this.patterns.length > 0 && this.foundUntil !== undefined;
    const stored = needsReplay ? await this.positions.read(this.key) : undefined;
    if (term.aborted) return;
    if (stored) for (const change of this.listUnfinished(stored)) take(change);
    [this.foundUntil, this.late, this.floor, this.isDirty] = [undefined, new Set(), Infinity, true];
    this.isSettled = true;
  }

  close(): void {
    this.late = undefined;
  }

  /** The last position of a term is stored in any case, so that a wider pattern of the next deploy finds no old entries behind it. */
  async save(isLast = false): Promise<void> {
    const isDue = this.isOpen && this.patterns.length > 0 && (this.isDirty || isLast);
    const record = isDue ? this.describe() : undefined;
    if (record === undefined) return;
    [this.latest, this.isDirty] = [record, false];
    try {
      await this.positions.records.change(this.key, () => this.latest);
    } catch (error) {
      this.isDirty = true;
      throw error;
    }
  }

  discard(): Promise<void> {
    [this.latest, this.isSettled] = [null, true];
    this.close();
    return this.positions.records.change(this.key, () => null);
  }

  private listUnfinished({ upTo, done, hasEphemeral }: PositionRecord): EventChange[] {
    const [finished, { foundUntil = Infinity }] = [new Set(done), this];
    return this.listAfter(upTo, this.listKeys())
      .filter(([, time]) => (time === Infinity ? hasEphemeral : time <= foundUntil))
      .flatMap(([key]) =>
        finished.has(this.digestEntry(key)) ? [] : (this.subjects.describeEntry(key) ?? []),
      );
  }

  private describe(): PositionRecord | undefined {
    const { backlog, positions } = this;
    const now = positions.readTime(-SKEW_MS);
    if (now === undefined) return undefined;
    let limit = Infinity;
    for (const { subject } of backlog.listLatest())
      limit = Math.min(limit, (positions.readTimeOf(keyOfSubject(subject) ?? '') ?? Infinity) - 1);
    // Going back takes a look at all keys. An overfull list may have moved the floor ahead, and an engine may have lost writes.
    const keepsFloor = this.floor <= (positions.readTime(0) ?? now);
    const least = Math.min(limit, keepsFloor ? Math.max(now, this.floor) : now);
    const late = this.listAfter(least, least < this.floor || !this.late ? this.listKeys() : this.late);
    const finished = late.filter(([key]) => !backlog.has(subjectOfKey(key)));
    const timed = finished.filter(([, time]) => time < Infinity);
    const upTo = Math.min(limit, timed.at(-DONE_MAX - 1)?.[1] ?? least);
    const ephemeral = finished.slice(timed.length);
    const hasEphemeral = ephemeral.length <= DONE_MAX;
    if (this.isOpen)
      [this.floor, this.late] = [upTo, new Set(late.flatMap(([key, time]) => (time > upTo ? key : [])))];
    const done = [
      ...timed.filter(([, time]) => time > upTo).slice(-DONE_MAX),
      ...(hasEphemeral ? ephemeral : []),
    ];
    return { upTo, done: done.map(([key]) => this.digestEntry(key)), hasEphemeral };
  }

  private *listKeys(): IterableIterator<string> {
    for (const pattern of this.patterns) {
      const matches = keyMatcher(pattern);
      for (const [key] of this.positions.keys.entries(prefixOf(pattern))) if (matches(key)) yield key;
    }
  }

  /** The entries with a later time, oldest first. */
  private listAfter(least: number, keys: Iterable<string>): Timed[] {
    const times = new Map<string, number>();
    for (const key of keys) {
      const time = this.positions.readTimeOf(key) ?? -Infinity;
      if (time > least) times.set(key, time);
    }
    return [...times].sort(([, one], [, other]) => (one === other ? 0 : one - other));
  }

  private digestEntry(key: string): string {
    return hash('sha256', `${this.subjects.readVersion(subjectOfKey(key))} ${key}`, 'base64').slice(0, 11);
  }
}
