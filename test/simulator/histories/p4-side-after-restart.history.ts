// Manual recovery: crashes must not change the side that a restarted node joins.
import type { History } from '../index.js';
import { cluster, expectOver, history, meet, parted } from './steps.js';

function replace(h: History, old: string, name: string, downMs = 0): void {
  h.kill(old);
  h.pass(downMs);
  h.start(name);
  h.until(`${name} is ready`, () => h.isReady(name));
}

/** Five nodes with manual recovery and one key. */
function manual(seed: number): History {
  const h = cluster({ nodes: 'abcde', voters: 'abcde', seed });
  h.begin();
  h.recovery('a', 'manual');
  h.acknowledge('a', 'old', '1', 'all');
  h.pass(3_000);
  return h;
}

history('S2, P4: nodes with new names join the larger side after its nodes have crashed', (seed) => {
  const h = parted({ nodes: 'abcde', seed }, 10, 'abc', 'de');
  h.acknowledge('a', 'later', '1', 'quorum');
  meet(h);
  for (const [old = '', name = ''] of ['af', 'bg', 'ch']) {
    replace(h, old, name, 500);
    h.pass(10_000);
  }
  expect(h.all('fgh', 'later')).toEqual(['1', '1', '1']);
});

history('S2, P4: a node that crashes while it joins returns to its side', (seed) => {
  const h = parted({ nodes: 'abc', voters: 'abc', seed }, 10, 'ab', 'c');
  h.acknowledge('a', 'later', '1', 'quorum');
  meet(h);
  for (const ms of [100, 600, 1_100]) {
    h.kill('b');
    h.start('b');
    h.pass(ms);
    replace(h, 'b', 'b');
    expect(h.get('b', 'later')).toBe('1');
  }
});

for (const [fault, ms] of [
  ['block', 20_000],
  ['pause', 3_000],
] as const)
  history(`S2, P4: a restarted node waits for its side during a ${fault} of ${ms} ms`, (seed) => {
    const h = parted({ nodes: 'abc', voters: 'abc', seed }, 10, 'ab', 'c');
    h.acknowledge('a', 'later', '1', 'quorum');
    meet(h);
    h[fault]('b', ms);
    replace(h, 'a', 'a');
    h.pass(ms);
    replace(h, 'b', 'b');
    expect(h.all('ab', 'later')).toEqual(['1', '1']);
  });

history('S2, P4, T3: a restarted node does not count its own block as waiting for its side', (seed) => {
  const h = parted({ nodes: 'abc', voters: 'abc', seed }, 10, 'ab', 'c');
  h.acknowledge('a', 'later', '1', 'quorum');
  meet(h);
  h.kill('b');
  h.block('a', 3_000);
  h.start('b');
  h.pass(300);
  h.block('b', 35_000);
  h.until('b is ready', () => h.isReady('b'), 45_000);
  expect(h.get('b', 'later')).toBe('1');
});

history('P4: a node that joins while a `keep` is cancelled copies only one side', (seed) => {
  const h = parted({ nodes: 'abcde', seed }, 5_000, 'abc', 'de');
  meet(h);
  for (const name of 'bd') h.kill(name);
  h.pass(200);
  for (const name of 'bd') {
    h.start(name);
    for (const other of 'ce') h.delay(name, other, 15);
  }
  h.choose('c', 'e');
  h.pass(5);
  h.block('e', 7_000);
  h.pass(15_000);
  for (const name of 'bd')
    expect([h.get(name, 'of-a'), h.get(name, 'of-e')].sort()).toEqual(['1', undefined]);
});

history(
  'P4: a node that ended before it noticed the cut returns to the side with its last writes',
  (seed) => {
    const h = manual(seed);
    h.cut('abc', 'de');
    h.write('d', 'last', '1');
    h.pass(100);
    h.kill('d');
    h.pass(15_000);
    meet(h);
    h.start('d');
    h.until('d is ready', () => h.isReady('d'));
    expect(h.get('d', 'last')).toBe('1');
  },
);

history('P4: the sides stay apart if the only node that noticed the cut restarts', (seed) => {
  const h = manual(seed);
  h.cut('abc', 'de');
  for (const [name, ms] of [
    ['d', 500],
    ['e', 25_000],
  ] as const) {
    h.pass(ms);
    h.kill(name);
    h.start(name);
    h.cut('abc', 'de');
  }
  h.until('e is ready', () => h.isReady('e'));
  for (const name of 'ae') h.write(name, `of-${name}`, '1');
  h.pass(1_000);
  meet(h);
  expect([h.get('a', 'of-e'), h.get('e', 'of-a')]).toEqual([undefined, undefined]);
});

history('P4: the sides stay apart if all nodes get new names during the cut', (seed) => {
  let [one, other] = ['abc', 'de'];
  const h = parted({ nodes: 'abcde', seed }, 10, one, other);
  for (const [old = '', name = ''] of ['af', 'bg', 'ch', 'di', 'ej']) {
    [one, other] = [one.replace(old, name), other.replace(old, name)];
    h.stop(old);
    h.start(name);
    h.cut(one, other);
    h.until(`${name} is ready`, () => h.isReady(name));
  }
  meet(h);
  expect([h.get('f', 'of-e'), h.get('j', 'of-a')]).toEqual([undefined, undefined]);
});

history(
  'P4: the sides stay apart if both switch to manual recovery after a restart during the cut',
  (seed) => {
    const h = cluster({ nodes: 'abc', voters: 'abc', seed });
    h.begin();
    h.part('ab', 'c');
    for (const name of 'bc') h.write(name, `of-${name}`, '1');
    h.kill('a');
    h.start('a');
    h.cut('ab', 'c');
    h.until('a is ready', () => h.isReady('a'));
    for (const name of 'bc') h.recovery(name, 'manual');
    h.pass(5_000);
    meet(h);
    expect(h.all('ab', 'of-c')).toEqual([undefined, undefined]);
  },
);

history('P4: a joining node that is paused before it has entries needs no choice', (seed) => {
  for (const ms of [1, 2]) {
    const h = manual(seed);
    h.kill('a');
    h.pass(500);
    h.start('a');
    h.pass(ms);
    expect(h.size('a')).toBe(0);
    h.pause('a', 20_000);
    h.pass(9_000);
    h.write('b', 'meanwhile', '1');
    h.pass(20_000);
    expectOver(h);
    expect(h.get('a', 'meanwhile')).toBe('1');
  }
});

history('P4: a `merge` ends the partition if a node was replaced while it waited', (seed) => {
  const h = parted({ nodes: 'abcde', seed }, 10, 'acd', 'be');
  meet(h);
  replace(h, 'c', 'f', 400);
  h.pass(15_000);
  h.acknowledged(h.choose('b', 'merge'), 'the choice');
  expectOver(h);
});
