/** What the cluster concludes from the jobs that its nodes declare, and what it does when a conclusion was wrong (C11, C12). */
import { ClusterCron, type ClusterCronOptions } from '@nest-cluster/core';
import { JobStage } from '../features/jobs/jobs.fixture.js';

const EACH_SECOND = '* * * * * *';
const HOUR_MS = 3_600_000;
let stage: JobStage;
beforeEach(() => (stage = new JobStage()));
afterEach(async () => {
  delete process.env['CLUSTER_NODE_BASENAME'];
  await stage.cluster?.close();
});

describe('a new job of a worker that looks like a job of the API (C11)', () => {
  const [API, WORKER] = ['shop@a', 'shop@b'];
  const instantsOf = (job: string) =>
    stage.ticks.filter((tick) => tick.job === job).map(({ scheduledAt }) => scheduledAt);
  let startedAt: number;

  async function deployWorker(options: Partial<ClusterCronOptions> = {}): Promise<void> {
    const { methods } = stage;
    stage.methods = (node) =>
      node === WORKER ? [[ClusterCron(EACH_SECOND, { missed: 'each', ...options })]] : methods(node);
    await stage.restart(stage.cluster.node(WORKER));
    await stage.cluster.advance(5_000);
  }

  function expectEachTickOnce(instants: readonly number[]): void {
    expect(instants).toEqual(instants.map((_, at) => instants[0]! + 1_000 * at));
    expect(instants.at(-1)).toBeGreaterThan(stage.cluster.now - 2_000);
  }

  beforeEach(async () => {
    stage.className = (node) => (node === API ? 'Cache' : 'Mails');
    await stage.start((node) => (node === API ? [[ClusterCron(EACH_SECOND, { missed: 'each' })]] : []));
    await stage.cluster.advance(2_000);
    await deployWorker();
    startedAt = stage.cluster.now - 5_000;
  });

  it('reports the ticks that it has skipped when the API comes back, whose job goes on', async () => {
    for (const _restart of [1, 2]) {
      await stage.cluster.node(API).stop();
      await stage.cluster.advance(3_000);
      await stage.cluster.node(API).start();
      await stage.cluster.advance(5_000);
      for (const job of ['Cache.run', 'Mails.run']) expectEachTickOnce(instantsOf(job));
    }
    const { missed = 0 } = stage.crons.list().find(({ name }) => name === 'Mails.run') ?? {};
    expect(missed).toBeGreaterThan(3);
    expect(Math.abs(instantsOf('Mails.run')[0]! - 1_000 * missed - startedAt)).toBeLessThanOrEqual(1_000);
  });

  it('runs its waiting ticks once it has the empty formerNames that the warning advises', async () => {
    await stage.until(() => stage.warnings('CLUSTER_JOB_BLOCKED')[0]?.includes('formerNames: []'));
    expect(instantsOf('Mails.run')).toEqual([]);
    await deployWorker({ formerNames: [] });
    expectEachTickOnce(instantsOf('Mails.run'));
    expect(instantsOf('Mails.run')[0]).toBeLessThanOrEqual(startedAt + 1_000);
  });

  it('repeats and reports nothing if it was a rename, which a later deploy declares', async () => {
    await stage.cluster.node(API).stop();
    await stage.cluster.advance(5_000);
    await deployWorker({ formerNames: ['Cache.run'] });
    expectEachTickOnce(stage.ticks.map(({ scheduledAt }) => scheduledAt));
    expect(stage.crons.list()).toMatchObject([{ name: 'Mails.run', missed: 0 }]);
  });
});

describe('a job that a deploy disables does not catch up (C12)', () => {
  const hourly = (disabled: boolean) => [[ClusterCron('0 * * * *', { name: 'job', disabled })]];

  async function startNode(name: string, disabled: boolean): Promise<void> {
    stage.methods = () => hourly(disabled);
    await stage.cluster.node(name).start();
    await stage.cluster.advance(3_000);
  }

  /** Stops the last node with the job, and starts it again after a tick. */
  async function passTickWithout(last: string): Promise<void> {
    await stage.cluster.node(last).stop();
    await stage.cluster.advance(5_000);
    stage.ticks.length = 0;
    await stage.cluster.skip(HOUR_MS);
    expect(stage.crons.list()[0]?.problem).toBeNull();
    await startNode(last, false);
    await stage.until(() => stage.crons.list()[0]?.missed === 1);
  }

  it.each([8_000, 25_000, 70_000])('if its last old node was cut off for %d ms', async (ms) => {
    await stage.start(() => hourly(false));
    await stage.cluster.advance(3_000);
    for (const name of ['shop@a', 'shop@b']) {
      await stage.cluster.node(name).stop();
      await startNode(name, true);
    }
    stage.cluster.split(['shop@a', 'shop@b'], ['shop@c']);
    await stage.cluster.advance(ms);
    stage.cluster.heal();
    await stage.cluster.settled();
    await stage.cluster.advance(5_000);
    await passTickWithout('shop@c');
    expect(stage.ticks).toEqual([]);
  });

  it('if only CLUSTER_NODE_BASENAME tells its workers from the API, as with kubernetes()', async () => {
    stage.nodes = ['cluster@api', 'cluster@worker-old', 'cluster@worker-new'];
    await stage.start(() => hourly(true));
    process.env['CLUSTER_NODE_BASENAME'] = 'worker';
    for (const name of stage.nodes.slice(1)) {
      await stage.cluster.node(name).stop();
      await startNode(name, name === 'cluster@worker-new');
    }
    await passTickWithout('cluster@worker-old');
    expect(stage.ticks).toEqual([]);
  });
});
