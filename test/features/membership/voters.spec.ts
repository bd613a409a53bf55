/** Founding, seats, losses and recovery in applications, in virtual time (V1 to V8, K4). */
import {
  ClusterTestingModule,
  isolatedCluster,
  MemoryLeaseServer,
  VirtualTime,
  type TestNode,
} from '@nest-cluster/testing';
import {
  Cluster,
  ClusterLocks,
  ClusterModule,
  registerLease,
  type ClusterOptions,
  type LeaseRegister,
} from '@nest-cluster/core';
import { resolveOptions, unwrapLeadership } from '@nest-cluster/core/internal';
import { Test } from '@nestjs/testing';

let cluster: ClusterTestingModule;
/** What discovery lists. */
let listed: readonly string[];
/** Runs when a node that shuts down has given up its seat, and is still a member. */
const beforeLeave = jest.fn();

const addressOf = (name: string): string => `127.0.0.${'abcdefg'.indexOf(name) + 1}:20001`;
const node = (name: string): TestNode => cluster.node(name);
const votersAt = (name: string): string =>
  node(name)
    .cluster.voters.list.map((voter) => voter.name)
    .join('');
const causesAt = (name: string): string[] => node(name).cluster.losses.map(({ cause }) => cause);
const warningAt = (name: string, code: string): string | undefined =>
  node(name).cluster.warnings.find((warning) => warning.code === code)?.message;
const claim = (name: string, key: string): Promise<number> =>
  cluster.finish(node(name).store.set(key, name, { if: 'absent' }));
const read = async (name: string, key: string): Promise<unknown> =>
  (await cluster.finish(node(name).store.read(key))).value;
const lock = (name: string, key: string) =>
  cluster.finish(node(name).get(ClusterLocks).acquire(key, { ttlMs: 60_000, waitMs: 0 }));
const joined = (name: string): Promise<void> =>
  cluster.eventually(`${name} has joined`, () => node(name).cluster.hasJoined);
const stop = (...names: string[]): Promise<unknown> => Promise.all(names.map((name) => node(name).stop()));

async function start(names: string, options: ClusterOptions = {}): Promise<void> {
  listed = names.split('');
  const strategy = { name: 'list', listsAll: true, discover: async () => listed.map(addressOf) };
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: listed,
    module: (own) => ({
      imports: [own],
      providers: [{ provide: 'hook', useValue: { onModuleDestroy: beforeLeave } }],
    }),
    options: { size: undefined, strategy, ...options },
  });
}

function engine(register: LeaseRegister = new MemoryLeaseServer().register()): ClusterOptions {
  return {
    leadership: { provider: registerLease('memory', () => ({ leaseMs: 2_000, register: () => register })) },
  };
}

describe.each([
  ['own votes', (): ClusterOptions => ({})],
  ['a lease in an engine', engine],
])('with %s', (_, options) => {
  afterEach(() => cluster.close());

  it('V1: nodes beyond votersMax are ready without a seat, and get the next free one', async () => {
    await start('abcd', { ...options(), votersMax: 3 });
    expect(votersAt('a')).toHaveLength(3);
    expect(cluster.nodes.map((each) => [each.cluster.state, each.cluster.voters.margin])).toEqual(
      Array.from({ length: 4 }, () => ['green', 1]),
    );
    const leaver = votersAt('a').charAt(0);
    const others = 'abcd'.replace(leaver, '');
    await stop(leaver);
    expect(votersAt(others.charAt(0))).toBe(others);
  });

  it('V1: nodes without a seat acknowledge no write', async () => {
    await start('abcde', { ...options(), votersMax: 3 });
    const voters = votersAt('a').split('');
    const others = listed.filter((name) => !voters.includes(name));
    cluster.split(voters, others);
    await expect(cluster.finish(node(others[0] ?? '').store.set('key', 1))).rejects.toMatchObject({
      code: 'CLUSTER_QUORUM_UNAVAILABLE',
    });
  });

  it('V2: all nodes but one shut down at once', async () => {
    await start('abcde', options());
    await claim('a', 'seat');
    await stop('a', 'b', 'c', 'd');
    expect([await read('e', 'seat'), votersAt('e'), causesAt('e')]).toEqual(['a', 'e', []]);
  });

  it('V2: the node that stays gets a plain write that only the leaving ones have acknowledged', async () => {
    await start('abc', options());
    const leader = cluster.leader?.name ?? '';
    const [writer = '', stayer = ''] = listed.filter((name) => name !== leader);
    cluster.split([writer], [stayer]);
    await cluster.finish(node(writer).store.set('key', 1));
    await stop(writer, leader);
    expect(await node(stayer).store.get('key')).toBe(1);
  });

  it.each(['quorum', 'all'] as const)(
    'S2: a node that has left does not acknowledge its last write alone, with ack %s',
    async (ack) => {
      await start('ab', { ...options(), shutdownTimeoutMs: 1_000 });
      const { store } = node('a');
      let outcome: Promise<string> | undefined;
      beforeLeave.mockImplementationOnce(() => {
        cluster.split(['a'], ['b']);
        outcome = store.set('last', 1, { ack }).then(
          () => 'acknowledged',
          () => 'rejected',
        );
      });
      await stop('a');
      expect([await outcome, await node('b').store.get('last')]).toEqual(['rejected', undefined]);
    },
  );

  it('V2: fewer nodes than sizeMin decide nothing until another one starts', async () => {
    await start('abc', { ...options(), sizeMin: 2 });
    await claim('a', 'seat');
    await stop('a', 'b');
    await expect(claim('c', 'other')).rejects.toThrow(/leader/);
    expect(node('c').cluster.state).toBe('red');
    await node('a').start();
    await joined('a');
    expect([await read('a', 'seat'), causesAt('c')]).toEqual(['a', []]);
  });

  it('V3, V4: a new node that cannot reach a listed one is not ready, and names the address', async () => {
    await start('ab', options());
    await stop('b');
    await claim('a', 'seat');
    cluster.split(['a'], ['b']);
    await node('b').start();
    node('a').leadership.stepDown();
    await expect(claim('b', 'seat')).rejects.toThrow(/leader|ready/);
    await cluster.advance(15_000);
    expect([node('b').cluster.hasJoined, node('b').store.ready]).toEqual([false, false]);
    expect(warningAt('b', 'CLUSTER_FOUNDING_WAITS')).toContain(addressOf('a'));
    cluster.heal();
    await joined('b');
    expect([
      await node('b').store.get('seat'),
      votersAt('b'),
      warningAt('b', 'CLUSTER_FOUNDING_WAITS'),
    ]).toEqual(['a', 'ab', undefined]);
  });

  it('K4: the time to live of a conditional entry continues on a node that started later', async () => {
    await start('ab', options());
    await stop('b');
    await cluster.finish(node('a').store.set('claim', 1, { if: 'absent', ttl: 30_000 }));
    const writtenAt = cluster.now;
    await cluster.advance(15_000);
    await node('b').start();
    await joined('b');
    await stop('a');
    await cluster.advance(writtenAt + 29_900 - cluster.now);
    expect(await read('b', 'claim')).toBe(1);
    await cluster.advance(1_000);
    expect(await read('b', 'claim')).toBeUndefined();
  });
});

describe.each([
  ['a list', {}],
  ['a size', { size: 1 }],
])('own votes with %s', (_, options) => {
  afterEach(() => cluster.close());

  it('V5: two clusters meet; the older wins, and no lock of the younger is granted while it is held', async () => {
    await start('ab', options);
    await stop('b');
    cluster.split(['a'], ['b']);
    await node('b').start();
    await joined('b');
    for (const name of ['b', 'a']) await Promise.all([claim(name, 'seat'), claim(name, `only ${name}`)]);
    const [older, younger] = [await lock('a', 'import'), await lock('b', 'import')];
    cluster.heal();
    await cluster.eventually('both report', () => causesAt('a').length > 0 && causesAt('b').length > 0);
    expect([await read('b', 'seat'), await read('b', 'only a'), await read('a', 'only b')]).toEqual([
      'a',
      'a',
      'b',
    ]);
    expect(node('b').cluster.losses).toMatchObject([
      {
        cause: 'merged',
        conflicts: [
          { kind: 'entry', key: 'seat', kept: 'a', dropped: 'b' },
          { kind: 'lock', key: 'import' },
        ],
      },
    ]);
    expect(warningAt('a', 'CLUSTER_DECISIONS_LOST')).toContain('/cluster/losses');
    await cluster.finish(Promise.resolve(older?.release()));
    expect([younger?.isHeld, await lock('a', 'import')]).toEqual([true, null]);
    await cluster.advance(62_000);
    expect(younger?.isHeld).toBe(false);
    expect((await lock('a', 'import'))?.token).toBeGreaterThan(younger?.token ?? Infinity);
  });

  it('V8: a recovery needs the right names, and wins against voters that return', async () => {
    await start('abc', options);
    await Promise.all([claim('a', 'deleted here'), claim('a', 'deleted there')]);
    const refused = { code: 'CLUSTER_RECOVERY_REFUSED' };
    await expect(node('c').cluster.recover({ ended: ['a', 'b'] })).rejects.toMatchObject(refused);
    cluster.split(['a', 'b'], ['c']);
    await cluster.advance(20_000);
    expect(warningAt('c', 'CLUSTER_MAJORITY_LOST')).toContain('POST /cluster/recover {"ended":["a","b"]}');
    for (const ended of [['a'], ['a', 'b', 'c']])
      await expect(node('c').cluster.recover({ ended })).rejects.toMatchObject(refused);
    await cluster.finish(node('c').cluster.recover({ ended: ['a', 'b'] }));
    await claim('c', 'seat');
    await claim('a', 'seat');
    await cluster.finish(
      Promise.all([node('c').store.delete('deleted here'), node('a').store.delete('deleted there')]),
    );
    cluster.heal();
    await cluster.eventually('the states are merged', () => causesAt('c').includes('merged'));
    await cluster.settled();
    expect([
      await read('a', 'seat'),
      await read('a', 'deleted here'),
      await read('c', 'deleted there'),
    ]).toEqual(['c', undefined, undefined]);
    expect(causesAt('c')).toEqual(['votersLost', 'merged']);
  });

  it('V8: survivors recover by discovery only after it has stopped listing the others', async () => {
    await start('abc', { ...options, lostMajority: 'discovery' });
    expect(node('c').leadership.limits.join()).toContain('not listed for 30 s');
    cluster.split(['a', 'b'], ['c']);
    await cluster.advance(60_000);
    await stop('a', 'b');
    listed = ['c'];
    await cluster.advance(29_000);
    expect(node('c').cluster.state).toBe('red');
    await cluster.eventually('c leads', () => node('c').isLeader);
  });
});

describe.each([true, false])('size alone, with listsAll %s', (listsAll) => {
  afterEach(() => cluster.close());

  const startSized = (names: string, options: ClusterOptions): Promise<void> =>
    start(names, {
      ...options,
      strategy: { name: 'list', listsAll, discover: async () => (listsAll ? listed : ['a']).map(addressOf) },
    });

  /** The others do not see them leave. */
  async function kill(...names: string[]): Promise<void> {
    cluster.split(
      listed.filter((name) => !names.includes(name)),
      ...names.map((name) => [name]),
    );
    await stop(...names);
    await cluster.advance(15_000);
    cluster.heal();
  }

  it('V8: two of three are killed; one restart brings a leader, and both bring a report and a wait for locks', async () => {
    await startSized('abc', { size: 3 });
    await Promise.all([claim('b', 'seat'), lock('b', 'import')]);
    await kill('b', 'c');
    await node('b').start();
    await cluster.eventually('a node leads', () => node('a').isLeader || node('b').isLeader, 5_000);
    await cluster.finish(node('a').store.set('plain', 1));
    await expect(claim('a', 'other')).rejects.toThrow(/leader/);
    await node('c').start();
    await joined('c');
    expect([await read('c', 'seat'), causesAt('a'), await lock('a', 'export')]).toEqual([
      'b',
      ['votersLost'],
      null,
    ]);
    await cluster.advance(62_000);
    expect(await lock('a', 'export')).not.toBeNull();
  });

  it('K3: one of two is killed and restarts, which loses nothing and bars no lock', async () => {
    await startSized('ab', { size: 2 });
    await Promise.all([claim('b', 'seat'), lock('b', 'import')]);
    await kill('b');
    await node('b').start();
    await joined('b');
    expect([await read('b', 'seat'), causesAt('a')]).toEqual(['b', []]);
    expect(await lock('a', 'export')).not.toBeNull();
  });

  it('V2: the new one of a single replica continues although it never hears that the old one has left', async () => {
    await startSized('ab', { size: 1 });
    await claim('a', 'seat');
    beforeLeave.mockImplementationOnce(() => cluster.split(['a'], ['b']));
    await stop('a');
    expect([await read('b', 'seat'), causesAt('b')]).toEqual(['a', []]);
  });

  it('L5: a voter that was cut off makes a quorum as soon as it returns', async () => {
    await startSized('abc', { size: 3 });
    cluster.split(['a', 'b'], ['c']);
    await cluster.advance(20_000);
    await claim('a', 'seat');
    cluster.heal();
    cluster.split(['a'], ['b', 'c']);
    await cluster.advance(20_000);
    expect([await read('c', 'seat'), causesAt('c')]).toEqual(['a', []]);
  });

  it('L1: nodes without a seat do not replace voters that are cut off', async () => {
    await startSized('abcdefg', { size: 3, votersMax: 3 });
    const voters = votersAt('a').replace('a', '').slice(0, 2).split('');
    const others = listed.filter((name) => !voters.includes(name));
    cluster.split(voters, others);
    await cluster.advance(60_000);
    expect(others.filter((name) => node(name).cluster.state !== 'red')).toEqual([]);
  });

  it('V8: the remedy leaves out a voter that has restarted, and the log counts voters', async () => {
    await startSized('abcde', { size: 3 });
    await kill('b', 'c', 'd', 'e');
    await node('b').start();
    await cluster.advance(20_000);
    expect(warningAt('b', 'CLUSTER_MAJORITY_LOST')).toContain('{"ended":["c","d","e"]}');
    expect(warningAt('a', 'CLUSTER_NOT_GREEN')).toContain('no quorum: 1 of 5 voters');
  });
});

describe('a lease in an engine', () => {
  afterEach(() => cluster.close());

  it('V7: after a shutdown of all nodes, a new one waits for no voter, and reports the loss', async () => {
    await start('abc', engine());
    await stop('c');
    await stop('a', 'b');
    listed = ['c'];
    await node('c').start();
    await cluster.eventually('c has joined', () => node('c').cluster.hasJoined, 4_000);
    expect(causesAt('c')).toEqual(['restarted']);
  });

  it.each([1, 2])(
    'V7: with sizeMin %i, a leader that is cut off from most voters leaves the lease to them',
    async (sizeMin) => {
      await start('abc', { ...engine(), sizeMin });
      const leader = cluster.leader?.name ?? '';
      const others = listed.filter((name) => name !== leader);
      cluster.split([leader], others);
      await cluster.advance(30_000);
      expect([votersAt(leader), node(leader).cluster.state]).toEqual([others.join(''), 'red']);
    },
  );

  it('V7: a node that was cut off while the last voter shut down continues, and reports the loss', async () => {
    await start('ab', engine());
    const leader = cluster.leader?.name ?? '';
    const other = 'ab'.replace(leader, '');
    cluster.split([leader], [other]);
    await cluster.eventually('the leader is the only voter', () => votersAt(leader) === leader);
    await claim(leader, 'seat');
    await stop(leader);
    await cluster.eventually('the other node is the only voter', () => votersAt(other) === other);
    expect([await read(other, 'seat'), causesAt(other)]).toEqual([undefined, ['votersLost']]);
  });

  it('V7: a leader that outlives most voters reports that their plain writes may be lost', async () => {
    await start('abc', engine());
    const leader = cluster.leader?.name ?? '';
    const others = listed.filter((name) => name !== leader);
    cluster.split([leader], others);
    await cluster.finish(node(others[0] ?? '').store.set('key', 1));
    // As after a crash, they do not take the lease.
    await cluster.finish(Promise.all(others.map((name) => unwrapLeadership(node(name).leadership).stop())));
    await stop(...others);
    await cluster.eventually('the leader is the only voter', () => votersAt(leader) === leader);
    expect([await node(leader).store.get('key'), causesAt(leader)]).toEqual([undefined, ['votersLost']]);
  });

  it('V3: a cluster that stays without a leader is not green', async () => {
    const server = new MemoryLeaseServer();
    await start('ab', engine(server.register()));
    server.isAvailable = false;
    await cluster.advance(8_000);
    expect(cluster.nodes.map((each) => each.cluster.state)).toEqual(['yellow', 'yellow']);
  });

  it('the nodes are counted if the register does not store the list', async () => {
    const register = new MemoryLeaseServer().register();
    await start(
      'abc',
      engine({
        subject: 'a table',
        read: () => register.read(),
        write: (change) => register.write({ ...change, voters: undefined }),
      }),
    );
    await claim('b', 'seat');
    expect(cluster.nodes.map((each) => each.cluster.state)).toEqual(['green', 'green', 'green']);
  });
});

it.each([
  [{ size: 3, sizeMin: 4 }, /sizeMin: 4, must be at most size, 3/],
  [{ size: 5, votersMax: 3 }, /votersMax: 3, must be at least size, 5/],
  [{ sizeMin: 3, votersMax: 2 }, /votersMax: 2, must be at least sizeMin, 3/],
])('rejects %j', (options, message) => {
  expect(() => resolveOptions(options, {})).toThrow(message);
});

it('V3: a node is ready without a leader if no node is a candidate', async () => {
  const time = new VirtualTime();
  const options = isolatedCluster({ runtime: time.runtime, leadership: { candidate: false } });
  const app = await Test.createTestingModule({ imports: [ClusterModule.forRoot(options)] }).compile();
  await time.finish(app.init());
  await time.advance(10_000);
  expect(app.get(Cluster)).toMatchObject({ hasJoined: true, leader: null, state: 'yellow' });
  await time.finish(app.close());
});
