import type { ClusterOptions, ClusterStore } from '@nest-cluster/core';
import { stage } from '../leadership/leader-work.fixture.js';
import { checkRule, outcomeOf, replaceMethod } from './rules.fixture.js';

/** The node `a` has noticed that it is alone. */
async function isolate(options: ClusterOptions = {}) {
  const cluster = await stage.start([], { time: 'virtual', nodes: ['a', 'b', 'c'], options });
  const { store } = cluster.node('a');
  await cluster.finish(store.set('key', 'old', { ack: 'all' }));
  stage.cutOff(cluster.node('a'));
  await cluster.advance(30_000);
  const contents = () => cluster.nodes.map((node) => Object.fromEntries(node.store.entries()));
  return { cluster, store, contents };
}

/** Makes the calls shortly before the quorum is back. */
async function callInGap(calls: (store: ClusterStore) => Promise<unknown>[]) {
  const { cluster, store, contents } = await isolate({ store: { writeTimeoutMs: 30_000 } });
  const outcomes = Promise.all(calls(store).map(outcomeOf));
  await cluster.advance(500);
  cluster.heal();
  expect(new Set(await cluster.finish(outcomes))).toEqual(new Set(['done']));
  await cluster.advance(10_000);
  return contents();
}

describe('S15: a node that knows that it has no quorum', () => {
  checkRule(
    'refuses writes after the timeout, and they never take effect',
    async () => {
      const { cluster, store, contents } = await isolate();
      const since = cluster.now;
      const calls = [store.set('key', 'new'), store.set('seat', 'a'), store.delete('key'), store.clear()];
      for (const call of await cluster.finish(Promise.allSettled(calls)))
        expect(call).toMatchObject({
          reason: {
            code: 'CLUSTER_QUORUM_UNAVAILABLE',
            message: expect.stringContaining('nothing was written'),
          },
        });
      expect(Math.round((cluster.now - since) / 1_000)).toBe(5);
      await cluster.finish(store.set('local', 1, { ack: 'local' }));
      await cluster.finish(store.set('all', 1, { ack: 'all' }));
      cluster.heal();
      await cluster.advance(30_000);
      expect(contents()).toEqual(Array(3).fill({ key: 'old', local: 1, all: 1 }));
    },
    { 'the replica applies them': replaceMethod('Writing', 'lacksQuorum', () => false) },
  );

  it('waits out a gap, and keeps the order of its writes', async () => {
    const contents = await callInGap((store) => [
      store.set('gone', 1),
      store.clear(),
      store.set('count', 1),
      store.set('count', 2),
      store.set('other', 1),
      store.delete('other'),
    ]);
    expect(contents).toEqual(Array(3).fill({ count: 2 }));
  });

  checkRule(
    'lets no waiting write undo a later local one',
    async () => {
      const contents = await callInGap((store) => [
        store.set('cleared', 1),
        store.clear({ ack: 'local' }),
        ...['set', 'deleted', 'again'].map((key) => store.set(key, 1)),
        store.set('set', 2, { ack: 'local' }),
        store.delete('deleted', { ack: 'local' }),
        store.set('again', 2, { ack: 'local' }),
        store.set('again', 3),
      ]);
      expect(contents).toEqual(Array(3).fill({ set: 2, again: 3 }));
    },
    { 'it is sent all the same': replaceMethod('HeldWrites', 'notePassing', () => undefined) },
  );

  it('limits the waiting writes, and ends them with the node', async () => {
    const { cluster, store } = await isolate({ store: { writesMax: 2, writeTimeoutMs: 600_000 } });
    const calls = ['x', 'y', 'z'].map((key) => outcomeOf(store.set(key, 1)));
    await cluster.finish(cluster.node('a').stop());
    expect(await Promise.all(calls)).toEqual(['CLUSTER_STOPPED', 'CLUSTER_STOPPED', 'CLUSTER_STORE_BUSY']);
  });

  it('counts no node of a side that waits for a choice', async () => {
    const { cluster, store } = await isolate({ recovery: 'manual' });
    await cluster.finish(store.set('here', 1, { ack: 'local' }));
    await cluster.finish(cluster.node('b').store.set('there', 1));
    cluster.heal();
    await cluster.eventually('the sides have met', () => store.partitions().length > 0);
    await expect(cluster.finish(store.set('key', 'new'))).rejects.toThrow('nothing was written');
    expect(store.peek('key')).toBe('old');
  });
});
