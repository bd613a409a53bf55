/** Which node leads beside nodes that start or stop, on both backends. */
import { Injectable, Logger, type Type } from '@nestjs/common';
import {
  ClusterCron,
  ClusterLeadership,
  ClusterLocks,
  LeaderOnly,
  OnStoreWritten,
  type ClusterOptions,
} from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { unwrapLeadership } from '@nest-cluster/core/internal';

let cluster: ClusterTestingModule;
let runs: string[];
let hooks: Map<string, () => unknown>;
let endHooks: (() => Promise<void>)[];
/** A node has no `leadership` before its start has ended. */
const leaderships = new Map<string, ClusterLeadership>();
const locks = new Map<string, ClusterLocks>();

function jobsOf(name: string): Type {
  @Injectable()
  class Jobs {
    constructor(leadership: ClusterLeadership, ownLocks: ClusterLocks) {
      locks.set(name, ownLocks);
      leaderships.set(name, leadership);
    }

    onApplicationBootstrap(): unknown {
      return hooks.get(name)?.();
    }

    @ClusterCron('*/5 * * * * *', { name: 'tick' })
    tick(): void {
      runs.push(name);
    }
  }
  return Jobs;
}

@Injectable()
class Reports {
  @LeaderOnly('reports')
  write(): void {}
}

@Injectable()
class Feed {
  @LeaderOnly({ otherwise: 'skip' })
  poll(): void {}
}

/** Starts a stopped node, and resolves when it is in its hook. The hook hangs until the test ends it. */
async function startHanging(node: TestNode): Promise<() => Promise<void>> {
  let release: (() => void) | undefined;
  hooks.set(node.name, () => new Promise<void>((end) => (release = end)));
  const started = node.start();
  const endHook = async (): Promise<void> => {
    release?.();
    await started;
  };
  endHooks.push(endHook);
  await cluster.eventually('the hook runs', () => release);
  return endHook;
}

const leaderOf = (election?: string): string | undefined =>
  [...leaderships].find(([, own]) =>
    (election ? unwrapLeadership(own).entered.get(election) : own)?.isLeader(),
  )?.[0];

const blocked = (node: TestNode): string[] =>
  node.cluster.warnings.filter(({ code }) => code === 'CLUSTER_JOB_BLOCKED').map(({ message }) => message);

beforeEach(() => {
  [runs, hooks, endHooks] = [[], new Map(), []];
  leaderships.clear();
});

afterEach(async () => {
  for (const endHook of endHooks) await endHook();
  await cluster.close();
  jest.restoreAllMocks();
});

describe.each(['mesh', 'engine'] as const)('on the %s', (backend) => {
  async function start(
    nodes: readonly string[],
    more: (name: string) => Type[] = () => [],
    options: ClusterOptions = {},
  ): Promise<void> {
    cluster = await ClusterTestingModule.start({
      seed: 1,
      backend,
      nodes,
      options,
      module: (node, name) => ({ imports: [node], providers: [jobsOf(name), ...more(name)] }),
    });
  }

  /** Restarts both nodes. They stay in their hooks, and one of them leads. */
  async function leadWhileStarting(): Promise<{ startOther(): Promise<void> }> {
    await cluster.close();
    const ends = new Map<string | undefined, () => Promise<void>>();
    for (const name of ['a', 'b']) ends.set(name, await startHanging(cluster.node(name)));
    await cluster.eventually('a starting node leads', () => leaderOf(), 20_000);
    return { startOther: async () => ends.get(leaderOf() === 'a' ? 'b' : 'a')?.() };
  }

  describe('L7: a starting node', () => {
    it('leads while no other has started, is named in a warning, and then yields', async () => {
      await start(['a', 'b']);
      const { startOther } = await leadWhileStarting();
      const [first = '', token] = [leaderOf(), leaderships.get('a')?.leader?.token];
      await cluster.advance(21_000);
      expect(leaderships.get('a')?.leader?.token).toBe(token);
      runs = [];
      await startOther();
      const other = cluster.node(first === 'a' ? 'b' : 'a');
      expect(blocked(other)).toEqual([expect.stringContaining(`${first} leads and its bootstrap hooks`)]);
      await cluster.advance(15_000);
      expect([leaderOf(), new Set(runs), blocked(other)]).toEqual([other.name, new Set([other.name]), []]);
    });

    it('keeps leading for a migration in several steps, while the other node runs the jobs', async () => {
      await start(['a', 'b']);
      const { startOther } = await leadWhileStarting();
      const [first = '', other] = [leaderOf(), leaderOf() === 'a' ? 'b' : 'a'];
      await startOther();
      runs = [];
      let endStep = (): void => undefined;
      for (const ms of [10_000, 35_000]) {
        expect(runs).toEqual([]);
        const migration = leaderships.get(first)?.runAsLeader(async (signal) => {
          await new Promise<void>((resolve) => (endStep = resolve));
          return signal.aborted;
        });
        await cluster.advance(ms);
        endStep();
        expect(await migration).toBe(false);
        await cluster.advance(1_000);
      }
      expect([leaderOf(), new Set(runs)]).toEqual([first, new Set([other])]);
      await cluster.advance(3_000);
      expect(leaderOf()).toBe(other);
    });

    it('keeps leading between two steps of a migration whose method forwards its calls', async () => {
      let endStep = (): void => undefined;
      const migrations = new Map<ClusterLeadership, Migration>();
      @Injectable()
      class Migration {
        constructor(leadership: ClusterLeadership) {
          migrations.set(leadership, this);
        }

        @LeaderOnly({ forward: true })
        async takeStep(): Promise<void> {
          await new Promise<void>((resolve) => (endStep = resolve));
        }
      }
      await start(['a', 'b'], () => [Migration]);
      const { startOther } = await leadWhileStarting();
      const first = leaderOf() ?? '';
      await startOther();
      const step = migrations.get(leaderships.get(first)!)!.takeStep();
      await cluster.advance(4_000);
      endStep();
      await step;
      await cluster.advance(1_000);
      expect(leaderOf()).toBe(first);
    });

    it('yields between two calls of a listener that gets frequent events', async () => {
      const shipped = new Set<string>();
      const calls: (() => void)[] = [];
      @Injectable()
      class Shipments {
        @OnStoreWritten('order-*')
        @LeaderOnly()
        async ship({ key }: { key: string }): Promise<void> {
          await new Promise<void>((resolve) => calls.push(resolve));
          shipped.add(key);
        }
      }
      await start(['a', 'b'], () => [Shipments]);
      const { startOther } = await leadWhileStarting();
      const other = cluster.node(leaderOf() === 'a' ? 'b' : 'a');
      await startOther();
      for (let order = 0; order < 6; order++) {
        await cluster.finish(other.store.set(`order-${order}`, order));
        await cluster.advance(500);
        for (const end of calls.splice(0)) end();
        await cluster.advance(500);
      }
      expect([leaderOf(), shipped.size]).toEqual([other.name, 6]);
    });

    it('aborts leader work without an end after an hour, and warns of that', async () => {
      const warn = jest.spyOn(Logger.prototype, 'warn');
      await start(['a', 'b']);
      let signal: AbortSignal | undefined;
      const { startOther } = await leadWhileStarting();
      const first = leaderOf() ?? '';
      void leaderships.get(first)?.runAsLeader((own) => {
        signal = own;
        return new Promise((resolve) => own.addEventListener('abort', resolve));
      });
      await startOther();
      await cluster.advance(3_599_000);
      expect([leaderOf(), signal?.aborted]).toEqual([first, false]);
      await cluster.advance(3_000);
      expect([leaderOf(), signal?.aborted]).toEqual([first === 'a' ? 'b' : 'a', true]);
      expect(warn.mock.calls.flat()).toContainEqual(expect.stringContaining('aborts its leader work'));
    });

    it('keeps the lock of its migration when it yields', async () => {
      await start(['a', 'b']);
      const { startOther } = await leadWhileStarting();
      const first = leaderOf() ?? '';
      const lock = await cluster.finish(
        (locks.get(first) as ClusterLocks).acquire('migrations', { waitMs: 30_000 }),
      );
      await startOther();
      await cluster.advance(20_000);
      expect([leaderOf(), lock?.signal.aborted]).toEqual([first === 'a' ? 'b' : 'a', false]);
      await cluster.finish(Promise.resolve(lock?.release()));
    });

    it('yields an election by name, but only to a node that takes part in it', async () => {
      await start(['a', 'b']);
      const { startOther } = await leadWhileStarting();
      const first = leaderOf() ?? '';
      const other = first === 'a' ? 'b' : 'a';
      const election = leaderships.get(first)?.election('reports');
      await startOther();
      await cluster.eventually('the starting node leads', () => election?.isLeader(), 20_000);
      const token = election?.token;
      await cluster.advance(8_000);
      expect(election?.token).toBe(token);
      leaderships.get(other)?.election('reports');
      await cluster.advance(5_000);
      expect(leaderOf('reports')).toBe(other);
    });

    it.each(['stops', 'is cut off'])('wins no election when the leader %s', async (how) => {
      await start(['a', 'b', 'c', 'd'], () => [Reports], { rebalanceAfterMs: 3_000 });
      const leader = cluster.leader as TestNode;
      const [starting, ...started] = cluster.nodes.filter((node) => node !== leader) as [
        TestNode,
        ...TestNode[],
      ];
      await starting.stop();
      await startHanging(starting);
      // It is the youngest node at a stop, and the oldest at a cut.
      if (how === 'is cut off') for (const node of started) await restart(node);
      await cluster.advance(5_000);
      if (how === 'stops') await leader.stop();
      else cluster.split([leader.name], [starting.name, ...started.map(({ name }) => name)]);
      const seen = new Set<string | undefined>();
      for (let step = 0; step < 120; step++) {
        await cluster.advance(100);
        seen.add(leaderOf()).add(leaderOf('reports'));
      }
      expect(seen).not.toContain(starting.name);
      expect(started.map(({ name }) => name)).toEqual(
        expect.arrayContaining([leaderOf(), leaderOf('reports')]),
      );
      cluster.heal();
    });
  });

  async function restart(node: TestNode): Promise<void> {
    await node.stop();
    await node.start();
    await cluster.advance(3_000);
  }

  it('L7: a leader that stops hands over to the youngest node, so a deploy changes the leader once', async () => {
    // In a mesh, the youngest node must first get one of the three seats.
    await start(['a', 'b', 'c', 'd', 'e'], undefined, backend === 'mesh' ? { size: 3, votersMax: 3 } : {});
    const leader = cluster.leader as TestNode;
    const [old, updated, ...rest] = cluster.nodes.filter((node) => node !== leader) as [
      TestNode,
      TestNode,
      TestNode,
    ];
    await restart(old);
    await restart(updated);
    const leaders = new Set<string | undefined>();
    for (const node of [leader, old, ...rest]) {
      await restart(node);
      leaders.add(leaderOf());
    }
    expect([...leaders]).toEqual([updated.name]);
  });

  it('L7: the oldest node follows a leader that is cut off', async () => {
    await start(['a', 'b', 'c', 'd']);
    const leader = cluster.leader as TestNode;
    const others = cluster.nodes.filter((node) => node !== leader).reverse();
    for (const node of others) await restart(node);
    cluster.split(
      [leader.name],
      others.map(({ name }) => name),
    );
    // An engine gets 1.12 leases of 5 s, and a mesh its lease and 500 ms (L6).
    await cluster.advance(backend === 'engine' ? 5_600 : 2_000);
    expect(leaderOf()).toBe(others[0]?.name);
    cluster.heal();
  });

  it('warns while the leader lacks a method, and has one that the other nodes lack', async () => {
    class Api extends Feed {}
    let lacking: string | undefined;
    await start(['a', 'b', 'c'], (name) => (name === lacking ? [Api] : [Feed]));
    await cluster.advance(21_000);
    expect(cluster.nodes.flatMap(blocked)).toEqual([]);
    const leader = cluster.leader as TestNode;
    const [api, worker] = cluster.nodes.filter((node) => node !== leader) as [TestNode, TestNode];
    lacking = api.name;
    await restart(api);
    await restart(leader);
    await cluster.advance(60_000);
    expect(blocked(worker)).toEqual([
      expect.stringContaining(`no node runs Feed.poll(), because the leader ${api.name} lacks`),
    ]);
    await api.stop();
    await cluster.advance(1_000);
    expect(blocked(worker)).toEqual([]);
  });
});
