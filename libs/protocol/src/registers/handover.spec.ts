import { RegisterCluster, type RegisterNode } from './cluster.fixture.js';

describe.each(['reads', 'writes'])('K7: a handover while all nodes send %s', (traffic) => {
  it.each([0, 5, 80])('copies no state if a follower learns of the leader %i ms late', (lateMs) => {
    const cluster = new RegisterCluster('abc', {}, () => 7);
    const { nodes } = cluster;
    const serve = (ms: number): void => {
      for (let passed = 0; passed < ms; passed++) {
        for (const node of nodes)
          if (traffic === 'reads') node.call({ type: 'read', key: 'store:a' });
          else node.write(`store:${node.name}`, String(cluster.now));
        cluster.pass(1);
      }
    };
    cluster.lead(nodes[0] as RegisterNode, 1);
    let copies = 0;
    cluster.letThrough = ({ type }) => {
      if (type === 'fetch') copies++;
      return true;
    };
    for (let token = 2; token < 5; token++) {
      const [last, next, third] = [1, 2, 3].map((at) => nodes[(token + at) % 3]) as [
        RegisterNode,
        RegisterNode,
        RegisterNode,
      ];
      serve(60);
      last.lease = undefined;
      serve(1);
      for (const node of nodes) node.report(undefined, 0);
      serve(5);
      next.lease = token;
      for (const node of [next, token === 2 ? last : third]) node.report(next, token);
      serve(lateMs);
      for (const node of nodes) node.report(next, token);
    }
    cluster.pass(500);
    expect(copies).toBe(0);
    expect(new Set(nodes.flatMap(({ outcomes }) => [...outcomes.values()].map(({ type }) => type)))).toEqual(
      new Set(['done']),
    );
    for (const { machine } of nodes) expect(machine.registers).toEqual(nodes[0]?.machine.registers);
  });
});
