/** The ticks and runs of a leader-only `@Cron()` through shutdowns, renames and faults, with Nest's own timers in virtual time (L15). */
import { Inject, Injectable, type Provider, type Type } from '@nestjs/common';
import { Cron, Interval, SchedulerRegistry, type CronOptions } from '@nestjs/schedule';
import {
  Cluster,
  ClusterCron,
  ClusterCrons,
  ClusterLeadership,
  LeaderOnly,
  OnClusterSchedule,
} from '@nest-cluster/core';
import type { ClusterTestingOptions, TestNode } from '@nest-cluster/testing';
import { CronJob, CronTime } from 'cron';
import { checkRule, replaceMethod } from '../store/rules.fixture.js';
import { BACKENDS, stage, VIRTUAL_TIMERS } from './leader-work.fixture.js';
import { unwrapLeadership } from '@nest-cluster/core/internal';

const NIGHT = Date.parse('2030-06-01T02:00:00Z');

/** The records of a node, which the package does not export. */
interface Records {
  methods(): Iterable<string>;
  readable(key: string): object;
  change(key: string, change: () => object): Promise<unknown>;
}

/** The seconds after `NIGHT` at which the runs of each job began. */
let runs: Record<string, number[]>;
const second = (): number => Math.floor((Date.now() - NIGHT) / 1_000);
const advanceTo = (seconds: number): Promise<void> =>
  stage.cluster.advance(NIGHT + seconds * 1_000 - stage.cluster.now);
const findCron = (node: TestNode, name = 'job') => node.get(SchedulerRegistry).getCronJob(name);
const findStatus = (node: TestNode, name = 'job') =>
  node
    .get(ClusterCrons)
    .list()
    .find((job) => job.name === name);

function defineJob(
  name: string,
  expression: string,
  options: Partial<CronOptions> = {},
  work?: () => unknown,
): Type {
  class Job {
    @Cron(expression, { name, timeZone: 'UTC', ...options } as CronOptions)
    @LeaderOnly()
    async run(): Promise<void> {
      (runs[name] ??= []).push(second());
      await work?.();
    }
  }
  return Object.defineProperty(Job, 'name', { value: `Job of ${name}` });
}

/** Resolves one second before `NIGHT`. */
function start(
  providers: Provider[] | ((name: string) => Provider[]),
  options: Partial<ClusterTestingOptions>,
) {
  runs = {};
  const list = (name: string): Provider[] => [
    VIRTUAL_TIMERS,
    ...(Array.isArray(providers) ? providers : providers(name)),
  ];
  return stage.start(list, { now: NIGHT - 1_000, ...options });
}

describe.each(BACKENDS)('L15 on the %s', (backend) => {
  /** The leader begins to stop at second 1, during a run that lasts so many seconds. */
  async function stopDuringRun(seconds: number) {
    const slow = defineJob(
      'job',
      '*/20 * 2 * * *',
      { waitForCompletion: true },
      () => second() === 0 && stage.sleep(seconds * 1_000),
    );
    const cluster = await start([slow, defineJob('other', '*/10 * 2 * * *')], { backend });
    const [{ app, leadership }, other] = [cluster.leader!, stage.followers[0]!];
    await advanceTo(1);
    return { leadership, other, closedAt: app.close().then(second) };
  }

  it('a node that shuts down leads until the run that Nest awaits has ended', async () => {
    const { leadership, other, closedAt } = await stopDuringRun(25);
    await advanceTo(24);
    expect(leadership.isLeader()).toBe(true);
    await advanceTo(41);
    expect([await closedAt, runs]).toEqual([25, { job: [0, 40], other: [0, 10, 20, 30, 40] }]);
    expect(findStatus(other)?.history.map(({ result }) => result)).toEqual(['done', 'done']);
  });

  checkRule(
    'a longer run goes on after the handover, and holds up only its own job',
    async () => {
      const { other, closedAt } = await stopDuringRun(65);
      await advanceTo(45);
      await stage.cluster.finish(Promise.resolve(findCron(other).fireOnTick()));
      await advanceTo(81);
      expect([await closedAt, runs]).toEqual([
        65,
        { job: [0, 80], other: [0, 10, 20, 30, 40, 50, 60, 70, 80] },
      ]);
      expect(findStatus(other)?.history.map(({ result }) => result)).toEqual(['done', 'done']);
    },
    { 'the next leader ignores that run': replaceMethod('TimerJob', 'listOthers', () => []) },
  );

  it('a node that leads on starts no run that could wait, and lets its last frequent run end', async () => {
    const ends: number[] = [];
    const cluster = await start(
      [
        defineJob('job', '0 0 2 * * *', { waitForCompletion: true }, () => stage.sleep(21_000)),
        defineJob('nightly', '10 0 2 * * *'),
        defineJob('awaited', '12,32 * 2 * * *', { waitForCompletion: true }),
        defineJob('other', '*/10 * 2 * * *', {}, async () => {
          await stage.sleep(3_000);
          ends.push(second());
        }),
      ],
      { backend },
    );
    const { app, leadership } = cluster.leader!;
    await advanceTo(1);
    const closedAt = app.close().then(second);
    await advanceTo(22);
    expect(leadership.isLeader()).toBe(true);
    await advanceTo(29);
    expect([await closedAt, ends]).toEqual([23, [3, 13, 23]]);
    expect(runs).toEqual({ job: [0], nightly: [23], awaited: [23], other: [0, 10, 20] });
  });

  it('a node that leads on runs the jobs of the cluster, and each tick that a wait would lose', async () => {
    const note = (name: string): void => void (runs[name] ??= []).push(second());
    @Injectable()
    class Jobs {
      constructor(@Inject(ClusterLeadership) private readonly leadership: ClusterLeadership) {}

      @ClusterCron('8,16 0 2 * * *', { name: 'sync', timeZone: 'UTC' })
      sync(): void {
        note('sync');
      }

      @ClusterCron('0 0 2 * * *', { name: 'copy', timeZone: 'UTC' })
      @LeaderOnly()
      async copy(): Promise<void> {
        const { signal } = this.leadership;
        await stage.sleep(12_000);
        if (!signal.aborted) note('copied');
      }

      @OnClusterSchedule('mail')
      mail(): void {
        note('mail');
      }
    }
    const cluster = await start(
      [
        defineJob('job', '0 0 2 * * *', { waitForCompletion: true }, () => stage.sleep(50_000)),
        defineJob('strict', '10 0 2 * * *', { threshold: 2_000 }),
        defineJob('nightly', '7 0 2 * * *'),
        Jobs,
      ],
      { backend },
    );
    const [{ app }, other] = [cluster.leader!, stage.followers[0]!];
    await cluster.finish(
      other.get(ClusterCrons).schedule('mail', { name: 'ada', at: new Date(NIGHT + 14_000) }),
    );
    await advanceTo(1);
    const closed = app.close();
    await advanceTo(60);
    await closed;
    expect(runs).toEqual({ job: [0], strict: [10], sync: [8, 16], copied: [12], mail: [14], nightly: [36] });
    expect(stage.lines).toEqual([expect.stringContaining('still runs 30 s after its signal aborted')]);
  });

  it('a shutdown also leads on for a job of the registry that does leader work', async () => {
    let steps = 0;
    class Steps {
      @LeaderOnly()
      async take(): Promise<void> {
        await stage.sleep(1_000);
        steps++;
      }
    }
    const { leader } = await start([Steps], { backend });
    const service = leader!.get(Steps);
    const onTick = async (): Promise<void> => {
      for (let step = 0; step < 20; step++) await service.take();
    };
    leader!
      .get(SchedulerRegistry)
      .addCronJob(
        'own',
        CronJob.from({ cronTime: '0 * * * * *', onTick, waitForCompletion: true, start: true }),
      );
    await advanceTo(1);
    await leader!.stop();
    expect(steps).toBe(20);
  });

  checkRule(
    'a timer under a new name, and under its old one again, runs each tick once',
    async () => {
      let name = 'old';
      const cluster = await start(() => [defineJob(name, '*/10 * 2 * * *')], { backend });
      for (name of ['new', 'old']) {
        const leader = cluster.leader!;
        for (const node of stage.followers) await stage.replace(node);
        await cluster.advance(24_000);
        await stage.replace(leader);
        await cluster.advance(20_000);
      }
      const ticks = Object.values(runs)
        .flat()
        .sort((a, b) => a - b)
        .map((at) => Math.floor(at / 10));
      expect(ticks).toEqual(Array.from({ length: Math.floor(second() / 10) + 1 }, (_, index) => index));
    },
    { 'other names do not count': replaceMethod('DoneTicks', 'listFormerKeys', () => []) },
  );

  it.each([1_000, 20_000])('a pause of %i ms over a tick does not count for its threshold', async (ms) => {
    const cluster = await start([defineJob('job', '0 2 * * *', { threshold: ms === 1_000 ? 500 : 8_000 })], {
      backend,
      nodes: 1,
    });
    await cluster.advance(900);
    await cluster.skip(ms);
    await cluster.advance(20_000);
    expect(runs['job']).toHaveLength(1);
  });

  it('a threshold skips a tick that has waited longer for a leader', async () => {
    const cluster = await start(
      [
        defineJob('job', '0 2 * * *', { threshold: 5_000 }),
        defineJob('other', '0 2 * * *', { threshold: 30_000 }),
      ],
      { backend },
    );
    for (const node of cluster.nodes) unwrapLeadership(node.leadership).standBack(true);
    await advanceTo(10);
    for (const node of cluster.nodes) unwrapLeadership(node.leadership).standBack(false);
    await advanceTo(30);
    expect(Object.keys(runs)).toEqual(['other']);
  });

  it('a timer that a bootstrap hook has stopped leaves the lead to a node that runs it', async () => {
    @Injectable()
    class Stopper {
      constructor(
        @Inject(SchedulerRegistry) private readonly registry: SchedulerRegistry,
        @Inject(Cluster) private readonly cluster: Cluster,
      ) {}

      onApplicationBootstrap(): void {
        if (this.cluster.self.name !== 'worker') void this.registry.getCronJob('job').stop();
      }
    }
    const cluster = await start([defineJob('job', '1 2 * * *'), Stopper], {
      backend,
      nodes: ['a', 'b', 'worker'],
    });
    await stage.replace(cluster.node('worker'));
    await advanceTo(61);
    expect([runs, findStatus(cluster.node('a'))?.nodes]).toEqual([{ job: [60] }, ['worker']]);
  });

  it('a job shows as stopped on all nodes while its timer is stopped on the leader', async () => {
    class Hourly {
      @Interval('hourly', 3_600_000)
      @LeaderOnly()
      run(): void {}
    }
    const cluster = await start([defineJob('job', '0 3 * * *'), Hourly], { backend });
    const leader = cluster.leader!;
    const readStates = async (name = 'job'): Promise<unknown[]> => {
      await cluster.advance(3_000);
      return [...new Set(cluster.nodes.map((node) => findStatus(node, name)?.state))];
    };
    void findCron(stage.followers[0]!).stop();
    expect(await readStates()).toEqual(['scheduled']);
    findCron(stage.followers[0]!).start();
    void findCron(leader).stop();
    leader.get(SchedulerRegistry).deleteInterval('hourly');
    expect([await readStates(), await readStates('hourly'), findStatus(leader)?.next]).toEqual([
      ['stopped'],
      ['stopped'],
      null,
    ]);
    unwrapLeadership(leader.leadership).standBack(true);
    expect(await readStates()).toEqual(['scheduled']);
  });
});

checkRule(
  'L15: a node does not repeat a tick when the record has gone back',
  async () => {
    const cluster = await start([defineJob('job', '0 2 * * *', {}, () => stage.sleep(2_000))], {
      backend: 'engine',
      nodes: 1,
    });
    const records = Reflect.get(cluster.leader!.get(ClusterCrons), 'records') as Records;
    const [key = ''] = records.methods();
    const earlier = [records.readable(key)];
    await advanceTo(1);
    earlier.push(records.readable(key));
    for (const record of earlier) {
      await cluster.advance(5_000);
      await cluster.finish(records.change(key, () => record));
    }
    await cluster.advance(5_000);
    expect(runs).toEqual({ job: [0] });
  },
  { 'it trusts the record': replaceMethod('DoneTicks', 'admit', () => true) },
);

it('L15: nodes that keep differing in the times of a job get a warning that names both', async () => {
  const cluster = await start([defineJob('job', '0 3 * * *')], { backend: 'engine', nodes: ['a', 'b'] });
  const readWarnings = (): string[] =>
    cluster.nodes
      .flatMap((node) => node.cluster.warnings.map(({ code, message }) => `${code} ${message}`))
      .filter((line) => line.startsWith('CLUSTER_JOB'));
  findCron(cluster.node('b')).setTime(new CronTime('0 4 * * *', 'Asia/Tokyo'));
  await cluster.advance(240_000);
  expect(readWarnings()).toEqual([]);
  await cluster.advance(70_000);
  const warning =
    "CLUSTER_JOB_TIMES_DIFFER the job job has '0 3 * * *' in UTC on a, but '0 4 * * *' in Asia/Tokyo on b";
  expect(readWarnings()).toEqual(Array(2).fill(expect.stringContaining(warning)));
  findCron(cluster.node('a')).setTime(new CronTime('0 4 * * *', 'Asia/Tokyo'));
  await cluster.advance(5_000);
  expect(readWarnings()).toEqual([]);
});

it('L15: a frozen provider runs each tick once', async () => {
  const Job = defineJob('job', '*/10 * 2 * * *');
  await start([{ provide: Job, useFactory: () => Object.freeze(new Job()) }], { backend: 'engine' });
  await advanceTo(21);
  expect(runs).toEqual({ job: [0, 10, 20] });
});
