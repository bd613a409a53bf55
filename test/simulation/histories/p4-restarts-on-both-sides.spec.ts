// Manual recovery: nodes restart on both sides. The new processes have never met, and must not connect the sides.
import type { History } from '@nest-cluster/testing';
import { cluster, expectOver, history, meet, parted } from './steps.js';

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
    for (let step = 0; step < 200; step++) {
      for (const name of h.names()) {
        if (h.isReady(name)) h.write(name, `of-${name}`, String(step));
        expect(h.waiting(name)).toEqual([]);
      }
      h.pass(20);
    }
    expectOver(h);
  }
});
