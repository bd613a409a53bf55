import { RegisterCluster, type RegisterNode } from './cluster.fixture.js';

describe('the first copy of the registers', () => {
  function halfCopied(): [RegisterCluster, RegisterNode, RegisterNode] {
    const cluster = new RegisterCluster('a', { partBytes: 1 });
    const [a] = cluster.nodes as [RegisterNode];
    cluster.lead(a, 10);
    for (const key of ['store:a', 'election:b', 'lock:c']) a.write(key, 'v');
    cluster.letThrough = (message) => message.type !== 'state' || !message.isLast;
    const joining = cluster.start('b');
    joining.report(a, 10);
    cluster.pass(10);
    return [cluster, a, joining];
  }

  it('is applied part by part, except records, and counts only when it is complete', () => {
    const [, , { machine }] = halfCopied();
    expect([...machine.registers.keys()]).toEqual(['store:a', 'lock:c']);
    expect(machine.position).toBeUndefined();
  });

  it('is dropped by a node that begins without a state', () => {
    const [cluster, a, joining] = halfCopied();
    cluster.crash(a);
    cluster.lead(joining, 30);
    expect(joining.machine.position).toBeDefined();
    expect(joining.machine.registers.size).toBe(0);
  });
});
