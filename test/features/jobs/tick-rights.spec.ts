import { ClusterCron, ClusterCrons, OnClusterSchedule, registerLease } from '@nest-cluster/core';
import { MemoryLeaseServer } from '@nest-cluster/testing';
import { MemoryStoreEngine } from '@nest-cluster/testing/internal';
import type { TestNode } from '@nest-cluster/testing';
import { aborted, JobStage } from './jobs.fixture.js';

it.each(['a member', 'a new node'])(
  'C9: %s that reaches the engine, but not the leader, takes no run from it',
  async (kind) => {
    const [stage, server] = [new JobStage(), new MemoryLeaseServer()];
    const store = new MemoryStoreEngine();
    stage.work = aborted;
    await stage.start(() => [[OnClusterSchedule('send')]], {
      size: undefined,
      leadership: { provider: registerLease('memory', () => server) },
      store,
    });
    const { cluster, leader } = stage;
    try {
      const [other, third] = cluster.nodes.filter((node) => node !== leader);
      await third?.stop();
      if (kind === 'a new node') await other?.stop();
      cluster.split([leader.name], [other?.name ?? '']);
      await other?.start();
      await cluster.advance(40_000);
      await cluster.finish(leader.get(ClusterCrons).schedule('send', { name: 'invoice', at: cluster.now }));
      await cluster.advance(20_000);
      expect(stage.ticks.map(({ node }) => node)).toEqual([leader.name]);
    } finally {
      await cluster.close();
    }
  },
);

describe.each(['a member', 'a new node'])('C9: %s that gets the lease behind a cut', (kind) => {
  let stage: JobStage;
  let lonely: TestNode;
  let others: TestNode[];

  beforeEach(async () => {
    const server = new MemoryLeaseServer();
    stage = new JobStage();
    await stage.start(() => [[OnClusterSchedule('send')], [ClusterCron('* * * * * *')]], {
      size: undefined,
      leadership: { provider: registerLease('memory', () => server) },
      store: new MemoryStoreEngine(),
    });
    const { cluster, leader } = stage;
    lonely = cluster.nodes.find((node) => node !== leader) as TestNode;
    others = cluster.nodes.filter((node) => node !== lonely);
    if (kind === 'a new node') await lonely.stop();
    cluster.split(
      others.map(({ name }) => name),
      [lonely.name],
    );
    await lonely.start();
    await cluster.advance(40_000);
    await cluster.finish(
      leader.get(ClusterCrons).schedule('send', { name: 'invoice', at: cluster.now + 1_000 }),
    );
    stage.ticks.length = 0;
  });

  afterEach(() => stage.cluster.close());

  it('starts no tick beside the majority', async () => {
    stage.work = (tick) => tick.job === 'send' && aborted(tick);
    await stage.until(() => {
      for (const node of others) if (node.isLeader) node.leadership.stepDown();
      return lonely.isLeader;
    });
    await stage.cluster.advance(20_000);
    expect(stage.ticks.map(({ node }) => node)).not.toContain(lonely.name);
    expect(stage.ticks.filter(({ job }) => job === 'send').map(({ attempt }) => attempt)).toEqual([1]);
  });

  it('runs the jobs once it continues without the others', async () => {
    await Promise.all(others.map((node) => node.stop()));
    await stage.cluster.advance(30_000);
    const own = stage.ticks.filter(({ node }) => node === lonely.name);
    expect(own.filter(({ job }) => job === 'send')).toHaveLength(1);
    expect(own.at(-1)?.at).toBeGreaterThanOrEqual(stage.cluster.now - 1_000);
  });
});
