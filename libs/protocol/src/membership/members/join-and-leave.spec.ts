/** M1, M5, M6 and D4: joins, leaves, and their cost. */
import type { Claim } from '../../message.js';
import type { Address } from '../../node.js';
import type { VirtualNode } from '../virtual-node.fixture.js';
import { VirtualCluster } from '../virtual-cluster.fixture.js';

const names = (nodes: readonly VirtualNode[]) => nodes.map(({ name }) => name).sort();

describe('M1: every node learns of every join, leave and failure', () => {
  it('nodes that know one address each form one cluster', () => {
    const cluster = new VirtualCluster();
    const nodes: VirtualNode[] = [];
    for (const name of ['a', 'b', 'c', 'd', 'e', 'f']) {
      nodes.push(cluster.add(name, { contacts: nodes.slice(-1) }));
    }
    const took = cluster.until(
      () => nodes.every((node) => node.up().length === 6 && node.links.size === 5),
      2_000,
    );
    expect(took).toBeLessThan(500);
    cluster.run(5_000);
    for (const node of nodes) {
      expect(node.up()).toEqual(names(nodes));
      expect(node.comings().sort()).toEqual(
        names(nodes)
          .filter((name) => name !== node.name)
          .map((name) => `up ${name}`),
      );
      expect(node.machine.members().every(({ seen, status }) => seen && status === 'up')).toBe(true);
    }
  });

  it('two groups merge if a single contact point connects them', () => {
    const cluster = new VirtualCluster();
    const left = ['a', 'b', 'c'].map((name) => cluster.add(name));
    const a = left[0] as VirtualNode;
    const [d, e] = ['d', 'e'].map((name) => cluster.add(name, { contacts: [] })) as [
      VirtualNode,
      VirtualNode,
    ];
    cluster.give(d, { type: 'contacts', addresses: [e.info.address] });
    cluster.run(2_000);
    expect(d.up()).toEqual(['d', 'e']);
    cluster.give(e, { type: 'contacts', addresses: [a.info.address] });
    cluster.until(() => cluster.nodes.every((node) => node.up().length === 5 && node.links.size === 4), 500);
  });

  it('a restart with the same name is reported as down and up within milliseconds', () => {
    const cluster = new VirtualCluster();
    const nodes = cluster.settle(4);
    const d = nodes[3] as VirtualNode;
    cluster.kill(d);
    const again = cluster.add('d', { contacts: nodes.slice(0, 3) });
    const others = nodes.slice(0, 3);
    const took = cluster.until(
      () => others.every((node) => node.status(again) === 'up') && again.up().length === 4,
      1_000,
    );
    expect(took).toBeLessThan(50);
    for (const node of others) expect(node.comings()).toEqual(['down d failed', 'up d']);
  });

  it('a new process at an address replaces the old one', () => {
    const cluster = new VirtualCluster();
    const nodes = [cluster.add('a'), cluster.add('b'), cluster.add('c', { address: 'fixed:1' })];
    cluster.run(5_000);
    cluster.kill(nodes[2] as VirtualNode);
    const again = cluster.add('c', { address: 'fixed:1', contacts: nodes.slice(0, 2) });
    const took = cluster.until(() => nodes.slice(0, 2).every((node) => node.status(again) === 'up'), 1_000);
    expect(took).toBeLessThan(50);
    for (const node of nodes.slice(0, 2)) expect(node.comings().slice(-2)).toEqual(['down c failed', 'up c']);
  });
});

describe('M1: different views', () => {
  it('are reconciled by a push/pull if gossip fails, at a limited rate', () => {
    const cluster = new VirtualCluster();
    const [a, b] = cluster.settle(2) as [VirtualNode, VirtualNode];
    const { incarnation: from } = b.info;
    const receiveProbe = () => {
      const before = a.sent.get('pushPull') ?? 0;
      cluster.give(a, { type: 'message', from, message: { type: 'probe', seq: 0, digest: 1, claims: [] } });
      return (a.sent.get('pushPull') ?? 0) - before;
    };
    expect([receiveProbe(), receiveProbe(), receiveProbe()]).toEqual([1, 0, 0]);
    cluster.run(3_000);
    expect([receiveProbe(), receiveProbe()]).toEqual([1, 0]);
  });
});

describe('M5 and D4: leaving', () => {
  it('is known everywhere at once, without a suspicion', () => {
    const cluster = new VirtualCluster();
    const nodes = cluster.settle(5);
    const [a, ...others] = nodes as [VirtualNode, ...VirtualNode[]];
    cluster.leave(a);
    const took = cluster.until(() => others.every((node) => node.status(a) === 'left'), 1_000);
    expect(took).toBeLessThan(100);
    cluster.run(30_000);
    for (const node of others) {
      expect(node.comings()).toEqual(['down a left']);
      expect(node.eventsOf('nodeChanged')).toEqual([]);
    }
  });

  it('D4: ends all messages and dials', () => {
    const cluster = new VirtualCluster();
    const [a, b] = cluster.settle(3) as [VirtualNode, VirtualNode];
    cluster.give(a, { type: 'leave' });
    a.sent.clear();
    const known = a.machine.members().length;
    cluster.give(a, {
      type: 'message',
      from: b.info.incarnation,
      message: { type: 'probe', seq: 1, digest: 0, claims: [] },
    });
    cluster.give(a, { type: 'contacts', addresses: [b.info.address] });
    cluster.run(60_000);
    expect(a.countSent()).toBe(0);
    expect(a.machine.nextDeadline()).toBe(Infinity);
    expect(a.machine.members()).toHaveLength(known);
    expect(a.machine.isUp(b.info.incarnation)).toBe(true);
    expect(a.machine.isUp(a.info.incarnation)).toBe(false);
  });

  it('allows a new incarnation with the same name', () => {
    const cluster = new VirtualCluster();
    const [a, b, c] = cluster.settle(3) as [VirtualNode, VirtualNode, VirtualNode];
    cluster.leave(c);
    cluster.run(20);
    const again = cluster.add('c', { contacts: [a, b] });
    cluster.until(() => [a, b].every((node) => node.status(again) === 'up') && again.up().length === 3, 100);
    for (const node of [a, b]) expect(node.comings()).toEqual(['down c left', 'up c']);
  });

  it('ends the suspicions that the node had reported', () => {
    const cluster = new VirtualCluster();
    const [a, b, c] = cluster.settle(3) as [VirtualNode, VirtualNode, VirtualNode];
    cluster.leave(a);
    cluster.run(100);
    const claims = [{ kind: 'suspect' as const, node: b.info, version: 1, by: a.info.incarnation }];
    cluster.give(c, { type: 'message', from: b.info.incarnation, message: { type: 'gossip', claims } });
    expect(c.status(b)).toBe('up');
    const gossip = [{ kind: 'down' as const, node: b.info, version: 1 }];
    cluster.give(c, {
      type: 'message',
      from: a.info.incarnation,
      message: { type: 'gossip', claims: gossip },
    });
    expect(c.status(b)).toBe('up');
  });
});

describe('M6: load', () => {
  it.each([10, 40])('is one probe per interval and node among %i idle nodes', (count) => {
    const cluster = new VirtualCluster();
    const nodes = cluster.settle(count);
    cluster.run(60_000);
    for (const node of nodes) {
      expect([...node.sent.keys()].sort()).toEqual(['ack', 'probe']);
      expect(node.sent.get('probe')).toBeLessThanOrEqual(121);
      expect(node.sent.get('probe')).toBeGreaterThan(118);
    }
  });

  it.each([2, 3])('is lower among %i nodes, which hear from each other anyway', (count) => {
    const cluster = new VirtualCluster();
    const nodes = cluster.settle(count);
    cluster.run(60_000);
    const probes = nodes.map(({ sent }) => sent.get('probe') ?? 0);
    expect(Math.min(...probes)).toBeGreaterThanOrEqual(59);
    expect(probes.reduce((sum, each) => sum + each)).toBeLessThan(count * 100);
  });
});

describe('W7: a forged claim', () => {
  /** The highest version that nodes accept. */
  const highest = (cluster: VirtualCluster): number => cluster.now + 100 * 365.25 * 86_400_000;

  it.each<[string, (cluster: VirtualCluster) => Omit<Claim & { kind: 'down' | 'left' }, 'node'>]>([
    ['that a member has left', () => ({ kind: 'left', version: 6 })],
    [
      'that a member has left, with the highest version',
      (cluster) => ({ kind: 'left', version: highest(cluster) }),
    ],
    [
      'that a member is dead, with the highest version',
      (cluster) => ({ kind: 'down', version: highest(cluster) }),
    ],
    ['that a member has left, with an implausible version', () => ({ kind: 'left', version: 2 ** 53 - 1 })],
  ])('%s, is corrected within 20 s', (_what, lie) => {
    for (let seed = 1; seed <= 5; seed++) {
      const cluster = new VirtualCluster({ seed });
      const nodes = cluster.settle(4) as [VirtualNode, VirtualNode, VirtualNode, VirtualNode];
      const [victim, malicious, ...others] = nodes;
      const claim = { ...lie(cluster), node: victim.info } as Claim;
      for (const other of [victim, ...others]) {
        const message = { type: 'gossip', claims: [claim] } as const;
        cluster.give(other, { type: 'message', from: malicious.info.incarnation, message });
      }
      cluster.kill(malicious);
      const living = [victim, ...others];
      cluster.until(
        () => living.every((node) => living.every((other) => node.status(other) === 'up')),
        20_000,
      );
      cluster.run(10_000);
      for (const node of living) for (const other of living) expect(node.status(other)).toBe('up');
    }
  });
});

describe('M3: an open link that transfers nothing', () => {
  it.each([
    ['in one direction', false],
    ['in both directions', true],
  ])('%s, is replaced within 5 s, and no member is declared failed', (_ways, isBoth) => {
    for (let seed = 1; seed <= 5; seed++) {
      const cluster = new VirtualCluster({ seed });
      const nodes = cluster.settle(4) as [VirtualNode, VirtualNode, VirtualNode, VirtualNode];
      const [a, b] = nodes;
      cluster.wires.deaden(a, b);
      if (isBoth) cluster.wires.deaden(b, a);
      cluster.run(5_000);
      const before = a.sent.get('ack') ?? 0;
      cluster.run(5_000);
      expect(cluster.wires.isDeaf(a, b)).toBe(false);
      expect((a.sent.get('ack') ?? 0) - before).toBeGreaterThan(0);
      for (const node of nodes) expect(node.comings()).toEqual([]);
    }
  });

  it.each([2, 3, 5])('causes no false report among %i nodes if all links are affected (M4, W7)', (count) => {
    for (let seed = 1; seed <= 5; seed++) {
      const cluster = new VirtualCluster({ seed });
      const nodes = cluster.settle(count);
      for (const node of nodes)
        for (const other of nodes) if (node !== other) cluster.wires.deaden(node, other);
      cluster.run(15_000);
      for (const node of nodes) expect(node.comings()).toEqual([]);
    }
  });
});

describe('T4: a node whose address changes', () => {
  it('announces it, and all members learn the new address', () => {
    const cluster = new VirtualCluster();
    const nodes = cluster.settle(5);
    const [mover] = nodes as [VirtualNode];
    const address = 'elsewhere:1' as Address;
    cluster.give(mover, { type: 'moved', address });
    cluster.run(5_000);
    for (const node of nodes) {
      const member = node.machine.members().find(({ node: { name } }) => name === mover.name);
      expect(member?.node.address).toBe(address);
      expect(node.comings()).toEqual([]);
    }
  });
});
