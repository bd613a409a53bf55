import { Injectable } from '@nestjs/common';
import {
  ClusterLeadership,
  ElectionAcquiredEvent,
  ElectionLostEvent,
  LeaderOnly,
  OnElectionAcquired,
  OnElectionLost,
} from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';

const NAMES = Array.from({ length: 12 }, (_, index) => `job-${index}`);

@Injectable()
class Billing {
  readonly seen: string[] = [];

  constructor(readonly leadership: ClusterLeadership) {}

  @LeaderOnly('billing')
  bill(): number {
    return this.leadership.election('billing').token;
  }

  @OnElectionAcquired('billing')
  acquired({ election, token }: ElectionAcquiredEvent): void {
    this.seen.push(`acquired ${election} ${token > 0}`);
  }

  @OnElectionLost('bill*')
  lost({ election, reason }: ElectionLostEvent): void {
    this.seen.push(`lost ${election}: ${reason}`);
  }
}

describe('elections by name', () => {
  let cluster: ClusterTestingModule;

  const start = async (rebalanceAfterMs = 30_000): Promise<void> => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (node) => ({ imports: [node], providers: [Billing] }),
      options: { rebalanceAfterMs },
    });
  };

  afterEach(() => cluster.close());

  const running = (): TestNode[] => cluster.nodes.filter(({ isRunning }) => isRunning);
  const leadersOf = (name: string): TestNode[] =>
    running().filter(({ leadership }) => leadership.election(name).isLeader());
  const leaderOf = async (name: string, but?: TestNode): Promise<TestNode> => {
    await cluster.eventually(
      `${name} has a leader`,
      () => leadersOf(name).some((node) => node !== but),
      15_000,
    );
    const leaders = leadersOf(name);
    expect(leaders).toHaveLength(1);
    return leaders[0] as TestNode;
  };

  it('@LeaderOnly(name) runs on the leader of this election, and fails on the others', async () => {
    await start();
    const leader = await leaderOf('billing');
    expect(leader.get(Billing).bill()).toBe(leader.leadership.election('billing').token);
    const other = running().find((node) => node !== leader);
    expect(() => other?.get(Billing).bill()).toThrow(
      expect.objectContaining({ code: 'CLUSTER_NOT_LEADER', message: expect.stringContaining(leader.name) }),
    );
    expect(leader.get(Billing).seen).toEqual(['acquired billing true']);
  });

  it('spreads elections over the nodes, with one leader for each', async () => {
    await start();
    const leaders = await Promise.all(NAMES.map((name) => leaderOf(name)));
    expect(new Set(leaders).size).toBe(3);
    const shown = cluster.nodes[0]?.leadership.elections().filter(({ name }) => name === 'job-3');
    const leader = leaders[3] as TestNode;
    expect(shown).toMatchObject([{ leader: { name: leader.name }, isLeader: leader === cluster.nodes[0] }]);
  });

  it('another node leads after a shutdown, when the work has ended (L4)', async () => {
    await start();
    const leader = await leaderOf('billing');
    const { token } = leader.leadership.election('billing');
    let hasEnded = false;
    const work = leader.leadership.election('billing').runAsLeader(async (signal) => {
      await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
      await cluster.advance(100);
      expect(leadersOf('billing')).toEqual([]);
      hasEnded = true;
    });
    const stopped = leader.stop();
    const next = await leaderOf('billing', leader);
    expect(hasEnded).toBe(true);
    expect(next.leadership.election('billing').token).toBeGreaterThan(token);
    await Promise.all([work, stopped]);
  });

  it('another node leads after the session of the leader has ended (L1, L3)', async () => {
    await start();
    const leader = await leaderOf('billing');
    const election = leader.leadership.election('billing');
    const { token, signal } = election;
    const others = running().filter((node) => node !== leader);
    cluster.split(
      [leader.name],
      others.map(({ name }) => name),
    );
    const next = await leaderOf('billing', leader);
    expect(signal.aborted).toBe(true);
    expect(election.isLeader()).toBe(false);
    expect(next.leadership.election('billing').token).toBeGreaterThan(token);
    cluster.heal();
    await cluster.eventually('the old leader knows the next one', () => election.leader?.name === next.name);
  });

  it('a node that steps down lets another one lead', async () => {
    await start();
    const leader = await leaderOf('billing');
    leader.leadership.election('billing').stepDown();
    await leaderOf('billing', leader);
    expect(leader.get(Billing).seen).toContain('lost billing: steppedDown');
  });

  it('the elections of a restarted node return to it after some time', async () => {
    await start(1_000);
    const before = await Promise.all(NAMES.map((name) => leaderOf(name)));
    const [node] = before as [TestNode];
    await node.stop();
    await Promise.all(NAMES.map((name) => leaderOf(name, node)));
    await node.start();
    await cluster.eventually(
      'each election is where it was',
      () => NAMES.every((name, index) => leadersOf(name)[0] === before[index]),
      15_000,
    );
  });

  it('a single node leads at once', async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      nodes: 1,
      module: (node) => ({ imports: [node], providers: [Billing] }),
      options: { leadership: { leaseMs: 20_000 } },
    });
    const leader = await leaderOf('billing');
    expect(leader.get(Billing).bill()).toBeGreaterThan(0);
  });

  it('refuses without a known size', async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      nodes: 1,
      module: (node) => ({ imports: [node], providers: [Billing] }),
      options: { size: undefined },
    });
    const [node] = cluster.nodes as [TestNode];
    expect(node.leadership.guarantee).toBe('best-effort');
    expect(() => node.get(Billing).bill()).toThrow(expect.objectContaining({ code: 'CLUSTER_NO_GUARANTEE' }));
  });
});
