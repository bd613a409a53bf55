/**
 * Written histories. Each one is a test that plays the same steps with several seeds, which change incarnations, delays and
 * elections.
 */
import { History, PRODUCT } from '../index.js';
import type { HistoryOptions } from '../index.js';

/** The long tests set this variable. */
const SEEDS = Number(process.env['HISTORY_SEEDS'] ?? 2);
if (!Number.isSafeInteger(SEEDS) || SEEDS < 1) throw new Error('HISTORY_SEEDS must be a positive integer');

/** The seeds from 1 on. A history that draws its steps from the seed asks for several `times` as many. */
export function firstSeeds(times = 1): number[] {
  return Array.from({ length: times * SEEDS }, (_, index) => index + 1);
}

export function history(
  title: string,
  play: (seed: number) => void,
  seeds: readonly number[] = firstSeeds(),
): void {
  it(title, () => {
    for (const seed of seeds) play(seed);
  });
}

export function cluster(options: HistoryOptions): History {
  return new History(PRODUCT, options);
}

/** A partitioned cluster with manual recovery. All nodes have common keys, and each one has written its own key. */
export function parted(options: HistoryOptions, keys: number, ...sides: string[]): History {
  const h = cluster(options);
  h.begin();
  h.recovery('a', 'manual');
  h.acknowledge('a', 'old', '1', 'all');
  h.fill('a', keys);
  h.part(...sides);
  for (const name of h.names()) h.write(name, `of-${name}`, '1');
  h.pass(3_000);
  return h;
}

/** Heals the partition and waits until all nodes need a choice. */
export function meet(h: History): void {
  h.heal();
  h.until('everybody waits for a choice', () =>
    h
      .names()
      .split('')
      .every((name) => h.waiting(name).length > 0),
  );
  h.pass(1_500);
}

/** After a choice: no partition waits, and all nodes are ready and accept writes. */
export function expectOver(h: History): void {
  h.settle();
  for (const name of h.names()) expect(h.waiting(name)).toEqual([]);
  h.acknowledge('b', 'after', '1', 'quorum');
}
