/** The roster as the value of a register. Disks store it, so later releases must read this form. */
import { seatsOf } from '../seat-json.js';
import type { Seat } from '../voter-list.js';

/** One group of voters, or several while the list changes. */
export type Groups = readonly (readonly Seat[])[];

/** Peers accept only encoded values. This is a text: its tag, and its length in four bytes of seven bits. */
const HEAD_BYTES = 5;

export function rosterToValue(groups: Groups): string {
  const pairs = groups.map((group) => group.map(({ name, incarnation }) => [name, incarnation]));
  const text = encodeURIComponent(JSON.stringify(pairs));
  const low = [0, 7, 14].map((shift) => ((text.length >> shift) & 0x7f) | 0x80);
  return `s${String.fromCharCode(...low, text.length >> 21)}${text}`;
}

/** No groups, unless `rosterToValue` has written the value. */
export function rosterFromValue(value: string): Groups {
  try {
    const groups: unknown = JSON.parse(decodeURIComponent(value.slice(HEAD_BYTES)));
    return Array.isArray(groups) ? groups.map(seatsOf).filter((group) => group.length > 0) : [];
  } catch {
    return [];
  }
}
