/**
 * One pass over all records. It deletes the expired ones that Redis does not end, protects those that an earlier release or policy has left
 * open to eviction, and takes those that Redis has evicted out of the sizes.
 */
import { BEGIN_SWEEP, END_SWEEP, LIST, LIST_EXPIRED, SWEEP } from './scripts.js';

const KEYS_MAX = 128;

/** Runs a script with the keys of these records. */
export type RunScript = (
  script: string,
  records: readonly string[],
  args: readonly string[],
) => Promise<readonly string[]>;

/** Yields after each few requests. */
export async function* sweepRecords(run: RunScript): AsyncGenerator<void, void> {
  const [isDue, ...before] = await run(BEGIN_SWEEP, [], []);
  if (isDue !== '1') return;
  const found = new Map<string, number>();
  for (const listing of [LIST_EXPIRED, LIST])
    for await (const keys of listKeys(run, listing)) {
      for (const [period, size] of pairsOf(await run(SWEEP, keys, [])))
        if (listing === LIST) found.set(period, (found.get(period) ?? 0) + size);
      yield;
    }
  await run(
    END_SWEEP,
    [],
    pairsOf(before).map(([period, size]) => `${period} ${size} ${found.get(period) ?? 0}`),
  );
}

/** Also yields for a page without records, whose cost counts as well. */
async function* listKeys(run: RunScript, listing: string): AsyncGenerator<readonly string[]> {
  let cursor = '0';
  do {
    const [next = '0', ...keys] = await run(listing, [], [cursor]);
    do yield keys.splice(0, KEYS_MAX);
    while (keys.length > 0);
    cursor = next;
  } while (cursor !== '0');
}

function pairsOf(texts: readonly string[]): readonly (readonly [period: string, size: number])[] {
  return texts.flatMap((text, at) => (at % 2 === 0 ? [[text, Number(texts[at + 1])] as const] : []));
}
