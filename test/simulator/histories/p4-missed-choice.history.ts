// Manual recovery: nodes of the dropped side are cut off before the `keep`, and learn of it later.
import type { History } from '../index.js';
import { cluster, expectOver, history, meet, parted } from './steps.js';

/** Waits for a leader that the node can reach, and keeps the side of this node. */
function keepSideOf(h: History, name: string): void {
  h.until(`${name} sees a leader`, () =>
    h.leaders().some((leader) => leader === name || h.sees(name, leader)),
  );
  h.pass(1_500);
  h.acknowledged(h.choose(name, name), 'the choice');
}

history('S2, P4: a side that became a quorum after a missed `keep` waits for a new choice', (seed) => {
  const h = parted({ nodes: 'abcdef', seed }, 10, 'abef', 'cd');
  meet(h);
  h.part('abcd', 'ef');
  keepSideOf(h, 'c');
  h.until('a and b have the kept store', () => h.all('ab', 'of-c').every((value) => value === '1'));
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

history('S2, P4: nodes that acknowledged a write without seeing a quorum themselves keep it', (seed) => {
  const h = parted({ nodes: 'abcde', voters: 'abcde', seed }, 10, 'abc', 'de');
  meet(h);
  h.part('abc', 'd', 'e');
  keepSideOf(h, 'a');
  h.kill('c');
  h.start('c');
  h.cut('ab', 'cde');
  // d and e still do not reach each other.
  h.world.conditions.setCut(3, 4, true);
  h.world.conditions.setCut(4, 3, true);
  h.until('c has joined d and e', () => h.isReady('c'));
  h.pass(3_000);
  h.acknowledge('c', 'later', '1', 'quorum');
  h.kill('c');
  h.heal();
  h.pass(20_000);
  expect(h.all('de', 'later')).toEqual(['1', '1']);
});

/** {a,b,c} | {d,e} wait for a choice, and a and b are cut off. Returns the leader. */
function withoutAAndB(h: History): string {
  meet(h);
  h.part('cde', 'ab');
  const leader = () => h.leaders().find((name) => 'cde'.includes(name));
  h.until('c, d or e leads', () => leader() !== undefined);
  h.pass(1_500);
  return leader() ?? '';
}

/** c restarts and forms a quorum with a and b, which have missed the choice. */
function acknowledgeLater(h: History): void {
  h.kill('c');
  h.start('c');
  h.cut('abc', 'de');
  h.until('c is ready', () => h.isReady('c'));
  h.pass(20_000);
  h.acknowledge('a', 'later', '1', 'quorum');
}

history('S2, P4: a `keep` that waited in the socket of a paused node does not drop later writes', (seed) => {
  const h = parted({ nodes: 'abcde', voters: 'abcde', seed }, 10, 'abc', 'de');
  const [kept, paused] = withoutAAndB(h) === 'e' ? ['e', 'd'] : ['d', 'e'];
  for (const name of ['c', kept]) h.delay(name, paused, 20);
  const choice = h.choose(kept, kept);
  for (let ms = 0; ms < 1_000 && choice.state === 'waiting'; ms++) h.pass(1);
  h.pause(paused, 60_000);
  h.acknowledged(choice, 'the choice');
  h.pass(1_000);
  acknowledgeLater(h);
  h.pass(15_000);
  // a, b and c meet the paused node first.
  h.cut(`abc${paused}`, kept);
  h.pass(45_000);
  h.heal();
  h.pass(30_000);
  expect(h.all('abc', 'later')).toEqual(['1', '1', '1']);
});

history('S2, P4: a `keep` that only suspended nodes knew does not drop later writes', (seed) => {
  const h = parted({ nodes: 'abcde', voters: 'abcde', seed }, 10, 'abc', 'de');
  withoutAAndB(h);
  h.acknowledged(h.choose('d', 'd'), 'the choice');
  h.pass(1_000);
  for (const name of 'de') h.suspend(name, 120_000);
  acknowledgeLater(h);
  h.pass(105_000);
  h.heal();
  h.pass(30_000);
  expect(h.all('abc', 'later')).toEqual(['1', '1', '1']);
});

history('P4: a single node that missed a `keep` loses nothing without a new choice', (seed) => {
  const h = parted({ nodes: 'abcde', seed }, 10, 'abc', 'de');
  meet(h);
  h.part('abcd', 'e');
  keepSideOf(h, 'a');
  h.write('e', 'later', '1');
  h.pass(10_000);
  meet(h);
  expect(h.all('ae', 'later')).toEqual([undefined, '1']);
  keepSideOf(h, 'a');
  expectOver(h);
  expect(h.all('abcde', 'of-a')).toEqual(Array(5).fill('1'));
  expect(h.all('abcde', 'later')).toEqual(Array(5).fill(undefined));
});

for (const choice of ['a', 'c', 'merge'])
  history(`P4: the choice ${choice} succeeds at once after a pause has caused the partition`, (seed) => {
    const h = cluster({ nodes: 'abc', seed });
    h.begin();
    h.recovery('a', 'manual');
    h.pass(1_000);
    h.pause('c', 8_000);
    h.pass(7_000);
    h.acknowledge('a', 'of-a', '1', 'quorum');
    // The choice reaches a and b through c first.
    h.delay('a', 'b', 20);
    h.until('all nodes wait', () => ['a', 'b', 'c'].every((name) => h.waiting(name).length > 0));
    h.acknowledged(h.choose('a', choice), 'the choice');
    expectOver(h);
    expect(h.all('abc', 'of-a')).toEqual(Array(3).fill(choice === 'c' ? undefined : '1'));
  });
