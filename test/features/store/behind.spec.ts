import { text } from 'node:stream/consumers';
import { TerminusModule } from '@nestjs/terminus';
import { ClusterHealthIndicator } from '@nest-cluster/terminus';
import { ClusterTestingModule, type ClusterTestingOptions, type TestNode } from '@nest-cluster/testing';
import { checkRule, replaceMethod } from './rules.fixture.js';
import { unwrapLeadership } from '@nest-cluster/core/internal';

let cluster: ClusterTestingModule;
afterEach(() => cluster.close());

async function start(options: Partial<ClusterTestingOptions> = {}): Promise<[TestNode, TestNode, TestNode]> {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    seed: 1,
    module: (node) => ({ imports: [node, TerminusModule], providers: [ClusterHealthIndicator] }),
    ...options,
  });
  const followers = cluster.nodes.filter((node) => node !== cluster.leader);
  return [cluster.leader, ...followers] as [TestNode, TestNode, TestNode];
}

async function readinessAfter(ms: number, ...nodes: TestNode[]): Promise<string[]> {
  await cluster.advance(ms);
  const results = await cluster.finish(
    Promise.all(nodes.map((node) => node.get(ClusterHealthIndicator).isReady('it'))),
  );
  return results.map(({ it }) => it.status);
}

describe('V12', () => {
  checkRule(
    'a follower is unready while it alone has missed the leader for 30 s',
    async () => {
      const nodes = await start();
      const [leader, follower] = nodes;
      cluster.split([follower.name], [leader.name]);
      expect(await readinessAfter(29_000, ...nodes)).toEqual(['up', 'up', 'up']);
      expect(await readinessAfter(6_000, ...nodes)).toEqual(['up', 'down', 'up']);
      expect(await readinessAfter(60_000, ...nodes)).toEqual(['up', 'down', 'up']);
      cluster.heal();
      expect(await readinessAfter(15_000, ...nodes)).toEqual(['up', 'up', 'up']);
    },
    { 'it does not ask its peers': replaceMethod('MissedLeader', 'askPeers', () => undefined) },
  );

  checkRule(
    'no node is unready while none leads, even if two of them do not reach each other',
    async () => {
      const nodes = await start();
      for (const { leadership } of nodes) unwrapLeadership(leadership).standBack(true);
      cluster.split([nodes[1].name], [nodes[0].name]);
      expect(await readinessAfter(60_000, ...nodes)).toEqual(['up', 'up', 'up']);
      expect(cluster.leader).toBeUndefined();
    },
    { 'each answer counts as a leader': replaceMethod('MissedLeader', 'followsLeader', () => true) },
  );

  it('a node that has lost its engine stays ready', async () => {
    const [leader, follower, third] = await start({ backend: 'engine' });
    cluster.split([follower.name], [leader.name, third.name]);
    expect(await readinessAfter(60_000, follower)).toEqual(['up']);
  });
});

describe('R13', () => {
  async function expectRefusal({ store }: TestNode): Promise<void> {
    await expect(cluster.finish(text(store.export()))).rejects.toThrow(/^nothing was exported.*ownCopy/);
    const own = await cluster.finish(text(store.export({ ownCopy: true })));
    expect([own.includes('"before"'), own.includes('"after"')]).toEqual([true, false]);
  }

  for (const backend of ['mesh', 'engine'] as const)
    checkRule(
      `a node that is cut from its ${backend} exports only its own copy`,
      async () => {
        const [leader, alone, third] = await start({ backend });
        await cluster.finish(leader.store.set('before', 1, { ack: 'all' }));
        cluster.split([alone.name], [leader.name, third.name]);
        await cluster.finish(leader.store.set('after', 1));
        // It must not matter whether the node has noticed the cut.
        await expectRefusal(alone);
        await cluster.advance(60_000);
        await expectRefusal(alone);
        expect(await cluster.finish(text(third.store.export()))).toContain('"after"');
      },
      { 'it does not catch up': replaceMethod('StoreBackup', 'catchUp', () => undefined) },
    );

  checkRule(
    'a node that is cut only from the leader lacks its conditional entries',
    async () => {
      const [leader, follower] = await start();
      await cluster.finish(leader.store.set('before', 1, { ack: 'all' }));
      cluster.split([follower.name], [leader.name]);
      await cluster.finish(leader.store.set('after', 1, { if: 'absent' }));
      await expectRefusal(follower);
    },
    { 'it does not ask the leader': replaceMethod('StoreBackup', 'askLeader', () => undefined) },
  );

  it('a leader that has just been cut off is no proof of plain entries', async () => {
    const [leader, ...others] = await start();
    await cluster.finish(leader.store.set('before', 1, { ack: 'all' }));
    cluster.split(
      [leader.name],
      others.map(({ name }) => name),
    );
    await cluster.finish(others[0].store.set('after', 1));
    await expectRefusal(leader);
  });
});
