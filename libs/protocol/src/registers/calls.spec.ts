import { ABSENT, ANY, RegisterCluster, type RegisterNode } from './cluster.fixture.js';

/** The main thread of the leader is blocked: its links stay open, and it answers nothing. */
function blockedLeader(
  before: (b: RegisterNode) => number,
): [RegisterCluster, RegisterNode, RegisterNode, number] {
  const cluster = new RegisterCluster('abc');
  const [a, b, c] = cluster.nodes as [RegisterNode, RegisterNode, RegisterNode];
  cluster.lead(a, 10);
  c.write('lock', 'c1', ABSENT);
  cluster.pass(10);
  a.isAlive = false;
  const id = before(b);
  cluster.pass(10);
  cluster.lead(c, 30);
  return [cluster, b, c, id];
}

describe('a call at a leader that is blocked', () => {
  it('waits for its lock at the next leader (X5)', () => {
    const [cluster, b, c, id] = blockedLeader((node) =>
      node.write('lock', 'b1', ABSENT, { waitMs: 4_000, isUnique: true }),
    );
    c.call({ type: 'delete', key: 'lock', condition: ANY });
    cluster.pass(10);
    expect(b.outcomes.get(id)).toMatchObject({ type: 'done', register: { value: 'b1' } });
  });

  it('reads from the next leader', () => {
    const [, b, , id] = blockedLeader((node) => node.call({ type: 'read', key: 'lock' }));
    expect(b.outcomes.get(id)).toMatchObject({ type: 'done', register: { value: 'c1' } });
  });

  it('is not repeated if it could take effect twice (K1)', () => {
    const [cluster, b, c, id] = blockedLeader((node) => node.write('k', 'v'));
    cluster.pass(5_000);
    expect(b.outcomes.get(id)).toEqual({ type: 'unknown' });
    expect(c.machine.registers.has('k')).toBe(false);
  });
});
