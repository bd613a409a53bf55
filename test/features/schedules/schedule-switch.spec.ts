/**
 * The switch to indexed schedules (Q12), with whole applications in virtual time. The copies of the store lag, all nodes make and cancel
 * schedules meanwhile, and the node that sends the n-th request of the switch crashes before or after its execution.
 */
import { Injectable } from '@nestjs/common';
import { ClusterCrons, OnClusterSchedule, type ClusterTick } from '@nest-cluster/core';
import {
  ClusterTestingModule,
  MemoryTransaction,
  type EngineRequest,
  type MemoryConnection,
} from '@nest-cluster/testing';

// A simulation takes minutes on a busy machine.
jest.setTimeout(600_000);

const STORED = 60;
const DUE_MS = 45_000;
const STEPS = Array.from({ length: 8 }, (_, step) => step);

interface Crash {
  readonly step: number;
  readonly loses: 'request' | 'answer';
}

/** The marker, the notice, the moves, and the reads and writes of the index around them. */
const isOfSwitch = ({ part, type, key }: EngineRequest): boolean =>
  type !== 'event' && (part === 'schedules' ? type !== 'list' : type === 'write' && key.includes('index:'));

/** The methods of `SwitchedRecords`. */
type Methods = Record<string, () => Promise<unknown>>;

/** `runs` counts by the `data` of a schedule, or else by its name. */
async function startCluster(seed: number): Promise<[ClusterTestingModule, runs: Map<string, number>]> {
  const runs = new Map<string, number>();
  @Injectable()
  class Handler {
    @OnClusterSchedule('seat')
    run({ name, data = name }: ClusterTick<string | undefined>): void {
      runs.set(data, (runs.get(data) ?? 0) + 1);
    }
  }
  const cluster = await ClusterTestingModule.start({
    seed,
    backend: 'engine',
    module: (node) => ({ imports: [node], providers: [Handler] }),
  });
  return [cluster, runs];
}

/** Gives the option to all nodes but the last one. */
async function updateTwoNodes(cluster: ClusterTestingModule): Promise<void> {
  process.env['CLUSTER_SCHEDULES'] = 'indexed';
  for (const node of cluster.nodes.slice(0, 2)) {
    await node.stop();
    await node.start();
    await cluster.advance(2_500);
  }
}

/** Resolves with the violations. */
async function runSwitch(crash: Crash | undefined, mutate?: (methods: Methods) => void): Promise<string[]> {
  const [cluster, runs] = await startCluster(1 + (crash?.step ?? 0));
  try {
    const { engine, nodes } = cluster;
    const at = cluster.now + DUE_MS;
    const violations: string[] = [];
    /** How often each schedule must run. One whose call has failed is left out. */
    const owed = new Map<string, number>();
    const cronsAt = (index: number): ClusterCrons => nodes[index % nodes.length]!.get(ClusterCrons);
    mutate?.(Object.getPrototypeOf(Reflect.get(Reflect.get(cronsAt(0), 'records'), 'store')) as Methods);
    const make = async (crons: ClusterCrons, name: string): Promise<void> => {
      await crons.schedule('seat', { name, at });
      owed.set(name, 1);
    };
    const cancel = async (crons: ClusterCrons, name: string): Promise<void> => {
      const existed = owed.delete(name);
      const result = await crons.cancel('seat', name);
      if (existed) owed.set(name, 0);
      if (existed && result !== 'cancelled') violations.push(`${name} was ${result}`);
    };
    const makeSecond = async (crons: ClusterCrons, name: string): Promise<void> => {
      const data = `the second ${name}`;
      owed.set(data, 0);
      if (await crons.schedule('seat', { name, at, data }, { if: 'absent' }))
        violations.push(`${data} was made`);
    };
    await cluster.finish(
      Promise.all(Array.from({ length: STORED }, (_, index) => make(cronsAt(index), `old${index}`))),
    );
    let step = 0;
    let crashed: MemoryConnection | undefined;
    engine.fault = (request) => void (isOfSwitch(request) && step++);
    await updateTwoNodes(cluster);
    if (step > 0) violations.push('the switch began before all nodes had the option');
    // The connections of the two updated nodes come last. The one that lags is not the next leader, which is the older one.
    const lagging = engine.connections.at(-1);
    engine.fault = (request, connection) => {
      if (request.part === 'store' && request.type === 'event')
        return { delayMs: connection === lagging ? 900 : 0 };
      if (!isOfSwitch(request) || step++ !== crash?.step)
        return { answerMs: request.part === 'schedules' ? 30 : 0 };
      crashed = connection;
      setImmediate(() => (connection.isReachable = false));
      return { loses: crash.loses };
    };
    // The last node without the option leaves, so the switch begins.
    await nodes.at(-1)!.stop();
    const calls: Promise<unknown>[] = [];
    for (let round = 0; round < STORED / 2; round++) {
      const [one, other] = [cronsAt(round % 2), cronsAt((round + 1) % 2)];
      const renew = make(one, `new${round}`).then(() =>
        round % 3 === 0 ? cancel(other, `new${round}`) : makeSecond(other, `new${round}`),
      );
      calls.push(Promise.allSettled([renew, cancel(one, `old${round}`)]));
      await cluster.advance(80);
    }
    await cluster.finish(Promise.all(calls));
    engine.fault = undefined;
    if (crash && !crashed) violations.push('no node has crashed');
    await nodes.at(-1)!.start();
    await cluster.advance(at + 5_000 - cluster.now);
    for (const [name, count] of owed)
      if ((runs.get(name) ?? 0) !== count) violations.push(`${name} ran ${runs.get(name) ?? 0} times`);
    for (const [name, count] of runs) if (count > 1) violations.push(`${name} ran twice`);
    expect(owed.size).toBeGreaterThan(STORED / 2);
    return violations;
  } finally {
    await cluster.close();
  }
}

afterEach(() => {
  jest.restoreAllMocks();
  delete process.env['CLUSTER_SCHEDULES'];
});

describe('the switch to indexed schedules', () => {
  it('loses no schedule and no cancellation', async () => expect(await runSwitch(undefined)).toEqual([]));

  for (const loses of ['request', 'answer'] as const)
    for (const step of STEPS)
      it(`survives a crash that loses the ${loses} of step ${step}`, async () =>
        expect(await runSwitch({ step, loses })).toEqual([]));

  it.each([
    ['trusts a missing entry', 'isBeforeSwitch', true],
    ['leaves the entries where they are', 'migrateEntry', undefined],
  ])('fails if a node %s', async (_, method, result) => {
    const mutate = (methods: Methods): void => void jest.spyOn(methods, method).mockResolvedValue(result);
    expect(await runSwitch(undefined, mutate)).not.toEqual([]);
  });
});

describe('a node whose copy of the store is outdated', () => {
  let cluster: ClusterTestingModule;
  let runs: Map<string, number>;
  let at: number;
  const cronsAt = (index: number): ClusterCrons => cluster.nodes[index]!.get(ClusterCrons);

  beforeEach(async () => {
    [cluster, runs] = await startCluster(1);
    at = cluster.now + DUE_MS;
  });
  afterEach(() => cluster.close());

  it("replaces no schedule with if: 'absent', although another node moves its entry", async () => {
    await updateTwoNodes(cluster);
    const { engine } = cluster;
    const lagging = engine.connections.at(-1);
    engine.fault = ({ part, type }, connection) =>
      part === 'store' && type === 'event' && connection === lagging ? { delayMs: 4_000 } : undefined;
    await cluster.nodes[2]!.stop();
    // A call in a transaction waits for the switch.
    await cluster.finish(cronsAt(0).schedule('seat', { name: 'taken', at }, { transaction: {} }));
    const calls = ['taken', 'free'].map((name) =>
      cronsAt(1).schedule('seat', { name, at, data: `late ${name}` }, { if: 'absent' }),
    );
    expect(await cluster.finish(Promise.all(calls))).toEqual([false, true]);
    await cluster.advance(DUE_MS);
    expect(Object.fromEntries(runs)).toEqual({ taken: 1, 'late free': 1 });
  });

  it('finds the entries whose move a fail-over has undone', async () => {
    const names = ['cancelled', 'in a transaction', 'kept', 'replaced', 'made and cancelled'];
    await cluster.finish(Promise.all(names.map((name) => cronsAt(0).schedule('seat', { name, at }))));
    await updateTwoNodes(cluster);
    const { engine } = cluster;
    const failOver = engine.cutReplica();
    await cluster.nodes[2]!.stop();
    await cluster.advance(4_000);
    const [crons, transaction] = [cronsAt(1), new MemoryTransaction()];
    await cluster.finish(crons.schedule('seat', { name: 'lost', at }, { transaction: {} }));
    engine.fault = ({ part, type }) =>
      part === 'store' && type !== 'read' && type !== 'write' ? { delayMs: 3_000 } : undefined;
    failOver();
    const results = Promise.all([
      crons.cancel('seat', 'cancelled'),
      crons.cancel('seat', 'in a transaction', { transaction }),
      crons.schedule('seat', { name: 'kept', at, data: 'second' }, { if: 'absent' }),
      crons.schedule('seat', { name: 'replaced', at, data: 'replacement' }),
      crons.schedule('seat', { name: 'made and cancelled', at }),
      crons.cancel('seat', 'made and cancelled'),
    ]);
    expect(await cluster.finish(results)).toEqual([
      'cancelled',
      'cancelled',
      false,
      undefined,
      undefined,
      'cancelled',
    ]);
    transaction.commit();
    engine.fault = undefined;
    await cluster.advance(DUE_MS);
    expect(Object.fromEntries(runs)).toEqual({ kept: 1, replacement: 1 });
  });
});
