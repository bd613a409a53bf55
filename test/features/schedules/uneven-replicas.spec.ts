/** The work of a broken, crashed or absent replica gets done by the others (C15, C17). */
import { ClusterCron, OnClusterSchedule } from '@nest-cluster/core';
import { aborted } from '../jobs/jobs.fixture.js';
import { BacklogStage } from './backlog.fixture.js';

let stage: BacklogStage;
const fail = () => Promise.reject(new Error('the disk is full'));

function breakNodes(names: readonly string[], healthyMs: number): void {
  const healthy = stage.lasting(healthyMs);
  stage.work = (tick) => (names.includes(tick.node) ? fail() : healthy(tick));
}

function cutOff(name: string): void {
  stage.cluster.split(
    [name],
    stage.nodes.filter((other) => other !== name),
  );
}

describe.each(['the index', 'an engine', 'a mesh'] as const)('with %s', (setup) => {
  beforeEach(() => void (stage = new BacklogStage(setup)));
  afterEach(() => stage.cluster.close());

  it.each([1, 2])(
    '%d broken nodes fail nothing of a backlog with two attempts, and are named until they work',
    async (count) => {
      await stage.startWith(OnClusterSchedule('mail', { runOn: 'any', attempts: 2, concurrency: 5 }));
      const broken = stage.nodes.slice(0, count);
      breakNodes(broken, 2_000);
      await stage.add(60);
      await stage.awaitDone(60, 45_000);
      expect(stage.ticks.length).toBeLessThan(60 + 15 * count);
      expect(stage.warnings('CLUSTER_JOB_FAILING')).toEqual(
        Array(3).fill(expect.stringContaining(`keep failing on ${broken.join(', ')}, but`)),
      );
      breakNodes([], 5_000);
      await stage.add(100);
      await stage.until(() => stage.warnings('CLUSTER_JOB_FAILING').length === 0);
    },
  );

  it('each retry of a lone schedule goes to another node in time, and the last one ends it', async () => {
    await stage.startWith(OnClusterSchedule('mail', { runOn: 'any', attempts: 4 }));
    stage.work = fail;
    await stage.add(1);
    await stage.cluster.advance(10_000);
    expect(stage.ticks).toHaveLength(4);
    expect(new Set(stage.ticks.slice(1).map(({ node }) => node)).size).toBe(3);
  });

  it('a backlog that fails everywhere ends at full speed, and no node is named', async () => {
    await stage.startWith(OnClusterSchedule('mail', { runOn: 'any', attempts: 3 }));
    stage.work = fail;
    await stage.add(60);
    await stage.cluster.advance(15_000);
    expect(stage.ticks).toHaveLength(180);
    expect(stage.warnings('CLUSTER_JOB_FAILING').join()).not.toContain('keep failing on');
  });

  it('a retry stays on its node if the others hang', async () => {
    await stage.startWith(OnClusterSchedule('mail', { runOn: 'any', concurrency: 1 }));
    stage.work = aborted;
    await stage.add(2);
    await stage.until(() => stage.ticks.length === 2);
    stage.work = (tick) => (tick.attempt === 1 ? fail() : stage.lasting(0)(tick));
    await stage.add(1, { delay: 0 }, 'flaky');
    await stage.awaitDone(1, 15_000);
    expect(stage.done[0]?.node).toBe(stage.ticks[2]?.node);
  });

  it("a job with runOn: 'any' leaves its broken leader", async () => {
    await stage.startWith(ClusterCron('*/3 * * * * *', { name: 'sync', runOn: 'any', attempts: 2 }));
    breakNodes([stage.leader.name], 0);
    await stage.awaitDone(6, 21_000);
    expect(stage.done.map(({ attempt }) => attempt)).toEqual([2, 2, 2, 1, 1, 1]);
  });

  it('the last attempts after one crash begin within seconds of each other', async () => {
    await stage.startWith(OnClusterSchedule('mail', { attempts: 2 }));
    stage.work = () => new Promise(() => undefined);
    await stage.add(10);
    await stage.until(() => stage.ticks.length === 10);
    cutOff(stage.leader.name);
    await stage.until(() => stage.ticks.length === 20);
    expect(stage.ticks[19]!.at - stage.ticks[10]!.at).toBeLessThan(8_000);
  });

  it('a schedule that crashes its nodes fails alone beside runs that outlast each limited wait', async () => {
    await stage.startWith(OnClusterSchedule('mail'));
    const lasting = stage.lasting(70_000);
    const crashing: string[] = [];
    stage.work = (tick) => (tick.name === 'n2' && crashing.push(tick.node) ? aborted(tick) : lasting(tick));
    await stage.add(4);
    for (let crashes = 0; crashes < 5; crashes++) {
      await stage.cluster.eventually('the poison runs', () => crashing[crashes], 300_000);
      const node = stage.cluster.node(crashing[crashes]!);
      await stage.cluster.advance(100);
      cutOff(node.name);
      await node.stop();
      stage.cluster.heal();
      await node.start();
    }
    await stage.awaitDone(3, 300_000);
    expect(stage.ticks.filter(({ name }) => name === 'n2')).toHaveLength(5);
  });

  it('manual and crashed runs go before a backlog', async () => {
    await stage.startWith(OnClusterSchedule('mail', { runOn: 'any', concurrency: 1 }));
    stage.work = stage.lasting(3_000);
    await stage.add(100);
    await stage.add(1, { delay: '1h' }, 'urgent');
    await stage.cluster.advance(4_000);
    cutOff(stage.cluster.nodes.findLast((node) => !node.isLeader)!.name);
    await stage.call((crons) => crons.run('mail', 'urgent0'));
    await stage.cluster.advance(30_000);
    expect(stage.ticks.filter(({ isManual, attempt }) => isManual || attempt === 2)).toHaveLength(2);
  });

  it('only due work is counted while no worker is up', async () => {
    await stage.startWith();
    const { now } = stage.cluster;
    await stage.add(3, { every: '1d', endAt: now - 1e9 }, 'ended');
    await stage.add(3, { every: '1d', startAt: now - 3_600_000 }, 'begun');
    await stage.add(2, { at: now + 5_000 });
    await stage.cluster.advance(10_000);
    await stage.add(1, { at: now - 1e9 }, 'past');
    await stage.cluster.advance(5_000);
    expect(stage.crons.handlers()).toMatchObject([{ due: 3, running: 0, waitingSince: now + 5_000 }]);
  });
});

describe('with the index', () => {
  beforeEach(() => void (stage = new BacklogStage('the index')));
  afterEach(async () => {
    delete process.env['CLUSTER_CANDIDATE'];
    await stage.cluster.close();
  });

  it('the backlog is counted without a leader', async () => {
    await stage.startWith();
    process.env['CLUSTER_CANDIDATE'] = 'false';
    for (const node of stage.cluster.nodes) await node.stop().then(() => node.start());
    await stage.add(7);
    await stage.cluster.advance(5_000);
    expect([stage.cluster.leader, stage.crons.handlers()[0]?.due]).toEqual([undefined, 7]);
  });

  it('a run whose claim the engine has lost is aborted if another node begins it', async () => {
    await stage.startWith(OnClusterSchedule('mail', { runOn: 'any' }));
    stage.work = aborted;
    const [late] = stage.cluster.nodes.filter((node) => !node.isLeader);
    await late!.stop();
    await stage.add(20, { delay: 4_000 });
    await stage.cluster.advance(2_000);
    const failOver = stage.cluster.engine.cutReplica();
    await stage.cluster.advance(3_000);
    failOver();
    await late!.start();
    await stage.cluster.advance(25_000);
    expect(stage.ticks.length).toBeGreaterThan(20);
    expect(stage.ticks.filter(({ signal }) => !signal.aborted)).toHaveLength(20);
  });

  it('no token falls when the engine loses a change of the leader', async () => {
    await stage.startWith(ClusterCron('* * * * * *', { name: 'sync', runOn: 'any' }));
    const { engine } = stage.cluster;
    const failOver = engine.cutReplica();
    await stage.leader.stop();
    await stage.cluster.advance(3_000);
    engine.isAvailable = false;
    await stage.cluster.advance(10_000);
    failOver();
    engine.isAvailable = true;
    await stage.cluster.advance(20_000);
    const tokens = stage.ticks.map(({ token }) => token);
    expect(new Set(tokens).size).toBeGreaterThan(2);
    expect(tokens).toEqual(tokens.toSorted((one, other) => one - other));
  });
});
