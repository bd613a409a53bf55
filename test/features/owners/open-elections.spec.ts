import { Readable } from 'node:stream';
import { Injectable } from '@nestjs/common';
import { LeaderOnly, OnElectionAcquired, OnNodeUp } from '@nest-cluster/core';
import { fakeLeadership } from '@nest-cluster/testing';
import { checkRule, outcomeOf, replaceMethod } from '../store/rules.fixture.js';
import { Accounts, BACKENDS, listNames, startWorld, world } from './accounts.fixture.js';
import { RUNTIME, type Runtime, unwrapLeadership } from '@nest-cluster/core/internal';

const ONE = 'account:1';

@Injectable()
class Watcher {
  @OnElectionAcquired()
  watch(): void {}
}

const listDrops = (): string[] => world.log.filter((line) => line.includes(`no longer leads ${ONE}`));

it('an owner tells the log that a blocked event loop has cost its connection', async () => {
  const cluster = await startWorld('mesh');
  await world.open([ONE]);
  // The clock goes on while no timer runs.
  const runtime = cluster.node(world.ownerOf(ONE) ?? '').get<Runtime>(RUNTIME);
  const { mono } = runtime;
  Object.assign(runtime, { mono: () => mono() + 10_000 });
  await cluster.advance(5_000);
  expect(listDrops()[0]).toMatch(/event loop was blocked.* ms or more\. .*raise CLUSTER_LEASE_MS/);
});

describe.each(BACKENDS)('open elections on the backend %s', (backend) => {
  it('last through a restart of all nodes and through clear(), and closed ones stay closed (L20)', async () => {
    const cluster = await startWorld(backend, { disks: true });
    await world.open(listNames(6));
    await cluster.finish(cluster.node('b').leadership.closeElection('account:5'));
    await cluster.finish(cluster.node('c').store.clear());
    await cluster.restart();
    await cluster.advance(20_000);
    expect([...world.held].map(({ election }) => election).sort()).toEqual(listNames(5));
  });

  it('tell the log why an owner that is cut off has dropped its connection, and what helps', async () => {
    const cluster = await startWorld(backend);
    await world.open([ONE]);
    const owner = world.ownerOf(ONE) ?? '';
    cluster.split(
      [owner],
      ['a', 'b', 'c'].filter((name) => name !== owner),
    );
    await cluster.advance(20_000);
    expect(listDrops()).toEqual([
      expect.stringMatching(/(answer late|not answered)\. .*raise CLUSTER_LEASE_MS/),
    ]);
  });

  it('follow the order of calls that are not awaited', async () => {
    const cluster = await startWorld(backend);
    const { leadership } = cluster.node('b');
    const [open, close] = [
      leadership.openElection.bind(leadership),
      leadership.closeElection.bind(leadership),
    ];
    await cluster.finish(
      Promise.all([open(ONE), close(ONE), open('account:2'), close('account:2'), open('account:2')]),
    );
    await cluster.advance(20_000);
    expect([...world.held].map(({ election }) => election)).toEqual(['account:2']);
  });

  it('are in a backup', async () => {
    const first = await startWorld(backend);
    await world.open(listNames(3));
    await first.finish(first.node('a').leadership.closeElection('account:2'));
    const backup = Buffer.concat(await first.finish(first.node('a').store.export().toArray()));
    await first.close();
    const cluster = await startWorld(backend);
    await cluster.finish(cluster.node('b').store.import(() => Readable.from([backup])));
    await cluster.advance(10_000);
    expect([...world.held].map(({ election }) => election).sort()).toEqual(listNames(2));
  });

  it('open from the entries that this release stores', async () => {
    const cluster = await startWorld(backend);
    const entries = [
      { id: 'x', first: 'gone', news: 'watched' },
      { id: 'y' },
      { id: 'z', isClosed: true },
      'foreign',
    ];
    for (const [at, entry] of entries.entries())
      await cluster.finish(
        cluster.node('a').store.set(`nest-cluster:election:account:${at}`, entry, { if: 'absent' }),
      );
    await cluster.advance(10_000);
    expect([...world.held].map(({ election }) => election).sort()).toEqual(listNames(2));
  });

  it('are listed by all nodes, and led only by those with a matching pattern', async () => {
    const cluster = await startWorld(backend, {
      providers: (node) => (node === 'a' ? [Watcher] : [Accounts]),
    });
    await world.open(listNames(4), cluster.node('a'));
    await cluster.advance(1_500);
    expect(world.spread).toEqual([0, 2, 2]);
    for (const { leadership } of cluster.nodes)
      expect(leadership.listOpenElections().map(({ name, leader }) => [name, leader?.name])).toEqual(
        listNames(4).map((name) => [name, world.ownerOf(name)]),
      );
  });

  it('are not entered by a look, by a call, or by election() after their close', async () => {
    const cluster = await startWorld(backend);
    const { leadership } = cluster.node('a');
    expect(leadership.peekElection(ONE)).toBeUndefined();
    expect(await cluster.finish(outcomeOf(cluster.node('a').get(Accounts).send(1)))).toBe(
      'CLUSTER_NOT_LEADER',
    );
    await world.open([ONE]);
    world.connects[0]?.signal.addEventListener('abort', () =>
      cluster.nodes.map((node) => node.leadership.election(ONE)),
    );
    await cluster.finish(leadership.closeElection(ONE));
    expect(leadership.election(ONE).isLeader()).toBe(false);
    expect(await cluster.finish(outcomeOf(cluster.node('b').get(Accounts).send(1)))).toBe(
      'CLUSTER_NOT_LEADER',
    );
    await cluster.advance(90_000);
    expect([world.connects.length, leadership.peekElection(ONE), leadership.elections()]).toEqual([
      1,
      undefined,
      [],
    ]);
  });

  it('connect once if all nodes open them at once, and again after a close', async () => {
    const cluster = await startWorld(backend);
    await cluster.finish(Promise.all(cluster.nodes.map(({ leadership }) => leadership.openElection(ONE))));
    await cluster.advance(100);
    expect(world.connects).toHaveLength(1);
    await cluster.finish(cluster.node('b').leadership.closeElection(ONE));
    await cluster.finish(cluster.node('c').leadership.openElection(ONE));
    await cluster.advance(100);
    expect([world.held.size, world.connects.length]).toEqual([1, 2]);
    expect(world.connects[1]?.token).toBeGreaterThan(world.connects[0]?.token ?? Infinity);
  });

  checkRule(
    'are closed only after the calls and the clean-up of the owner (L20)',
    async () => {
      const cluster = await startWorld(backend);
      await world.open([ONE]);
      world.cleanUpMs = 3_000;
      const other = world.running.find(({ name }) => name !== world.ownerOf(ONE)) ?? cluster.node('a');
      const call = outcomeOf(other.get(Accounts).send(1, 4_000));
      await cluster.advance(100);
      await cluster.finish(other.leadership.closeElection(ONE));
      expect(world.held.size).toBe(0);
      expect(await cluster.finish(call)).toBe('done');
    },
    { 'a close does not wait': replaceMethod('OpenElections', 'awaitOwner', async () => undefined) },
  );

  it('are closed only when the lease of an owner that is cut off has ended (L20)', async () => {
    const cluster = await startWorld(backend);
    await world.open([ONE]);
    const owner = world.ownerOf(ONE) ?? '';
    const others = world.running.filter(({ name }) => name !== owner);
    cluster.split(
      [owner],
      others.map(({ name }) => name),
    );
    await cluster.finish(others[0]?.leadership.closeElection(ONE) ?? Promise.reject());
    expect(world.ownerOf(ONE)).toBeUndefined();
    cluster.heal();
    await cluster.advance(30_000);
    expect(world.held.size).toBe(0);
  });

  it('are closed by their own handler, and by their own call', async () => {
    const cluster = await startWorld(backend);
    await world.open(['account:2']);
    const other = world.running.find(({ name }) => name !== world.ownerOf('account:2')) ?? cluster.node('a');
    const since = cluster.now;
    await cluster.finish(other.get(Accounts).logOut(2));
    world.onConnect = ({ election }, leadership) => leadership.closeElection(election);
    await cluster.finish(other.leadership.openElection(ONE));
    await cluster.eventually('both have ended', () => world.connects.length === 2 && world.held.size === 0);
    expect(cluster.now - since).toBeLessThan(500);
    await cluster.advance(20_000);
    expect(world.connects).toHaveLength(2);
  });

  checkRule(
    'are not begun by a node that has missed their close (L20)',
    async () => {
      const cluster = await startWorld(backend);
      await world.open([ONE]);
      const owner = cluster.node(world.ownerOf(ONE) ?? '');
      for (const { leadership } of world.running.filter((node) => node !== owner))
        jest
          .spyOn(Reflect.get(unwrapLeadership(leadership).openings ?? {}, 'entries'), 'review')
          .mockReturnValue(undefined);
      // A close by the election's own work tells no other node.
      await cluster.finish(owner.get(Accounts).logOut(1));
      await cluster.advance(10_000);
      expect(world.connects).toHaveLength(1);
    },
    {
      'a winner does not ask whether the election is open': replaceMethod(
        'OpenedEntries',
        'adopt',
        (adopt, args) => {
          adopt(...args);
          Object.assign(args[0] as object, { confirm: undefined });
        },
      ),
    },
  );

  it('run each call at the owner, also right after the opening on another node', async () => {
    const cluster = await startWorld(backend);
    for (const id of [1, 2, 3]) {
      await cluster.finish(cluster.node('a').leadership.openElection(`account:${id}`));
      const ran = await cluster.finish(Promise.all(cluster.nodes.map((node) => node.get(Accounts).send(id))));
      expect(ran).toEqual(cluster.nodes.map(() => world.ownerOf(`account:${id}`)));
    }
  });

  checkRule(
    'move to the node that an operator names, between two calls, and say why',
    async () => {
      const cluster = await startWorld(backend);
      await world.open([ONE]);
      const from = world.ownerOf(ONE);
      const [caller, to] = world.running.filter(({ name }) => name !== from);
      const accounts = caller?.get(Accounts) as Accounts;
      const { leadership } = cluster.node('a');
      const running = accounts.send(1, 5_000).catch(String);
      await cluster.advance(100);
      const moved = leadership.moveElection(ONE, to?.name);
      await cluster.advance(100);
      expect(await cluster.finish(Promise.all([running, accounts.send(1), moved]))).toEqual([
        from,
        to?.name,
        undefined,
      ]);
      expect(world.log).toContainEqual(
        expect.stringMatching(`no longer leads ${ONE} .*because it was asked to move it to ${to?.name}`),
      );
      expect(await cluster.finish(outcomeOf(leadership.moveElection(ONE, 'z')))).toBe('CLUSTER_NODE_UNKNOWN');
      expect(await cluster.finish(outcomeOf(leadership.moveElection('account:9')))).toBe(
        'CLUSTER_NOT_LEADER',
      );
    },
    { 'a move does not wait for the calls': replaceMethod('NodeLeadership', 'finishCalls', async () => 0) },
  );

  it('move after a deadline if a call does not end', async () => {
    const cluster = await startWorld(backend);
    await world.open([ONE]);
    const call = outcomeOf(cluster.node('a').get(Accounts).send(1, 12_000));
    await cluster.advance(100);
    const moved = cluster.node('a').leadership.moveElection(ONE);
    await cluster.advance(10_500);
    expect(world.connects[0]?.signal.aborted).toBe(true);
    await cluster.finish(Promise.all([moved, call]));
    expect(world.connects).toHaveLength(2);
  });
});

describe('refusals', () => {
  it('beyond the limit of elections, also in a burst', async () => {
    const cluster = await startWorld('engine');
    const { leadership } = cluster.node('a');
    Object.assign(unwrapLeadership(leadership), { electionsMax: 5 });
    const outcomes = await cluster.finish(
      Promise.all(listNames(7).map((name) => outcomeOf(leadership.openElection(name)))),
    );
    expect(outcomes).toEqual([...Array<string>(5).fill('done'), 'CLUSTER_BUSY', 'CLUSTER_BUSY']);
    expect(await cluster.finish(outcomeOf(leadership.openElection(ONE)))).toBe('done');
  });

  it.each([
    ['mesh', false, 'CLUSTER_OPTIONS_INVALID'],
    ['mesh', true, 'done'],
    ['engine', false, 'done'],
  ] as const)(
    'in production, on the backend %s with schedulesInMemory %s: %s',
    async (backend, schedulesInMemory, outcome) => {
      const env = jest.replaceProperty(process, 'env', { ...process.env, NODE_ENV: 'production' });
      const cluster = await startWorld(backend, { options: { cluster: 'shop', schedulesInMemory } }).finally(
        () => env.restore(),
      );
      expect(await cluster.finish(outcomeOf(cluster.node('a').leadership.openElection(ONE)))).toBe(outcome);
    },
  );

  it('of a pattern as a name, and of leaving an open election', async () => {
    const cluster = await startWorld('engine');
    const { leadership } = cluster.node('a');
    await world.open([ONE]);
    const calls = [
      leadership.openElection('account:*'),
      leadership.closeElection(''),
      leadership.leaveElection(ONE),
    ];
    expect(await Promise.all(calls.map(outcomeOf))).toEqual([
      'CLUSTER_KEY_INVALID',
      'CLUSTER_KEY_INVALID',
      'CLUSTER_OPTIONS_INVALID',
    ]);
  });

  it('of a pattern in @LeaderOnly(), and of a function without forward', () => {
    const decorate = (decorator: MethodDecorator) => () => decorator({}, 'send', { value: () => undefined });
    expect(decorate(LeaderOnly('account:*', { forward: true }))).toThrow(/has a pattern/);
    expect(decorate(Reflect.apply(LeaderOnly, undefined, [() => ONE]) as MethodDecorator)).toThrow(
      /needs \{ forward: true \}/,
    );
  });

  it('of a function on a listener', async () => {
    @Injectable()
    class Listener {
      @OnNodeUp()
      @LeaderOnly(() => ONE, { forward: true, otherwise: 'throw' })
      async greet(): Promise<void> {}
    }
    await expect(startWorld('engine', { providers: () => [Listener] })).rejects.toThrow(/Listener.greet/);
  });
});

it('a call with a function runs in a unit test under a fake', async () => {
  class Mailer {
    @LeaderOnly((id: string) => `account:${id}`, { forward: true })
    async send(id: string): Promise<string> {
      return id;
    }
  }
  const leadership = fakeLeadership();
  await leadership.openElection(ONE);
  expect(leadership.listOpenElections()).toEqual([{ name: ONE, leader: leadership.leader, isLeader: true }]);
  expect(await leadership.bind(new Mailer()).send('1')).toBe('1');
  await leadership.closeElection(ONE);
  expect(leadership.peekElection(ONE)).toBeUndefined();
});

it('work that reads its token in its clean-up does not enter a left election again', async () => {
  const cluster = await startWorld('engine', { nodes: ['a'] });
  const { leadership } = cluster.node('a');
  world.onConnect = async ({ signal }) => {
    await new Promise((resolve) =>
      signal.addEventListener('abort', () => resolve(leadership.election(ONE).token)),
    );
    return leadership.election(ONE).token;
  };
  leadership.election(ONE);
  await cluster.eventually('it is connected', () => world.held.size === 1, 20_000);
  await cluster.finish(leadership.leaveElection(ONE));
  await cluster.advance(20_000);
  expect(world.connects).toHaveLength(1);
});
