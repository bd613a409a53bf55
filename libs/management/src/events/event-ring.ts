/**
 * The most recent events. A client that reconnects receives the missed ones, or learns that some are lost.
 * Ids are `<ring>-<number>`. After a restart or a time without clients there is a new ring, so old ids are
 * never mistaken for current ones.
 */
import { randomBytes } from 'node:crypto';
import type { KeyMask } from '../access/key-mask.js';

/** Maximum number of events. */
export const EVENTS_MAX = 1_000;

/** The encoded event, shared by all clients. */
export interface RingEvent {
  readonly id: string;
  readonly text: string;
  /** For clients with the read-only token. */
  readonly textWithoutValue: string;
}

export class EventRing {
  private readonly name = randomBytes(6).toString('hex');
  private readonly events: RingEvent[] = [];
  private last = 0;

  constructor(private readonly mask: KeyMask) {}

  /** Id of the newest event. Without events, an id before the first one. */
  get lastId(): string {
    return `${this.name}-${this.last}`;
  }

  add(type: string, data: Readonly<Record<string, unknown>>): RingEvent {
    const id = `${this.name}-${++this.last}`;
    const text = frame(type, data, id);
    const key = typeof data['key'] === 'string' ? this.mask.maskKey(data['key']) : data['key'];
    const event = {
      id,
      text,
      textWithoutValue:
        'value' in data || key !== data['key'] ? frame(type, { ...data, key, value: undefined }, id) : text,
    };
    this.events.push(event);
    if (this.events.length > EVENTS_MAX) this.events.shift();
    return event;
  }

  /** All events after this id; undefined if some of them are no longer kept. */
  after(id: string): readonly RingEvent[] | undefined {
    const [, name, digits] = /^([0-9a-f]{12})-(\d{1,15})$/.exec(id) ?? [];
    if (name !== this.name || digits === undefined) return undefined;
    const missed = this.last - Number(digits);
    if (missed < 0 || missed > this.events.length) return undefined;
    return missed === 0 ? [] : this.events.slice(-missed);
  }
}

/** Encodes an event for `text/event-stream`. JSON contains no line breaks. */
export function frame(type: string, data: unknown, id?: string): string {
  return `${id === undefined ? '' : `id: ${id}\n`}event: ${type}\ndata: ${JSON.stringify(data)}\n\n`;
}
