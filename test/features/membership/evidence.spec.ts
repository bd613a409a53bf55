/** Whole applications stop together, and start beside a cluster or with disks whose state they cannot trust (V9 to V11). */
import {
  Cluster,
  ClusterModule,
  ClusterStore,
  registerLease,
  type ClusterOptions,
  type LeadershipProvider,
  type StrategyContext,
} from '@nest-cluster/core';
import {
  MemoryDisk,
  RegisterLease,
  runtimeOf,
  type Runtime,
  unwrapLeadership,
} from '@nest-cluster/core/internal';
import { ClusterTestingModule, MemoryLeaseServer, type TestNode } from '@nest-cluster/testing';
import { NestFactory } from '@nestjs/core';
import { until } from '../../support/until.js';

let cluster: ClusterTestingModule;
/** The names of the nodes that discovery lists. */
let listed: string;
let destroyMs: number;

const addressOf = (name: string): string => `127.0.0.${'abcdef'.indexOf(name) + 1}:20001`;
const listing = { name: 'list', listsAll: true, discover: async () => listed.split('').map(addressOf) };
const node = (name: string): TestNode => cluster.node(name);
const nodes = (names: string): TestNode[] => names.split('').map(node);
const launch = (names: string): Promise<unknown> => Promise.all(nodes(names).map((each) => each.start()));
const stop = (names: string): Promise<unknown> => Promise.all(nodes(names).map((each) => each.stop()));
const count = (name: string): Promise<unknown> =>
  cluster.finish(node(name).store.update<number>('count', (last = 0) => last + 1));
const readCount = async (name: string): Promise<unknown> =>
  (await cluster.finish(node(name).store.read('count'))).value;
const causesAt = (name: string): string[] => node(name).cluster.losses.map(({ cause }) => cause);
const waitsOf = ({ warnings }: Cluster): string =>
  warnings.flatMap(({ code, message }) => (code === 'CLUSTER_FOUNDING_WAITS' ? message : [])).join();
const leaders = (): TestNode[] => cluster.nodes.filter((each) => each.isRunning && each.isLeader);

function diskOf(name: string): MemoryDisk {
  const { disk } = node(name);
  if (!(disk instanceof MemoryDisk)) throw new Error(`${name} has no disk`);
  return disk;
}

function engine(): ClusterOptions {
  const server = new MemoryLeaseServer();
  const provider = registerLease('memory', () => ({
    leaseMs: 2_000,
    register: (election) => server.register(election),
  }));
  return { leadership: { provider } };
}

async function start(names: string, options: ClusterOptions = {}, disks = false): Promise<void> {
  listed = names;
  destroyMs = 0;
  const useFactory = (runtime: Runtime): object => ({
    onModuleDestroy: () => new Promise<void>((resolve) => runtime.after(destroyMs, resolve)),
  });
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: names.split(''),
    disks,
    module: (own) => ({
      imports: [own],
      providers: [
        { provide: 'workers', inject: [Cluster], useFactory: (of: Cluster) => useFactory(runtimeOf(of)) },
      ],
    }),
    options: { size: 3, strategy: listing, ...options },
  });
}

const NAMED: ClusterOptions = { size: undefined, strategy: { ...listing, voters: () => ['a', 'b', 'c'] } };

describe('in virtual time', () => {
  afterEach(() => cluster.close());

  async function expectOneHandover(): Promise<void> {
    const elections = cluster.nodes.map((each) => each.leadership.election('mail'));
    await cluster.eventually('the election is led', () => elections.some((each) => each.isLeader()));
    const first = (each: TestNode): boolean => each.isLeader || each.leadership.election('mail').isLeader();
    const sorted = cluster.nodes.toSorted((one, other) => Number(first(other)) - Number(first(one)));
    const [stopping, staying] = [sorted.slice(0, 3), sorted.slice(3)];
    const seen: string[] = [];
    staying[0]?.cluster.events$.subscribe((event) => {
      if ((event.type === 'leaderChanged' || event.type === 'electionChanged') && event.leader)
        seen.push(event.leader.name);
    });
    await cluster.advance(2_000);
    seen.length = 0;
    destroyMs = 7_000;
    await Promise.all([...stopping.map((each) => each.stop()), ...staying.map(({ name }) => count(name))]);
    destroyMs = 0;
    expect(seen.map((name) => staying.includes(node(name)))).toEqual([true, true]);
  }

  it.each([
    ['own votes', (): ClusterOptions => ({})],
    ['a lease in an engine', engine],
  ])('V9: with %s, nodes that shut down slowly leave each election to one that stays', async (_, options) => {
    await start('abcdef', options());
    await expectOneHandover();
  });

  it('V9: a provider that cannot stand back wins at most once during a shutdown', async () => {
    const prototype: Pick<LeadershipProvider, 'setEagerness'> = RegisterLease.prototype;
    const original = Object.getOwnPropertyDescriptors(prototype);
    delete prototype.setEagerness;
    try {
      await start('abc', engine());
      const wins = jest.spyOn(RegisterLease.prototype, 'workEnded');
      destroyMs = 20_000;
      await stop('abc');
      expect(wins.mock.calls.length).toBeLessThanOrEqual(6);
    } finally {
      Object.defineProperties(prototype, original);
    }
  });

  it('a surge causes no warning about the size unless it lasts', async () => {
    await start('abcd');
    await stop('abcd');
    listed = 'abc';
    await launch('abc');
    await cluster.advance(5_000);
    await launch('d');
    const codes = (): string[] => node('a').cluster.warnings.map(({ code }) => code);
    await cluster.advance(5_000);
    expect(codes()).not.toContain('CLUSTER_SIZE_EXCEEDED');
    await cluster.advance(600_000);
    expect(codes()).toContain('CLUSTER_SIZE_EXCEEDED');
  });

  it('V4: an address on another host counts as vacant after 15 s of refusals', async () => {
    await start('ab', { size: undefined });
    await stop('ab');
    await launch('a');
    await cluster.advance(14_000);
    expect([node('a').store.ready, waitsOf(node('a').cluster)]).toEqual([
      false,
      expect.stringContaining(addressOf('b')),
    ]);
    await cluster.advance(4_000);
    expect(node('a').cluster.hasJoined).toBe(true);
  });

  it('V10: a node starts no store beside a live lease, although discovery lists no other node', async () => {
    await start('ab', { ...engine(), size: undefined });
    await cluster.finish(node('a').store.set('settings', 'edited'));
    await stop('b');
    listed = '';
    await launch('b');
    await cluster.advance(60_000);
    expect([node('b').store.ready, waitsOf(node('b').cluster)]).toEqual([
      false,
      expect.stringContaining('the lease names nodes'),
    ]);
    listed = 'ab';
    await cluster.advance(20_000);
    expect([await node('b').store.get('settings'), waitsOf(node('b').cluster)]).toEqual(['edited', '']);
  });

  it('V10: a node founds no cluster while a registry has entries with another secret', async () => {
    let isSealed = false;
    let context: StrategyContext;
    const connect = async (given: StrategyContext): Promise<void> => void (context = given);
    const discover = async (): Promise<string[]> => {
      if (isSealed) context.rejected('unknownKey', 'an entry');
      return [];
    };
    await start('a', { size: undefined, strategy: { ...listing, start: connect, discover } });
    await stop('a');
    isSealed = true;
    await launch('a');
    await cluster.advance(60_000);
    expect([node('a').isLeader, node('a').store.ready, waitsOf(node('a').cluster)]).toEqual([
      false,
      false,
      expect.stringContaining('another secret'),
    ]);
    isSealed = false;
    await cluster.advance(25_000);
    expect(node('a').cluster.hasJoined).toBe(true);
  });

  describe.each([
    ['a size', (): ClusterOptions => ({})],
    ['named voters', (): ClusterOptions => NAMED],
    ['a lease in an engine', engine],
  ])('with disks and %s', (_, options) => {
    beforeEach(async () => {
      await start('abc', options(), true);
      await count('a');
      await cluster.advance(1_000);
      await stop('abc');
    });

    it('V10: damaged nodes wait for the intact one, also after another restart', async () => {
      diskOf('a').isDamaged = diskOf('b').isDamaged = true;
      await launch('ab');
      await stop('ab');
      await launch('ab');
      await cluster.advance(75_000);
      expect([leaders().length, node('a').store.ready, waitsOf(node('a').cluster)]).toEqual([
        0,
        false,
        expect.stringContaining('damaged-*'),
      ]);
      await launch('c');
      await cluster.advance(60_000);
      expect([await readCount('a'), causesAt('a'), waitsOf(node('a').cluster)]).toEqual([
        1,
        ['votersLost'],
        '',
      ]);
    });

    it('V10: if all disks are damaged, the nodes start empty only after the files are removed', async () => {
      for (const name of 'abc') diskOf(name).isDamaged = true;
      await launch('abc');
      await cluster.advance(75_000);
      expect(nodes('abc').filter(({ store }) => store.ready)).toHaveLength(0);
      await stop('abc');
      for (const name of 'abc') diskOf(name).hasDamagedFiles = false;
      await cluster.restart();
      expect(await readCount('a')).toBeUndefined();
    });

    it('V11: one current disk wins against two old ones that started first, with a report', async () => {
      const snapshots = [diskOf('a').copy(), diskOf('b').copy()] as const;
      await cluster.restart();
      for (let turn = 0; turn < 4; turn++) await count('a');
      await cluster.advance(1_000);
      expect(causesAt('a')).toEqual([]);
      await stop('abc');
      [diskOf('a').file, diskOf('b').file] = snapshots;
      await launch('ab');
      await cluster.advance(25_000);
      await count('a');
      await launch('c');
      await cluster.advance(10_000);
      expect(await readCount('a')).toBe(5);
      expect(node('a').cluster.losses).toMatchObject([
        { cause: 'merged', conflicts: [{ key: 'count', kept: 5, dropped: 2 }] },
      ]);
    });
  });

  it('V10: a damaged node reports the loss if empty ones found a cluster without it', async () => {
    await start('abc', {}, true);
    await count('a');
    await stop('abc');
    for (const name of 'bc') for (const table of Object.values(diskOf(name).file)) table.clear();
    diskOf('a').isDamaged = true;
    await cluster.restart();
    expect(['a', 'b'].map(causesAt)).toEqual([['restarted'], ['restarted']]);
  });

  it('V8: empty nodes replace missing directories only when no listed address is silent', async () => {
    await start('abcde', {}, true);
    await stop('de');
    await cluster.advance(2_000);
    await stop('c');
    for (const name of 'de') for (const table of Object.values(diskOf(name).file)) table.clear();
    cluster.split(['a', 'b'], ['c', 'd', 'e']);
    await launch('cde');
    await cluster.advance(100_000);
    await expect(count('c')).rejects.toMatchObject({ code: expect.stringMatching(/NO_LEADER|NOT_READY/) });
    await stop('ab');
    listed = 'cde';
    await cluster.advance(60_000);
    await count('c');
    expect(causesAt('c')).toEqual(['votersLost']);
  });

  it.each([
    ['names', (name: string): string => name],
    ['addresses', addressOf],
  ])(
    'V8: with voters by their %s, an operator continues with one intact and one empty node',
    async (_, idOf) => {
      await start(
        'abc',
        { ...NAMED, strategy: { ...listing, voters: () => ['a', 'b', 'c'].map(idOf) } },
        true,
      );
      await count('a');
      await stop('bc');
      await cluster.advance(15_000);
      for (const table of Object.values(diskOf('b').file)) table.clear();
      await launch('b');
      await cluster.advance(45_000);
      const [leader, follower] = node('a').isLeader ? [node('a'), node('b')] : [node('b'), node('a')];
      const ended = [idOf('c')];
      expect(leader.cluster.voters.missing).toEqual(ended);
      expect(leader.cluster.warnings.map(({ code }) => code)).toContain('CLUSTER_MAJORITY_LOST');
      await expect(follower.cluster.recover({ ended })).rejects.toThrow(`call ${leader.name}`);
      await cluster.finish(leader.cluster.recover({ ended }));
      await count('b');
      expect([await readCount('b'), causesAt('a'), leader.cluster.voters.missing]).toEqual([
        2,
        ['votersLost'],
        [],
      ]);
    },
  );

  it('V8: a recovery on the last node also holds for an empty node that starts later and leads', async () => {
    await start('abcd', {}, true);
    await stop('d');
    await count('a');
    await cluster.advance(2_000);
    cluster.split(['a', 'd'], ['b', 'c']);
    await cluster.advance(15_000);
    await stop('bc');
    listed = 'ad';
    for (const table of Object.values(diskOf('d').file)) table.clear();
    unwrapLeadership(node('a').leadership).standBack(true);
    const recovery = node('a')
      .cluster.recover({ ended: ['b', 'c'] })
      .catch(() => undefined);
    await launch('d');
    await cluster.finish(recovery);
    await cluster.advance(45_000);
    await count('d');
    expect([node('d').isLeader, await readCount('d')]).toEqual([true, 2]);
  });

  describe.each([false, true])('a voter is cut off, and two nodes start beside it; disks: %s', (disks) => {
    async function surgeInCut(options: ClusterOptions): Promise<void> {
      await start('abcde', options, disks);
      await stop('de');
      listed = 'abc';
      await cluster.advance(20_000);
      cluster.split(['a', 'b'], ['c', 'd', 'e']);
      await cluster.advance(14_000);
      for (let turn = 0; turn < 5; turn++) await count('a');
      listed = 'abcde';
      await launch('de');
      await cluster.advance(75_000);
    }

    it('V8: they wait, and name the missing voters', async () => {
      await surgeInCut({});
      expect([leaders().length, node('c').cluster.voters.missing]).toEqual([1, ['a', 'b']]);
    });

    it("V11: with lostMajority 'size' they lead, and lose against the majority", async () => {
      await surgeInCut({ lostMajority: 'size' });
      expect(node('c').leadership.limits).toContainEqual(expect.stringContaining('two nodes lead'));
      await count('c');
      cluster.heal();
      await cluster.advance(30_000);
      expect([await readCount('c'), causesAt('a')]).toEqual([5, ['merged']]);
    });
  });
});

it.concurrent.each([
  ['a list', {}],
  ['named voters', { voters: () => ['a', 'b', 'c'] }],
])(
  'V10: with %s, nodes with another secret found no cluster until the node that rejects them has stopped',
  async (_, facts) => {
    const addresses: string[] = [];
    const open = async (name: string, secret: string) => {
      const strategy = { ...listing, ...facts, discover: async () => addresses };
      const imports = [
        ClusterModule.forRoot({
          cluster: 'shop',
          name,
          bind: '127.0.0.1',
          port: 0,
          thread: 'main',
          secret: secret.repeat(32),
          strategy,
        }),
      ];
      const app = await NestFactory.createApplicationContext(
        { module: class Root {}, imports },
        { logger: false, abortOnError: false },
      );
      addresses.push(app.get(Cluster).self.address);
      return app;
    };
    const [old, next, third] = [await open('a', 'ab'), await open('b', 'cd'), await open('c', 'cd')];
    try {
      await until('it names the address', () =>
        waitsOf(next.get(Cluster)).includes(`rejected by ${addresses[0]}`),
      );
      expect([next.get(Cluster).leader, next.get(ClusterStore).ready]).toEqual([null, false]);
      await old.close();
      await until('they found a cluster', () => next.get(Cluster).hasJoined);
    } finally {
      await Promise.all([old.close(), next.close(), third.close()]);
    }
  },
);
