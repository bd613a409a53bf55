// Manual recovery: nodes restart on both sides. The new processes have never met, and must not connect the sides.
import { seededRandom } from '@nest-cluster/protocol';
import type { History } from '../index.js';
import { cluster, expectOver, firstSeeds, history, meet, parted } from './steps.js';

/** Nothing merges before a choice, and one choice ends the partition. */
function expectApart(h: History, one: string, other: string): void {
  meet(h);
  h.pass(20_000);
  expect(h.all(one, 'of-e')).toEqual(Array(3).fill(undefined));
  expect(h.all(other, 'of-b')).toEqual(Array(2).fill(undefined));
  h.acknowledged(h.choose('b', 'b'), 'the choice');
  expectOver(h);
  expect(h.all(one + other, 'of-e')).toEqual(Array(5).fill(undefined));
}

/** No partition waits while all nodes write. Equal stores would merge without a choice. */
function expectNoChoice(h: History): void {
  for (let step = 0; step < 300; step++) {
    for (const name of h.names()) {
      if (h.isReady(name)) h.write(name, `of-${name}`, String(step));
      expect(h.waiting(name)).toEqual([]);
    }
    h.pass(20);
  }
}

/** Each pair is the name of a process and that of its successor. */
const RESTARTS = [
  ['aa', 'dd'],
  ['aa', 'bb', 'cc', 'dd', 'ee'],
  ['af', 'dg'],
];

for (const restarts of RESTARTS)
  history(`P4: the sides stay apart after the restarts ${restarts.join(', ')} during the cut`, (seed) => {
    let [one, other] = ['abc', 'de'];
    const h = parted({ nodes: 'abcde', seed }, 10, one, other);
    for (const [old = '', name = ''] of restarts) {
      [one, other] = [one.replace(old, name), other.replace(old, name)];
      h.kill(old);
      h.start(name);
      h.cut(one, other);
      h.until(`${name} is ready`, () => h.isReady(name));
      h.pass(3_000);
    }
    expectApart(h, one, other);
  });

history('P4: the sides stay apart if a node of each restarts at the same time', (seed) => {
  const h = parted({ nodes: 'abcde', seed }, 10, 'abc', 'de');
  meet(h);
  for (const name of 'ad') h.kill(name);
  for (const name of 'ad') h.start(name);
  expectApart(h, 'abc', 'de');
});

history('P4: restarts without a partition need no choice', (seed) => {
  const h = cluster({ nodes: 'abcde', seed });
  h.begin();
  h.recovery('a', 'manual');
  for (const names of ['ad', 'be', 'cd', 'ab']) {
    for (const name of names) h.kill(name);
    h.pass(10_000);
    for (const name of names) h.start(name);
    expectNoChoice(h);
    expectOver(h);
  }
});

history('S2, P4: nodes that are down when the sides meet return to their side', (seed) => {
  const h = parted({ nodes: 'abcde', voters: 'abcde', seed }, 10, 'abc', 'de');
  h.acknowledge('a', 'later', '1', 'quorum');
  for (const name of 'ab') h.kill(name);
  h.heal();
  h.pass(15_000);
  for (const name of 'abc') {
    if (name === 'c') h.stop(name);
    h.start(name);
    h.until(`${name} is ready`, () => h.isReady(name));
  }
  expect(h.all('abcde', 'later')).toEqual(['1', '1', '1', undefined, undefined]);
});

history('P4: a node that has changed sides does not connect them', (seed) => {
  const h = parted({ nodes: 'abcde', voters: 'abcde', seed }, 10, 'ab', 'cde');
  h.kill('b');
  h.start('b');
  h.cut('ab', 'cde');
  h.until('b is ready', () => h.isReady('b'));
  h.cut('b', 'acde');
  h.pass(8_000);
  h.kill('a');
  h.start('a');
  h.cut('b', 'acde');
  h.pass(8_000);
  meet(h);
  h.pass(20_000);
  expect(h.all('acde', 'of-b')).toEqual(Array(4).fill(undefined));
});

history('P4: a blocked node that knows of other crashes than a restarted one needs no choice', (seed) => {
  const h = cluster({ nodes: 'abcde', seed });
  h.begin();
  h.recovery('a', 'manual');
  h.kill('a');
  h.pass(8_000);
  h.lose('b');
  h.start('f');
  h.pass(12_000);
  h.start('a');
  h.block('f', 3_000);
  expectNoChoice(h);
});

history(
  'P4: random restarts under the same names keep both sides, during the cut and after it',
  (seed) => {
    const random = seededRandom(seed);
    const pick = <T>(items: ArrayLike<T>): T => items[Math.floor(random() * items.length)] as T;
    const h = parted({ nodes: 'abcde', seed }, 10, 'abc', 'de');
    const healsAt = Math.floor(random() * 9);
    for (let round = 0; round < 9; round++) {
      if (round === healsAt) h.heal();
      const name = pick('abcde');
      h[pick(['kill', 'stop'] as const)](name);
      h.pass(pick([0, 500, 6_000]));
      h.start(name);
      if (round < healsAt) h.cut('abc', 'de');
      h.until(`${name} is ready (seed ${seed})`, () => h.isReady(name));
      h.pass(pick([0, 500, 3_000]));
    }
    expectApart(h, 'abc', 'de');
  },
  firstSeeds(2),
);
