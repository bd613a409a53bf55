/** T2, T3, D2 and P1: pauses, clock jumps, partitions, and recovery. */
import { expectAlternation, type VirtualNode } from '../virtual-node.fixture.js';
import { VirtualCluster } from '../virtual-cluster.fixture.js';

const names = (nodes: readonly VirtualNode[]) => nodes.map(({ name }) => name).sort();

describe('T2 and T3: pauses and clocks', () => {
  it('T3: after a pause, a node reads pending messages before it declares others failed', () => {
    for (const pauseMs of [400, 1_000, 3_000, 20_000]) {
      const cluster = new VirtualCluster({ seed: pauseMs });
      const nodes = cluster.settle(4);
      const [a] = nodes as [VirtualNode];
      cluster.pause(a, pauseMs);
      cluster.run(pauseMs + 10_000);
      expect(a.comings()).toEqual([]);
      for (const node of nodes) expect(node.up()).toEqual(['a', 'b', 'c', 'd']);
    }
  });

  it('T3: after a pause, a suspect that was cleared meanwhile has time to refute', () => {
    for (let seed = 1; seed <= 10; seed++) {
      const cluster = new VirtualCluster({ seed });
      const nodes = cluster.settle(4);
      const [a, ...others] = nodes as [VirtualNode, ...VirtualNode[]];
      cluster.wires.cut([a], others);
      cluster.until(() => others.some((other) => a.status(other) === 'suspect'), 3_000);
      cluster.wires.heal();
      cluster.pause(a, 10_000);
      cluster.run(20_000);
      expect(a.comings()).toEqual([]);
      for (const node of nodes) expect(node.up()).toEqual(['a', 'b', 'c', 'd']);
    }
  });

  it('T2: a jump of the wall clock discards probe state, and makes the node announce itself', () => {
    const cluster = new VirtualCluster();
    const nodes = cluster.settle(3);
    const [a, b] = nodes as [VirtualNode, VirtualNode];
    cluster.wires.cut([a], nodes.slice(1));
    cluster.until(() => a.status(b) === 'suspect', 3_000);
    cluster.wires.heal();
    a.wallOffset += 3_600_000;
    cluster.give(a, { type: 'tick' });
    expect(a.status(b)).toBe('up');
    cluster.run(10_000);
    for (const node of nodes) expect(node.comings()).toEqual([]);
  });
});

describe('D2 and P1: a partition', () => {
  it('heals without discovery or restart, and both sides report it', () => {
    for (let seed = 1; seed <= 3; seed++) {
      const cluster = new VirtualCluster({ seed });
      const nodes = cluster.settle(5);
      const [left, right] = [nodes.slice(0, 2), nodes.slice(2)];
      cluster.wires.cut(left, right);
      cluster.run(1_800_000);
      for (const node of left) expect(node.up()).toEqual(names(left));
      cluster.wires.heal();
      cluster.until(() => nodes.every((node) => node.up().length === 5 && node.links.size === 4), 20_000);
      cluster.run(1_000);
      for (const [side, others] of [
        [left, right],
        [right, left],
      ] as const) {
        for (const node of side) {
          const [first, ...more] = node.eventsOf('partitionDetected').map(({ event }) => event);
          if (first?.type !== 'partitionDetected') throw new Error('no partition');
          expect(more).toEqual([]);
          expect(first.returned.map(({ name }) => name).sort()).toEqual(names(others));
          expect(first.here.map(({ name }) => name).sort()).toEqual(names(side));
          expectAlternation(node, true);
        }
      }
    }
  });

  it.each([0, 0.1])('M4: causes no suspicion within a side when it heals (loss: %d)', (loss) => {
    const cluster = new VirtualCluster({ loss });
    const [isolated, ...side] = cluster.settle(16) as [VirtualNode, ...VirtualNode[]];
    cluster.wires.cut([isolated], side);
    cluster.until(() => isolated.up().length === 1, 60_000);
    for (const node of side) node.events.length = 0;
    cluster.wires.heal();
    cluster.until(() => [isolated, ...side].every((node) => node.up().length === 16), 30_000);
    cluster.run(10_000);
    const alarms = side.flatMap(({ events }) =>
      events.filter(
        ({ event }) =>
          event.type === 'nodeDown' || (event.type === 'nodeChanged' && event.member.status === 'suspect'),
      ),
    );
    expect(alarms).toEqual([]);
  });

  it.each([1, 2, 3])('M6: causes little traffic if one node reaches both sides (seed %d)', (seed) => {
    const cluster = new VirtualCluster({ seed });
    const nodes = cluster.settle(16);
    cluster.wires.cut(nodes.slice(1, 8), nodes.slice(8));
    const seconds = 20;
    cluster.run(seconds * 1_000);
    const frames = nodes.flatMap(({ sent }) => [...sent.values()]).reduce((sum, count) => sum + count);
    // About 85. It is 350 if a failed probe also counts against versions that arrived after its start.
    expect(frames / nodes.length / seconds).toBeLessThan(120);
    expect(nodes.flatMap((node) => node.eventsOf('nodeDown'))).toEqual([]);
  });

  it.each([1, 2, 3])(
    'M3: does not delay the detection of the node that reached both sides (seed %d)',
    (seed) => {
      const cluster = new VirtualCluster({ seed });
      const [bridge, ...others] = cluster.settle(7) as [VirtualNode, ...VirtualNode[]];
      cluster.wires.cut(others.slice(0, 3), others.slice(3));
      cluster.run(15_000);
      cluster.vanish(bridge);
      const took = cluster.until(() => others.every((node) => !node.up().includes(bridge.info.name)), 30_000);
      expect(took).toBeLessThan(5_000);
    },
  );

  it('is not reported for a restart', () => {
    const cluster = new VirtualCluster();
    const nodes = cluster.settle(3);
    cluster.kill(nodes[2] as VirtualNode);
    cluster.add('c', { contacts: nodes.slice(0, 2) });
    cluster.run(10_000);
    for (const node of nodes.slice(0, 2)) expect(node.eventsOf('partitionDetected')).toEqual([]);
  });

  it('leads to dials of discovered addresses without a member, with back-off', () => {
    const cluster = new VirtualCluster();
    const a = cluster.add('a');
    const place = a.info.address.replace('a', 'nobody') as typeof a.info.address;
    let dials = 0;
    const step = a.machine.step.bind(a.machine);
    a.machine.step = (input, now) => {
      const effects = step(input, now);
      dials += effects.filter(({ type }) => type === 'dial').length;
      return effects;
    };
    for (let second = 0; second < 120; second++) {
      cluster.give(a, { type: 'contacts', addresses: [place, a.info.address] });
      cluster.run(1_000);
    }
    expect(dials).toBeGreaterThan(8);
    expect(dials).toBeLessThan(20);
  });
});
