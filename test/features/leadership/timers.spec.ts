import { Injectable, type Type } from '@nestjs/common';
import { Cron, Interval, SchedulerRegistry, Timeout, type CronOptions } from '@nestjs/schedule';
import {
  ClusterCron,
  ClusterCrons,
  ClusterEvents,
  ClusterModule,
  LeaderOnly,
  OnCronFailed,
  OnCronInterrupted,
  type ClusterOptions,
} from '@nest-cluster/core';
import { type Runtime, unwrapLeadership } from '@nest-cluster/core/internal';
import type { TestNode } from '@nest-cluster/testing';
import { CronJob, CronTime } from 'cron';
import { until } from '../../support/until.js';
import { BACKENDS, stage } from './leader-work.fixture.js';

const NIGHT = Date.parse('2030-06-01T02:00:00Z');
const before = (ms: number): string => new Date(NIGHT - ms).toISOString();

/** The seconds after the nightly tick at which the runs began. */
let runs: number[];
let reports: string[];
let work: () => unknown;
beforeEach(() => void ([runs, reports, work] = [[], [], () => undefined]));

function defineJob(...decorators: MethodDecorator[]): Type<{ run(...args: unknown[]): Promise<void> }> {
  @Injectable()
  class Job {
    async run(): Promise<void> {
      runs.push(stage.cluster ? Math.floor((stage.cluster.now - NIGHT) / 1_000) : NaN);
      await work();
    }

    @OnCronFailed()
    @OnCronInterrupted()
    report({ type }: { type: string }): void {
      reports.push(type);
    }
  }
  const descriptor = Object.getOwnPropertyDescriptor(Job.prototype, 'run');
  Object.defineProperty(Job.prototype, 'run', Reflect.decorate(decorators, Job.prototype, 'run', descriptor));
  return Job;
}
const defineCron = (expression = '0 2 * * *', options: Partial<CronOptions> = {}, election?: string) =>
  defineJob(
    Cron(expression, { name: 'job', timeZone: 'UTC', ...options } as CronOptions),
    election ? LeaderOnly(election) : LeaderOnly(),
  );
const findCron = (node: TestNode) => node.get(SchedulerRegistry).getCronJob('job');
const advanceTo = (seconds: number): Promise<void> =>
  stage.cluster.advance(NIGHT + seconds * 1_000 - stage.cluster.now);

describe.each(BACKENDS)('L15: a leader-only @Cron() on the %s', (backend) => {
  it('runs a tick that falls between two leaders, and no tick twice', async () => {
    const cluster = await stage.start([defineCron()], { backend, now: before(500) });
    const first = cluster.leader!;
    unwrapLeadership(first.leadership).standBack(true);
    for (const node of stage.followers) unwrapLeadership(node.leadership).standBack(true);
    await advanceTo(3_600);
    for (const node of cluster.nodes) unwrapLeadership(node.leadership).standBack(node === first);
    await cluster.eventually('it runs', () => runs.length > 0);
    for (const node of cluster.nodes) await stage.replace(node);
    await cluster.advance(10_000);
    expect(runs).toHaveLength(1);
  });

  it('is a job of its own in each election, although the timers have one name', async () => {
    const cluster = await stage.start((name) => [defineCron(undefined, {}, name.split('-')[0])], {
      backend,
      now: before(20_000),
      nodes: ['api-1', 'worker-1', 'worker-2'],
    });
    await advanceTo(30);
    expect(runs).toEqual([0, 0]);
    const jobs = cluster.node('api-1').get(ClusterCrons).list();
    expect(jobs.map(({ name }) => name)).toEqual(['job@api', 'job@worker']);
  });

  it('makes one run of several missed ticks', async () => {
    const cluster = await stage.start([defineCron('*/10 * * * * *')], { backend, now: before(1_000) });
    for (const node of cluster.nodes) unwrapLeadership(node.leadership).standBack(true);
    runs = [];
    await advanceTo(42);
    for (const node of cluster.nodes) unwrapLeadership(node.leadership).standBack(false);
    await advanceTo(61);
    expect(runs).toEqual([expect.any(Number), 50, 60]);
  });

  it.each([
    [4, 1],
    [7, 0],
  ])(
    'after a stop of all nodes that ends %i minutes after the tick, runs %i times',
    async (minutes, count) => {
      const cluster = await stage.start([defineCron()], {
        backend,
        disks: backend === 'mesh',
        now: before(60_000),
      });
      await Promise.all(cluster.nodes.map((node) => node.stop()));
      await advanceTo(minutes * 60);
      await Promise.all(cluster.nodes.map((node) => node.start()));
      await cluster.advance(30_000);
      expect(runs).toHaveLength(count);
    },
  );

  it('reports a run that throws or loses its node, repeats neither, and goes on with the next leader', async () => {
    const cluster = await stage.start([defineCron('*/5 * * * * *')], { backend, now: before(1_000) });
    runs = [];
    work = () => Promise.reject(new Error('no ledger'));
    await advanceTo(4);
    work = () => new Promise(() => undefined);
    await advanceTo(6);
    work = () => undefined;
    const others = stage.followers;
    stage.cutOff(cluster.leader!);
    await cluster.eventually('another node leads', () => others.some(({ isLeader }) => isLeader));
    const ledAt = Math.ceil((cluster.now - NIGHT) / 1_000);
    await advanceTo(14);
    expect(runs).toEqual([0, 5, expect.any(Number)]);
    expect(runs[2]).toBeLessThanOrEqual(Math.max(10, ledAt));
    expect(reports).toEqual(['cronFailed', 'cronInterrupted']);
  });

  it('runs a tick from before the first leader, as a @ClusterCron() does', async () => {
    const jobs = [defineCron(), defineJob(ClusterCron('0 2 * * *', { name: 'other' }))];
    // The nodes start ten seconds before `now`.
    const cluster = await stage.start(jobs, { backend, now: before(-9_900) });
    await cluster.advance(10_000);
    expect(runs).toHaveLength(2);
  });
});

describe('L15: as under Nest, a leader-only @Cron()', () => {
  const start = async (options: Partial<CronOptions> = {}, nodes = 1) => {
    const cluster = await stage.start([defineCron('*/10 * * * * *', options)], { nodes, now: before(1_000) });
    runs = [];
    return cluster.leader!;
  };

  it.each([
    [false, [0, 10, 20, 30]],
    [true, [0, 30]],
  ])('overlaps its runs unless waitForCompletion is %s', async (waitForCompletion, expected) => {
    await start({ waitForCompletion });
    work = () => stage.sleep(25_000).then(() => Promise.reject(new Error('late')));
    await advanceTo(31);
    expect([runs, reports]).toEqual([expected, ['cronFailed']]);
  });

  it('skips its ticks while it is stopped or deleted, and records no run for them', async () => {
    const node = await start();
    void findCron(node).stop();
    await advanceTo(15);
    findCron(node).start();
    await advanceTo(25);
    node.get(SchedulerRegistry).deleteCronJob('job');
    await advanceTo(45);
    const recorded = node
      .get(ClusterCrons)
      .list()[0]!
      .history.map(({ scheduledAt }) => (scheduledAt - NIGHT) / 1_000);
    expect([runs, recorded.filter((second) => second >= 0)]).toEqual([[20], [20]]);
  });

  it('keeps the arguments and the binding of a call in onModuleInit', async () => {
    const calls: unknown[] = [];
    @Injectable()
    class Files {
      bound = (_isDry: boolean): unknown => undefined;

      onModuleInit(): void {
        this.bound = this.purge.bind(this);
        expect(() => this.purge(true)).toThrow('runs on the leader only');
      }

      @Interval(3_600_000)
      @LeaderOnly()
      purge(isDry = false): void {
        calls.push(isDry);
      }
    }
    const cluster = await stage.start([Files], { nodes: 1 });
    cluster.leader!.get(Files).bound(true);
    await cluster.advance(1_000);
    expect(calls).toEqual([true]);
  });

  it('does not let fireOnTick() overlap a run with waitForCompletion', async () => {
    const node = await start({ waitForCompletion: true });
    work = () => stage.sleep(5_000);
    await advanceTo(2);
    await findCron(node).fireOnTick();
    expect(runs).toEqual([0]);
  });

  it('may stand below @LeaderOnly()', async () => {
    await stage.start([defineJob(LeaderOnly(), Cron('0 2 * * *', { timeZone: 'UTC' }))], {
      now: before(1_000),
    });
    await advanceTo(5);
    expect(runs).toEqual([0]);
  });

  it('begins with start() if it is disabled', async () => {
    const node = await start({ disabled: true });
    await advanceTo(15);
    findCron(node).start();
    await advanceTo(25);
    expect(runs).toEqual([20]);
  });

  it('follows setTime(), also to a date', async () => {
    const node = await start();
    findCron(node).setTime(new CronTime('7 * * * * *'));
    await advanceTo(20);
    findCron(node).setTime(new CronTime(new Date(NIGHT + 33_000)));
    await advanceTo(130);
    expect(runs).toEqual([7, 33]);
  });

  /** Nest's timer is on the real clock, so this makes it miss its next time by `missedMs`. Within its threshold, it then fires at once. */
  const fireTimer = (job: ReturnType<typeof findCron>, missedMs = 10): string => {
    const warn = jest.spyOn(console, 'warn').mockImplementation(() => undefined);
    void job.stop();
    jest.spyOn(job.cronTime, 'getTimeout').mockReturnValueOnce(-missedMs);
    job.start();
    const warnings = warn.mock.calls.join();
    warn.mockRestore();
    return warnings;
  };

  describe.each([false, true])('with waitForCompletion %s', (waitForCompletion) => {
    it.each([
      ['leader', 10, 'Executing immediately'],
      ['follower', 10, 'Executing immediately'],
      ['leader', 900, 'Skipping execution'],
    ])(
      'runs a tick once if the timer of the %s misses its next time by %i ms',
      async (role, missedMs, warning) => {
        const leader = await start({ waitForCompletion }, 3);
        const job = findCron(role === 'leader' ? leader : stage.followers[0]!);
        expect(fireTimer(job, missedMs)).toContain(warning);
        await advanceTo(5);
        expect(runs).toEqual([0]);
        await job.fireOnTick();
        await advanceTo(6);
        expect(runs).toEqual([0, 5]);
      },
    );

    it('runs for fireOnTick() after the timer has fired during such a run', async () => {
      const job = findCron(await start({ waitForCompletion }));
      await advanceTo(1);
      work = () => stage.sleep(2_000);
      void job.fireOnTick();
      fireTimer(job);
      await advanceTo(5);
      void job.fireOnTick();
      await advanceTo(9);
      expect(runs).toEqual([0, 1, 5]);
    });
  });

  it('runs once for fireOnTick(), on any node', async () => {
    const cluster = await stage.start([defineCron()], { now: before(60_000) });
    for (const node of [cluster.leader!, stage.followers[0]!]) {
      await findCron(node).fireOnTick();
      await cluster.advance(1_000);
    }
    expect(runs).toHaveLength(2);
  });

  it.each([
    ['mesh', 1],
    ['mesh', 3],
    ['engine', 1],
    ['engine', 3],
  ] as const)(
    'runs for fireOnTick() in onApplicationBootstrap, on the %s with %i nodes',
    async (backend, nodes) => {
      @Injectable()
      class Starter {
        constructor(private readonly registry: SchedulerRegistry) {}

        async onApplicationBootstrap(): Promise<void> {
          await this.registry.getCronJob('job').fireOnTick();
        }
      }
      const providers = (name: string) => (name === 'node-1' ? [defineCron(), Starter] : [defineCron()]);
      const names = ['node-1', 'node-2', 'node-3'].slice(0, nodes);
      const cluster = await stage.start(providers, { backend, nodes: names, now: before(60_000) });
      await cluster.advance(5_000);
      expect(runs).toHaveLength(1);
    },
  );

  it('runs a tick once after its timer was deleted and added again', async () => {
    const node = await start();
    const job = findCron(node);
    node.get(SchedulerRegistry).deleteCronJob('job');
    node.get(SchedulerRegistry).addCronJob('job', job);
    fireTimer(job);
    await advanceTo(5);
    expect(runs).toEqual([0]);
  });

  it('runs for fireOnTick() after a wrapper of the application has dropped ticks', async () => {
    const job = findCron(await start());
    const pause = jest.spyOn(job, 'fireOnTick').mockResolvedValue();
    for (let tick = 0; tick < 3; tick++) fireTimer(job);
    pause.mockRestore();
    fireTimer(job);
    await advanceTo(5);
    await job.fireOnTick();
    expect(runs).toEqual([0, 5]);
  });

  it('runs beside a provider that has some methods of SchedulerRegistry', async () => {
    @Injectable()
    class Facade {
      doesExist(): boolean {
        return true;
      }

      getCronJobs(): string[] {
        return [];
      }
    }
    await stage.start([Facade, defineCron()], { nodes: 1, now: before(1_000) });
    await advanceTo(5);
    expect(runs).toEqual([0]);
  });

  it('keeps a tick of maintenance mode through the restart that ends it', async () => {
    const env = jest.replaceProperty(process, 'env', { ...process.env, CLUSTER_HOLD_WORK: 'true' });
    const cluster = await stage.start([defineCron()], {
      backend: 'engine',
      nodes: 1,
      now: before(60_000),
    });
    await advanceTo(1_800);
    env.restore();
    await stage.replace(cluster.nodes[0]!);
    await cluster.advance(10_000);
    expect(runs).toHaveLength(1);
  });

  it('leaves no warning when a deploy removes it', async () => {
    let jobs = [defineCron('*/10 * * * * *')];
    const cluster = await stage.start(() => jobs, { backend: 'engine', nodes: 1 });
    jobs = [];
    await stage.replace(cluster.leader!);
    await cluster.advance(600_000);
    expect([cluster.leader!.cluster.warnings, cluster.leader!.get(ClusterCrons).list()]).toEqual([[], []]);
  });
});

describe('L15: a leader-only @Interval()', () => {
  it('keeps its rate although no process lives as long', async () => {
    const job = defineJob(Interval(100_000), LeaderOnly());
    const cluster = await stage.start([job], { backend: 'engine', nodes: 2, now: before(-10_000) });
    for (let deploy = 1; deploy <= 4; deploy++) {
      await advanceTo(deploy * 80 - 15);
      for (const node of cluster.nodes) await stage.replace(node);
    }
    expect(runs).toEqual([100, 200, 300]);
  });

  it.each([
    [
      'clearInterval()',
      (registry: SchedulerRegistry) => clearInterval(registry.getInterval('job') as number),
    ],
    ['deleteInterval()', (registry: SchedulerRegistry) => registry.deleteInterval('job')],
  ])('ends with %s', async (_how, end) => {
    const cluster = await stage.start([defineJob(Interval('job', 60_000), LeaderOnly())], { nodes: 1 });
    await cluster.advance(60_000);
    end(cluster.leader!.get(SchedulerRegistry));
    await cluster.advance(120_000);
    expect(runs).toHaveLength(1);
  });
});

it.each([
  [
    '@Cron()',
    () => Cron('* * * * *', { name: 'job' }),
    (registry: SchedulerRegistry) => {
      registry.deleteCronJob('job');
      registry.addCronJob('job', new CronJob('* * * * *', () => undefined, null, true));
    },
  ],
  [
    '@Interval()',
    () => Interval('job', 60_000),
    (registry: SchedulerRegistry) => {
      registry.deleteInterval('job');
      registry.addInterval(
        'job',
        setInterval(() => undefined, 60_000),
      );
    },
  ],
])('L15: a leader-only %s ends if a bootstrap hook replaces its timer', async (_name, decorator, replace) => {
  @Injectable()
  class Starter {
    constructor(private readonly registry: SchedulerRegistry) {}

    onApplicationBootstrap(): void {
      replace(this.registry);
    }
  }
  const cluster = await stage.start([defineJob(decorator(), LeaderOnly()), Starter], { nodes: 1 });
  await cluster.advance(130_000);
  expect(runs).toEqual([]);
});

it('L15: a leader-only @Timeout() runs on the first leader, and again only on a process that started later', async () => {
  let fired = 0;
  class Counter {
    @Timeout(2)
    count(): void {
      fired++;
    }
  }
  const cluster = await stage.start([defineJob(Timeout(1), LeaderOnly()), Counter], { backend: 'engine' });
  await until('the timers of Nest have fired', () => fired === 3);
  await cluster.advance(1_000);
  const first = cluster.leader!;
  await stage.replace(first);
  await until('the timer of the new process has fired', () => fired === 4);
  expect([runs.length, cluster.leader === first]).toEqual([1, false]);
  for (const node of cluster.nodes) unwrapLeadership(node.leadership).standBack(node !== first);
  await cluster.eventually('the new process leads', () => first.isLeader);
  await cluster.advance(1_000);
  expect(runs).toHaveLength(2);
});

it('L15: two @Timeout() methods with the same names both run', async () => {
  const cluster = await stage.start(
    [1, 2].map(() => defineJob(Timeout(1), LeaderOnly())),
    { nodes: 1 },
  );
  await until('both have run', () => cluster.advance(100).then(() => runs.length === 2));
  expect(runs).toHaveLength(2);
});

describe.each([
  ['@Timeout()', () => Timeout(1)],
  ['short @Interval()', () => Interval(20)],
])('the error of a leader-only %s', (_name, decorator) => {
  /** Starts a node whose first run lasts until `fail` is called. */
  async function startRun() {
    let fail: ((error: unknown) => void) | undefined;
    work = () => fail === undefined && new Promise((_resolve, reject) => (fail = reject));
    const cluster = await stage.start([defineJob(decorator(), LeaderOnly())], { nodes: 1 });
    const node = cluster.leader!;
    const failures: unknown[] = [];
    node.get(ClusterEvents).subscribe('handlerFailed', (event) => void failures.push(event));
    await until('it runs', () => cluster.advance(100).then(() => fail !== undefined));
    return { cluster, node, failures, fail: fail! };
  }

  it('reaches @OnHandlerFailed(), and the log once', async () => {
    const { cluster, failures, fail } = await startRun();
    const error = new Error('the feed is down');
    fail(error);
    await cluster.advance(100);
    expect(failures).toMatchObject([{ error, source: 'leaderWork', handler: 'Job.run()' }]);
    expect(stage.lines.filter((line) => line.includes(error.message))).toHaveLength(1);
  });

  it.each([
    ['its reason', (reason: unknown) => reason, 0],
    ['an AbortError', (cause: unknown) => new Error('aborted', { cause }), 0],
    ['another error', () => new Error('the feed is down'), 1],
  ])('after the abort of its signal counts as a failure or not: %s', async (_what, errorOf, count) => {
    const { cluster, node, failures, fail } = await startRun();
    const { signal } = node.leadership;
    unwrapLeadership(node.leadership).standBack(true);
    await cluster.eventually('the signal aborts', () => signal.aborted);
    fail(errorOf(signal.reason));
    await cluster.advance(100);
    expect(failures).toHaveLength(count);
  });
});

describe.each([
  ['@Cron()', () => Cron('0 0 29 2 *')],
  ['@Interval()', () => Interval(50_000)],
  ['@ClusterCron()', () => ClusterCron('0 0 29 2 *')],
])('L14: a direct call of a method with %s', (_name, decorator) => {
  it('is one run on the leader, also between two leaders, and rejects only with arguments', async () => {
    const Job = defineJob(decorator(), LeaderOnly());
    const cluster = await stage.start([Job]);
    await cluster.finish(
      Promise.all([...cluster.nodes, ...stage.followers].map((node) => node.get(Job).run())),
    );
    expect(runs).toHaveLength(5);
    await expect(stage.followers[0]!.get(Job).run('now')).rejects.toMatchObject({
      code: 'CLUSTER_NOT_LEADER',
    });
    for (const node of cluster.nodes) unwrapLeadership(node.leadership).standBack(true);
    const call = cluster.nodes[0]!.get(Job).run();
    await cluster.advance(10_000);
    expect(runs).toHaveLength(5);
    for (const node of cluster.nodes) unwrapLeadership(node.leadership).standBack(false);
    await cluster.finish(call);
    await cluster.advance(10_000);
    expect(runs).toHaveLength(6);
  });

  it("does nothing with otherwise: 'skip'", async () => {
    const Job = defineJob(decorator(), LeaderOnly({ otherwise: 'skip' }));
    const cluster = await stage.start([Job]);
    await stage.followers[0]!.get(Job).run();
    await cluster.advance(2_000);
    expect(runs).toEqual([]);
  });
});

describe.each(BACKENDS)('L13: on the %s, the lead', (backend) => {
  const nodes = ['api-1', 'api-2', 'worker'];
  const isApi = (name: string): boolean => name !== 'worker';
  const EACH_MINUTE = '* * * * *';

  it.each([
    ['lacks it', (name: string) => (isApi(name) ? [] : [defineCron(EACH_MINUTE)]), false],
    ['has it disabled', (name: string) => [defineCron(EACH_MINUTE, { disabled: isApi(name) })], false],
    ['has cronJobs: false', () => [defineCron(EACH_MINUTE)], true],
  ])('returns to the node with the method after 30 s, from one that %s', async (_what, providers, isOff) => {
    const cluster = await stage.start(providers, { backend, nodes, now: before(-1_000) }, (name) => ({
      cronJobs: !(isOff && isApi(name)),
    }));
    const worker = cluster.node('worker');
    await worker.stop();
    await advanceTo(50);
    await worker.start();
    runs = [];
    await advanceTo(78);
    expect([worker.isLeader, runs]).toEqual([false, []]);
    await advanceTo(130);
    expect([worker.isLeader, runs]).toEqual([true, [expect.any(Number), 120]]);
  });

  it('does not flap while the node with the method cannot take it', async () => {
    const cluster = await stage.start((name) => (isApi(name) ? [] : [defineCron()]), { backend, nodes });
    unwrapLeadership(cluster.node('worker').leadership).standBack(true);
    const tokens = new Set<number | undefined>();
    for (let second = 0; second < 300; second++) {
      await cluster.advance(1_000);
      tokens.add(cluster.leader?.leadership.token);
    }
    expect(tokens.size).toBeLessThan(20);
  });

  it('of an election by name goes to the node with most methods, and stays there', async () => {
    const cluster = await stage.start(
      (name) => [
        defineJob(LeaderOnly('reports')),
        ...(isApi(name)
          ? []
          : [Object.defineProperty(defineJob(LeaderOnly('reports')), 'name', { value: 'More' })]),
      ],
      { backend, nodes },
    );
    await stage.replace(cluster.node('worker'));
    await cluster.advance(40_000);
    const election = cluster.node('worker').leadership.election('reports');
    const { token } = election;
    await cluster.advance(120_000);
    expect([election.isLeader(), election.token]).toEqual([true, token]);
  });

  it.each([
    ['has stopped its job', () => [defineCron(EACH_MINUTE)]],
    [
      'has other methods',
      (name: string) => [
        defineCron(EACH_MINUTE),
        Object.defineProperty(defineJob(LeaderOnly()), 'name', { value: name }),
      ],
    ],
  ])('stays with a node that %s', async (_what, providers) => {
    const cluster = await stage.start(providers, { backend, nodes });
    const { leadership } = cluster.leader!;
    const { token } = leadership;
    void findCron(cluster.leader!).stop();
    await cluster.advance(120_000);
    expect(leadership.token).toBe(token);
  });
});

it('L13: a leader whose clock has stepped back runs its ticks if no other node has the method', async () => {
  let errorMs = 0;
  const forRoot = ClusterModule.forRoot.bind(ClusterModule);
  jest.spyOn(ClusterModule, 'forRoot').mockImplementation((options) => {
    const { name, runtime } = options as unknown as ClusterOptions & { runtime: Runtime };
    const wall = (): number => runtime.wall() + (name === 'a' ? errorMs : 0);
    const clocks = () => ({ mono: runtime.mono(), wall: wall() });
    return forRoot({ ...(options as ClusterOptions), runtime: { ...runtime, wall, clocks } });
  });
  const cluster = await stage.start((name) => (name === 'a' ? [defineCron()] : []), {
    nodes: ['a', 'b', 'c'],
    now: before(65_500),
  });
  jest.restoreAllMocks();
  await cluster.advance(NIGHT - cluster.now - 2_000);
  errorMs = -5_000;
  await advanceTo(60);
  expect(runs).toHaveLength(1);
});
