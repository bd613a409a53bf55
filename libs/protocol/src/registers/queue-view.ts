/**
 * Only the leader knows who waits for a lock. It shows the start of that queue as a register that can only be read, so that several
 * calls for permits can see that it is their turn (Z6).
 */
import { hashText } from '../hash.js';
import type { Incarnation } from '../node.js';
import type { Register, RegisterValue } from './message.js';
import type { Waiters } from './waiters.js';

const VIEW = /^waiting:(\d{1,4}):/;

/** The key of the view of the first `count` calls that wait for this lock. */
export function queueViewOf(lock: string, count: number): string {
  return `waiting:${count}:${lock}`;
}

/** Undefined for the key of an ordinary register. */
export function showQueue(key: string, reader: Incarnation, waiters: Waiters): RegisterValue | undefined {
  const match = VIEW.exec(key);
  if (match === null) return undefined;
  const text = waiters
    .listFirst(key.slice(match[0].length), Number(match[1]))
    .map(({ from, operation }) => `;${from === reader ? hashText(operation.value) : ''}`)
    .join('');
  // Peers accept only encoded values. This is a text: its tag, its length in seven bits per byte, and its characters.
  const length: number[] = [];
  for (let rest = text.length; rest > 0 || length.length === 0; rest >>= 7)
    length.push(rest > 0x7f ? (rest & 0x7f) | 0x80 : rest);
  return `s${String.fromCharCode(...length)}${text}`;
}

/** For each of the reader's values, the number of calls of other nodes before it; `Infinity` if the view does not have it. */
export function countCallsAhead(
  view: Register | undefined,
  values: readonly (RegisterValue | undefined)[],
): number[] {
  const places = new Map<number, number>();
  let others = 0;
  for (const call of view?.value
    .replace(/^s[\x80-\xff]*./s, '')
    .split(';')
    .slice(1) ?? [])
    if (call === '') others++;
    else places.set(Number(call), others);
  return values.map((value) => (value === undefined ? undefined : places.get(hashText(value))) ?? Infinity);
}
