// Seeded histories of whole nodes that open, close, move and call elections under faults (L1, L3, L20, L21). OWNER_SEEDS=100 runs more.
import { seededRandom } from '@nest-cluster/protocol';
import type { TestNode } from '@nest-cluster/testing';
import {
  Accounts,
  BACKENDS,
  deleteRecord,
  listNames,
  startWorld,
  world,
  type Backend,
} from '../../features/owners/accounts.fixture.js';

const SEEDS = Array.from({ length: Number(process.env['OWNER_SEEDS'] ?? 2) }, (_, at) => at + 1);
const NAMES = listNames(8);
const STEPS = 120;
const LOOK_MS = 50;

async function playHistory(backend: Backend, seed: number): Promise<string[]> {
  const [random, violations] = [seededRandom(seed), [] as string[]];
  const cluster = await startWorld(backend, { seed, options: { rebalanceAfterMs: 2_000 } });
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)] as Item;
  const pending: Promise<unknown>[] = [];
  const begin = (call: (node: TestNode, name: string) => Promise<unknown>) => (): void =>
    void pending.push(call(pick(world.running), pick(NAMES)).catch(() => undefined));
  const open = begin(({ leadership }, name) => leadership.openElection(name));
  const restart = async (nodes: readonly TestNode[]): Promise<void> => {
    await Promise.all(nodes.map((node) => node.stop()));
    await Promise.all(nodes.map((node) => node.start()));
  };
  const cutOff = (): TestNode[] => {
    const lone = pick(cluster.nodes);
    const others = cluster.nodes.filter((node) => node !== lone);
    cluster.split(
      [lone.name],
      others.map(({ name }) => name),
    );
    return others;
  };
  let failOver: (() => void) | undefined;
  const losses = {
    mesh: [() => (cluster.heal(), restart(cutOff()))],
    engine: [
      () => deleteRecord(pick(NAMES)).catch(() => undefined),
      () => cluster.engine.deleteAll('leases'),
      () => cluster.engine.restart(random() < 0.5 ? 'empty' : 'kept'),
      () => {
        failOver?.();
        failOver = failOver ? undefined : cluster.engine.cutReplica();
      },
    ],
  };
  const acts: (() => unknown)[] = [
    open,
    open,
    open,
    begin(({ leadership }, name) => leadership.closeElection(name)),
    begin(({ leadership }, name) => leadership.moveElection(name)),
    begin((node, name) => node.get(Accounts).send(name.slice('account:'.length), random() * 500)),
    () => (cluster.heal(), random() < 0.4 && cutOff()),
    () => random() < 0.2 && (cluster.heal(), restart([pick(cluster.nodes)])),
    () => random() < 0.3 && pick<() => unknown>(losses[backend])(),
  ];
  world.cleanUpMs = 200;
  for (let step = 0; step < STEPS; step++) {
    await pick(acts)();
    for (let looks = random() * 12; looks > 0; looks--) {
      await cluster.advance(LOOK_MS);
      for (const name of NAMES)
        if (world.running.filter(({ leadership }) => leadership.peekElection(name)?.isLeader).length > 1)
          violations.push(`L1: two nodes lead ${name} in step ${step}`);
    }
  }
  cluster.heal();
  await cluster.advance(40_000);
  await cluster.finish(Promise.all(pending));
  for (const { name, leadership } of cluster.nodes) {
    const listed = leadership.listOpenElections().map((each) => `${each.name} ${each.leader?.name}`);
    const held = [...world.held].map(({ election, node }) => `${election} ${node}`).sort();
    if (listed.join() !== held.join())
      violations.push(`L20: ${name} lists ${listed.join()}, but ${held.join()} are connected`);
  }
  return [...violations, ...world.doubles.map((name) => `L1: ${name} was connected twice`)];
}

describe.each(BACKENDS)(
  'on the backend %s, each id has at most one owner, and each open one has one in the end',
  (backend) => {
    it.each(SEEDS)('seed %d', async (seed) => {
      expect(await playHistory(backend, seed)).toEqual([]);
      expect(world.connects.length).toBeGreaterThan(NAMES.length);
    });
  },
);
