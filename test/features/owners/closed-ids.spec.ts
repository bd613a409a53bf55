/** Nobody begins the work of a closed id again, and a close does not wait for work that waits for it (L20). */
import { Injectable } from '@nestjs/common';
import { ClusterLeadership, LeaderOnly, OnElectionAcquired } from '@nest-cluster/core';
import { checkRule, outcomeOf, replaceMethod } from '../store/rules.fixture.js';
import { Accounts, BACKENDS, listNames, startWorld, world } from './accounts.fixture.js';

/** The first closed id of a pattern keeps its entry. */
const FIRST = 'account:first';
const ONE = 'account:1';

async function closeLongAgo(names: readonly string[]): Promise<void> {
  const { cluster } = world;
  await world.open([FIRST, ...names]);
  for (const name of [FIRST, ...names])
    await cluster.finish(cluster.node('a').leadership.closeElection(name));
  world.connects.length = 0;
  await cluster.advance(90_000);
}

describe.each(BACKENDS)('on the backend %s', (backend) => {
  checkRule(
    'election() does not begin an id that was closed long ago, and openElection() does',
    async () => {
      const cluster = await startWorld(backend);
      await closeLongAgo([ONE]);
      const elections = cluster.nodes.map(({ leadership }) => leadership.election(ONE));
      await cluster.advance(15_000);
      expect(world.connects).toHaveLength(0);
      await expect(elections[0]?.runAsLeader(() => 1)).rejects.toThrow(/is closed/);
      expect(world.log).toContainEqual(expect.stringMatching(/account:1 is not open.*openElection\(\)/));
      await world.open([ONE]);
      expect(
        cluster
          .node(world.ownerOf(ONE) ?? '')
          .leadership.election(ONE)
          .isLeader(),
      ).toBe(true);
    },
    { 'a close marks no pattern': replaceMethod('ClosedPatterns', 'findPattern', () => undefined) },
  );

  checkRule(
    'a node that enters a closed id before it has the store does not begin it',
    async () => {
      let isEager = false;
      @Injectable()
      class Eager {
        constructor(leadership: ClusterLeadership) {
          if (isEager) leadership.election(ONE);
        }
      }
      const cluster = await startWorld(backend, { disks: true, providers: () => [Accounts, Eager] });
      await closeLongAgo([ONE]);
      isEager = true;
      await cluster.restart();
      await cluster.advance(15_000);
      expect(world.connects).toHaveLength(0);
    },
    { 'an early entry is not checked': replaceMethod('OpenedEntries', 'checkEntry', () => undefined) },
  );

  it('closed ids leave no growing number of entries, and other elections by name go on', async () => {
    const led: string[] = [];
    @Injectable()
    class Others {
      @OnElectionAcquired('feed:*')
      poll(): void {
        led.push('feed');
      }

      @OnElectionAcquired('account:admin')
      manage(): void {
        led.push('admin');
      }
    }
    const cluster = await startWorld(backend, { disks: true, providers: () => [Accounts, Others] });
    await closeLongAgo(listNames(5));
    await cluster.restart();
    led.length = 0;
    cluster.node('b').leadership.election('feed:1');
    await cluster.advance(15_000);
    expect([led.includes('feed'), world.ownerOf('account:admin') !== undefined]).toEqual([true, true]);
    const keys = Array.from(
      cluster.node('a').store.internals.keySpace.entries('nest-cluster:election:'),
      ([key]) => key,
    );
    expect(keys.sort()).toEqual(['account:*', FIRST].map((name) => `nest-cluster:election:${name}`));
  });

  it('an id stays closed if no node with its handler was up at the close', async () => {
    const cluster = await startWorld(backend, { providers: (node) => (node === 'c' ? [Accounts] : []) });
    await world.open([ONE]);
    await cluster.node('c').stop();
    await cluster.advance(5_000);
    await cluster.finish(cluster.node('a').leadership.closeElection(ONE));
    await cluster.advance(90_000);
    await cluster.node('c').start();
    cluster.node('c').leadership.election(ONE);
    await cluster.advance(15_000);
    expect(world.connects).toHaveLength(1);
  });

  it.each([2, 3, 4])(
    '%i owners that close the ids of each other in a ring all end at once',
    async (count) => {
      const cluster = await startWorld(backend);
      const [names, go] = [listNames(count), Promise.withResolvers<void>()];
      const outcomes: unknown[] = [];
      world.onConnect = async ({ election }, leadership) => {
        await go.promise;
        const next = names[(names.indexOf(election) + 1) % count] ?? '';
        outcomes.push(await outcomeOf(leadership.closeElection(next)));
      };
      await world.open(names);
      go.resolve();
      await cluster.advance(500);
      expect([outcomes, world.held.size]).toEqual([names.map(() => 'done'), 0]);
    },
  );

  it('an owner that has its id closed by a forwarded call does not wait for itself, on any node', async () => {
    @Injectable()
    class Registry {
      constructor(private readonly leadership: ClusterLeadership) {}

      @LeaderOnly({ forward: true })
      remove(name: string): Promise<void> {
        return this.close(name);
      }

      @LeaderOnly('registry', { forward: true })
      close(name: string): Promise<void> {
        return this.leadership.closeElection(name);
      }
    }
    const cluster = await startWorld(backend, { providers: () => [Accounts, Registry] });
    const [names, go] = [listNames(3), Promise.withResolvers<void>()];
    const outcomes: unknown[] = [];
    world.onConnect = async ({ election, node }) => {
      await go.promise;
      outcomes.push(await outcomeOf(cluster.node(node).get(Registry).remove(election)));
    };
    await world.open(names);
    go.resolve();
    await cluster.advance(500);
    expect([outcomes, world.held.size]).toEqual([names.map(() => 'done'), 0]);
  });

  it('election() enters a closed id again once the entry of its pattern is deleted', async () => {
    const cluster = await startWorld(backend);
    await closeLongAgo([ONE]);
    await cluster.finish(cluster.node('a').store.clear());
    await cluster.advance(1_000);
    cluster.node('b').leadership.election(ONE);
    await cluster.advance(15_000);
    expect(world.connects).toHaveLength(0);
    await cluster.finish(cluster.node('a').store.delete('nest-cluster:election:account:*'));
    await cluster.advance(1_000);
    cluster.node('b').leadership.election(ONE);
    await cluster.advance(15_000);
    expect(world.ownerOf(ONE)).toBe('b');
  });

  it('an owner that closes another id in its clean-up waits for the clean-up of that one', async () => {
    const cluster = await startWorld(backend);
    let heldAfterClose: string[] = [];
    world.cleanUpMs = 3_000;
    world.onConnect = async ({ election, signal }, leadership) => {
      if (election !== ONE) return;
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      await leadership.closeElection('account:2');
      heldAfterClose = [...world.held].map((each) => each.election);
    };
    await world.open([ONE, 'account:2']);
    await cluster.finish(cluster.node('a').leadership.closeElection(ONE));
    expect(heldAfterClose).toEqual([ONE]);
  });
});
