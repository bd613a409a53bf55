// Seeded histories of whole nodes in virtual time, in which plain and conditional calls share keys (K6). KEY_SEEDS=300 runs more.
import type { ClusterStore } from '@nest-cluster/core';
import {
  ConditionalEntries,
  KeySpace,
  KeyWrites,
  RUNTIME,
  Takeovers,
  type Runtime,
} from '@nest-cluster/core/internal';
import { ALL_KEYS, seededRandom } from '@nest-cluster/protocol';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';

const SEEDS = Array.from({ length: Number(process.env['KEY_SEEDS'] ?? 4) }, (_, at) => at + 1);
const KEYS = Array.from({ length: 12 }, (_, at) => `k${at}`);

const MUTANT_SEEDS_MAX = 40;

let cluster: ClusterTestingModule;
let random: () => number;

const anyNode = (): TestNode => cluster.nodes[Math.floor(random() * cluster.nodes.length)] as TestNode;
/** The different values that the nodes show. */
const shown = (key: string): string =>
  [...new Set(cluster.nodes.map(({ store }) => String(store.peek(key))))].join();

function cut(): void {
  const node = anyNode();
  const from = random() < 0.5 ? cluster.nodes : [anyNode()];
  cluster.split(
    [node.name],
    from.filter((other) => other !== node).map(({ name }) => name),
  );
}

async function turns(most: number): Promise<void> {
  const runtime = anyNode().get<Runtime>(RUNTIME);
  for (let left = random() * most; left > 1; left--)
    await new Promise<void>((resolve) => runtime.soon(resolve));
}

/** Resolves with its violations. */
type History = () => Promise<string[]>;

async function run(history: History, seed: number): Promise<string[]> {
  random = seededRandom(seed);
  cluster = await ClusterTestingModule.start({
    seed,
    nodes: seed % 4 === 0 ? 5 : 3,
    module: (node) => ({ imports: [node] }),
  });
  try {
    return await history();
  } finally {
    await cluster.close();
  }
}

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

const mixedCalls: History = async () => {
  const clients = KEYS.map((key, at) => new Client(key, random, at % 2 === 1));
  const work = async (steps: number): Promise<void> => {
    for (let step = 0; step < steps; step++) {
      for (const client of clients) if (!client.isBusy && random() < 0.6) void client.act(anyNode());
      await cluster.advance(1 + random() * 150);
    }
  };
  for (let round = 0; round < 8; round++) {
    cut();
    await work(8);
    cluster.heal();
    await work(random() * 6);
    await cluster.eventually('all calls have ended', () => clients.every(({ isBusy }) => !isBusy));
    await cluster.advance(4_000);
    for (const { store, name } of cluster.nodes)
      for (const client of clients) client.check(store.peek(client.key), name);
    const found = clients.flatMap(({ faults }) => faults.slice(0, 1));
    if (found.length > 0) return found;
    if (anyNode().store.size !== clients.filter(({ value }) => value !== undefined).length)
      return ['a wrong size'];
  }
  return [];
};

/** Races calls on plain keys with the value 10 against a cut or a handover. `allowed`: their results, then the final value. */
const races =
  (
    allowed: readonly string[],
    race: (key: string, writer: TestNode) => Promise<unknown>,
    keys = KEYS,
    rounds = 4,
  ): History =>
  async () => {
    for (let round = 0; round < rounds; round++) {
      const names = keys.map((key) => `${key}.${round}`);
      const all = Promise.all(
        names.map(async (key) => {
          await turns(10);
          const writer = anyNode();
          await writer.store.set(key, 10);
          return race(key, writer);
        }),
      );
      await turns(30);
      if (random() < 0.3) cluster.leader?.leadership.stepDown();
      else cut();
      await cluster.advance(random() * 900);
      cluster.heal();
      const results = await cluster.finish(all);
      await cluster.advance(4_000);
      const wrong = names
        .map((key, at) => `${String(results[at])} then ${shown(key)}`)
        .filter((outcome) => !allowed.includes(outcome));
      if (wrong.length > 0) return wrong;
    }
    return [];
  };

const decrement = (key: string): Promise<number> =>
  turns(20).then(() => anyNode().store.update<number>(key, (value = 0) => value - 1));

const takeovers = races(['6,7,8,9 then 6'], async (key) =>
  (await Promise.all([key, key, key, key].map(decrement))).sort((one, other) => one - other),
);

const lateWrites = races(['19 then 19'], async (key, { store }) => {
  await store.delete(key);
  await decrement(key);
  await anyNode().store.set(key, 20);
  return decrement(key);
});

const EITHER_ORDER = ['9 then undefined', '-1 then -1'];
const deletes = races(
  EITHER_ORDER,
  async (key, { store }) => (await Promise.all([decrement(key), turns(30).then(() => store.delete(key))]))[0],
);
const clears = races(
  EITHER_ORDER,
  async (key, { store }) => (await Promise.all([decrement(key), turns(30).then(() => store.clear())]))[0],
  ['k'],
  10,
);

afterEach(() => jest.restoreAllMocks());

describe.each([
  ['mixed calls under short cuts hide no write and revive no value', mixedCalls],
  ['simultaneous takeovers count each update once (K5)', takeovers],
  ['an update sees the plain write of a node that lags', lateWrites],
  ['a delete takes effect once, before or after a simultaneous takeover', deletes],
  ['a clear takes effect once, before or after a simultaneous takeover', clears],
])('%s (K6)', (_rule, history) => {
  it.each(SEEDS)('seed %i', async (seed) => expect(await run(history, seed)).toEqual([]));
});

const catchUp = Takeovers.prototype['catchUp'];
function withoutAnnouncement(this: Takeovers, key: string) {
  return catchUp.call(this, key);
}

function withoutFence(this: ConditionalEntries, key: string) {
  return key === ALL_KEYS ? Promise.resolve(undefined) : this.current(key);
}

it.each<[string, History, object, string, (...args: never[]) => unknown]>([
  [
    'a delete asks no quorum for a register',
    mixedCalls,
    KeyWrites.prototype,
    'look',
    async () => ({ result: 'plain' }),
  ],
  [
    'a conditional call trusts its own copy',
    mixedCalls,
    Takeovers.prototype,
    'catchUp',
    async () => undefined,
  ],
  ['a plain write always loses to a register', mixedCalls, KeySpace.prototype, 'isOutdated', () => true],
  ['a move is not announced', deletes, Takeovers.prototype, 'catchUp', withoutAnnouncement],
  [
    'a write resolves before it has moved',
    lateWrites,
    KeyWrites.prototype,
    'awaitMove',
    async () => undefined,
  ],
  ['a delete does not stop a move', deletes, ConditionalEntries.prototype, 'fence', withoutFence],
  ['a clear does not stop a move', clears, ConditionalEntries.prototype, 'fence', withoutFence],
])('the histories detect that %s', async (_fault, history, owner, method, mutant) => {
  jest.spyOn(owner as Record<string, (...args: never[]) => unknown>, method).mockImplementation(mutant);
  let violations: string[] = [];
  for (let seed = 1; seed <= MUTANT_SEEDS_MAX && violations.length === 0; seed++)
    violations = await run(history, seed);
  expect(violations).not.toEqual([]);
});
