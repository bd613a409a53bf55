import { Injectable } from '@nestjs/common';
import {
  ClusterLeadership,
  OnElectionAcquired,
  LeaderOnly,
  registerLease,
  type LeaseServer,
} from '@nest-cluster/core';
import { NamedLeases } from '@nest-cluster/core/internal';
import { ClusterTestingModule, MemoryLeaseServer, type TestNode } from '@nest-cluster/testing';
import { checkRule } from '../store/rules.fixture.js';

const FORGOTTEN_MS = 11 * 60_000;

@Injectable()
class Reports {
  @LeaderOnly('reports')
  write(): void {}
}

@Injectable()
class Imports {
  isDone = false;

  constructor(private readonly leadership: ClusterLeadership) {}

  @OnElectionAcquired('once:*')
  async run({ election }: { election: string }): Promise<void> {
    await this.leadership.leaveElection(election);
    this.isDone = true;
  }
}

let cluster: ClusterTestingModule;
afterEach(() => cluster.close());

const leadersOf = (name: string): TestNode[] =>
  cluster.nodes.filter(({ leadership }) =>
    leadership.elections().some((each) => each.name === name && each.isLeader),
  );

async function awaitLeader(name: string): Promise<TestNode> {
  await cluster.eventually(`${name} has a leader`, () => leadersOf(name).length > 0, 20_000);
  return leadersOf(name)[0] as TestNode;
}

describe('a server that takes batches', () => {
  const memory = { server: new MemoryLeaseServer(5_000), names: new Set<string>(), batches: 0 };

  /** The last node sends its requests one by one, as one of 0.8.0 does. */
  async function start(isMixed = false): Promise<void> {
    const server = new MemoryLeaseServer(5_000);
    const { names } = Object.assign(memory, { server, names: new Set<string>(), batches: 0 });
    let isAnnounced = true;
    const elections: LeaseServer['elections'] = {
      list: async () => [...names].filter((name) => server.register(name).state().lease),
      remove: async (name, { version }) => {
        if (server.register(name).state().lease?.version === version) server.register(name).remove();
      },
      exchange: async (requests) => {
        memory.batches++;
        return requests.map(({ election, change, isQuiet }) => {
          const register = server.register(election);
          names.add(election);
          isAnnounced = !isQuiet;
          const written = change && register.replace(change);
          isAnnounced = true;
          return written === 'conflict' ? written : register.state();
        });
      },
    };
    let connections = 0;
    const connect = (): LeaseServer => ({
      leaseMs: server.leaseMs,
      register: (election) => ({
        subject: 'the lease',
        read: () => server.register(election).read(),
        write: (change) => server.register(election).write(change),
        watch: (changed, signal) => server.register(election).watch(() => isAnnounced && changed(), signal),
      }),
      elections: isMixed && ++connections === 3 ? undefined : elections,
    });
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (node) => ({ imports: [node] }),
      options: { leadership: registerLease('memory', connect) },
    });
  }

  function enterAll(count: number): string[] {
    const names = Array.from({ length: count }, (_, at) => `tenant-${at}`);
    for (const { leadership } of cluster.nodes) for (const name of names) leadership.election(name);
    return names;
  }

  const listTokens = (names: readonly string[]): number[][] =>
    names.map((name) =>
      cluster.nodes.map(({ leadership }) => leadership.election(name).token).filter(Boolean),
    );

  it('gets about one request a second from a node with 300 elections, and each keeps its term (L17)', async () => {
    await start();
    const names = enterAll(300);
    await cluster.advance(8_000);
    const [tokens, before] = [listTokens(names), memory.batches];
    await cluster.advance(10_000);
    expect(memory.batches - before).toBeLessThanOrEqual(3 * 11);
    expect(tokens.map(({ length }) => length)).toEqual(names.map(() => 1));
    expect(listTokens(names)).toEqual(tokens);
  });

  it('shares its elections with a node that sends no batches (L1)', async () => {
    await start(true);
    const names = enterAll(30);
    await cluster.advance(8_000);
    for (const { leadership } of cluster.nodes) {
      for (const name of names) leadership.election(name).stepDown();
      for (let step = 0; step < 60; step++) {
        await cluster.advance(50);
        expect(Math.max(...listTokens(names).map(({ length }) => length))).toBeLessThan(2);
      }
      expect(listTokens(names).flat()).toHaveLength(names.length);
    }
  });

  checkRule(
    'loses the record of an election without a candidate, whose tokens still grow (L3, L18)',
    async () => {
      await start();
      const [{ leadership }] = cluster.nodes as unknown as [TestNode];
      for (const name of ['import', 'kept']) leadership.election(name);
      await awaitLeader('import');
      await cluster.finish(leadership.leaveElection('import'));
      const kept = (await awaitLeader('kept')).leadership.election('kept').token;
      // As from a leader whose clock was a year ahead.
      const token = kept + 365 * 86_400_000;
      memory.server.register('import').edit({ token });
      await cluster.advance(FORGOTTEN_MS);
      expect(memory.server.register('import').state().lease).toBeNull();
      expect(leadership.election('kept').token).toBe(kept);
      const election = leadership.election('import');
      await awaitLeader('import');
      expect(election.token).toBeGreaterThan(token);
    },
    {
      'the forgotten token is not read': async () =>
        void jest
          .spyOn(NamedLeases.prototype as unknown as { readFloor(): unknown }, 'readFloor')
          .mockResolvedValue({ lease: null } as never),
    },
  );
});

it('a node refuses its 101st election on etcd (L17)', async () => {
  const server = new MemoryLeaseServer();
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: 1,
    module: (node) => ({ imports: [node] }),
    options: { leadership: registerLease('etcd-lease', () => server) },
  });
  const [{ leadership }] = cluster.nodes as unknown as [TestNode];
  for (let at = 0; at < 100; at++) leadership.election(`tenant-${at}`);
  expect(() => leadership.election('further')).toThrow(/candidate in 100 elections already/);
});

describe.each([
  ['in a mesh', {}],
  ['on an engine', { backend: 'engine' }],
] as const)('an election %s', (_, setup) => {
  beforeEach(async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      ...setup,
      module: (node) => ({ imports: [node], providers: [Reports, Imports] }),
    });
  });

  it.each(['another node', 'the same node'])(
    'that its leader leaves goes to %s after the work has ended (L4)',
    async (next) => {
      const [one, other] = cluster.nodes as unknown as [TestNode, TestNode];
      const election = one.leadership.election('import');
      await awaitLeader('import');
      const { token } = election;
      let endWork = (): void => undefined;
      const work = election.runAsLeader(
        (signal) => new Promise((resolve) => (endWork = () => resolve(signal.aborted))),
      );
      const left = one.leadership.leaveElection('import');
      const heir = (next === 'another node' ? other : one).leadership.election('import');
      await cluster.advance(2_000);
      expect(leadersOf('import')).toEqual([]);
      endWork();
      expect(await cluster.finish(Promise.all([work, left]))).toEqual([true, undefined]);
      await cluster.eventually('the heir leads', () => heir.isLeader(), 2_500);
      expect(heir.token).toBeGreaterThan(token);
      expect(election.isLeader()).toBe(false);
    },
  );

  it('can be left inside its own work, but not if a decorator names it', async () => {
    const [{ leadership }] = cluster.nodes as unknown as [TestNode];
    const election = leadership.election('import');
    await awaitLeader('import');
    await cluster.finish(election.runAsLeader(() => leadership.leaveElection('import')));
    await expect(leadership.leaveElection('reports')).rejects.toMatchObject({
      code: 'CLUSTER_OPTIONS_INVALID',
    });
    await cluster.advance(1_000);
    for (const node of cluster.nodes)
      expect(node.leadership.elections().map(({ name }) => name)).toEqual(['reports']);
  });

  it('can be left at once by its own handler', async () => {
    const [node] = cluster.nodes as unknown as [TestNode];
    node.leadership.election('once:1');
    await cluster.advance(8_000);
    expect(node.get(Imports).isDone).toBe(true);
  });

  it('that was left makes room for another one', async () => {
    const [{ leadership }] = cluster.nodes as unknown as [TestNode];
    for (let at = 0; at < 1_100; at++) {
      leadership.election(`import-${at}`);
      await cluster.finish(leadership.leaveElection(`import-${at}`));
    }
    expect(leadership.elections()).toHaveLength(1);
  });

  it('is forgotten without a candidate, and has a greater token when it returns (L18)', async () => {
    const [one, other] = cluster.nodes as unknown as [TestNode, TestNode];
    const election = one.leadership.election('import');
    await awaitLeader('import');
    const { token } = election;
    await cluster.finish(one.leadership.leaveElection('import'));
    await cluster.advance(FORGOTTEN_MS);
    const returned = other.leadership.election('import');
    // A released record could be taken at once.
    await cluster.advance(2_000);
    expect(returned.isLeader()).toBe(false);
    await awaitLeader('import');
    expect(returned.token).toBeGreaterThan(token);
  });
});
