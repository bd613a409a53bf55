/**
 * A page of sorted keys from an unsorted store. Reads all keys in small steps, and only keeps one page in
 * memory.
 */
import { setImmediate as yieldToLoop } from 'node:timers/promises';
import { compareTexts } from '../compare-texts.js';

export const CURSOR = /^[A-Za-z0-9_-]*$/;

/** Number of keys per turn of the event loop. */
export const KEYS_PER_TURN = 5_000;

/** Response to `GET /cluster/keys`. */
export interface KeyPage {
  /** Keys of this page, sorted. */
  readonly keys: readonly string[];
  /** Only with `separators`: the longer prefixes of this page with their numbers of keys. `keys` then leaves those keys out. */
  readonly folders?: readonly { readonly prefix: string; readonly total: number }[];
  /** Cursor of the next page; null on the last one. */
  readonly cursor: string | null;
  /** Number of keys with the prefix. */
  readonly total: number;
}

export async function keyPage(
  keys: Iterable<string>,
  prefix: string,
  limit: number,
  after: string | undefined,
): Promise<KeyPage> {
  let page: string[] = [];
  let last: string | undefined;
  let total = 0;
  let seen = 0;
  for (const key of keys) {
    if (++seen % KEYS_PER_TURN === 0) await yieldToLoop();
    if (!key.startsWith(prefix)) continue;
    total++;
    if ((after !== undefined && key <= after) || (last !== undefined && key > last)) continue;
    page.push(key);
    // One more than the page, to know whether another one follows.
    if (page.length < 2 * limit + 2) continue;
    page = page.sort(compareTexts).slice(0, limit + 1);
    last = page[limit];
  }
  page.sort(compareTexts);
  const shown = page.slice(0, limit);
  const end = shown.at(-1);
  return { keys: shown, total, cursor: page.length > limit && end !== undefined ? encodeCursor(end) : null };
}

export function encodeCursor(key: string): string {
  return Buffer.from(key).toString('base64url');
}

/** Undefined for an invalid cursor. */
export function decodeCursor(cursor: string): string | undefined {
  return CURSOR.test(cursor) ? Buffer.from(cursor, 'base64url').toString() : undefined;
}
