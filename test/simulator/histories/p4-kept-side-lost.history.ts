// {a} | {b,c} with manual recovery, `keep` a: the kept side is lost at different points of the copy.
import type { History } from '../index.js';
import { meet, parted, history } from './steps.js';

const KEYS = 600;
const SMALL_PARTS = { batchBytesMax: 1_024, batchEntriesMax: 64 };
/** Times from the choice to the loss of the kept side, in milliseconds: from an empty to a complete copy. */
const MOMENTS = [0, 2, 8, 30, 100];

/** Every ready node has all entries from before the partition. */
function expectOld(h: History, names: string): void {
  for (const name of names) {
    if (!h.isReady(name)) continue;
    expect(h.get(name, 'old')).toBe('1');
    expect(h.size(name)).toBeGreaterThan(KEYS);
  }
}

history(
  'P4: the other nodes keep their stores if the kept side crashes after the choice',
  (seed) => {
    for (const ms of MOMENTS) {
      const h = parted({ nodes: 'abc', seed, store: SMALL_PARTS }, KEYS, 'a', 'bc');
      meet(h);
      h.choose('b', 'a');
      h.pass(ms);
      h.kill('a');
      h.until('b and c are ready', () => h.isReady('b') && h.isReady('c'));
      expectOld(h, 'bc');
      h.pass(30_000);
      expectOld(h, 'bc');
    }
  },
  [1, 2],
);

history(
  'P4: the other nodes keep their stores if the kept side is cut off after the choice',
  (seed) => {
    for (const ms of MOMENTS) {
      const h = parted({ nodes: 'abcde', seed, store: SMALL_PARTS }, KEYS, 'ab', 'cde');
      meet(h);
      h.choose('c', 'a');
      h.pass(ms);
      h.cut('ab', 'cde');
      h.pass(10_000);
      expectOld(h, 'cde');
      h.restart('ab');
      h.heal();
      h.pass(30_000);
      // The cancelled partition waits for a new choice.
      const waiting = h
        .names()
        .split('')
        .find((name) => h.waiting(name).length > 0);
      if (waiting !== undefined) h.choose(waiting, 'merge');
      h.settle();
      expectOld(h, 'abcde');
    }
  },
  [1, 2],
);
