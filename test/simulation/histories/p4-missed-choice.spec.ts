// Manual recovery: nodes of the dropped side are cut off before the `keep`, and learn of it later.
import type { History } from '@nest-cluster/testing';
import { expectOver, history, meet, parted } from './steps.js';

/** {a,b,e,f} | {c,d}. c's side is kept while e and f are cut off. */
function missed(seed: number): History {
  const h = parted({ nodes: 'abcdef', seed }, 10, 'abef', 'cd');
  meet(h);
  h.part('abcd', 'ef');
  h.until('a side with c has a leader', () => h.leaders().some((name) => 'abcd'.includes(name)));
  h.pass(1_500);
  h.acknowledged(h.choose('c', 'c'), 'the choice');
  h.until('a and b have the kept store', () => h.all('ab', 'of-c').every((value) => value === '1'));
  return h;
}

history('S2, P4: a side that became a quorum after a missed `keep` waits for a new choice', (seed) => {
  const h = missed(seed);
  for (const name of 'ab') h.kill(name);
  for (const name of 'ab') h.start(name);
  h.cut('abef', 'cd');
  h.until('a and b have joined e and f', () => h.isReady('a') && h.isReady('b'));
  h.acknowledge('a', 'later', '1', 'quorum');
  meet(h);
  h.pass(10_000);
  expect(h.all('abef', 'later')).toEqual(Array(4).fill('1'));
  h.acknowledged(h.choose('c', 'merge'), 'the new choice');
  expectOver(h);
  expect(h.all('abcdef', 'later')).toEqual(Array(6).fill('1'));
});

history('P4: a side without a quorum executes a missed `keep` when it returns', (seed) => {
  const h = missed(seed);
  h.write('e', 'later', '1');
  h.pass(10_000);
  h.heal();
  expectOver(h);
  expect(h.all('abcdef', 'of-c')).toEqual(Array(6).fill('1'));
  expect(h.all('abcdef', 'later')).toEqual(Array(6).fill(undefined));
});
