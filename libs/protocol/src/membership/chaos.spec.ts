/**
 * Random faults: crashes, restarts, duplicate names, partitions, pauses, loss. Afterwards every live node
 * sees exactly the others (M1, D2), one per name (T1). Up and down events alternate throughout (M1).
 */
import { seededRandom, type Random } from '../random.js';
import type { VirtualNode } from './virtual-node.fixture.js';
import { VirtualCluster } from './virtual-cluster.fixture.js';

const NAMES = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];

class Chaos {
  private readonly random: Random;
  private readonly names: readonly string[];
  readonly cluster: VirtualCluster;

  constructor(seed: number, datagrams: boolean) {
    this.random = seededRandom(seed * 7_919);
    this.cluster = new VirtualCluster({ seed, datagrams });
    this.names = NAMES.slice(0, 2 + Math.floor(this.random() * 6));
    for (const name of this.names) this.cluster.add(name);
    this.cluster.run(this.random() * 3_000);
  }

  rage(acts: number): void {
    for (let act = 0; act < acts; act++) {
      this.act(this.random());
      this.cluster.run(this.random() * this.random() * 12_000);
      for (const node of this.living()) expectFollowed(node);
    }
    this.cluster.wires.heal();
    this.cluster.wires.loss = 0;
  }

  /** Discovery runs all the time. */
  discover(ms: number): void {
    for (let passed = 0; passed < ms; passed += 2_000) {
      const addresses = this.living().map(({ info }) => info.address);
      for (const node of this.living()) this.cluster.give(node, { type: 'contacts', addresses });
      this.cluster.run(2_000);
    }
  }

  living(): VirtualNode[] {
    return this.cluster.nodes.filter(({ isAlive }) => isAlive);
  }

  private act(chance: number): void {
    const { cluster, random } = this;
    const living = this.living();
    const one = this.pick(living);
    const isSpare = living.length > 2;
    if (chance < 0.15) return isSpare ? cluster.kill(one) : undefined;
    if (chance < 0.2) return isSpare ? cluster.vanish(one) : undefined;
    if (chance < 0.25) return isSpare ? cluster.leave(one) : undefined;
    if (chance < 0.45) return this.start(living);
    if (chance < 0.6) return this.cut(living);
    if (chance < 0.75) return cluster.wires.heal();
    if (chance < 0.9)
      return one.isPaused ? undefined : cluster.pause(one, random() * (random() < 0.5 ? 800 : 12_000));
    cluster.wires.loss = random() * 0.15;
  }

  /** Starts a new process, possibly with a name that is taken, or at the address of an old one. */
  private start(living: readonly VirtualNode[]): void {
    const name = this.pick(this.names);
    const address = `${name}:fixed`;
    const isFree = !living.some(({ info }) => info.address === address);
    const place = isFree && this.random() < 0.3 ? { address } : {};
    this.cluster.add(name, { contacts: [this.pick(living)], ...place });
  }

  private cut(living: readonly VirtualNode[]): void {
    const side = living.filter(() => this.random() < 0.5);
    const others = living.filter((node) => !side.includes(node));
    this.cluster.wires.cut(side, others, this.random() < 0.3);
  }

  private pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.random() * items.length)] as T;
  }
}

function differences({
  cluster,
  living,
}: {
  cluster: VirtualCluster;
  living: readonly VirtualNode[];
}): string[] {
  const taking = living.filter(({ machine }) => !machine.isNameTaken());
  const names = [...new Set(living.map(({ name }) => name))].sort();
  const wanted = names.map((name) => taking.find((node) => node.name === name)?.info.incarnation ?? 'nobody');
  const views = taking.map(({ machine }) => {
    const up = machine.members().filter(({ node }) => machine.isUp(node.incarnation));
    return up.map(({ node, seen }) => (seen ? node.incarnation : `${node.name} by changes`)).join();
  });
  return views.every((view) => view === wanted.join()) ? [] : [cluster.describe()];
}

function expectAlternation({ events }: VirtualNode): void {
  const up = new Set<string>();
  for (const { event } of events) {
    if (event.type === 'nodeUp') {
      expect(up).not.toContain(event.node.name);
      up.add(event.node.name);
    } else if (event.type === 'nodeDown') {
      expect(up).toContain(event.node.name);
      up.delete(event.node.name);
    }
  }
}

/**
 * The reported changes must add up to the full member list. A node whose name is taken sees no live members.
 */
function expectFollowed(node: VirtualNode): void {
  const { machine } = node;
  const members = machine.isNameTaken() ? [] : machine.members();
  const up = members.filter((member) => machine.isUp(member.node.incarnation));
  expect(new Set(node.followed())).toEqual(new Set(up));
}

describe.each([
  ['over links', false],
  ['with links that lose, duplicate and reorder frames', true],
])('a cluster under random faults, %s', (_, datagrams) => {
  it.each(Array.from({ length: 12 }, (_unused, index) => index + 1))('recovers (seed %i)', (seed) => {
    const chaos = new Chaos(seed, datagrams);
    const { cluster } = chaos;
    chaos.rage(25);
    chaos.discover(40_000);
    expect(differences({ cluster, living: chaos.living() })).toEqual([]);
    const counts = cluster.nodes.map(({ events }) => events.length);
    chaos.discover(60_000);
    expect(differences({ cluster, living: chaos.living() })).toEqual([]);
    for (const [index, node] of cluster.nodes.entries()) {
      const late = node.isAlive ? node.events.slice(counts[index]).map(({ event }) => event.type) : [];
      expect(late.filter((type) => type === 'nodeUp' || type === 'nodeDown')).toEqual([]);
      expectAlternation(node);
    }
  });
});
