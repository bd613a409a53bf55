/** Reads voters from JSON that a lease or a disk has stored. */
import type { Incarnation, NodeName } from './node.js';
import { SEATS_MAX, type Seat } from './voter-list.js';

/** Limit of the wire, over which seats are passed on. */
const NAME_BYTES_MAX = 255;

/** The valid ones among these pairs of name and incarnation. */
export function seatsOf(value: unknown): Seat[] {
  return itemsOf(value).slice(0, SEATS_MAX).flatMap(seatOf);
}

function seatOf(value: unknown): Seat[] {
  const [name, incarnation] = itemsOf(value);
  return isName(name) && isIncarnation(incarnation) ? [{ name, incarnation }] : [];
}

export function itemsOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

export function isIncarnation(value: unknown): value is Incarnation {
  return typeof value === 'string' && /^[0-9a-f]{32}$/.test(value);
}

function isName(value: unknown): value is NodeName {
  if (typeof value !== 'string' || !/^[^\p{Cc}\p{Cs}\p{Zl}\p{Zp}]+$/u.test(value)) return false;
  return encodeURIComponent(value).replaceAll(/%../g, '.').length <= NAME_BYTES_MAX;
}
