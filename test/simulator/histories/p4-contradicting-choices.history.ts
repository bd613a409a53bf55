// {a,c} | {b} with manual recovery: two nodes get opposite choices at almost the same time.
import type { History } from '../index.js';
import { expectOver, meet, parted, history } from './steps.js';

/** All nodes have the same entries: those of one side, or of both. */
function expectOneOutcome(h: History, keys: number): void {
  const names = h.names();
  const shown = (key: string): string | undefined => {
    const all = h.all(names, key);
    expect(new Set(all).size).toBe(1);
    return all[0];
  };
  expect([shown('old'), shown('fill0'), shown(`fill${keys - 1}`)]).toEqual(['1', 'f', 'f']);
  expect([
    ['1', '1', undefined],
    [undefined, undefined, '1'],
    ['1', '1', '1'],
  ]).toContainEqual(['of-a', 'of-c', 'of-b'].map(shown));
}

history('P4: one of two simultaneous, opposite choices wins, and its side is kept', (seed) => {
  const h = parted({ nodes: 'abc', seed }, 500, 'ac', 'b');
  meet(h);
  h.delay('a', 'b', 200);
  h.choose('a', 'b');
  h.choose('b', 'a');
  h.pass(400);
  h.heal();
  h.pass(30_000);
  expectOver(h);
  expectOneOutcome(h, 500);
});

history(
  'P4: two simultaneous choices are resolved if one of the nodes is temporarily unreachable',
  (seed) => {
    const store = { batchBytesMax: 1_024, batchEntriesMax: 64 };
    const h = parted({ nodes: 'abc', seed, store }, 3_000, 'ac', 'b');
    meet(h);
    h.delay('a', 'c', 125);
    h.delay('b', 'c', 125);
    h.choose('a', 'c');
    h.choose('c', 'b');
    h.pass(250);
    h.heal();
    h.pass(30_000);
    expectOver(h);
    expectOneOutcome(h, 3_000);
  },
);

history('P4: a single choice is executed', (seed) => {
  const h = parted({ nodes: 'abc', seed }, 500, 'ac', 'b');
  meet(h);
  h.choose('b', 'a');
  h.pass(10_000);
  expectOver(h);
  expectOneOutcome(h, 500);
  expect(h.all('abc', 'of-a')).toEqual(['1', '1', '1']);
});
