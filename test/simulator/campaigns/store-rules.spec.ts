// Seeded histories of whole nodes in virtual time, whose store is full (S12), loses data (S13) or is overloaded (S14). STORE_SEEDS=50 runs more.
import { Injectable, Logger } from '@nestjs/common';
import { ClusterKeyv } from '@nest-cluster/cache';
import { ClusterCron, ClusterCrons, type ClusterError, type ClusterOptions } from '@nest-cluster/core';
import { RATE_PREFIX, seededRandom, WEB_SESSION_PREFIX } from '@nest-cluster/protocol';
import { ClusterTestingModule, type MemoryConnection, type TestNode } from '@nest-cluster/testing';

const SEEDS = Array.from({ length: Number(process.env['STORE_SEEDS'] ?? 1) }, (_, at) => at + 1);

interface History {
  readonly options: ClusterOptions;
  /** Resolves with the violations. */
  play(): Promise<string[]>;
}

let cluster: ClusterTestingModule;
let random: () => number;
let ticks = 0;

@Injectable()
class Job {
  @ClusterCron('* * * * * *')
  tick(): void {
    ticks++;
  }
}

const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)] as Item;
const codeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'ok',
    (error: ClusterError) => error.code,
  );
const schedule = (node: TestNode, name: string): Promise<unknown> =>
  node.get(ClusterCrons).schedule('mail', { name, at: cluster.now + 1e7 });

/** In the order in which they give way. */
const PREFIXES = ['throttler:', WEB_SESSION_PREFIX, RATE_PREFIX, 'entry:'];

/** Entries fill a store with a warm cache. After each one, any node tries a new key of each kind. */
const filling: History = {
  options: { store: { bytesMax: 200_000 } },
  async play() {
    const value = 'x'.repeat(3_000 + random() * 2_000);
    const caches = cluster.nodes.map(({ store }) => new ClusterKeyv(store, { bytesMax: 1e9 }));
    for (let page = 0; page < 60; page++) await cluster.finish(pick(caches).set(`${page}`, value));
    const violations: string[] = [];
    const refusedAt = new Map<string, number>();
    for (let step = 0; !refusedAt.has('entry:') && step < 100; step++)
      for (const prefix of PREFIXES) {
        const { store, cluster: self } = pick(cluster.nodes);
        if ((await cluster.finish(codeOf(store.set(prefix + step, value, { ack: 'all' })))) === 'ok') {
          if (prefix !== 'entry:') await cluster.finish(store.delete(prefix + step, { ack: 'all' }));
          continue;
        }
        if (!refusedAt.has(prefix)) refusedAt.set(prefix, step);
        if (!self.warnings.some(({ code }) => code === 'CLUSTER_STORE_NEARLY_FULL'))
          violations.push(`S12: ${prefix}${step} is refused without a warning`);
        if ([...store.keys('cache:*')].length > 0)
          violations.push(`S12: ${prefix}${step} is refused beside a cache`);
      }
    const steps = PREFIXES.map((prefix) => refusedAt.get(prefix) ?? NaN);
    if (!steps.every((step, index) => step > (steps[index - 1] ?? 0)))
      violations.push(`S12: the kinds are first refused in the steps ${steps.join()}`);
    return violations;
  },
};

/** The engine fails over to a replica that lags, or restarts with all its data while a node is cut off. */
const losing: History = {
  options: {},
  async play() {
    const [writer, other] = cluster.nodes as readonly [TestNode, TestNode];
    const raises = cluster.nodes.map(({ store }) => jest.spyOn(store.internals.budget.warnings, 'raise'));
    const keys = Array.from({ length: 8 }, (_, index) => `key-${index}`);
    const readAll = (): unknown[] => keys.map((key) => writer.store.peek(key));
    const changeKeys = async (): Promise<void> => {
      for (const key of keys.filter(() => random() < 0.6))
        await cluster.finish<unknown>(
          writer.store.has(key) && random() < 0.6
            ? writer.store.delete(key)
            : writer.store.set(key, random()),
        );
      await cluster.advance(100);
    };
    const violations: string[] = [];
    for (let round = 0; round < 4; round++) {
      await changeKeys();
      let expected: string[] = [];
      if (round % 2 === 0) {
        cluster.split([writer.name], [other.name]);
        cluster.engine.restart();
        await changeKeys();
        cluster.heal();
      } else {
        const [kept, failOver] = [readAll(), cluster.engine.cutReplica()];
        await cluster.finish(schedule(writer, `${round}`));
        await changeKeys();
        const lost = readAll().filter((value, index) => value !== kept[index]).length;
        expected = [`${lost} keys, schedule:mail/${round}`];
        failOver();
      }
      await cluster.advance(5_000);
      for (const raise of raises) {
        const reports = raise.mock.calls
          .filter(([code]) => code === 'CLUSTER_STORE_INCOMPLETE')
          .map(
            ([, text]) =>
              `${/(\d+) key/.exec(text)?.[1] ?? 0} keys, ${text.match(/schedule:[\w/]+/g)?.join()}`,
          );
        if (reports.join() !== expected.join())
          violations.push(`S13: a node reports [${reports.join()}] instead of [${expected.join()}]`);
        raise.mockClear();
      }
    }
    return violations;
  },
};

const FLOOD_MS = 6_000;
/** Time that the engine needs for a write. */
const SERVICE_MS = 20;
/** A window of the flood's values takes the engine 280 ms. */
const SERVED_MS = 500;

/** The leader writes one kind of data three times as fast as the engine takes it. Other kinds and the job must go on. */
const flooding: History = {
  options: { store: { writeTimeoutMs: 2_000 } },
  async play() {
    const node = cluster.leader as TestNode;
    const { store } = node;
    const value = 'x'.repeat(80_000);
    const flooded = pick(['entry:', 'throttler:']);
    const others: Record<string, (name: string) => Promise<unknown>> = {
      schedule: (name) => schedule(node, name),
      delete: (name) => store.delete(name),
      session: (name) => store.set(WEB_SESSION_PREFIX + name, 1),
    };
    const freeAt = new Map<MemoryConnection, number>();
    cluster.engine.fault = ({ part, type }, line) => {
      if (part !== 'store' || type !== 'write') return undefined;
      freeAt.set(line, Math.max(cluster.now, freeAt.get(line) ?? 0) + SERVICE_MS);
      return { delayMs: (freeAt.get(line) ?? 0) - cluster.now };
    };
    const calls: Promise<{ kind: string; code: string; ms: number }>[] = [];
    const note = (kind: string, call: Promise<unknown>, since = cluster.now): void =>
      void calls.push(codeOf(call).then((code) => ({ kind, code, ms: cluster.now - since })));
    const [from, ticksBefore] = [cluster.now, ticks];
    for (; cluster.now < from + FLOOD_MS; await cluster.advance(SERVICE_MS)) {
      for (let count = 0; count < 3; count++) note('flood', store.set(flooded + calls.length, value));
      const [kind, call] = pick(Object.entries(others));
      if (random() < 0.1) note(kind, call(`${calls.length}`));
    }
    const ran = ticks - ticksBefore;
    const ends = await cluster.finish(Promise.all(calls));
    const violations = ends
      .filter(({ kind, code, ms }) =>
        kind === 'flood' ? code !== 'ok' && code !== 'CLUSTER_STORE_BUSY' : code !== 'ok' || ms > SERVED_MS,
      )
      .map(({ kind, code, ms }) => `S14: a call of the kind ${kind} ends with ${code} after ${ms} ms`);
    if (ran < FLOOD_MS / 1_000 - 1) violations.push(`S14: only ${ran} ticks run`);
    const refusals = ends.filter(({ code }) => code === 'CLUSTER_STORE_BUSY');
    const quick = refusals.filter(({ ms }) => ms === 0).length;
    if (quick <= 0.9 * refusals.length)
      violations.push(`S14: ${quick} of ${refusals.length} refusals come at once`);
    const written = ends.filter(({ kind, code }) => kind === 'flood' && code === 'ok').length;
    if (written < (0.8 * FLOOD_MS) / SERVICE_MS) violations.push(`S14: only ${written} values are written`);
    return violations;
  },
};

async function run(
  history: History,
  seed: number,
  backend: 'mesh' | 'engine' = 'engine',
  mutate?: (node: TestNode) => void,
): Promise<string[]> {
  random = seededRandom(seed);
  cluster = await ClusterTestingModule.start({
    seed,
    backend,
    nodes: 2,
    options: history.options,
    module: (node) => ({ imports: [node], providers: history === flooding ? [Job] : [] }),
  });
  try {
    for (const node of cluster.nodes) mutate?.(node);
    return await history.play();
  } finally {
    if (backend === 'engine') cluster.engine.fault = undefined;
    await cluster.close();
  }
}

beforeEach(() => void jest.spyOn(Logger.prototype, 'warn').mockImplementation());
afterEach(() => jest.restoreAllMocks());

describe.each(SEEDS)('with seed %i', (seed) => {
  it.each(['mesh', 'engine'] as const)('data gives way in its order on the %s (S12)', async (backend) =>
    expect(await run(filling, seed, backend)).toEqual([]),
  );
  it('each node reports what the engine has lost, and nothing else (S13)', async () =>
    expect(await run(losing, seed)).toEqual([]));
  it('a flood of writes starves no other kind, and is refused at once (S14)', async () =>
    expect(await run(flooding, seed)).toEqual([]));
});

type Method = (...args: unknown[]) => unknown;
/** Gets the method that it replaces. */
type Mutant = (original: Method) => Method;

const WINDOW = 'access.provider.requests.window';

it.each<[fault: string, violation: RegExp, History, pathInStore: string, Mutant]>([
  ['a cache keeps its room', /^S12.*beside a cache/, filling, 'budget.caches.values', () => () => []],
  ['all kinds have one share', /^S12.*first refused/, filling, 'budget.kindOf', () => () => 'entry'],
  ['a full store does not warn', /^S12.*without a warning/, filling, 'budget.review', () => () => undefined],
  [
    'a deletion counts as a loss',
    /^S13.*instead of \[]/,
    losing,
    'access.provider.engine.findDeleted',
    () => () => [],
  ],
  [
    'lost entries are not reported',
    /^S13.*instead of \[\d/,
    losing,
    'access.provider.running.mirror.all',
    () => () => [],
  ],
  [
    'lost schedules are not reported',
    /^S13.*undefined]/,
    losing,
    'access.provider.reserved.revisions.keys',
    () => () => [],
  ],
  ['all writes are sent at once', /^S14.*ticks/, flooding, `${WINDOW}.enter`, () => () => undefined],
  [
    'all kinds wait in one queue',
    /^S14.*kind session/,
    flooding,
    `${WINDOW}.enter`,
    (enter) => (_kind, length) => enter('entry', length),
  ],
  [
    'overload is refused only after a wait',
    /^S14.*at once/,
    flooding,
    `${WINDOW}.isOverloaded`,
    () => () => false,
  ],
])('the histories detect that %s', async (_fault, violation, history, path, mutant) => {
  const names = path.split('.');
  const method = names.pop() ?? '';
  const mutate = ({ store }: TestNode): void => {
    const owner = names.reduce<object>((parent, name) => Reflect.get(parent, name), store.internals);
    Reflect.set(owner, method, mutant((Reflect.get(owner, method) as Method).bind(owner)));
  };
  expect(await run(history, 1, 'engine', mutate)).toContainEqual(expect.stringMatching(violation));
});
