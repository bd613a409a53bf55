/** M2, M3 and M4: detection of failures, and no false alarms. */
import type { VirtualNode } from '../virtual-node.fixture.js';
import { VirtualCluster } from '../virtual-cluster.fixture.js';

describe('M2: failure detection', () => {
  it.each([2, 3, 5, 10])('detects a crash among %i nodes within milliseconds', (count) => {
    for (let seed = 1; seed <= 10; seed++) {
      const cluster = new VirtualCluster({ seed });
      const nodes = cluster.settle(count);
      const victim = nodes[seed % count] as VirtualNode;
      const others = nodes.filter((node) => node !== victim);
      cluster.kill(victim);
      const took = cluster.until(() => others.every((node) => node.status(victim) === 'down'), 1_000);
      expect(took).toBeLessThan(count === 2 ? 40 : 20);
      for (const node of others) expect(node.comings()).toEqual([`down ${victim.name} failed`]);
    }
  });

  it('detects a crash within half a second on a node that is cut from the victim', () => {
    for (let seed = 1; seed <= 10; seed++) {
      const cluster = new VirtualCluster({ seed });
      const [observer, victim] = cluster.settle(5) as [VirtualNode, VirtualNode];
      cluster.wires.cut([observer], [victim]);
      cluster.run(7_000);
      expect(observer.comings()).toEqual([]);
      cluster.kill(victim);
      expect(cluster.until(() => observer.status(victim) === 'down', 5_000)).toBeLessThan(500);
    }
  });

  it('detects several simultaneous crashes', () => {
    for (let seed = 1; seed <= 10; seed++) {
      const cluster = new VirtualCluster({ seed });
      const nodes = cluster.settle(6);
      const victims = nodes.slice(0, 4);
      for (const victim of victims) cluster.kill(victim);
      const others = nodes.slice(4);
      const took = cluster.until(() => others.every((node) => node.up().length === 2), 1_000);
      expect(took).toBeLessThan(60);
    }
  });

  it('declares no node down when a link closes and both ends are alive', () => {
    const cluster = new VirtualCluster();
    const nodes = cluster.settle(3);
    const [a, b] = nodes as [VirtualNode, VirtualNode];
    a.links.delete(b);
    b.links.delete(a);
    cluster.give(a, { type: 'linkClosed', incarnation: b.info.incarnation });
    cluster.give(b, { type: 'linkClosed', incarnation: a.info.incarnation });
    cluster.run(10_000);
    expect(a.links.has(b)).toBe(true);
    for (const node of nodes) expect(node.comings()).toEqual([]);
  });
});

describe('M3: a silent failure is detected within 5 s', () => {
  it.each([2, 3, 5, 10])('of one host among %i', (count) => {
    for (let seed = 1; seed <= 12; seed++) {
      const cluster = new VirtualCluster({ seed });
      const nodes = cluster.settle(count);
      const victim = nodes[seed % count] as VirtualNode;
      const others = nodes.filter((node) => node !== victim);
      cluster.run(seed * 37);
      cluster.vanish(victim);
      const took = cluster.until(() => others.every((node) => node.status(victim) === 'down'), 8_000);
      expect(took).toBeLessThan(5_000);
      for (const node of others) expect(node.comings()).toEqual([`down ${victim.name} failed`]);
    }
  });

  it.each([
    [4, 2],
    [3, 1],
    [10, 5],
    [10, 1],
    [9, 3],
  ])('when %i nodes are cut off from %i of them', (count, apart) => {
    for (let seed = 1; seed <= 8; seed++) {
      const cluster = new VirtualCluster({ seed });
      const nodes = cluster.settle(count);
      const here = nodes.slice(apart);
      const there = nodes.slice(0, apart);
      cluster.run(seed * 41);
      cluster.wires.cut(here, there);
      const took = cluster.until(
        () =>
          here.every((node) => node.up().length === here.length) &&
          there.every((node) => node.up().length === apart),
        9_000,
      );
      expect(took).toBeLessThan(5_000);
    }
  });
});

describe('M4: failure detection', () => {
  it('declares no node down while 10 % of all packets are lost for ten minutes', () => {
    for (let seed = 1; seed <= 3; seed++) {
      const cluster = new VirtualCluster({ seed });
      const nodes = cluster.settle(5);
      cluster.wires.loss = 0.1;
      cluster.run(600_000);
      for (const node of nodes) expect(node.comings()).toEqual([]);
    }
  });

  it('declares no node down while frames are lost, duplicated and reordered', () => {
    for (let seed = 1; seed <= 3; seed++) {
      const cluster = new VirtualCluster({ seed, datagrams: true });
      const nodes = cluster.settle(5);
      cluster.wires.loss = 0.1;
      cluster.run(600_000);
      for (const node of nodes) expect(node.comings()).toEqual([]);
    }
  });

  it('reports a blocked node as degraded, not as down', () => {
    const cluster = new VirtualCluster();
    const nodes = cluster.settle(3);
    const [a] = nodes as [VirtualNode];
    cluster.give(a, { type: 'mainThread', lagMs: 400 });
    cluster.run(1_000);
    for (const node of nodes) expect(node.status(a)).toBe('up');
    cluster.give(a, { type: 'mainThread', lagMs: 1_200 });
    cluster.until(() => nodes.every((node) => node.status(a) === 'degraded'), 100);
    cluster.run(10_000);
    cluster.give(a, { type: 'mainThread', lagMs: 20 });
    cluster.until(() => nodes.every((node) => node.status(a) === 'up'), 100);
    for (const node of nodes) {
      expect(node.comings()).toEqual([]);
      expect(node.eventsOf('nodeChanged')).toHaveLength(2);
    }
  });

  it('keeps a member up that one node cannot reach', () => {
    const cluster = new VirtualCluster();
    const nodes = cluster.settle(4);
    const [a, b] = nodes as [VirtualNode, VirtualNode];
    cluster.wires.cut([a], [b]);
    cluster.run(30_000);
    for (const node of nodes) expect(node.comings()).toEqual([]);
    expect(a.machine.members().find(({ node }) => node.name === 'b')?.seen).toBe(false);
    cluster.wires.heal();
    cluster.run(30_000);
    expect(a.machine.members().find(({ node }) => node.name === 'b')).toMatchObject({
      seen: true,
      status: 'up',
    });
  });

  it('an impaired node declares no other node down', () => {
    const cluster = new VirtualCluster();
    const nodes = cluster.settle(5);
    const [sick, ...well] = nodes as [VirtualNode, ...VirtualNode[]];
    for (let round = 0; round < 40; round++) {
      cluster.pause(sick, 900);
      cluster.run(1_000);
    }
    for (const node of well)
      expect(node.comings().filter((coming) => !coming.endsWith('a failed') && coming !== 'up a')).toEqual(
        [],
      );
    expect(sick.comings()).toEqual([]);
  });
});
