/**
 * Random histories of whole applications, with the founding gate, the loading of disks and the shutdown that the simulator leaves out.
 * One disk always stays current. The others may be old or damaged, and all start in any order (R4, V10, V11).
 */
import { registerLease, type ClusterOptions } from '@nest-cluster/core';
import { MemoryDisk } from '@nest-cluster/core/internal';
import { ClusterError, hashText, seededRandom, shuffled, type Random } from '@nest-cluster/protocol';
import { ClusterTestingModule, MemoryLeaseServer, type TestNode } from '@nest-cluster/testing';

const SEEDS = Array.from({ length: Number(process.env['DISK_HISTORY_SEEDS'] ?? 1) }, (_, at) => at + 1);
/** Longer than all waits for silent addresses and missing directories together, in milliseconds. */
const LONG_MS = 75_000;

const listing = {
  name: 'list',
  listsAll: true,
  discover: async () => [1, 2, 3].map((host) => `127.0.0.${host}:20001`),
};

function withLease(): ClusterOptions {
  const server = new MemoryLeaseServer();
  const provider = registerLease('memory', () => ({
    leaseMs: 3_000,
    register: (election) => server.register(election),
  }));
  return { strategy: listing, leadership: { provider } };
}

function diskOf({ disk, name }: TestNode): MemoryDisk {
  if (!(disk instanceof MemoryDisk)) throw new Error(`${name} has no disk`);
  return disk;
}

class History {
  /** The last acknowledged value of each key; undefined after a delete. */
  private readonly expected = new Map<string, number | undefined>();
  private readonly snapshots = new Map<TestNode, MemoryDisk['file'][]>();
  private count = 0;

  constructor(
    private readonly cluster: ClusterTestingModule,
    private readonly random: Random,
  ) {}

  takeSnapshots(): void {
    for (const node of this.cluster.nodes)
      this.snapshots.set(node, [...(this.snapshots.get(node) ?? []), diskOf(node).copy()]);
  }

  /** Tries a plain and a conditional write on each node that has a store. */
  async addKeys(): Promise<void> {
    const ready = this.cluster.nodes.filter((node) => node.isRunning && node.store.ready);
    const writes = ready.flatMap(({ store }) =>
      [false, true].map(async (isConditional) => {
        const value = ++this.count;
        const key = `${isConditional ? 'conditional' : 'plain'}-${value}`;
        try {
          await (isConditional ? store.set(key, value, { if: 'absent' }) : store.set(key, value));
          this.expected.set(key, value);
        } catch (error) {
          if (!(error instanceof ClusterError)) throw error;
        }
      }),
    );
    await this.cluster.finish(Promise.all(writes));
  }

  async changeKeys(): Promise<void> {
    for (const key of shuffled([...this.expected.keys()], this.random).slice(0, 4)) {
      const { store } = this.pick(this.cluster.nodes);
      const value = this.pick([undefined, ++this.count]);
      await this.cluster.finish<unknown>(value === undefined ? store.delete(key) : store.set(key, value));
      this.expected.set(key, value);
    }
  }

  async cutNetwork(): Promise<void> {
    const { cluster } = this;
    const names = shuffled(cluster.nodes, this.random).map(({ name }) => name);
    cluster.split(names.splice(0, Math.floor(names.length / 2)), names);
    await cluster.advance(LONG_MS);
    expect(cluster.nodes.filter(({ isLeader }) => isLeader).length).toBeLessThanOrEqual(1);
    await this.addKeys();
    cluster.heal();
  }

  async restartWithBadDisks(): Promise<void> {
    const { cluster } = this;
    const atPowerFailure = cluster.nodes.map(diskOf).map((disk) => ({ disk, file: disk.copy() }));
    await cluster.close();
    if (this.random() < 0.5) for (const { disk, file } of atPowerFailure) disk.file = file;
    for (const node of shuffled(cluster.nodes, this.random).slice(1)) {
      const fault = this.pick(['none', 'old', 'old', 'damaged']);
      if (fault === 'old') diskOf(node).file = this.pick(this.snapshots.get(node) ?? []);
      diskOf(node).isDamaged = fault === 'damaged';
    }
    for (const node of shuffled(cluster.nodes, this.random)) {
      await node.start();
      await cluster.advance(this.pick([0, 20_000, LONG_MS]));
      await this.addKeys();
    }
  }

  async expectAllWrites(): Promise<void> {
    const { cluster, expected } = this;
    await cluster.eventually(
      'all nodes are green',
      () => cluster.nodes.every((node) => node.cluster.state === 'green' && node.cluster.hasJoined),
      2 * LONG_MS,
    );
    await cluster.advance(3_000);
    expect(expected.size).toBeGreaterThan(0);
    for (const { store } of cluster.nodes)
      expect(new Map(Array.from(expected.keys(), (key) => [key, store.peek(key)]))).toEqual(expected);
  }

  private pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.random() * items.length)] as Item;
  }
}

describe.each<[string, string, () => ClusterOptions]>([
  ['a size of 2', 'ab', () => ({})],
  ['a size of 3', 'abc', () => ({ strategy: listing })],
  ['a size of 3 and a sizeMin of 1', 'abc', () => ({ strategy: listing, sizeMin: 1 })],
  ['a size of 5, and a strategy that may miss nodes', 'abcde', () => ({})],
  [
    'named voters',
    'abc',
    () => ({ size: undefined, strategy: { ...listing, voters: () => ['a', 'b', 'c'] } }),
  ],
  ['a lease in an engine', 'abc', withLease],
])('with %s', (title, names, options) => {
  it.each(SEEDS)('one current disk keeps all acknowledged writes; seed %i', async (seed) => {
    const cluster = await ClusterTestingModule.start({
      seed,
      nodes: names.split(''),
      disks: true,
      module: (node) => ({ imports: [node] }),
      options: options(),
    });
    const random = seededRandom(seed + hashText(title));
    const history = new History(cluster, random);
    try {
      await history.addKeys();
      for (let round = 0; round < 2; round++) {
        await history.expectAllWrites();
        history.takeSnapshots();
        await history.changeKeys();
        await (random() < 0.3 ? history.cutNetwork() : history.addKeys());
        await history.expectAllWrites();
        await history.restartWithBadDisks();
      }
      await history.expectAllWrites();
    } finally {
      await cluster.close();
    }
  });
});
