// Manual recovery: the leader is cut off, blocked or lost in the middle of a choice. That choice must not take effect much later.
import type { History } from '../index.js';
import { cluster, expectOver, history, meet, parted } from './steps.js';

const DELAY_MS = 20;

/** The sides meet. Messages of the leader take `DELAY_MS`. */
function slowLeader(h: History): { readonly leader: string; readonly others: string } {
  meet(h);
  h.until('a node leads', () => h.leaders().length > 0);
  h.pass(2_000);
  const [leader = ''] = h.leaders();
  const others = h.names().replace(leader, '');
  for (const name of others) h.delay(leader, name, DELAY_MS);
  return { leader, others };
}

history('S2, P4: an interrupted `keep` does not take effect in the next partition', (seed) => {
  const h = cluster({ nodes: 'abc', voters: 'abc', seed });
  h.begin();
  h.recovery('a', 'manual');
  h.part('ab', 'c');
  h.write('c', 'of-c', '1');
  const { leader, others } = slowLeader(h);
  h.choose(leader, 'c');
  h.pass(1.5 * DELAY_MS);
  h.part(leader, others);
  h.pass(15_000);
  h.heal();
  h.recovery('a', 'automatic');
  h.settle();
  h.recovery('a', 'manual');
  h.pass(1_000);
  h.part('ab', 'c');
  h.acknowledge('a', 'later', '1', 'quorum');
  h.write('c', 'dropped', '1');
  meet(h);
  h.acknowledged(h.choose('a', 'a'), 'the later choice');
  expectOver(h);
  expect(h.all('abc', 'later')).toEqual(['1', '1', '1']);
});

for (const fault of ['block', 'pause', 'suspend'] as const)
  history(`P4: a leader does not decide its old \`merge\` after a ${fault}`, (seed) => {
    const h = parted({ nodes: 'abcde', voters: 'abcde', seed }, 10, 'abc', 'de');
    const { leader, others } = slowLeader(h);
    const kept = 'abc'.includes(leader) ? 'd' : 'a';
    const merge = h.choose(leader, 'merge');
    h.pass(2);
    h[fault](leader, 40_000);
    h.pass(25_000);
    h.acknowledged(h.choose(kept, kept), 'the later choice');
    h.pass(45_000);
    expect(merge.state).not.toBe('acked');
    expect(h.all(others, `of-${leader}`)).toEqual(Array(4).fill(undefined));
  });

history('S2, P4: a `keep` that only its lost leader knew does not drop later writes', (seed) => {
  const h = parted({ nodes: 'abcde', voters: 'abcde', seed }, 10, 'abc', 'de');
  const { leader, others } = slowLeader(h);
  const writer = leader === 'a' ? 'b' : 'a';
  const keep = h.choose(leader, leader === 'd' ? 'e' : 'd');
  h.pass(2.5 * DELAY_MS);
  h.cut(leader, others);
  h.lose(leader);
  expect(keep.state).not.toBe('acked');
  h.pass(15_000);
  h.heal();
  h.start(leader);
  h.pass(20_000);
  h.acknowledge(writer, 'later', '1', 'quorum');
  h.acknowledged(h.choose(writer, 'merge'), 'the later choice');
  expectOver(h);
  expect(h.all('abcde', 'later')).toEqual(Array(5).fill('1'));
});

history('P4: a `merge` is refused while one side is unreachable', (seed) => {
  const h = parted({ nodes: 'abcde', voters: 'abcde', seed }, 10, 'abc', 'de');
  meet(h);
  h.part('abc', 'de');
  h.until('a, b or c leads', () => h.leaders().some((name) => 'abc'.includes(name)));
  h.pass(2_000);
  const merge = h.choose('a', 'merge');
  h.until('the choice ends', () => merge.state !== 'waiting');
  expect(merge.state).toBe('CLUSTER_QUORUM_UNAVAILABLE');
  meet(h);
  h.acknowledged(h.choose('a', 'merge'), 'the repeated choice');
  expectOver(h);
});
