/** A node whose connections have closed is reported early, and may still work (G5, G11). */
import { Injectable } from '@nestjs/common';
import { ClusterCrons, ClusterLeadership, LeaderOnly, OnClusterSchedule } from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;
let leader: TestNode;
let other: TestNode;
let runs: number;
let endReads: () => void;

@Injectable()
class Reports {
  @OnClusterSchedule('report')
  write(): Promise<void> {
    return ++runs === 1 ? new Promise(() => undefined) : Promise.resolve();
  }

  @LeaderOnly({ forward: true })
  async read(): Promise<void> {
    await new Promise<void>((resolve) => (endReads = resolve));
  }
}

function cutOff({ name }: TestNode): void {
  cluster.split(
    [name],
    cluster.nodes.map((node) => node.name).filter((each) => each !== name),
  );
}

beforeEach(async () => {
  runs = 0;
  cluster = await ClusterTestingModule.start({
    backend: 'engine',
    time: 'virtual',
    nodes: 3,
    module: (module) => ({ imports: [module], providers: [Reports] }),
  });
  await cluster.advance(12_000);
  leader = cluster.nodes.find(({ isLeader }) => isLeader) as TestNode;
  other = cluster.nodes.find(({ isLeader }) => !isLeader) as TestNode;
});
afterEach(() => cluster.close());

it('repeats the run of such a node only after its session', async () => {
  await other.get(ClusterCrons).schedule('report', { name: 'daily', delay: 10 });
  await cluster.eventually('it runs', () => runs === 1);
  const { running } = (await other.get(ClusterCrons).getSchedule('report', 'daily')) ?? {};
  const owner = cluster.nodes.find(({ name }) => name === running?.node) as TestNode;
  const witness = cluster.nodes.find((node) => node !== owner) as TestNode;
  cutOff(owner);
  await cluster.eventually('it is down', () => witness.cluster.node(owner.name)?.status === 'down', 3_000);
  await cluster.advance(7_000);
  expect(runs).toBe(1);
  await cluster.eventually('it is repeated', () => runs === 2, 15_000);
});

it('ends a call that was forwarded to such a leader before the next one leads', async () => {
  let hasFailed = false;
  other
    .get(Reports)
    .read()
    .catch(() => (hasFailed = true));
  await cluster.advance(10);
  cutOff(leader);
  await cluster.eventually('the call fails', () => hasFailed, 3_000);
  expect(leader.isLeader).toBe(true);
});

it.each([0, 1_000])(
  'lets a former leader finish a forwarded call if packets wait for %i ms',
  async (delayMs) => {
    const call = other.get(Reports).read();
    await cluster.advance(10);
    for (const { pubSub } of cluster.engine.connections) Object.assign(pubSub, { delayMs });
    cluster.engine.fault = ({ part, type }) =>
      part === 'pubSub' && type === 'event' ? { delayMs } : undefined;
    leader.get(ClusterLeadership).stepDown();
    await cluster.eventually(
      'another node leads',
      () => cluster.nodes.some((node) => node !== leader && node.isLeader),
      25_000,
    );
    await cluster.advance(4_000);
    endReads();
    await expect(cluster.finish(call)).resolves.toBeUndefined();
  },
);
