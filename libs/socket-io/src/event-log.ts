/**
 * The recent events of one server on all nodes, for clients that reconnect to any of them. Nodes see the events of different
 * senders in different orders. So each sender numbers its events, and the offset of a client has the last number of each.
 *
 * An offset also has a time. It leaves out senders that were quiet since then, and all their later events count as missed.
 * Invariant: `after` returns exactly the events that the offset does not cover, or undefined.
 */
import { createHash } from 'node:crypto';
import type { Runtime } from '@nest-cluster/core/internal';

/** The last event of a sender. Times are those of its wall clock, and never go back. */
export interface Head {
  readonly sender: string;
  readonly number: number;
  readonly at: number;
}

export interface Stamp extends Head {
  /** Time of the sender's previous event. */
  readonly previousAt: number;
}

interface Sender {
  last: Head;
  /** The newest event that this log does not have. */
  lost: Head;
  /** The newest event that never arrived here. */
  readonly gap: Head;
}

interface Entry<Event> {
  readonly stamp: Stamp;
  readonly event: Event;
  readonly bytes: number;
  readonly until: number;
}

interface Offset {
  readonly since: number;
  readonly numbers: Map<string, number>;
}

/** Offsets name the senders of this time, in milliseconds. Delays and differences of clocks must be shorter. */
const RECENT_MS = 60_000;
/** A quiet sender is forgotten so long after its events, in milliseconds. */
const QUIET_MS = 3_600_000;
export const LOG_BYTES_MAX = 64 * 1024 * 1024;
/** Memory of an entry besides its content. */
export const ENTRY_BYTES = 512;

export class EventLog<Event> {
  head: Head;
  private readonly senders = new Map<string, Sender>();
  private readonly entries = new Map<number, Entry<Event>>();
  private readonly createdAt: number;
  private first = 0;
  private bytes = 0;
  /** Up to this time, there were events of senders that this log does not know. */
  private unknownUntil = -1;

  constructor(
    private readonly keepMs: number,
    private readonly runtime: Runtime,
  ) {
    const sender = createHash('sha256').update(runtime.id()).digest('base64url').slice(0, 8);
    this.head = { sender, number: 0, at: 0 };
    this.createdAt = Math.floor(runtime.wall());
  }

  /** Numbers the next event of this node. */
  stamp(): Stamp {
    const { sender, number, at } = this.head;
    this.head = { sender, number: number + 1, at: Math.max(at, this.runtime.wall()) };
    return { ...this.head, previousAt: at };
  }

  add(stamp: Stamp, event: Event, bytes: number): void {
    this.learn(previous(stamp)).last = stamp;
    this.entries.set(this.first + this.entries.size, {
      stamp,
      event,
      bytes,
      until: this.runtime.mono() + this.keepMs,
    });
    this.bytes += bytes + ENTRY_BYTES;
    this.expire();
  }

  /** Events up to this one that have not arrived never will. */
  learn(head: Head): Sender {
    const known = this.senders.get(head.sender);
    if (known !== undefined && known.last.number >= head.number) return known;
    const sender = { last: head, lost: head, gap: head };
    this.senders.set(head.sender, sender);
    return sender;
  }

  /** An event came from a node that does not number them. */
  skip(): void {
    this.unknownUntil = Math.max(this.unknownUntil, this.runtime.wall());
  }

  /** The offset that covers all events so far. */
  offset(since = Math.max(this.createdAt, Math.floor(this.runtime.wall()) - RECENT_MS)): string {
    const numbers = new Map<string, number>();
    for (const [name, { last }] of this.senders) if (last.at >= since) numbers.set(name, last.number);
    return textOf({ since, numbers });
  }

  /** The offset of a connected client that got no event after this one. Undefined if an event for it may not have arrived here. */
  advanceOffset(text: string): string | undefined {
    const offset = offsetIn(text);
    if (offset === undefined || offset.since <= this.unknownUntil) return undefined;
    return this.senders.values().some(({ gap }) => isAfter(gap, offset))
      ? undefined
      : this.offset(offset.since);
  }

  /** The last event of each sender that had one since this time. */
  listHeads(since: number): Head[] {
    return [...this.senders.values()].flatMap(({ last: { sender, number, at } }) =>
      number > 0 && at >= since ? { sender, number, at } : [],
    );
  }

  /** The wanted events after the offset of a client, each with the offset that covers it. Undefined if some may be missing. */
  after(text: string, isWanted: (event: Event) => boolean): (readonly [Event, string])[] | undefined {
    const offset = offsetIn(text);
    if (offset === undefined || !this.hasAllAfter(offset)) return undefined;
    let behind = [...this.senders.values()].filter(({ last }) => isAfter(last, offset)).length;
    const missed: Entry<Event>[] = [];
    for (let position = this.first + this.entries.size - 1; behind > 0; position--) {
      const entry = this.entries.get(position);
      if (entry === undefined) return undefined;
      if (!isAfter(entry.stamp, offset)) continue;
      if (isWanted(entry.event)) missed.push(entry);
      if (!isAfter(previous(entry.stamp), offset)) behind--;
    }
    return missed.reverse().map(({ stamp, event }) => {
      offset.numbers.set(stamp.sender, stamp.number);
      return [event, textOf(offset)];
    });
  }

  private hasAllAfter(offset: Offset): boolean {
    return (
      offset.since > this.unknownUntil &&
      [...offset.numbers].every(([name, number]) => number <= (this.senders.get(name)?.last.number ?? -1)) &&
      !this.senders.values().some(({ lost }) => isAfter(lost, offset))
    );
  }

  private expire(): void {
    const now = this.runtime.mono();
    for (
      let entry = this.entries.get(this.first);
      entry !== undefined;
      entry = this.entries.get(this.first)
    ) {
      if (entry.until > now && this.bytes <= LOG_BYTES_MAX) break;
      this.entries.delete(this.first++);
      this.bytes -= entry.bytes + ENTRY_BYTES;
      const sender = this.senders.get(entry.stamp.sender);
      if (sender !== undefined && sender.lost.number < entry.stamp.number) sender.lost = entry.stamp;
    }
    const quietSince = this.runtime.wall() - this.keepMs - QUIET_MS;
    for (const [name, { last }] of this.senders) {
      if (last.at > quietSince) continue;
      this.senders.delete(name);
      this.unknownUntil = Math.max(this.unknownUntil, last.at);
    }
  }
}

function previous({ sender, number, previousAt }: Stamp): Head {
  return { sender, number: number - 1, at: previousAt };
}

function isAfter({ sender, number, at }: Head, { since, numbers }: Offset): boolean {
  const covered = numbers.get(sender);
  return covered === undefined ? number > 0 && at >= since : number > covered;
}

function textOf({ since, numbers }: Offset): string {
  return [since, ...Array.from(numbers, ([sender, number]) => `${sender}:${number}`)].join();
}

/** The text comes from a client. */
export function offsetIn(text: string): Offset | undefined {
  if (!/^\d{1,15}(?:,[\w-]{8}:\d{1,15}){1,1000}$/.test(text)) return undefined;
  const [since, ...senders] = text.split(',');
  return {
    since: Number(since),
    numbers: new Map(senders.map((one) => [one.slice(0, 8), Number(one.slice(9))])),
  };
}
