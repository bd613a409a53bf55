import { ElectionCluster, TTL_MS } from './cluster.fixture.js';

describe('an open election in a mesh (L21)', () => {
  let cluster: ElectionCluster;
  const open = (node: string, role: 'candidate' | 'follower' = 'candidate'): void =>
    cluster.feed(node, { type: 'enter', election: 'room', role });

  beforeEach(() => {
    cluster = new ElectionCluster();
    for (const node of ['a', 'b']) cluster.join(node, 'billing');
    cluster.pass(2 * TTL_MS);
  });

  it('has a leader without the wait for a session, but never a follower', () => {
    open('a', 'follower');
    cluster.pass(1_000);
    expect(cluster.leaders('room')).toEqual([]);
    open('b');
    cluster.pass(1_000);
    expect(cluster.leaders('room')).toEqual(['b']);
  });

  it('waits until the term of the leader is as old as a session', () => {
    cluster.term = 'second';
    cluster.pass(TTL_MS / 2);
    open('a');
    cluster.pass(TTL_MS / 4);
    expect(cluster.leaders('room')).toEqual([]);
    cluster.pass(TTL_MS / 2);
    expect(cluster.leaders('room')).toEqual(['a']);
  });

  it('waits if a node has entered it by itself, because that one leads on without its register', () => {
    cluster.feed('a', { type: 'enter', election: 'room' });
    cluster.pass(2 * TTL_MS);
    cluster.loseElection('room');
    cluster.pass(100);
    expect(cluster.leaders('room')).toEqual(['a']);
    open('b');
    cluster.pass(TTL_MS / 2);
    expect(cluster.events).not.toContain('b leads room');
  });

  it('is not led without its register, although the session goes on', () => {
    open('a');
    cluster.pass(1_000);
    expect(cluster.leaders('room')).toEqual(['a']);
    cluster.loseElection('room');
    expect(cluster.leaders('room')).toEqual([]);
  });
});
