/** A page of one level of keys. Keys that go on with a separator are counted as a folder. At most two pages are kept in memory. */
import { setImmediate as yieldToLoop } from 'node:timers/promises';
import { compareTexts } from '../compare-texts.js';
import { encodeCursor, KEYS_PER_TURN } from './key-page.js';
import type { KeyPage } from '../openapi/response-types.js';

interface FolderQuery {
  readonly prefix: string;
  readonly separators: string;
  readonly limit: number;
  readonly after: string | undefined;
}

export async function folderPage(keys: Iterable<string>, query: FolderQuery): Promise<KeyPage> {
  const { prefix, limit, after = '' } = query;
  const counts = new Map<string, number>();
  let last: string | undefined;
  let total = 0;
  let seen = 0;
  for (const key of keys) {
    if (++seen % KEYS_PER_TURN === 0) await yieldToLoop();
    if (!key.startsWith(prefix)) continue;
    total++;
    const name = folderOf(key, query) ?? key;
    if (name <= after || (last !== undefined && name > last)) continue;
    counts.set(name, (counts.get(name) ?? 0) + 1);
    if (counts.size < 2 * limit + 2) continue;
    // A name beyond the page never returns to it, so the remaining counts stay exact.
    const sorted = [...counts.keys()].sort(compareTexts);
    last = sorted[limit];
    for (const dropped of sorted.slice(limit + 1)) counts.delete(dropped);
  }
  const shown = [...counts.keys()].sort(compareTexts).slice(0, limit);
  return {
    keys: shown.filter((name) => !folderOf(name, query)),
    folders: shown
      .filter((name) => folderOf(name, query))
      .map((name) => ({ prefix: name, total: counts.get(name) ?? 0 })),
    total,
    cursor: counts.size > limit ? encodeCursor(shown.at(-1) ?? '') : null,
  };
}

function folderOf(key: string, { prefix, separators }: FolderQuery): string | undefined {
  for (let at = prefix.length; at < key.length; at++)
    if (separators.includes(key.charAt(at))) return key.slice(0, at + 1);
  return undefined;
}
