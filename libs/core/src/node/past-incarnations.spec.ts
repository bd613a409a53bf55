import type { Member } from '@nest-cluster/protocol';
import { member, nodeInfo } from '../mesh/fakes.fixture.js';
import { incarnationsOf } from './past-incarnations.js';

function life(name: string, incarnation: string, status: Member['status']): Member {
  return member(nodeInfo(name, incarnation), status);
}

function grouped(...members: readonly Member[]) {
  const { latest, past } = incarnationsOf(members);
  const incarnations = (of: readonly Member[]) => of.map(({ node }) => node.incarnation).join(' ');
  return { latest: incarnations(latest), past: incarnations(past) };
}

describe('M8: a name', () => {
  it('has one incarnation if the node never restarted', () => {
    expect(grouped(life('a', 'a1', 'up'), life('b', 'b1', 'down'))).toEqual({ latest: 'a1 b1', past: '' });
  });

  it.each(['up', 'degraded', 'suspect'] as const)(
    'has only past incarnations besides the one that is %s',
    (status) => {
      const lives = [life('a', 'a1', 'down'), life('a', 'a2', 'left'), life('a', 'a3', status)];
      expect(grouped(...lives, life('b', 'b1', 'up'))).toEqual({ latest: 'a3 b1', past: 'a1 a2' });
    },
  );

  it.each(['down', 'left'] as const)(
    'shows its last incarnation as the current one if all are gone, and the last is %s',
    (status) => {
      const lives = [life('b', 'b1', 'left'), life('b', 'b2', 'down'), life('b', 'b3', status)];
      expect(grouped(life('a', 'a1', 'up'), ...lives)).toEqual({ latest: 'a1 b3', past: 'b1 b2' });
    },
  );

  it('shows the live incarnation as the current one, even if its clock was set back', () => {
    const lives = [life('a', 'a2', 'up'), life('a', 'a1', 'down'), life('b', 'b1', 'up')];
    expect(grouped(...lives)).toEqual({ latest: 'a2 b1', past: 'a1' });
  });
});
