/** A node that has just started answers for the jobs and schedules of the cluster only when it has its first copy. */
import { ClusterCron, ClusterCrons, OnClusterSchedule, type ClusterOptions } from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { JobStage } from '../jobs/jobs.fixture.js';

const WRITE_TIMEOUT_MS = 5_000;
const namesOf = (list: readonly { name: string }[]) => list.map(({ name }) => name);
let stage: JobStage;

/** Only the other nodes have methods. Resolves with the stopped node. */
async function prepare(backend: 'mesh' | 'engine', options: ClusterOptions = {}): Promise<TestNode> {
  stage = new JobStage({ backend });
  const methods = [[ClusterCron('0 3 * * *', { name: 'report' })], [OnClusterSchedule('mail')]];
  await stage.start((name) => (name === 'shop@c' ? [] : methods), options);
  await stage.call((crons) => crons.schedule('mail', { name: 'ada', delay: '1h' }));
  if (backend === 'engine') stage.cluster.engine.fault = () => ({ delayMs: 20 });
  const node = stage.cluster.node('shop@c');
  await node.stop();
  await stage.cluster.settled();
  return node;
}

async function restart(node: TestNode): Promise<ClusterCrons> {
  await node.start();
  return node.get(ClusterCrons);
}

afterEach(() => stage.cluster.close());

describe.each([
  ['a mesh', 'mesh', {}],
  ['an engine', 'engine', {}],
  ['the index', 'engine', { schedules: 'indexed' }],
] as const)('a new node on %s', (_, backend, options) => {
  let crons: ClusterCrons;
  const finish = <Result>(call: Promise<Result>) => stage.cluster.finish(call);

  beforeEach(async () => void (crons = await restart(await prepare(backend, options))));

  it('lists the schedules of the cluster', async () => {
    const [schedule] = await finish(crons.listSchedules());
    expect(schedule).toMatchObject({ name: 'ada', state: 'scheduled', nodes: ['shop@a', 'shop@b'] });
  });

  it('runs the job of another node', async () => {
    await finish(crons.run('report'));
    await stage.until(() => stage.ticks.length > 0);
    expect(stage.ticks).toMatchObject([{ job: 'report', isManual: true }]);
  });

  it('refuses what the cluster would refuse', async () => {
    const calls = [crons.cancel('report'), crons.deleteRuns('mail'), crons.pause('unknown')];
    expect(await finish(Promise.allSettled(calls))).toMatchObject(
      ['CLUSTER_OPTIONS_INVALID', 'CLUSTER_KEY_INVALID', 'CLUSTER_NO_HANDLER'].map((code) => ({
        reason: { code },
      })),
    );
  });

  it('keeps the order of calls that are not awaited', async () => {
    await finish(
      Promise.all([
        crons.pause('report'),
        crons.resume('report'),
        crons.pauseHandler('mail'),
        crons.schedule('mail', { name: 'bob', delay: 0 }),
        crons.scheduleMany('mail', [{ name: 'eve', delay: 0 }]),
        crons.cancel('mail', 'eve'),
      ]),
    );
    await stage.cluster.advance(5_000);
    expect(stage.crons.list()).toMatchObject([{ isPaused: false }]);
    expect(stage.crons.handlers()).toMatchObject([{ isPaused: true }]);
    expect(namesOf(await finish(crons.listSchedules()))).toEqual(['ada', 'bob']);
    expect(stage.ticks).toEqual([]);
  });
});

describe.each(['mesh', 'engine'] as const)('virtual time with the backend %s', (backend) => {
  let crons: ClusterCrons;

  beforeEach(async () => void (crons = await restart(await prepare(backend))));

  it('passes for a plain await', async () => {
    expect(namesOf(await crons.listSchedules())).toEqual(['ada']);
  });

  it('passes for a condition of eventually(), even beyond its timeout', async () => {
    const lists = async () => (await crons.listSchedules()).length === 1;
    await expect(stage.cluster.eventually('it lists', lists, 1)).resolves.toBeUndefined();
  });

  it('stops where advance() ends', async () => {
    const { cluster } = stage;
    const [since, listed] = [cluster.now, crons.listSchedules()];
    await cluster.advance(1);
    await cluster.advance(1);
    expect(cluster.now - since).toBe(2);
    await listed;
  });
});

it.each(['mesh', 'engine'] as const)('waits for no later outage with the backend %s', async (backend) => {
  stage = new JobStage({ backend });
  await stage.start(() => [[OnClusterSchedule('mail')]]);
  const { cluster } = stage;
  cluster.split(['shop@b', 'shop@c'], ['shop@a']);
  await cluster.advance(60_000);
  const since = cluster.now;
  await stage.crons.listSchedules();
  expect(cluster.now).toBe(since);
});

it('makes a schedule, and pauses a handler that it has, while a list still waits', async () => {
  const node = await prepare('engine');
  stage.methods = () => [[OnClusterSchedule('mail')]];
  const crons = await restart(node);
  const query = { handler: 'mail' };
  let isListed = false;
  const listed = crons.listSchedules(query).finally(() => (isListed = true));
  query.handler = 'other';
  await stage.cluster.finish(
    Promise.all([crons.schedule('mail', { name: 'bob', delay: '1h' }), crons.pauseHandler('mail')]),
  );
  expect(isListed).toBe(false);
  expect(namesOf(await listed)).toEqual(['ada', 'bob']);
});

describe('a node that restarts with its own handlers', () => {
  const HANDLERS = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'mail'];
  let bootstrap: ((crons: ClusterCrons) => unknown) | undefined;
  let runs: string[];

  /** Resolves with the stopped node. */
  async function stopWithDueSchedule(backend: 'mesh' | 'engine'): Promise<TestNode> {
    [bootstrap, runs, stage] = [undefined, [], new JobStage()];
    const providers = HANDLERS.map((name) => {
      class Handler {
        @OnClusterSchedule(name)
        run() {
          runs.push(name);
        }
      }
      return Handler;
    });
    const useFactory = (crons: ClusterCrons) => ({ onApplicationBootstrap: () => void bootstrap?.(crons) });
    const cluster = await ClusterTestingModule.start({
      seed: 1,
      backend,
      nodes: ['shop@a'],
      ...(backend === 'mesh' && { disks: true }),
      module: (node) => ({
        imports: [node],
        providers: [...providers, { provide: 'hook', inject: [ClusterCrons], useFactory }],
      }),
    });
    stage.cluster = cluster;
    const node = cluster.node('shop@a');
    await cluster.advance(6_000);
    await cluster.finish(node.get(ClusterCrons).schedule('mail', { name: 'ada', delay: '2s' }));
    await node.stop();
    await cluster.advance(6_000);
    return node;
  }

  it.each([
    ['mesh', 'pauseHandler'],
    ['mesh', 'cancelAll'],
    ['engine', 'pauseHandler'],
  ] as const)('runs no due schedule on the %s if a hook calls %s for each', async (backend, call) => {
    const node = await stopWithDueSchedule(backend);
    if (backend === 'engine') stage.cluster.engine.fault = () => ({ delayMs: 20 });
    bootstrap = (crons) => HANDLERS.map((name) => crons[call](name));
    await node.start();
    await stage.cluster.advance(5_000);
    expect(runs).toEqual([]);
  });

  it('keeps schedule() behind cancel() while a call for another handler waits', async () => {
    const node = await stopWithDueSchedule('engine');
    const { cluster } = stage;
    let calls!: Promise<unknown>;
    bootstrap = (crons) =>
      (calls = Promise.all([
        crons.cancel('mail', 'bob'),
        crons.cancelAll('old'),
        crons.schedule('mail', { name: 'bob', delay: '1h' }),
      ]));
    cluster.engine.isAvailable = false;
    await node.start();
    await cluster.advance(WRITE_TIMEOUT_MS);
    cluster.engine.isAvailable = true;
    await cluster.finish(calls);
    expect(await cluster.finish(node.get(ClusterCrons).getSchedule('mail', 'bob'))).toBeDefined();
  });
});

it('stores a schedule before a shutdown while a call for another handler waits', async () => {
  const node = await prepare('engine', { schedules: 'indexed' });
  const { cluster } = stage;
  cluster.engine.fault = () => ({ delayMs: 10 });
  const crons = await restart(node);
  await cluster.advance(60);
  const swept = crons.cancelAll('old').catch(() => undefined);
  const made = crons.schedule('mail', { name: 'bob', delay: '1h' });
  await cluster.finish(Promise.all([swept, made, node.stop()]));
  expect(await stage.call((other) => other.getSchedule('mail', 'bob'))).toBeDefined();
});

describe('a node that starts alone in a mesh', () => {
  type Hook = (crons: ClusterCrons) => unknown;

  async function startAlone(init: Hook, bootstrap: Hook): Promise<void> {
    let isAlone = false;
    const hooks = (crons: ClusterCrons) => ({
      onModuleInit: () => isAlone && init(crons),
      onApplicationBootstrap: () => isAlone && bootstrap(crons),
    });
    stage = new JobStage();
    stage.cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (node) => ({
        imports: [node],
        providers: [{ provide: 'hooks', inject: [ClusterCrons], useFactory: hooks }],
      }),
    });
    await stage.cluster.close();
    isAlone = true;
    await stage.cluster.node('node-1').start();
    isAlone = false;
  }

  it('does not wait in onModuleInit, and answers its bootstrap hooks after one timeout', async () => {
    const waits: number[] = [];
    const list: Hook = async (crons) => {
      for (const handler of ['mail', 'other']) {
        const since = stage.cluster.now;
        expect(await crons.listSchedules({ handler })).toEqual([]);
        waits.push(stage.cluster.now - since);
      }
    };
    await startAlone(list, list);
    await list(stage.cluster.node('node-1').get(ClusterCrons));
    expect(waits).toEqual([0, 0, WRITE_TIMEOUT_MS, 0, 0, 0]);
  });

  it('waits for a leader with the calls that a bootstrap hook does not await', async () => {
    let calls!: Promise<unknown>;
    await startAlone(
      () => undefined,
      (crons) => {
        calls = Promise.allSettled([
          crons.cancel('removed'),
          crons.cancelAll('other'),
          crons.schedule('mail', { name: 'ada', delay: '1h' }),
          crons.scheduleMany('mail', [{ name: 'bob', delay: '1h' }]),
        ]);
      },
    );
    const { cluster } = stage;
    await cluster.advance(3 * WRITE_TIMEOUT_MS);
    for (const name of ['node-2', 'node-3']) await cluster.node(name).start();
    expect(await cluster.finish(calls)).toMatchObject(Array(4).fill({ status: 'fulfilled' }));
  });
});
