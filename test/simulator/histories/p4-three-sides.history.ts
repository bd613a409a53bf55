// {a,b} | {c} | {d} with manual recovery: c is kept against d. The remaining partitions are merged.
import type { History } from '../index.js';
import { meet, parted, history } from './steps.js';

const ROUNDS = 18;

/** The waiting partition between this node and another one. */
function between(h: History, name: string, other: string): string | undefined {
  return h
    .waiting(name)
    .find(({ sides }) => sides.some(({ nodes }) => nodes.some((node) => node.name === other)))?.id;
}

history('P4: after a choice for two of three sides, all remaining partitions can be resolved', (seed) => {
  const h = parted({ nodes: 'abcd', seed }, 10, 'ab', 'c', 'd');
  h.cut('ab', 'cd');
  h.until('c and d wait', () => h.waiting('c').length > 0 && h.waiting('d').length > 0);
  h.pass(1_000);
  meet(h);
  h.pass(1_500);
  h.choose('d', 'c', between(h, 'd', 'c') ?? '');
  h.pass(5_000);
  for (let round = 0; round < ROUNDS; round++) {
    const told = h
      .names()
      .split('')
      .find((name) => h.waiting(name).length > 0);
    if (told === undefined) break;
    h.choose(told, 'merge');
    h.pass(2_500);
  }
  for (const name of h.names()) expect(h.waiting(name)).toEqual([]);
  for (const key of ['old', 'of-a', 'of-b', 'of-c']) expect(h.all('abcd', key)).toEqual(['1', '1', '1', '1']);
});
