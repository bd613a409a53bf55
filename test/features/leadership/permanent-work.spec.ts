import { Inject, Injectable } from '@nestjs/common';
import {
  OnElectionAcquired,
  OnElectionLost,
  OnLeadershipAcquired,
  OnLeadershipLost,
  type Leadership,
} from '@nest-cluster/core';
import { RUNTIME, type Runtime } from '@nest-cluster/core/internal';
import { Observable } from 'rxjs';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';

interface Term {
  readonly token: number;
  readonly signal: AbortSignal;
}

const LAST_BATCH_MS = 3_000;

describe.each([
  ['mesh', undefined],
  ['mesh', 'feed'],
  ['engine', undefined],
  ['engine', 'feed'],
] as const)('permanent work on the %s, in the election %s', (backend, election) => {
  const OnAcquired = election ? OnElectionAcquired(election) : OnLeadershipAcquired();
  const OnLost = election ? OnElectionLost(election) : OnLeadershipLost();
  let cluster: ClusterTestingModule;
  let open: { polls: number; mostPolls: number; streams: number };

  @Injectable()
  class Feed {
    readonly seen: string[] = [];
    isConnected = false;
    lastBatchMs = LAST_BATCH_MS;

    constructor(@Inject(RUNTIME) private readonly runtime: Runtime) {}

    @OnAcquired
    async poll({ signal }: Term): Promise<void> {
      if (signal.aborted) return;
      open.mostPolls = Math.max(open.mostPolls, ++open.polls);
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      await this.sleep(this.lastBatchMs);
      open.polls--;
    }

    @OnAcquired
    stream(): Observable<never> {
      return new Observable(() => {
        open.streams++;
        return () => open.streams--;
      });
    }

    @OnAcquired
    connect({ token }: Term): void {
      this.seen.push(`acquired ${token}`);
      this.isConnected = true;
    }

    @OnLost
    async disconnect({ token }: Term): Promise<void> {
      this.seen.push(`lost ${token}`);
      await this.sleep(100);
      this.isConnected = false;
    }

    sleep(ms: number): Promise<void> {
      return new Promise((resolve) => this.runtime.after(ms, resolve));
    }
  }

  const leadershipOf = ({ leadership }: TestNode): Leadership =>
    election ? leadership.election(election) : leadership;
  const findLeaders = (): TestNode[] =>
    cluster.nodes.filter((node) => node.isRunning && leadershipOf(node).isLeader());
  let leader: TestNode;

  async function delayRenewal(): Promise<void> {
    const { signal } = leadershipOf(leader);
    signal.addEventListener('abort', () => cluster.heal());
    cluster.split(
      [leader.name],
      cluster.nodes.filter((node) => node !== leader).map(({ name }) => name),
    );
    await cluster.eventually('the work is aborted', () => signal.aborted);
  }

  beforeEach(async () => {
    open = { polls: 0, mostPolls: 0, streams: 0 };
    cluster = await ClusterTestingModule.start({
      seed: 1,
      backend,
      module: (node) => ({ imports: [node], providers: [Feed] }),
    });
    await cluster.eventually('a node leads', () => findLeaders().length > 0);
    await cluster.advance(2_000);
    leader = findLeaders()[0] as TestNode;
  });

  afterEach(() => cluster.close());

  it('L10: begins again after a late renewal', async () => {
    const { token } = leadershipOf(leader);
    await delayRenewal();
    await cluster.advance(10_000);
    expect(leader.get(Feed).seen).toEqual([`acquired ${token}`, `lost ${token}`, `acquired ${token}`]);
    expect(leader.get(Feed).isConnected).toBe(true);
    expect(open).toEqual({ polls: 1, mostPolls: 1, streams: 1 });
  });

  it('L4: ends before the next leader begins, and before the last node has stopped', async () => {
    for (let deploy = 0; deploy < 2; deploy++) {
      const node = findLeaders()[0] as TestNode;
      await node.stop();
      await node.start();
      await cluster.advance(10_000);
      expect(open).toEqual({ polls: 1, mostPolls: 1, streams: 1 });
    }
    for (const node of cluster.nodes) await node.stop();
    expect(open).toEqual({ polls: 0, mostPolls: 1, streams: 0 });
  });

  function beginCalledWork(lastBatchMs: number): Promise<boolean> {
    const feed = leader.get(Feed);
    feed.lastBatchMs = 0;
    return leadershipOf(leader).runAsLeader(async (signal) => {
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      await feed.sleep(lastBatchMs);
      return findLeaders().length > 0;
    });
  }

  it.each(['a shutdown', 'stepDown()'])(
    'L4: called work may need longer than a lease to end in %s',
    async (cause) => {
      const hasOverlapped = beginCalledWork(7_000);
      if (cause === 'a shutdown') await leader.stop();
      else leadershipOf(leader).stepDown();
      expect(await cluster.finish(hasOverlapped)).toBe(false);
      await cluster.eventually('a node leads', () => findLeaders().length > 0, 1_000);
    },
  );

  if (election === undefined)
    it('does not keep the cluster without a leader if called work ignores its signal', async () => {
      const hasOverlapped = beginCalledWork(20_000);
      leadershipOf(leader).stepDown();
      expect(await cluster.finish(hasOverlapped)).toBe(true);
    });

  it('does not keep the election without a leader if it ignores its signal', async () => {
    leader.get(Feed).lastBatchMs = 3_600_000;
    leadershipOf(leader).stepDown();
    await cluster.eventually('a node leads', () => findLeaders().length > 0);
  });
});
