// Seeded histories of whole nodes in virtual time, with crashes, pauses and cuts (Z1, Z2, Z3, Z6). LIMIT_SEEDS=50 runs more.
import { promisify } from 'node:util';
import {
  ClusterLocks,
  ClusterRateLimiter,
  ClusterStore,
  type EngineRecords,
  type Lock,
} from '@nest-cluster/core';
import { PermitSearch, RateCall, StoreInternals } from '@nest-cluster/core/internal';
import { ClusterSessions } from '@nest-cluster/session';
import { MemoryEngine } from '@nest-cluster/testing';
import { FaultyNodes, type Backend } from '../../simulator/campaigns/faulty-nodes.js';

// A simulation takes minutes on a busy machine.
jest.setTimeout(600_000);

const SEEDS = Array.from({ length: Number(process.env['LIMIT_SEEDS'] ?? 2) }, (_, at) => at + 1);
const MUTANT_SEEDS_MAX = 10;

/** Starts its clients. The returned function lists the violations at the end. */
type Workload = (nodes: FaultyNodes) => () => string[];

const rates: Workload = (nodes) =>
  takeTurns(nodes, 3, [
    { limit: 4, intervalMs: 1_000, burst: 1 },
    { limit: 3, intervalMs: 1_000, burst: 4 },
  ]);

/** Only at such a rate does a node hold several turns, which a late timer would bring together. */
const fastRate: Workload = (nodes) => takeTurns(nodes, 8, [{ limit: 100, intervalMs: 1_000, burst: 1 }]);

function takeTurns(
  nodes: FaultyNodes,
  clients: number,
  limits: readonly { limit: number; intervalMs: number; burst: number }[],
): () => string[] {
  const histories = limits.map((rate) => {
    const starts: { at: number; cost: number }[] = [];
    nodes.addClients(clients, async ({ node, sleep }) => {
      const [limiter, key] = [node.get(ClusterRateLimiter), `burst-${rate.burst}`];
      const cost = rate.burst > 1 && nodes.random() < 0.3 ? 2 : 1;
      const dice = nodes.random();
      await sleep(50);
      if (dice < 0.02 && rate.limit < 10) return limiter.pause(key, 500);
      if (dice > 0.2) await limiter.take(key, { ...rate, cost });
      else if (!(await limiter.tryTake(key, { ...rate, cost })).allowed) return;
      starts.push({ at: nodes.cluster.now, cost });
    });
    return { ...rate, starts };
  });
  return () =>
    histories.flatMap(({ limit, intervalMs, burst, starts }) => {
      // A call may begin late by less than its own cost, or by 20 ms. Timers round up to a millisecond.
      const lateCost = Math.max(Math.min(burst, 2), (20 * limit) / intervalMs);
      for (const [first, from] of starts.entries()) {
        let used = 0;
        for (const { at, cost } of starts.slice(first))
          if ((used += cost) > burst + lateCost + ((at - from.at + 1) * limit) / intervalMs)
            return [`Z3: a cost of ${used} within ${at - from.at} ms`];
      }
      return nodes.checkProgress('turn', starts.at(-1)?.at);
    });
}

const PERMITS = 3;

const permits: Workload = (nodes) => {
  const violations: string[] = [];
  const holders = new Set<Lock>();
  const tokens = new Map<number, number>();
  let fullAt: number | undefined;
  nodes.addClients(2, async ({ node, sleep }) => {
    const ending = new AbortController();
    if (nodes.random() < 0.2) void sleep(500).then(() => ending.abort());
    const options = {
      permits: PERMITS,
      ttlMs: 3_000,
      waitMs: nodes.random() < 0.2 ? 0 : 4_000,
      signal: ending.signal,
    };
    const work = async (lock: Lock): Promise<void> => {
      const slots = [...holders.add(lock)].filter(({ isHeld }) => isHeld).map(({ slot }) => slot);
      if (slots.length > PERMITS || new Set(slots).size < slots.length)
        violations.push(`Z6: the slots ${slots.join()} are held`);
      if (lock.token <= (tokens.get(lock.slot) ?? 0)) violations.push('Z6: a token has not grown');
      tokens.set(lock.slot, lock.token);
      if (slots.length === PERMITS) fullAt = nodes.cluster.now;
      await sleep(2_000);
      holders.delete(lock);
    };
    await node.get(ClusterLocks).run('export', work, options);
  });
  return () => [...violations, ...nodes.checkProgress('use of all permits', fullAt)];
};

const sessions: Workload = (nodes) => {
  const violations: string[] = [];
  const session = { cookie: { originalMaxAge: 600_000 }, user: 'ada' };
  let [lastId, endedAt] = [0, 0];
  const callAny = (method: 'get' | 'set' | 'touch' | 'destroy', ...args: unknown[]): Promise<unknown> => {
    const store = new ClusterSessions(nodes.chooseNode().store);
    return Reflect.apply(promisify(store[method]), store, args) as Promise<unknown>;
  };
  nodes.addClients(1, async ({ sleep }) => {
    const id = `id-${++lastId}`;
    await callAny('set', id, session);
    if (!(await callAny('get', id))) violations.push(`Z2: ${id} is missing after its save`);
    await sleep(1_000);
    // With another maxAge, the touch has to write.
    const touch = (): Promise<unknown> => callAny('touch', id, { cookie: { originalMaxAge: 900_000 } });
    const requests = Promise.allSettled([
      touch(),
      sleep(3).then(touch),
      sleep(300).then(() => callAny('set', id, session)),
    ]);
    await callAny('destroy', id);
    for (const wait of [undefined, requests]) {
      await wait;
      if (await callAny('get', id)) violations.push(`Z1: ${id} exists after its logout`);
    }
    endedAt = nodes.cluster.now;
  });
  return () => [...violations, ...nodes.checkProgress('logout', endedAt)];
};

async function run(backend: Backend, seed: number, workloads: readonly Workload[]): Promise<string[]> {
  const nodes = await FaultyNodes.start(backend, seed);
  try {
    const checks = workloads.map((start) => start(nodes));
    await nodes.injectFaults();
    return [...checks.flatMap((check) => check()), ...nodes.unexpected];
  } finally {
    await nodes.close();
  }
}

afterEach(() => jest.restoreAllMocks());

it('keeps a fast rate on an engine (Z3)', async () => expect(await run('engine', 1, [fastRate])).toEqual([]));

describe.each(['mesh', 'engine'] as const)(
  'sessions, rates and permits keep their rules on the %s',
  (backend) => {
    it.each(SEEDS)('seed %i', async (seed) =>
      expect(await run(backend, seed, [sessions, rates, permits])).toEqual([]),
    );
  },
);

const findPermit = Reflect.get(PermitSearch.prototype, 'findPermit');
function withAnotherSlot(this: PermitSearch): unknown {
  return findPermit.call(Object.assign(this, { request: { ...this['request'], permits: PERMITS + 1 } }));
}

async function withoutCondition(
  this: StoreInternals,
  key: string,
  change: (value: unknown) => unknown,
): Promise<boolean> {
  const store = this.providers.get(ClusterStore);
  const next = change((await store.read(key)).value);
  if (next !== undefined) await store.set(key, next);
  return next !== undefined;
}

async function fromOwnCopy(this: ClusterStore, key: string): Promise<unknown> {
  return { value: await this.get(key) };
}

function withoutMarker(this: ClusterStore, key: string): unknown {
  return this.delete(key);
}

it.each<[string, string, Workload, object, string, (...args: never[]) => unknown]>([
  ['a late call reserves no new turn', 'Z3', fastRate, RateCall.prototype, 'isLate', () => false],
  [
    'a turn is reserved without a condition',
    'Z3',
    rates,
    StoreInternals.prototype,
    'changeEntry',
    withoutCondition,
  ],
  ['there is one slot too many', 'Z6', permits, PermitSearch.prototype, 'findPermit', withAnotherSlot],
  ['a touch has no condition', 'Z1', sessions, StoreInternals.prototype, 'changeEntry', withoutCondition],
  ['a logout leaves no marker', 'Z1', sessions, ClusterStore.prototype, 'set', withoutMarker],
  [
    'a session is read from the copy of its node',
    'Z2',
    sessions,
    ClusterStore.prototype,
    'read',
    fromOwnCopy,
  ],
])('the histories detect that %s (%s)', async (_fault, rule, workload, owner, method, mutant) => {
  jest.spyOn(owner as Record<string, (...args: never[]) => unknown>, method).mockImplementation(mutant);
  let found = false;
  for (let seed = 1; seed <= MUTANT_SEEDS_MAX && !found; seed++)
    found = (await run('mesh', seed, [workload])).some((violation) => violation.startsWith(rule));
  expect(found).toBe(true);
});

it('the histories detect that a record is written without its condition (Z1)', async () => {
  const connect = Reflect.get(MemoryEngine.prototype, 'connect');
  jest.spyOn(MemoryEngine.prototype, 'connect').mockImplementation(function (this: MemoryEngine, cluster) {
    const connection = connect.call(this, cluster);
    const records = connection.records as EngineRecords;
    const write = records.write.bind(records);
    records.write = (record, signal) => write({ ...record, expected: 'any' }, signal);
    return connection;
  });
  expect(await run('engine', 1, [sessions])).toContainEqual(expect.stringMatching(/^Z1/));
});
