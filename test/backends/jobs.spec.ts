import { ClusterCron, ClusterCrons, LeaderOnly, type ClusterCronOptions } from '@nest-cluster/core';
import { aborted, JobStage } from '../features/jobs/jobs.fixture.js';

const EACH_SECOND = '* * * * * *';
const RARELY = '0 0 29 2 *';
let stage: JobStage;
beforeEach(() => (stage = new JobStage()));
afterEach(() => stage.cluster.close());

const status = () => stage.crons.list()[0];
const runner = () => stage.cluster.node(stage.ticks.at(-1)?.node ?? '');

async function runOnce(options: Partial<ClusterCronOptions>, work: JobStage['work']): Promise<void> {
  stage.work = work;
  await stage.start(() => [[ClusterCron(RARELY, { name: 'job', ...options })]]);
  await stage.call((crons) => crons.run('job'));
  await stage.until(() => stage.ticks.length > 0);
}

describe('the node of a job (C6)', () => {
  it('is one that has it, and the leader as soon as that has it', async () => {
    await stage.start(() => []);
    const web = stage.leader;
    await stage.giveFollowers([[ClusterCron(EACH_SECOND, { name: 'job', missed: 'each' })]]);
    await stage.until(() => stage.ticks.length > 3);
    await stage.restart(runner());
    expect(stage.leader).toBe(web);
    expect(web.get(ClusterCrons).list()).toMatchObject([
      { name: 'job', expression: EACH_SECOND, last: { result: 'done' } },
    ]);
    await web.stop();
    await stage.cluster.advance(5_000);
    expect(runner()).toBe(stage.leader);
    const instants = stage.ticks.map(({ scheduledAt }) => scheduledAt);
    expect(instants).toEqual(instants.map((_, index) => (instants[0] ?? 0) + index * 1_000));
  });

  it('is asked to stop when it is cut off, before another one runs the tick with a higher token', async () => {
    await stage.start(() => []);
    await stage.giveFollowers([[ClusterCron(RARELY, { name: 'job' })]]);
    let hasEnded = false;
    stage.work = (tick) =>
      tick.attempt === 1 ? aborted(tick).finally(() => (hasEnded = true)) : expect(hasEnded).toBe(true);
    await stage.cluster.finish(stage.leader.get(ClusterCrons).run('job'));
    await stage.until(() => stage.ticks.length === 1);
    const { name } = runner();
    const web = stage.leader;
    stage.cluster.split(
      [name],
      ['shop@a', 'shop@b', 'shop@c'].filter((other) => other !== name),
    );
    await stage.until(() => web.get(ClusterCrons).list()[0]?.last?.result === 'done');
    expect(stage.ticks[1]?.token).toBeGreaterThan(stage.ticks[0]?.token ?? Infinity);
  });

  it('is the leader of its election, with the decorators in either order', async () => {
    const names = ['u', 'v', 'w', 'x', 'y', 'z'];
    await stage.start(() =>
      names.map((name, at) => {
        const both = [ClusterCron(EACH_SECOND, { name }), LeaderOnly(name)];
        return at % 2 === 0 ? both : both.reverse();
      }),
    );
    await stage.cluster.advance(5_000);
    const nodes = names.map((name) => stage.ticks.findLast(({ job }) => job === name)?.node);
    expect(nodes).toEqual(names.map((name) => stage.leader.leadership.election(name).leader?.name));
    expect(new Set(nodes).size).toBeGreaterThan(1);
  });

  it('is only the leader while a rolling update may be renaming it', async () => {
    await stage.start(() => [[ClusterCron(EACH_SECOND, { name: 'old' })]]);
    await stage.giveFollowers([[ClusterCron(EACH_SECOND, { name: 'new' })]]);
    await stage.cluster.advance(3_000);
    expect(new Set(stage.ticks.map(({ job }) => job))).toEqual(new Set(['old']));
    await stage.cluster.skip(600_000);
    await stage.until(() => stage.ticks.some(({ job }) => job === 'new'));
  });

  it('is missed by all nodes when it has gone, until the job is cancelled', async () => {
    await stage.start((name) => (name === 'shop@c' ? [[ClusterCron(EACH_SECOND, { name: 'job' })]] : []));
    await stage.until(() => stage.ticks.length > 0);
    await expect(stage.call((crons) => crons.cancel('job'))).rejects.toThrow('use pause()');
    await runner().stop();
    await stage.until(() => stage.warnings('CLUSTER_JOB_BLOCKED').length === 2);
    expect(status()).toMatchObject({ name: 'job', problem: 'blocked', nodes: [] });
    expect(await stage.call((crons) => crons.cancel('job'))).toBe('cancelled');
    await stage.until(() => stage.warnings('CLUSTER_JOB_BLOCKED').length === 0);
  });
});

describe('the attempts of a tick (C7)', () => {
  it('have growing delays, a limit, a history and a warning', async () => {
    await runOnce({ attempts: 3, backoffMs: '2s' }, ({ attempt }) =>
      Promise.reject(new Error(`no ${attempt}`)),
    );
    await stage.until(() => stage.warnings('CLUSTER_JOB_FAILING').length === 3);
    expect(stage.ticks.map(({ at }) => Math.round((at - (stage.ticks[0]?.at ?? 0)) / 1_000))).toEqual([
      0, 2, 6,
    ]);
    expect(new Set(stage.ticks.map(({ id }) => id)).size).toBe(1);
    expect(status()).toMatchObject({
      running: null,
      history: [3, 2, 1].map((attempt) => ({
        attempt,
        error: `no ${attempt}`,
        result: 'failed',
        node: stage.leader.name,
      })),
    });
    stage.work = () => undefined;
    await stage.call((crons) => crons.run('job'));
    await stage.until(() => stage.warnings('CLUSTER_JOB_FAILING').length === 0);
  });

  it('are one for a throw by default, and 20 runs are kept', async () => {
    stage.work = () => Promise.reject(new Error('ż'.repeat(5_000)));
    await stage.start(() => [[ClusterCron(EACH_SECOND)]]);
    await stage.until(() => stage.ticks.length > 22);
    expect(status()).toMatchObject({
      name: 'Jobs.run',
      problem: 'failing',
      history: Array(20).fill({ attempt: 1 }),
    });
  });

  it('end at the timeout, even if the method never does', async () => {
    await runOnce({ timeoutMs: 500 }, () => new Promise(() => undefined));
    await stage.until(() => status()?.last);
    expect(status()?.last).toMatchObject({
      result: 'failed',
      error: expect.stringContaining('within 500 ms'),
    });
    expect(stage.ticks[0]?.signal.aborted).toBe(true);
  });
});

describe('a clean shutdown', () => {
  it('moves a run before the providers are destroyed, and uses up no attempt', async () => {
    const destroyed: number[] = [];
    await runOnce(
      { attempts: 1 },
      (tick) => tick.attempt < 4 && aborted(tick).finally(() => destroyed.push(stage.destroyed.length)),
    );
    for (const count of [2, 3]) {
      await stage.restart(runner());
      await stage.until(() => stage.ticks.length === count);
    }
    expect(destroyed).toEqual([0, 1]);
    expect(status()?.failures).toBe(0);
    stage.leader.leadership.stepDown();
    await stage.until(() => status()?.last?.result === 'done');
  });

  it('lets a run finish that no node would repeat', async () => {
    let finish = (): void => undefined;
    await runOnce({ guarantee: 'atMostOnce' }, (tick) =>
      Promise.race([aborted(tick), new Promise<void>((resolve) => (finish = resolve))]),
    );
    const left = runner().cluster.leave();
    await stage.cluster.advance(1_000);
    expect(stage.ticks[0]?.signal.aborted).toBe(false);
    finish();
    await stage.cluster.finish(left);
    await stage.until(() => stage.cluster.leader?.get(ClusterCrons).list()[0]?.last?.result === 'done');
  });

  it('does not count a run as completed that has outlasted it', async () => {
    await runOnce({}, ({ attempt }) => attempt === 1 && new Promise(() => undefined));
    await runner().stop();
    await stage.until(() => status()?.last);
    expect(status()?.history.map(({ result }) => result)).toEqual(['done', 'interrupted']);
  });
});

it('a job takes its expression from its instance, and runs only where and when it is enabled', async () => {
  await stage.start((name) => [
    [
      ClusterCron(
        (jobs: { configured: string }) => jobs.configured,
        () => ({ name: 'job', disabled: name !== 'shop@b' }),
      ),
    ],
    [ClusterCron(EACH_SECOND, { name: 'off', disabled: true })],
    [ClusterCron(EACH_SECOND, { name: 'later', initialDelay: '20s' })],
  ]);
  await stage.until(() => stage.ticks.length > 2);
  expect(
    new Set(stage.ticks.map(({ job, node, scheduledAt }) => `${job} ${node} ${scheduledAt % 2_000}`)),
  ).toEqual(new Set(['job shop@b 0']));
  await expect(stage.call((crons) => crons.run('off'))).rejects.toThrow('disabled');
  await stage.until(() => stage.ticks.some(({ job }) => job === 'later'));
});
