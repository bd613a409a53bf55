import { serialize, deserialize } from 'node:v8';
import { Injectable, type Provider } from '@nestjs/common';
import {
  LeaderOnly,
  LeadershipAcquiredEvent,
  OnElectionAcquired,
  OnLeadershipAcquired,
  OnNodeDown,
  type NodeDownEvent,
} from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { unwrapLeadership } from '@nest-cluster/core/internal';

let cluster: ClusterTestingModule;

async function start(
  provider: Provider,
  nodes: number,
  backend: 'mesh' | 'engine' = 'mesh',
): Promise<TestNode> {
  cluster = await ClusterTestingModule.start({
    seed: 1,
    nodes,
    backend,
    module: (node) => ({ imports: [node], providers: [provider] }),
  });
  return cluster.leader as TestNode;
}

afterEach(() => cluster.close());

describe.each([
  ['mesh', undefined],
  ['mesh', 'alerts'],
  ['engine', undefined],
] as const)('L11: a leader-only alert on the %s, in the election %s', (backend, election) => {
  const Only = election ? LeaderOnly(election) : LeaderOnly();

  @Injectable()
  class Alerts {
    readonly sent: string[] = [];

    @OnNodeDown()
    @Only
    send({ node }: NodeDownEvent): void {
      this.sent.push(node.name);
    }
  }

  it('is sent once for each node, also for the leader and a node that ends with it', async () => {
    await start(Alerts, 5, backend);
    const leads = ({ leadership }: TestNode): boolean =>
      (election ? leadership.election(election) : leadership).isLeader();
    await cluster.eventually('a node leads', () => cluster.nodes.some(leads));
    const leader = cluster.nodes.find(leads) as TestNode;
    const [earlier, neighbour] = cluster.nodes.filter((node) => node !== leader) as [TestNode, TestNode];
    await earlier.stop();
    await earlier.start();
    await cluster.advance(5_000);
    expect(leader.get(Alerts).sent).toEqual([earlier.name]);
    const gone = [leader.name, neighbour.name].sort();
    const rest = cluster.nodes.filter(({ name }) => !gone.includes(name));
    // The others notice the departures before any of them may lead.
    for (const node of rest) unwrapLeadership(node.leadership).standBack(true);
    cluster.split(
      gone,
      rest.map(({ name }) => name),
    );
    await cluster.eventually('both are down', () => rest.every((node) => node.cluster.size.current === 3));
    for (const node of rest) unwrapLeadership(node.leadership).standBack(false);
    await cluster.eventually('another node leads', () => rest.some(leads));
    await cluster.advance(2_000);
    expect(rest.flatMap((node) => node.get(Alerts).sent).sort()).toEqual(gone);
  });
});

describe('L10: a warning', () => {
  const listWarnings = (node: TestNode): string[] =>
    node.cluster.warnings.flatMap(({ code, message }) => (code === 'CLUSTER_JOB_BLOCKED' ? message : []));

  it('names a handler that has thrown and is not retried, until its term ends', async () => {
    @Injectable()
    class Feed {
      @OnLeadershipAcquired({ retry: false })
      connect(): void {
        throw new Error('no route');
      }

      @OnElectionAcquired('prices', { retry: false })
      poll(): Promise<void> {
        return Promise.reject(new Error('no prices'));
      }
    }
    const node = await start(Feed, 1);
    expect(listWarnings(node)).toEqual([
      expect.stringMatching(/Feed.connect.*no route/),
      expect.stringMatching(/Feed.poll.*no prices/),
    ]);
    node.leadership.election('prices').stepDown();
    node.leadership.stepDown();
    expect(listWarnings(node)).toEqual([]);
  });

  it('lasts while a handler that ignores its signal holds up its next call, and other such work holds up no term', async () => {
    let end = (): void => undefined;
    const work = new Promise<void>((resolve) => (end = resolve));
    @Injectable()
    class Feed {
      @OnLeadershipAcquired()
      poll(): Promise<void> {
        return work;
      }

      @LeaderOnly('reports')
      report(): Promise<void> {
        return work;
      }
    }
    const node = await start(Feed, 1);
    void node.get(Feed).report();
    node.leadership.election('reports').stepDown();
    node.leadership.stepDown();
    await cluster.advance(40_000);
    expect(listWarnings(node)).toEqual([expect.stringContaining('Feed.poll() has not begun')]);
    expect(node.leadership.election('reports').isLeader()).toBe(true);
    end();
    await cluster.advance(10);
    expect(listWarnings(node)).toEqual([]);
  });
});

it('gives a handler an event that can be cloned for a thread', async () => {
  const events: LeadershipAcquiredEvent[] = [];
  class Work {
    @OnLeadershipAcquired()
    begin(event: LeadershipAcquiredEvent): void {
      events.push(event);
    }
  }
  await start(Work, 1);
  expect(events[0]).toBeInstanceOf(LeadershipAcquiredEvent);
  expect(deserialize(serialize(events[0]))).toMatchObject({
    type: 'leadershipAcquired',
    token: events[0]?.token,
  });
});
