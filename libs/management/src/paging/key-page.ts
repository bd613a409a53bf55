/**
 * A page of sorted keys from an unsorted store. Reads all keys in small steps, and only keeps one page in
 * memory.
 */
import { setImmediate as yieldToLoop } from 'node:timers/promises';
import { compareTexts } from '../compare-texts.js';
import type { KeyPage } from '../openapi/response-types.js';

/** Number of keys per turn of the event loop. */
export const KEYS_PER_TURN = 5_000;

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

export function decodeCursor(cursor: string): string {
  return Buffer.from(cursor, 'base64url').toString();
}

/** The requested page of a list. */
export function pageOf(query: {
  readonly limit: number;
  readonly cursor?: string;
  readonly prefix?: string;
}): { prefix: string; limit: number; after: string | undefined } {
  const { limit, cursor, prefix = '' } = query;
  return { prefix, limit, after: cursor === undefined ? undefined : decodeCursor(cursor) };
}
