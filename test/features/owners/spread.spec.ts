/** The balancer (L22), and the handover of failing work (L23). */
import { Injectable } from '@nestjs/common';
import { Cluster, ClusterCron, ClusterCrons, LeaderOnly, OnLeadershipAcquired } from '@nest-cluster/core';
import { checkRule, outcomeOf, replaceMethod } from '../store/rules.fixture.js';
import { Accounts, BACKENDS, listNames, startWorld, world } from './accounts.fixture.js';
import { unwrapLeadership } from '@nest-cluster/core/internal';

const COUNT = 60;

/** Calls each account in turn on the youngest node, until the returned function is called. That resolves with the errors. */
function keepCalling(): () => Promise<unknown[]> {
  const calls: Promise<unknown>[] = [];
  let isOn = true;
  void (async () => {
    for (let at = 0; isOn; at++) {
      const caller = world.running.toSorted(
        (one, other) => other.cluster.self.startedAt - one.cluster.self.startedAt,
      )[0];
      if (caller) calls.push(outcomeOf(caller.get(Accounts).send(at % COUNT, 300)));
      await world.sleep(50);
    }
  })();
  return async () => {
    isOn = false;
    expect(calls.length).toBeGreaterThan(100);
    return (await world.cluster.finish(Promise.all(calls))).filter((outcome) => outcome !== 'done');
  };
}

@Injectable()
class Poller {
  constructor(private readonly cluster: Cluster) {}

  @OnLeadershipAcquired()
  poll(): void {
    world.log.push(`polls on ${this.cluster.self.name}`);
    if (world.fails(this.cluster.self.name, '')) throw new Error('no route to the feed');
  }
}

@Injectable()
class LongJob {
  @ClusterCron('0 0 1 1 *', { name: 'long' })
  run(): Promise<void> {
    return world.sleep(200_000);
  }
}

@Injectable()
class AccountJob {
  @ClusterCron('* * * * *', { name: 'sync' })
  @LeaderOnly('account:0')
  run(): Promise<void> {
    return world.sleep(200_000);
  }
}

describe.each(BACKENDS)('the spread on the backend %s', (backend) => {
  it('is even after a scale-up, with no further move and no failed call', async () => {
    const cluster = await startWorld(backend, { spare: ['d'] });
    await world.open(listNames(COUNT));
    const [leader, stop] = [cluster.leader?.name, keepCalling()];
    await cluster.node('d').start();
    await cluster.advance(45_000);
    expect(await stop()).toEqual([]);
    expect([world.spread, world.connects.length, cluster.leader?.name]).toEqual([
      [15, 15, 15, 15],
      COUNT + 15,
      leader,
    ]);
  });

  checkRule(
    'moves each id once in a deploy that starts first',
    async () => {
      const cluster = await startWorld(backend, { spare: ['d', 'e', 'f'] });
      await world.open(listNames(COUNT));
      const stop = keepCalling();
      for (const [old, next] of ['ad', 'be', 'cf']) {
        await cluster.node(next ?? '').start();
        await cluster.advance(5_000);
        await cluster.node(old ?? '').stop();
      }
      await cluster.advance(45_000);
      expect([await stop(), world.doubles]).toEqual([[], []]);
      expect([world.spread, world.connects.length]).toEqual([[20, 20, 20], 2 * COUNT]);
    },
    { 'a stopping node names no heirs': replaceMethod('Placement', 'bequeath', async () => undefined) },
  );

  it('moves each id at most 1.7 times in a deploy in place', async () => {
    const cluster = await startWorld(backend);
    await world.open(listNames(COUNT));
    for (const node of cluster.nodes) {
      await node.stop();
      await node.start();
      await cluster.advance(5_000);
    }
    await cluster.advance(45_000);
    expect([world.spread, world.doubles]).toEqual([[20, 20, 20], []]);
    expect(world.connects.length - COUNT).toBeLessThanOrEqual(1.7 * COUNT);
  });

  it('leaves the ids that an operator has moved, and moves others instead', async () => {
    const cluster = await startWorld(backend);
    await world.open(listNames(9));
    const moved = listNames(9)
      .filter((name) => world.ownerOf(name) !== 'a')
      .slice(0, 3);
    for (const name of moved) await cluster.finish(cluster.node('b').leadership.moveElection(name, 'a'));
    await cluster.advance(120_000);
    expect([world.spread, moved.map((name) => world.ownerOf(name))]).toEqual([
      [3, 3, 3],
      ['a', 'a', 'a'],
    ]);
  });

  it('leaves an election that is not open where an operator has moved it', async () => {
    const cluster = await startWorld(backend);
    for (const { leadership } of cluster.nodes) leadership.election('account:0');
    await cluster.advance(45_000);
    const to = world.running.find(({ name }) => name !== world.ownerOf('account:0'))?.name;
    await cluster.finish(cluster.node('a').leadership.moveElection('account:0', to));
    await cluster.advance(60_000);
    expect(world.ownerOf('account:0')).toBe(to);
  });

  it('rejects a move that another node than the named one has won', async () => {
    const cluster = await startWorld(backend);
    await world.open(listNames(1));
    const to = world.running.find(({ name }) => name !== world.ownerOf('account:0'));
    unwrapLeadership(to!.leadership).entered.get('account:0')!.standBack(true);
    await expect(cluster.finish(to!.leadership.moveElection('account:0', to!.name))).rejects.toMatchObject({
      code: 'CLUSTER_NOT_LEADER',
      message: expect.stringContaining(`took it before ${to!.name}`),
    });
    expect(world.ownerOf('account:0')).not.toBe(to!.name);
  });

  it('leaves an id with its owner if an operator has named that node', async () => {
    const cluster = await startWorld(backend, { spare: ['d'] });
    const names = listNames(12);
    await world.open(names);
    const owners = names.map((name) => world.ownerOf(name));
    for (const [at, name] of names.entries())
      await cluster.finish(cluster.node('b').leadership.moveElection(name, owners[at]));
    await cluster.node('d').start();
    await cluster.advance(60_000);
    expect([names.map((name) => world.ownerOf(name)), world.connects.length]).toEqual([owners, 12]);
  });

  it('leaves an election whose job runs, and those that are not open', async () => {
    const cluster = await startWorld(backend, { providers: () => [Accounts, AccountJob] });
    await world.open(listNames(1));
    const owner = world.ownerOf('account:0') ?? '';
    const placement = unwrapLeadership(cluster.node('a').leadership).placing as unknown as {
      chooseFirst(): string;
    };
    jest.spyOn(placement, 'chooseFirst').mockReturnValue(cluster.node(owner).cluster.self.incarnation);
    await world.open(listNames(5, 1));
    expect(Math.max(...world.spread)).toBe(6);
    await cluster.advance(150_000);
    expect(world.spread).toEqual([2, 2, 2]);
    expect(world.connects.filter(({ election }) => election === 'account:0')).toHaveLength(1);
  });
});

describe.each(BACKENDS)('failing work on the backend %s', (backend) => {
  checkRule(
    'leaves a broken node, which then gets no new ids',
    async () => {
      const cluster = await startWorld(backend);
      world.fails = (node) => node === 'b';
      await cluster.finish(
        Promise.all(listNames(12).map((name) => cluster.node('a').leadership.openElection(name))),
      );
      await cluster.advance(100_000);
      await cluster.finish(
        Promise.all(listNames(6, 12).map((name) => cluster.node('b').leadership.openElection(name))),
      );
      await cluster.advance(1_000);
      expect(world.spread).toEqual([9, 0, 9]);
      await cluster.advance(120_000);
      expect(world.connects.length).toBe(18);
      expect(world.log).toContainEqual(
        expect.stringMatching(/no longer leads account:.*Accounts.connect\(\) keeps failing here/),
      );
    },
    { 'no cure is announced': replaceMethod('FailingWork', 'reviewCures', () => undefined) },
  );

  it('comes to rest if it fails everywhere, and the other ids are spread as before', async () => {
    const cluster = await startWorld(backend);
    world.fails = (_node, election) => election === 'account:0';
    await cluster.finish(cluster.node('a').leadership.openElection('account:0'));
    await cluster.advance(600_000);
    expect(world.log.filter((line) => line.startsWith('this node leads account:0 ('))).toHaveLength(3);
    await world.open(listNames(8, 1));
    expect(world.spread.toSorted()).toEqual([2, 3, 3]);
  });

  it('spares no node after an outage that all of them had', async () => {
    const cluster = await startWorld(backend);
    world.fails = () => true;
    await cluster.finish(
      Promise.all(listNames(30).map((name) => cluster.node('a').leadership.openElection(name))),
    );
    await cluster.advance(70_000);
    world.fails = () => false;
    await cluster.advance(120_000);
    await world.open(listNames(30, 30));
    expect(world.spread).toEqual([20, 20, 20]);
  });

  it('hands the main lead to a node with its methods, and rests if it fails there too', async () => {
    const cluster = await startWorld(backend, {
      nodes: ['a', 'b', 'c', 'd', 'e'],
      providers: (node) => (node === 'b' || node === 'e' ? [Poller] : []),
    });
    await cluster.eventually('a poller leads', () => ['b', 'e'].includes(cluster.leader?.name ?? ''), 90_000);
    world.fails = () => true;
    cluster.leader?.leadership.stepDown();
    await cluster.advance(30_000);
    const [first, from] = [cluster.leader?.name, world.log.length];
    await cluster.advance(400_000);
    expect(cluster.leader?.name).toBe(first === 'b' ? 'e' : 'b');
    expect(world.log.slice(from).filter((line) => line.startsWith('this node leads (token'))).toHaveLength(1);
  });

  it('keeps the main lead during the run of a job', async () => {
    const cluster = await startWorld(backend, { providers: () => [Poller, LongJob] });
    const before = cluster.leader;
    world.fails = (node) => node !== before?.name;
    before?.leadership.stepDown();
    await cluster.advance(5_000);
    const broken = cluster.leader;
    await cluster.finish(cluster.node('a').get(ClusterCrons).run('long'));
    await cluster.advance(190_000);
    expect([broken === before, cluster.leader?.name]).toEqual([false, broken?.name]);
    await cluster.advance(100_000);
    expect(cluster.leader?.name).toBe(before?.name);
  });
});
