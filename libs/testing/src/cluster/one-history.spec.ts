import type { ClusterStore } from '@nest-cluster/core';
import { RUNTIME, type Runtime } from '@nest-cluster/core/internal';
import { seededRandom } from '@nest-cluster/protocol';
import { ClusterTestingModule, type TestNode } from './index.js';

const SEEDS = Array.from({ length: Number(process.env['KEY_SEEDS'] ?? 4) }, (_, at) => at + 1);
const KEYS = Array.from({ length: 12 }, (_, at) => `k${at}`);

let cluster: ClusterTestingModule;
let leader: TestNode;
let near: TestNode;
let far: TestNode;

async function start(seed: number, nodes = 3, store = {}): Promise<void> {
  cluster = await ClusterTestingModule.start({
    seed,
    nodes,
    options: { store },
    module: (node) => ({ imports: [node] }),
  });
  leader = cluster.leader as TestNode;
  [near, far] = cluster.nodes.filter((node) => node !== leader) as [TestNode, TestNode];
}

const cutOff = (node: TestNode, from = cluster.nodes): void =>
  cluster.split(
    [node.name],
    from.filter((other) => other !== node).map(({ name }) => name),
  );
/** The different values that the nodes show. */
const shown = (key: string): unknown[] => [...new Set(cluster.nodes.map(({ store }) => store.peek(key)))];

function eventsOf({ store }: TestNode): string[] {
  const events: string[] = [];
  store.subscribe('k', (event) => {
    if (event.type !== 'storeMissed')
      events.push(`${'value' in event ? String(event.value) : 'deleted'} by ${event.node}`);
  });
  return events;
}

afterEach(() => cluster.close());

describe('one key has one history (K6)', () => {
  beforeEach(() => start(1));

  it('a conditional call takes over a plain key, and each change has one event with its writer', async () => {
    const events = cluster.nodes.map(eventsOf);
    await near.store.set('k', 10);
    expect(await far.store.update<number>('k', (count = 0) => count - 1)).toBe(9);
    expect(far.store.size).toBe(1);
    await near.store.delete('k');
    await cluster.advance(2_000);
    for (const seen of events)
      expect(seen).toEqual([`10 by ${near.name}`, `9 by ${far.name}`, `deleted by ${near.name}`]);
  });

  it('all nodes take over an old key at once, and lose no update', async () => {
    await near.store.set('k', 10);
    await cluster.advance(20_000);
    await Promise.all(cluster.nodes.map(({ store }) => store.update<number>('k', (count = 0) => count - 1)));
    await cluster.advance(2_000);
    expect(shown('k')).toEqual([7]);
  });

  it('a plain entry has a revision, which one of several calls can use', async () => {
    const failed = { code: 'CLUSTER_CONDITION_FAILED' };
    await near.store.set('k', 1);
    const { revision: old } = await far.store.read('k');
    await near.store.set('k', 1, { ttl: 60_000 });
    for (const expected of [old, 'absent'] as const)
      await expect(far.store.set('k', 2, { if: expected })).rejects.toMatchObject(failed);
    const revision = (await far.store.read('k')).revision as number;
    expect(far.store.ttl('k')).toBe(60_000);
    // The call of this node reaches the leader when the key is absent again.
    cutOff(far, [leader]);
    const late = Promise.allSettled([far.store.delete('k', { if: revision })]);
    expect(await cluster.finish(near.store.delete('k', { if: revision }))).toBe(true);
    cluster.heal();
    expect(await cluster.finish(late)).toMatchObject([{ reason: failed }]);
    expect(shown('k')).toEqual([undefined]);
  });

  it('a plain write of a node that has missed the conditional entry replaces it, with its own ttl', async () => {
    cutOff(far, [leader]);
    await near.store.set('k', 'first', { if: 'absent' });
    await far.store.set('k', 'second', { ttl: 5_000 });
    expect(await cluster.finish(near.store.read('k'))).toMatchObject({ value: 'second' });
    cluster.heal();
    await cluster.advance(2_000);
    expect(shown('k')).toEqual(['second']);
    await cluster.advance(4_000);
    expect(shown('k')).toEqual([undefined]);
  });

  it('a node that lags behind the leader keeps a new plain write with the value of an earlier one', async () => {
    await near.store.set('k', 100);
    cutOff(far, [leader]);
    await cluster.finish(near.store.update<number>('k', (count = 0) => count + 1));
    await near.store.delete('k');
    await near.store.set('k', 100);
    await cluster.advance(10);
    cluster.heal();
    await cluster.advance(2_000);
    expect(shown('k')).toEqual([100]);
  });

  it('a conditional write that arrives late does not outdate a plain write that followed it', async () => {
    await cluster.close();
    await start(1, 3, { writeTimeoutMs: 300 });
    cutOff(far, [leader]);
    await near.store.set('k', 'first', { if: 'absent' });
    await near.store.delete('k');
    await near.store.set('k', 'second');
    await cluster.advance(900);
    cluster.heal();
    await cluster.advance(2_000);
    expect(shown('k')).toEqual(['second']);
  });

  it('a delete of such a node deletes it', async () => {
    cutOff(far);
    await near.store.set('k', 1, { if: 'absent' });
    const deleted = far.store.delete('k');
    await cluster.advance(600);
    cluster.heal();
    expect(await cluster.finish(deleted)).toBe(true);
    expect(await near.store.read('k')).toMatchObject({ revision: 'absent' });
  });

  it('after a long partition, the later of a plain and a conditional write wins', async () => {
    cutOff(far);
    await far.store.set('a', 'early', { ack: 'local' });
    await near.store.set('b', 'early', { if: 'absent' });
    await cluster.advance(15_000);
    await near.store.set('a', 'late', { if: 'absent' });
    await far.store.set('b', 'late', { ack: 'local' });
    await cluster.advance(15_000);
    cluster.heal();
    await cluster.advance(15_000);
    expect([shown('a'), shown('b'), far.store.size]).toEqual([['late'], ['late'], 2]);
  });

  it('the calls of one node keep their order while the key changes its kind', async () => {
    const { store } = near;
    await store.set('k', 0, { if: 'absent' });
    await Promise.all([
      store.set('k', 1),
      store.delete('k'),
      store.set('k', 2),
      store.delete('k'),
      store.set('k', 3),
    ]);
    await cluster.advance(2_000);
    expect(shown('k')).toEqual([3]);
  });

  it('an entry with a lifetime hides no other write, and does not return', async () => {
    cutOff(far);
    await far.store.set('k', 'mine', { lifetime: 'node' });
    await near.store.set('k', 'stored');
    cluster.heal();
    await cluster.advance(4_000);
    expect([shown('k'), far.store.size]).toEqual([['stored'], 1]);
    await near.store.delete('k');
    await cluster.advance(2_000);
    expect(shown('k')).toEqual([undefined]);
  });
});

/** Makes one call on its key after the other, each on any node. So it knows the value, and no two calls excuse each other. */
class Client {
  value: number | undefined;
  isBusy = false;
  readonly log: string[] = [];
  readonly faults: string[] = [];
  private isPlain = false;

  constructor(
    readonly key: string,
    private readonly random: () => number,
    /** It writes only two values, so equal values are not the same write. */
    private readonly repeats: boolean,
  ) {}

  async act({ store, name }: TestNode): Promise<void> {
    this.isBusy = true;
    const at = cluster.now % 100_000;
    try {
      this.log.push(
        `${at} ${name} ${await this.call(store, this.repeats ? Math.round(this.random()) : this.log.length + 1)} -> ${this.value}`,
      );
    } catch (error) {
      this.faults.push(`${String(error)} at ${at} on ${name} after ${this.log.slice(-5).join(', ')}`);
    }
    this.isBusy = false;
  }

  check(seen: unknown, by: string): void {
    if (seen !== this.value)
      this.faults.push(`${by} shows ${String(seen)} for ${this.key} after ${this.log.slice(-5).join(', ')}`);
  }

  private async call(store: ClusterStore, next: number): Promise<string> {
    const { key } = this;
    const dice = this.random();
    // Among plain calls, a write stays beside a later call that has not seen it, and wins over a delete (S3, S4).
    const isConcurrent = this.isPlain && (this.repeats || store.peek(key) !== this.value);
    if (dice < 0.55 && !isConcurrent) {
      const value = dice < 0.3 ? next : undefined;
      await (value === undefined ? store.delete(key) : store.set(key, value));
      [this.value, this.isPlain] = [value, value !== undefined];
      return 'plain';
    }
    if (dice < 0.8) {
      let seen: unknown;
      await store.update(key, (value) => {
        seen = value;
        return next;
      });
      this.check(seen, 'update');
      [this.value, this.isPlain] = [next, false];
      return 'update';
    }
    const { value, revision } = await store.read(key);
    this.check(value, 'read');
    if (dice < 0.9) return 'read';
    await (revision === 'absent'
      ? store.set(key, next, { if: revision })
      : store.delete(key, { if: revision }));
    [this.value, this.isPlain] = [revision === 'absent' ? next : undefined, false];
    return 'conditional';
  }
}

it.each(SEEDS)(
  'mixed calls under short cuts hide no write and revive no value, seed %i (K6)',
  async (seed) => {
    await start(seed, seed % 4 === 0 ? 5 : 3);
    const random = seededRandom(seed);
    const anyNode = (): TestNode => cluster.nodes[Math.floor(random() * cluster.nodes.length)] as TestNode;
    const clients = KEYS.map((key, at) => new Client(key, random, at % 2 === 1));
    const work = async (steps: number): Promise<void> => {
      for (let step = 0; step < steps; step++) {
        for (const client of clients) if (!client.isBusy && random() < 0.6) void client.act(anyNode());
        await cluster.advance(1 + random() * 150);
      }
    };
    for (let cut = 0; cut < 8; cut++) {
      cutOff(anyNode(), random() < 0.5 ? cluster.nodes : [anyNode()]);
      await work(8);
      cluster.heal();
      await work(random() * 6);
      await cluster.eventually('all calls have ended', () => clients.every(({ isBusy }) => !isBusy));
      await cluster.advance(4_000);
      for (const { store, name } of cluster.nodes)
        for (const client of clients) client.check(store.peek(client.key), name);
      expect(clients.flatMap(({ faults }) => faults.slice(0, 1))).toEqual([]);
      expect(far.store.size).toBe(clients.filter(({ value }) => value !== undefined).length);
    }
  },
);

it.each(SEEDS)(
  'simultaneous takeovers under cuts and handovers count each update once, seed %i (K5, K6)',
  async (seed) => {
    await start(seed, seed % 4 === 0 ? 5 : 3);
    const random = seededRandom(seed);
    const anyNode = (): TestNode => cluster.nodes[Math.floor(random() * cluster.nodes.length)] as TestNode;
    const turns = async (most: number): Promise<void> => {
      for (let left = random() * most; left > 1; left--)
        await new Promise<void>((resolve) => far.get<Runtime>(RUNTIME).soon(resolve));
    };
    const count = async (key: string): Promise<number[]> => {
      await turns(10);
      await anyNode().store.set(key, 10);
      const updates = [1, 2, 3, 4].map(() =>
        turns(20).then(() => anyNode().store.update<number>(key, (value = 0) => value - 1)),
      );
      return (await Promise.all(updates)).sort((one, other) => one - other);
    };
    for (let round = 0; round < 4; round++) {
      const keys = KEYS.map((key) => `${key}.${round}`);
      const counts = Promise.all(keys.map(count));
      await turns(30);
      if (random() < 0.3) cluster.leader?.leadership.stepDown();
      else cutOff(anyNode(), random() < 0.5 ? cluster.nodes : [anyNode()]);
      await cluster.advance(random() * 900);
      cluster.heal();
      expect(await cluster.finish(counts)).toEqual(keys.map(() => [6, 7, 8, 9]));
      await cluster.advance(4_000);
      expect(keys.map(shown)).toEqual(keys.map(() => [6]));
    }
  },
);
