/**
 * Scenarios for the rules of jobs that depend on offers, warnings and the engine's connections (C10 to C19). They run whole applications
 * in virtual time. A seed chooses their orders and durations, and each one checks what the application has seen.
 */
import {
  ClusterCron,
  ClusterCrons,
  ClusterLocks,
  LeaderOnly,
  OnClusterSchedule,
  WithLock,
  WithRateLimit,
  type ClusterCronOptions,
} from '@nest-cluster/core';
import type { TestNode } from '@nest-cluster/testing';
import { aborted, type JobStage } from './jobs.fixture.js';

export interface Trial {
  readonly stage: JobStage;
  /** A whole number from `min` to `max`. */
  draw(min: number, max: number): number;
  /** Notes a violation of the rule unless it holds. */
  check(holds: boolean, violation: string): void;
}

export interface Scenario {
  readonly rule: string;
  readonly onlyEngine?: boolean;
  run(trial: Trial): Promise<void>;
}

type Methods = ReturnType<JobStage['methods']>;

const EACH_SECOND = '* * * * * *';
const HOURLY = '0 * * * *';
const RARELY = '0 0 29 2 *';
const HOUR_MS = 3_600_000;

const job = (expression: string, options: Partial<ClusterCronOptions> = {}): Methods => [
  [ClusterCron(expression, { name: 'job', ...options })],
];
const never = (): Promise<never> => new Promise(() => undefined);
const runnerOf = ({ cluster, ticks }: JobStage): TestNode => cluster.node(ticks.at(-1)?.node ?? '');
const listNodes = ({ ticks }: JobStage): string => ticks.map(({ node }) => node).join(', ');

async function startRun(stage: JobStage): Promise<void> {
  await stage.call(async (crons) =>
    crons.list().length > 0 ? crons.run('job') : crons.schedule('job', { name: 'x', at: stage.cluster.now }),
  );
  await stage.until(() => stage.ticks.length > 0);
}

/** Restarts these nodes with other methods, one after another and in any order. */
async function deploy(
  { stage, draw }: Trial,
  methods: JobStage['methods'],
  names: readonly string[],
): Promise<void> {
  stage.methods = methods;
  for (const left = [...names]; left.length > 0;) {
    await stage.cluster.advance(draw(2_100, 3_000));
    const [name = ''] = left.splice(draw(0, left.length - 1), 1);
    await stage.restart(stage.cluster.node(name));
  }
  await stage.cluster.advance(3_000);
}

async function passHour({ cluster }: JobStage, afterMs: number): Promise<void> {
  await cluster.skip(HOUR_MS - (cluster.now % HOUR_MS) + afterMs);
}

/** The node of the run keeps its connection, but none of its requests is answered until the returned function is called. */
async function blockRun({ stage }: Trial, stopped: readonly string[] = []): Promise<() => void> {
  let finish = (): void => undefined;
  stage.nodes = ['shop@a', 'shop@b', ...stopped];
  stage.work = ({ attempt }) => attempt === 1 && new Promise<void>((resolve) => (finish = resolve));
  await stage.start(() => job(RARELY));
  for (const name of stopped) await stage.cluster.node(name).stop();
  await startRun(stage);
  const { engine } = stage.cluster;
  const blocked = engine.connections[stage.nodes.indexOf(runnerOf(stage).name)];
  engine.fault = (_request, connection) => (connection === blocked ? { delayMs: HOUR_MS } : undefined);
  return () => {
    engine.fault = undefined;
    finish();
  };
}

/** Each stop hits the node of the run, if that is an old one. `onWorkers`: the leader lacks the method. */
function deployBesideRun(methods: Methods, onWorkers = false): Scenario {
  return {
    rule: 'C14',
    async run({ stage, draw, check }) {
      stage.nodes = ['shop@a', 'shop@b', 'shop@c', 'shop@d', 'shop@e'];
      stage.work = draw(0, 1) === 0 ? aborted : never;
      await stage.start(() => (onWorkers ? [] : methods), {
        rebalanceAfterMs: 4_000,
        shutdownTimeoutMs: 2_000,
      });
      if (onWorkers) await stage.giveFollowers(methods);
      await stage.cluster.advance(5_000);
      await startRun(stage);
      const old = stage.cluster.nodes.filter((node) => !onWorkers || node !== stage.leader);
      const replace = async (node: TestNode): Promise<void> => {
        old.splice(old.indexOf(node), 1);
        await stage.restart(node);
        await stage.cluster.advance(draw(6_000, 8_000));
      };
      const idle = old.filter((node) => node !== runnerOf(stage));
      await replace(idle[draw(0, idle.length - 1)] as TestNode);
      while (old.length > 0)
        await replace(old.includes(runnerOf(stage)) ? runnerOf(stage) : (old[0] as TestNode));
      check(stage.ticks.length === 2, `the run began on ${listNodes(stage)}`);
    },
  };
}

/** `isOfWorkers`: the node `a` never runs the job. */
function disableForAnHour(isOfWorkers: boolean): Scenario {
  return {
    rule: 'C12',
    async run(trial) {
      const { stage, draw, check } = trial;
      const version = (isOff: boolean) => (name: string) =>
        job(HOURLY, { disabled: isOff || (name === 'shop@a' && isOfWorkers) });
      await stage.start(version(false));
      await deploy(trial, version(true), stage.nodes);
      await passHour(stage, draw(5_000, 600_000));
      await deploy(trial, version(false), stage.nodes);
      check(stage.ticks.length === 0, 'the tick of the disabled time has run');
    },
  };
}

export const SCENARIOS = {
  'a block of a minute': {
    rule: 'C10',
    onlyEngine: true,
    async run(trial) {
      const { stage, draw, check } = trial;
      const unblock = await blockRun(trial);
      await stage.cluster.advance(draw(45_000, 60_000));
      unblock();
      await stage.until(() => stage.ticks.length > 1 || stage.crons.list()[0]?.last);
      check(stage.ticks.length === 1, `the run began on ${listNodes(stage)}`);
    },
  },
  'a block without an end': {
    rule: 'C10',
    onlyEngine: true,
    async run(trial) {
      const { stage, check } = trial;
      const unblock = await blockRun(trial);
      await stage.cluster.advance(95_000);
      check(stage.ticks.length === 2, 'the run still waits for its node');
      unblock();
    },
  },
  'a block that outlasts two runners': {
    rule: 'C10',
    onlyEngine: true,
    async run(trial) {
      const { stage, draw, check } = trial;
      const later = ['shop@c', 'shop@d'];
      const unblock = await blockRun(trial, later);
      const { cluster } = stage;
      const since = cluster.now;
      let runner = stage.nodes.find((name) => name !== runnerOf(stage).name) ?? '';
      for (const name of later) {
        await cluster.advance(draw(18_000, 22_000));
        await cluster.node(name).start();
        await cluster.advance(2_000);
        await cluster.node(runner).stop();
        runner = name;
      }
      await cluster.advance(since + 70_000 - cluster.now);
      check(stage.ticks.length === 1, 'a new runner has not waited');
      await cluster.advance(20_000);
      check(stage.ticks.length === 2, 'a new runner has begun the wait again');
      unblock();
    },
  },
  'a late success': {
    rule: 'C10',
    async run({ stage, draw, check }) {
      let finish = (): void => undefined;
      stage.work = (tick) =>
        tick.attempt === 1 ? new Promise<void>((end) => (finish = end)) : aborted(tick);
      await stage.start(() => job(RARELY));
      await startRun(stage);
      const { name } = runnerOf(stage);
      stage.cluster.split(
        stage.nodes.filter((other) => other !== name),
        [name],
      );
      await stage.until(() => stage.ticks.length === 2);
      await stage.cluster.advance(draw(0, 3_000));
      stage.cluster.heal();
      finish();
      await stage.cluster.advance(15_000);
      const { last } = stage.crons.list()[0] ?? {};
      check(last?.result === 'done' && last.node === name, 'the success does not count');
      check(stage.ticks.length === 2 && stage.ticks[1]?.signal.aborted === true, 'another attempt goes on');
    },
  },
  'a rename with formerNames': {
    rule: 'C11',
    async run(trial) {
      const { stage, check } = trial;
      await stage.start(() => job(EACH_SECOND, { name: 'old', missed: 'each' }));
      stage.className = () => 'Other';
      await deploy(trial, () => job(EACH_SECOND, { formerNames: ['old'], missed: 'each' }), stage.nodes);
      const instants = stage.ticks.map(({ scheduledAt }) => scheduledAt);
      check(
        instants.every((at, index) => at === (instants[0] ?? 0) + index * 1_000),
        'a tick is lost, or has run twice',
      );
      const [status, ...others] = stage.crons.list();
      check(
        others.length === 0 && status?.history.length === Math.min(instants.length, 20),
        'the history is lost',
      );
    },
  },
  'a rename without formerNames': {
    rule: 'C11',
    async run({ stage, draw, check }) {
      await stage.start(() => job(EACH_SECOND, { name: 'old' }));
      await stage.giveFollowers(job(EACH_SECOND));
      await stage.cluster.advance(draw(3_000, 6_000));
      const instants = stage.ticks.map(({ scheduledAt }) => scheduledAt);
      check(new Set(instants).size === instants.length, 'a tick has run under both names');
    },
  },
  'two jobs that look alike': {
    rule: 'C11',
    async run({ stage, draw, check }) {
      await stage.start((name) => job(EACH_SECOND, { name }));
      await stage.cluster.advance(draw(3_000, 6_000));
      check(new Set(stage.ticks.map((tick) => tick.job)).size === 3, 'one of them does not run');
    },
  },
  'a rename of a class and its rollback': {
    rule: 'C11',
    async run({ stage, draw, check }) {
      const methods = (): Methods => [[ClusterCron(EACH_SECOND, { missed: 'each' })]];
      await stage.start(methods);
      for (const name of ['Renamed', 'Jobs']) {
        stage.className = () => name;
        await deploy({ stage, draw, check }, methods, stage.nodes);
        check(stage.ticks.at(-1)?.job === `${name}.run`, `${name}.run does not run`);
      }
      const first = stage.ticks[0]?.scheduledAt ?? 0;
      check(
        stage.ticks.every(({ scheduledAt }, at) => scheduledAt === first + at * 1_000),
        'a tick is lost, or has run twice',
      );
    },
  },
  'a new job that only looks like a rename': {
    rule: 'C11',
    async run(trial) {
      const { stage, check } = trial;
      const methods = (): Methods => [[ClusterCron('* * * * *', { missed: 'each' })]];
      await stage.start(methods);
      stage.className = () => 'Other';
      await deploy(trial, methods, ['shop@c']);
      await stage.cluster.advance(100_000);
      check(
        stage.warnings('CLUSTER_JOB_BLOCKED').join().includes("formerNames: ['Jobs.run']"),
        'no warning says what to declare',
      );
      // After a restart, only the record knows since when the job owes its ticks.
      await deploy(trial, methods, ['shop@c']);
      await stage.cluster.skip(650_000);
      await stage.cluster.advance(15_000);
      const count = stage.ticks.filter((tick) => tick.job === 'Other.run').length;
      check(count >= 12, `only ${count} of its ticks have run`);
    },
  },
  'a backlog under a rate limit': {
    rule: 'C16',
    async run({ stage, draw, check }) {
      const rate = { limit: 1, intervalMs: draw(16_000, 20_000) };
      await stage.start(() => [[OnClusterSchedule('mail', { attempts: 1 }), WithRateLimit('api', rate)]]);
      for (const name of 'xyz') await stage.call((crons) => crons.schedule('mail', { name, delay: 0 }));
      await stage.cluster.advance(45_000);
      check(stage.ticks.length === 3, `${stage.ticks.length} of 3 schedules have run`);
    },
  },
  'a replica on which each run fails': {
    rule: 'C17',
    async run({ stage, draw, check }) {
      const broken = stage.nodes[draw(0, 2)];
      stage.work = ({ node }) => node === broken && Promise.reject(new Error('the disk is full'));
      await stage.start(() => [[OnClusterSchedule('mail', { runOn: 'any', attempts: 2 })]]);
      for (const name of 'abcdefghi') {
        await stage.call((crons) => crons.schedule('mail', { name, delay: 0 }));
        await stage.cluster.advance(3_000);
      }
      const left = await stage.call((crons) => crons.listSchedules());
      check(left.length === 0, `${left.length} schedules have not succeeded`);
    },
  },
  'a schedule that crashes its nodes': {
    rule: 'C15',
    async run({ stage, draw, check }) {
      const attempts = draw(2, 3);
      const handlers = ['one', 'two'];
      const running: { readonly node: string; readonly name: string; end(): void }[] = [];
      stage.work = ({ node, name }) => new Promise<void>((end) => running.push({ node, name, end }));
      await stage.start(() => handlers.map((name) => [OnClusterSchedule(name, { attempts })]), {
        shutdownTimeoutMs: 500,
      });
      const at = stage.cluster.now + 3_000;
      for (const [index, name] of ['a', 'b', 'poison', 'c', 'd'].entries())
        await stage.call((crons) => crons.schedule(handlers[index % 2] ?? '', { name, at }));
      for (let calmMs = 0; calmMs < 30_000; calmMs += 1_000) {
        await stage.cluster.advance(1_000);
        const runs = running.splice(0);
        const { node } = runs.find(({ name }) => name === 'poison') ?? {};
        for (const run of runs) if (run.node !== node) run.end();
        if (node === undefined) continue;
        // The others learn nothing of a stop behind a cut.
        stage.cluster.split(
          stage.nodes.filter((other) => other !== node),
          [node],
        );
        await stage.cluster.node(node).stop();
        stage.cluster.heal();
        await stage.cluster.node(node).start();
        calmMs = 0;
      }
      const left = (await stage.call((crons) => crons.listSchedules())).map(({ id }) => id).join();
      check(left === 'one/poison', `these have not succeeded: ${left}`);
      check(
        stage.warnings('CLUSTER_JOB_FAILING').join().includes('one/poison'),
        'no warning names the culprit',
      );
    },
  },
  'schedules that wait for a slot': {
    rule: 'C12',
    async run({ stage, draw, check }) {
      let finish = (): void => undefined;
      stage.nodes = ['shop@a'];
      stage.work = () => stage.ticks.length === 1 && new Promise<void>((resolve) => (finish = resolve));
      await stage.start(() => [[OnClusterSchedule('job', { missed: 'skip', concurrency: 1 })]]);
      const [count, startAt] = [draw(3, 9), stage.cluster.now + 2_000];
      for (let index = 0; index < count; index++)
        await stage.call((crons) => crons.schedule('job', { name: `${index}`, every: '1h', startAt }));
      await stage.cluster.advance(draw(4_000, 9_000));
      finish();
      await stage.cluster.advance(2_000);
      check(stage.ticks.length === count, `${stage.ticks.length} of ${count} have run`);
    },
  },
  'repetitions with a threshold': {
    rule: 'C12',
    async run({ stage, draw, check }) {
      const threshold = draw(63_000, 66_000);
      stage.nodes = ['shop@a'];
      stage.work = () => Promise.reject(new Error('no'));
      await stage.start(() => job(HOURLY, { threshold, attempts: 9, backoffMs: 1_000 }));
      await stage.cluster.advance(1_000);
      await passHour(stage, 55_000);
      await stage.cluster.advance(25_000);
      const delays = stage.ticks.map(({ at, scheduledAt }) => at - scheduledAt);
      check(
        delays.length > 1 && Math.max(...delays) <= threshold,
        `attempts began after ${delays.join()} ms`,
      );
    },
  },
  'a job that is disabled for an hour': disableForAnHour(false),
  'a job of workers that is disabled for an hour': disableForAnHour(true),
  'a job of workers that is disabled on workers with new names': {
    rule: 'C12',
    async run({ stage, draw, check }) {
      const [api, first, second] = ['api@a', 'worker@b', 'worker@c'];
      stage.nodes = [api, first, second];
      const methods = (isEnabled: boolean) => (name: string) => [
        ...job(HOURLY, { disabled: name === api || !isEnabled }),
        ...job(RARELY, { name: 'other', disabled: name === api }),
      ];
      await stage.start((name) => (name === second ? [] : methods(true)(name)));
      await stage.cluster.node(second).stop();
      await stage.cluster.advance(5_000);
      const replace = async (old: string, next: string, isEnabled: boolean): Promise<void> => {
        stage.methods = methods(isEnabled);
        await stage.cluster.node(next).start();
        await stage.cluster.advance(draw(2_100, 5_000));
        await stage.cluster.node(old).stop();
        await stage.cluster.advance(10_000);
      };
      await replace(first, second, false);
      await passHour(stage, draw(5_000, 600_000));
      await replace(second, first, true);
      check(stage.ticks.length === 0, 'the tick of the disabled time has run');
    },
  },
  'workers that are down for an hour': {
    rule: 'C12',
    async run(trial) {
      const { stage, draw, check } = trial;
      await stage.start((name) => job(HOURLY, { disabled: name !== 'shop@c' }));
      await stage.cluster.advance(5_000);
      await stage.cluster.node('shop@c').stop();
      await deploy(trial, stage.methods, ['shop@a']);
      await stage.cluster.advance(5_000);
      await passHour(stage, draw(5_000, 600_000));
      await stage.cluster.node('shop@c').start();
      await stage.cluster.advance(15_000);
      check(stage.ticks.length === 1, 'the tick is lost');
    },
  },
  'a run that hangs': {
    rule: 'C13',
    async run({ stage, draw, check }) {
      const isJob = draw(0, 1) === 0;
      stage.nodes = ['shop@a'];
      stage.work = aborted;
      await stage.start(() => (isJob ? job(EACH_SECOND) : [[OnClusterSchedule('job')]]));
      if (!isJob) await stage.call((crons) => crons.schedule('job', { name: 'x', every: '1s' }));
      await stage.until(() => stage.ticks.length > 0);
      const dueAt = (stage.ticks[0]?.scheduledAt ?? 0) + 1_000;
      await stage.cluster.advance(dueAt + 295_000 - stage.cluster.now);
      check(stage.warnings('CLUSTER_JOB_DELAYED').length === 0, 'the warning comes too early');
      await stage.cluster.advance(10_000);
      check(stage.warnings('CLUSTER_JOB_DELAYED').length === 1, 'there is no warning');
    },
  },
  'a pause of the process during several runs': {
    rule: 'C18',
    async run({ stage, draw, check }) {
      stage.nodes = ['shop@a'];
      stage.work = aborted;
      await stage.start(() => [[OnClusterSchedule('job', { attempts: 1 })]]);
      for (const name of ['x', 'y']) await stage.call((crons) => crons.schedule('job', { name, delay: 0 }));
      await stage.until(() => stage.ticks.length === 2);
      await stage.cluster.skip(draw(6_000, 9_000));
      await stage.cluster.advance(20_000);
      const [first, second] = stage.ticks.slice(2);
      check(second !== undefined, 'the pause has used an attempt');
      check((second?.at ?? Infinity) - (first?.at ?? 0) > 5_000, 'the runs are repeated together');
    },
  },
  'runs that outlast their lock': {
    rule: 'C19',
    async run({ stage, draw, check }) {
      stage.work = (tick) => {
        check(
          stage.ticks.slice(0, -1).every(({ signal }) => signal.aborted),
          'a run goes on beside the next holder',
        );
        return aborted(tick);
      };
      await stage.start(() => [
        [OnClusterSchedule('job', { runOn: 'any' }), WithLock('api', { holdMaxMs: draw(1_000, 3_000) })],
      ]);
      for (const name of ['x', 'y']) await stage.call((crons) => crons.schedule('job', { name, delay: 0 }));
      await stage.until(() => stage.ticks.length >= 2);
    },
  },
  'a cancellation by the holder of the lock': {
    rule: 'C19',
    onlyEngine: true,
    async run({ stage, draw, check }) {
      await stage.start(() => [[OnClusterSchedule('job'), WithLock('api')]], { schedules: 'indexed' });
      await stage.cluster.advance(3_000);
      const node = stage.cluster.nodes.find(({ isLeader }) => !isLeader) as TestNode;
      const lock = await stage.cluster.finish(node.get(ClusterLocks).acquire('api'));
      await stage.call((crons) => crons.schedule('job', { name: 'x', delay: 0 }));
      await stage.cluster.advance(draw(100, 3_000));
      await stage.cluster.finish(
        node
          .get(ClusterCrons)
          .cancel('job', 'x')
          .then(() => lock?.release()),
      );
      await stage.cluster.advance(3_000);
      check(stage.ticks.length === 0, 'the cancelled run has begun');
    },
  },
  'a deploy beside a run on the leader': deployBesideRun(job(RARELY)),
  'a deploy beside a run on a worker': deployBesideRun(job(RARELY), true),
  'a deploy beside a schedule on a worker': deployBesideRun([[OnClusterSchedule('job')]], true),
  'a deploy beside a run on any node': deployBesideRun(job(RARELY, { runOn: 'any' })),
  'a deploy beside a run in an election': deployBesideRun([
    [...(job(RARELY)[0] ?? []), LeaderOnly('reports')],
  ]),
  'a deploy beside a schedule in an election': deployBesideRun([
    [OnClusterSchedule('job'), LeaderOnly('reports')],
  ]),
} satisfies Record<string, Scenario>;
