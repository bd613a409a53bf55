/** Jobs while two versions of an application run side by side, and while a node fails. */
import {
  ClusterCron,
  ClusterCrons,
  LeaderOnly,
  OnClusterSchedule,
  type ClusterCronOptions,
} from '@nest-cluster/core';
import { IS_ENGINE } from '../support/backend.js';
import { aborted, JobStage } from '../features/jobs/jobs.fixture.js';
import type { TestNode } from '@nest-cluster/testing';

const EACH_SECOND = '* * * * * *';
const HOURLY = '0 * * * *';
const RARELY = '0 0 29 2 *';
const HOUR_MS = 3_600_000;
let stage: JobStage;
beforeEach(() => (stage = new JobStage()));
afterEach(() => stage.cluster?.close());

const job = (expression: string, options: Partial<ClusterCronOptions> = {}) => [
  [ClusterCron(expression, { name: 'job', ...options })],
];
const status = () => stage.crons.list()[0];
const follower = () => stage.cluster.nodes.find((node) => node !== stage.leader) as TestNode;
const runner = () => stage.cluster.node(stage.ticks.at(-1)?.node ?? '');
const never = () => new Promise<never>(() => undefined);
const gaps = () =>
  stage.ticks.slice(1).map((tick, at) => tick.scheduledAt - (stage.ticks[at]?.scheduledAt ?? 0));

async function deploy(methods: ReturnType<typeof job>, nodes = stage.cluster.nodes): Promise<void> {
  stage.methods = () => methods;
  for (const node of nodes) {
    await stage.cluster.advance(2_000);
    await stage.restart(node);
  }
  await stage.cluster.advance(3_000);
}

/** Returns the next full hour, which has passed afterwards. */
async function passHour(): Promise<number> {
  const hour = (Math.floor(stage.cluster.now / HOUR_MS) + 1) * HOUR_MS;
  await stage.cluster.skip(hour + 60_000 - stage.cluster.now);
  return hour;
}

async function startRun(options: Partial<ClusterCronOptions>, work: JobStage['work']): Promise<void> {
  stage.work = work;
  await stage.start(() => job(RARELY, options));
  await stage.call((crons) => crons.run('job'));
  await stage.until(() => stage.ticks.length > 0);
}

describe('the identity of a job (C11)', () => {
  it('survives a rename with formerNames: each tick runs once, and the record moves', async () => {
    await stage.start(() => job(EACH_SECOND, { name: 'old', missed: 'each' }));
    stage.className = () => 'Other';
    const renamed = job(EACH_SECOND, { name: 'new', formerNames: ['old'], missed: 'each' });
    const [first, leader] = [follower(), stage.leader];
    await deploy(renamed, [first, leader]);
    await stage.call((crons) => crons.pause('new'));
    await stage.cluster.advance(1_000);
    const count = stage.ticks.length;
    await deploy(
      renamed,
      stage.cluster.nodes.filter((node) => node !== first && node !== leader),
    );
    expect(new Set(gaps())).toEqual(new Set([1_000]));
    expect(stage.ticks).toHaveLength(count);
    await deploy(job(EACH_SECOND, { name: 'new' }), [first]);
    expect(first.get(ClusterCrons).list()).toMatchObject([
      { name: 'new', isPaused: true, history: { length: Math.min(count, 20) } },
    ]);
    await stage.call((crons) => crons.resume('new'));
    await stage.until(() => stage.ticks.length > count);
    expect(stage.ticks.at(-1)?.id).toMatch(/^new@/);
  });

  it('survives a deploy that renames the class of a job without a name', async () => {
    await stage.start(() => [[ClusterCron(EACH_SECOND)]]);
    stage.className = () => 'Renamed';
    await deploy([[ClusterCron(EACH_SECOND)]], [follower()]);
    expect(new Set(stage.ticks.map((tick) => tick.job))).toEqual(new Set(['Jobs.run']));
  });

  it('takes the unfinished and the waiting ticks along in such a deploy', async () => {
    const methods = [[ClusterCron(EACH_SECOND, { missed: 'each' })]];
    stage.work = aborted;
    await stage.start(() => methods);
    await stage.until(() => stage.ticks.length > 0);
    stage.className = () => 'Renamed';
    stage.work = (tick) => (tick.job === 'Jobs.run' ? aborted(tick) : undefined);
    await deploy(methods);
    await stage.cluster.advance(10_000);
    const done = stage.ticks.filter((tick) => tick.job === 'Renamed.run').map((tick) => tick.scheduledAt);
    expect(done.length).toBeGreaterThan(15);
    expect(done).toEqual(done.map((_, at) => stage.ticks[0]!.scheduledAt + 1_000 * at));
  });

  it.each([
    ['on nodes without a base name', '', {}],
    ['that is declared as new', 'shop@', { formerNames: [] }],
  ])('is its name, beside a later job in the same class and method %s', async (_how, base, options) => {
    stage.nodes = ['a', 'b', 'c'].map((host) => base + host);
    const worker = `${base}c`;
    await stage.start((name) => (name === worker ? [] : job(EACH_SECOND, { name: 'api' })));
    if (stage.leader.name === worker) stage.leader.leadership.stepDown();
    await deploy(job(EACH_SECOND, { name: 'worker', ...options }), [stage.cluster.node(worker)]);
    expect(new Set(stage.ticks.slice(-4).map((tick) => tick.job))).toEqual(new Set(['api', 'worker']));
  });

  it('is warned of if two jobs share a default name, but not if a deploy changes one', async () => {
    await stage.start((name) => [[ClusterCron(name === 'shop@c' ? HOURLY : RARELY)]]);
    await stage.until(() => stage.warnings('CLUSTER_JOB_NAME_SHARED').length === 3);
    expect(stage.warnings('CLUSTER_JOB_NAME_SHARED')[0]).toMatch(/Jobs.run.*option name/);
    await deploy([[ClusterCron(HOURLY)]], [stage.cluster.node('shop@a'), stage.cluster.node('shop@b')]);
    await deploy([[ClusterCron(RARELY)]], [stage.cluster.node('shop@c')]);
    expect(stage.warnings('CLUSTER_JOB_NAME_SHARED')).toEqual([]);
  });
});

describe('a tick that is due during a deploy (C4, C12)', () => {
  it.each([
    ['0,30 * * * *', 1, 0],
    ['30 * * * *', 0, 1],
  ])('is run or reported if the expression becomes %s', async (expression, runs, missed) => {
    await stage.start((name) => (name === 'shop@a' ? job(HOURLY) : []));
    await stage.until(() => status()?.next);
    await stage.cluster.advance(2_000);
    await stage.cluster.node('shop@a').stop();
    const hour = await passHour();
    stage.methods = () => job(expression);
    await stage.cluster.node('shop@a').start();
    await stage.cluster.advance(10_000);
    expect(stage.ticks.map(({ scheduledAt }) => scheduledAt)).toEqual(Array(runs).fill(hour));
    expect(status()?.missed).toBe(missed);
  });

  it('is dropped if the job was disabled on all nodes', async () => {
    await stage.start(() => job(HOURLY));
    await deploy(job(HOURLY, { disabled: true }));
    await passHour();
    await deploy(job(HOURLY));
    expect(stage.ticks).toEqual([]);
    const hour = await passHour();
    await stage.until(() => stage.ticks.length > 0);
    expect(stage.ticks).toMatchObject([{ scheduledAt: hour, missed: 0 }]);
  });

  it.each([
    ['maintenance mode', 'true', {}],
    ['its initial delay', 'false', { initialDelay: 2 * HOUR_MS }],
  ])('stays pending if the job is enabled again, but waits for %s', async (_what, holdsWork, options) => {
    await stage.start(() => job(HOURLY));
    await deploy(job(HOURLY, { disabled: true }));
    await passHour();
    process.env['CLUSTER_HOLD_WORK'] = holdsWork;
    await deploy(job(HOURLY, options)).finally(() => delete process.env['CLUSTER_HOLD_WORK']);
    const hour = await passHour();
    await deploy(job(HOURLY));
    expect(stage.ticks).toMatchObject([{ scheduledAt: hour, missed: 0 }]);
    expect(status()?.missed).toBe(1);
  });

  it('runs late if only the nodes that never run the job were up', async () => {
    await stage.start((name) => job(HOURLY, { disabled: name !== 'shop@c' }));
    await stage.cluster.advance(5_000);
    await stage.cluster.node('shop@c').stop();
    await stage.cluster.advance(10_000);
    const hour = await passHour();
    await stage.cluster.node('shop@c').start();
    await stage.until(() => stage.ticks.length > 0);
    expect(stage.ticks).toMatchObject([{ scheduledAt: hour }]);
  });
});

describe('a job of workers, beside API nodes that have it disabled (C12)', () => {
  const { argv } = process;
  afterEach(() => void (process.argv = argv));

  /** Starts the node `next` with the job, and stops the node `old`. */
  async function replace(old: string, next: string, disabled: boolean): Promise<void> {
    stage.methods = () => job(HOURLY, { disabled });
    await stage.cluster.node(next).start();
    await stage.cluster.advance(3_000);
    await stage.cluster.node(old).stop();
    await stage.cluster.advance(7_000);
  }

  /** The node `next` is not up afterwards. The worker gets the argument, if there is one. */
  async function start(api: string, worker: string, next: string, argument?: string): Promise<void> {
    stage.nodes = [api, worker, next];
    await stage.start((name) => (name === api ? job(HOURLY, { disabled: true }) : []));
    await stage.cluster.node(next).stop();
    if (argument !== undefined) process.argv = [...argv.slice(0, 2), argument];
    await deploy(job(HOURLY), [stage.cluster.node(worker)]);
  }

  it.each([['base names', 'api@3fa2b1', 'worker@9c07de', 'worker@e41b5a', undefined]])(
    'does not catch up after a new worker had it disabled, by their %s',
    async (_by, api, worker, next, argument) => {
      await start(api, worker, next, argument);
      await replace(worker, next, true);
      await passHour();
      expect(status()?.problem).toBeNull();
      await replace(next, worker, false);
      expect(stage.ticks).toEqual([]);
    },
  );

  it.each([
    ['nothing', 'shop@ip-10-0-1-7', 'shop@ip-10-0-2-8', 'shop@ip-10-0-2-9', undefined],
    [
      'the pod name',
      'shop@shop-6d4b7-x2k9p',
      'shop@shop-worker-7d9f8-bcdfg',
      'shop@shop-worker-b5c66-q7wzt',
      undefined,
    ],
    ['the command', 'a', 'b', 'c', 'worker'],
  ])(
    'warns and runs late after an API node took the place of the worker, and differs by %s',
    async (_by, api, worker, next, argument) => {
      await start(api, worker, next, argument);
      process.argv = argv;
      await replace(worker, next, true);
      const hour = await passHour();
      await stage.until(() => stage.warnings('CLUSTER_JOB_BLOCKED')[0]?.includes('had it enabled are down'));
      await replace(next, worker, false);
      expect(stage.ticks).toMatchObject([{ scheduledAt: hour }]);
    },
  );
});

describe('a run on a stand-in, after an old worker has become the leader (C14)', () => {
  const handler = [[OnClusterSchedule('job')]];

  it.each([
    ['a job that stops at its signal', job(RARELY), aborted],
    ['a job that outlasts the shutdown', job(RARELY), never],
    ['a job that is open until the end', job(RARELY, { missed: 'skip' }), aborted],
    ['a schedule that stops at its signal', handler, aborted],
    ['a schedule that outlasts the shutdown', handler, never],
  ])('restarts once for %s', async (_what, methods, work) => {
    stage.nodes = ['shop@a', 'shop@b', 'shop@c', 'shop@d'];
    stage.work = work;
    await stage.start(() => [], { shutdownTimeoutMs: 2_000 });
    await stage.giveFollowers(methods);
    const api = stage.leader;
    await stage.call(async (crons) =>
      methods !== handler ? crons.run('job') : crons.schedule('job', { name: 'x', at: stage.cluster.now }),
    );
    await stage.until(() => stage.ticks.length > 0);
    const standIn = runner();
    const [old, updated] = stage.cluster.nodes.filter((node) => node !== api && node !== standIn) as [
      TestNode,
      TestNode,
    ];
    const replace = async (node: TestNode): Promise<void> => {
      await stage.restart(node);
      await stage.cluster.advance(4_000);
    };
    // As the youngest node, it follows the leader.
    await replace(old);
    await replace(api);
    expect(stage.leader.name).toBe(old.name);
    for (const node of [updated, standIn, old]) await replace(node);
    expect(stage.ticks.map(({ node }) => node)).toEqual([standIn.name, expect.any(String)]);
  });
});

describe('a run', () => {
  it('uses up no attempt if it outlasts a clean stop (C7)', async () => {
    await startRun({ attempts: 1 }, ({ attempt }) => attempt < 3 && never());
    for (const count of [2, 3]) {
      await stage.restart(runner());
      await stage.until(() => stage.ticks.length === count);
    }
    await stage.until(() => status()?.last);
    expect(status()).toMatchObject({ last: { result: 'done' }, failures: 0 });
  });

  it('counts if it succeeds after its node was given up, and stops the next attempt (C3)', async () => {
    let finish = (): void => undefined;
    await startRun({}, (tick) =>
      tick.attempt === 1 ? new Promise<void>((resolve) => (finish = resolve)) : aborted(tick),
    );
    const { name } = runner();
    stage.cluster.split(
      stage.nodes.filter((other) => other !== name),
      [name],
    );
    await stage.until(() => stage.ticks.length === 2);
    stage.cluster.heal();
    finish();
    await stage.until(() => status()?.last);
    expect(status()).toMatchObject({ last: { result: 'done', node: name }, running: null, failures: 0 });
    expect(stage.ticks.map(({ attempt }) => attempt)).toEqual([1, 2]);
  });

  it('runs once if its process stands still for a minute, and the log names the block (C10)', async () => {
    const lines: unknown[] = [];
    const nothing = (): void => undefined;
    stage = new JobStage({ logger: { log: nothing, error: nothing, warn: (line) => lines.push(line) } });
    let finish = nothing;
    await startRun({}, () => new Promise<void>((resolve) => (finish = resolve)));
    await stage.cluster.skip(60_000);
    finish();
    await stage.until(() => status()?.last);
    expect([stage.ticks.length, status()?.last?.result]).toEqual([1, 'done']);
    expect(lines).toContainEqual(expect.stringMatching(/blocked for 6[01] s during the job job/));
  });

  it('is not repeated after the threshold (C12)', async () => {
    stage.nodes = ['shop@a'];
    stage.work = () => Promise.reject(new Error('no'));
    await stage.start(() => job(HOURLY, { threshold: '65s', attempts: 9, backoffMs: '2s' }));
    await stage.cluster.advance(1_000);
    await passHour();
    await stage.until(() => status()?.last);
    expect(stage.ticks.map(({ attempt }) => attempt)).toEqual([1, 2]);
  });

  it('that hangs is warned of while ticks wait behind it (C13)', async () => {
    stage.nodes = ['shop@a'];
    let finish = (): void => undefined;
    stage.work = () => stage.ticks.length === 1 && new Promise<void>((resolve) => (finish = resolve));
    await stage.start(() => job(EACH_SECOND));
    await stage.cluster.advance(10_000);
    expect(status()).toMatchObject({
      problem: null,
      waitingSince: (stage.ticks[0]?.scheduledAt ?? 0) + 1_000,
    });
    await stage.cluster.skip(300_000);
    await stage.until(() => stage.warnings('CLUSTER_JOB_DELAYED')[0]?.includes('the job job'));
    expect(status()?.problem).toBe('delayed');
    finish();
    await stage.until(() => stage.warnings('CLUSTER_JOB_DELAYED').length === 0);
  });
});

describe("runOn: 'any'", () => {
  it('runs each tick once, on the leader, and on an engine needs no election', async () => {
    await stage.start(() => job(EACH_SECOND, { runOn: 'any', missed: 'each' }));
    await stage.cluster.advance(5_000);
    await stage.until(() => stage.cluster.now % 1_000 > 300 && stage.cluster.now % 1_000 < 700);
    const { name } = stage.leader;
    expect(stage.ticks.slice(-3).map(({ node }) => node)).toEqual([name, name, name]);
    const before = stage.ticks.length;
    stage.cluster.split(
      stage.nodes.filter((other) => other !== name),
      [name],
    );
    await stage.until(() => stage.ticks.length > before + 20);
    expect(new Set(gaps())).toEqual(new Set([1_000]));
    const tokens = stage.ticks.map(({ token }) => token);
    expect(tokens).toEqual(tokens.toSorted((one, other) => one - other));
    const latest = Math.max(...stage.ticks.slice(before).map(({ at, scheduledAt }) => at - scheduledAt));
    if (IS_ENGINE) expect(latest).toBeLessThanOrEqual(500);
  });

  it('is refused beside @LeaderOnly()', async () => {
    stage.nodes = ['shop@a'];
    const started = stage.start(() => [[ClusterCron(HOURLY, { runOn: 'any' }), LeaderOnly()]]);
    await expect(started).rejects.toThrow('remove one of them');
  });
});

it('a job with a very long name keeps its record where its cluster keeps the others', async () => {
  const name = 'n'.repeat(500);
  await stage.start(() => job(EACH_SECOND, { name, missed: 'each' }));
  await stage.until(() => stage.ticks.length > 1);
  await deploy(job(EACH_SECOND, { name, missed: 'each' }), [stage.leader]);
  expect(new Set(gaps())).toEqual(new Set([1_000]));
  expect(stage.ticks.at(-1)?.scheduledAt).toBeGreaterThan(stage.cluster.now - 2_000);
});

it('C6: a node that has a job disabled does not take its election from the workers', async () => {
  await stage.start((name) => [
    [ClusterCron(EACH_SECOND, { name: 'job', disabled: name !== 'shop@c' }), LeaderOnly('jobs')],
  ]);
  await stage.cluster.node('shop@c').stop();
  await stage.cluster.advance(10_000);
  const before = stage.ticks.length;
  await stage.cluster.node('shop@c').start();
  await stage.cluster.advance(10_000);
  expect(stage.ticks.length).toBeGreaterThan(before);
});
