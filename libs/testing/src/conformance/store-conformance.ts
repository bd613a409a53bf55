/**
 * Tests for the store: that of the nodes themselves, and adapters for other systems (`StoreEngine`). Three nodes run
 * in this process.
 *
 *     storeConformance('redis', () => ({ store: redisStore({ client }) }));
 */
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import type { ClusterOptions } from '@nest-cluster/core';
import { ClusterTestingModule } from '../cluster/cluster-testing.module.js';
import type { TestNode } from '../cluster/test-node.js';
import { optionalTests } from './optional-test.js';
import { eventually, runner } from './suite.js';

/** A store without entries. Created for each test. */
export interface StoreRig {
  /** Option `store` of all nodes. */
  readonly store: ClusterOptions['store'];
  /** Makes the other system unavailable, and available again. */
  readonly outage?: { begin(): Promise<void> | void; end(): Promise<void> | void };
  /** Releases the resources of the rig. */
  close?(): Promise<void> | void;
}

const PATIENCE_MS = 15_000;
const TEST_MS = 60_000;
const TTL_MS = 2_000;

/** Defines tests that every store must pass. Call it in a spec. `make` is called before each test. */
export function storeConformance(name: string, make: () => Promise<StoreRig> | StoreRig): void {
  const { describe, beforeEach, afterEach } = runner();

  describe(`the store ${name}`, () => {
    let rig: StoreRig;
    let cluster: ClusterTestingModule;
    let nodes: readonly [TestNode, TestNode, TestNode];

    const all = (what: string, holds: (node: TestNode) => boolean): Promise<true> =>
      eventually(what, () => nodes.every(holds) || undefined, PATIENCE_MS);

    beforeEach(async () => {
      rig = await make();
      const options = { ...(rig.store && { store: rig.store }) };
      cluster = await ClusterTestingModule.start({ module: (node) => ({ imports: [node] }), options });
      nodes = cluster.nodes as typeof nodes;
      await all('all nodes have the store', ({ store }) => store.ready);
    }, TEST_MS);

    afterEach(async () => {
      await cluster.close();
      await rig.close?.();
    }, TEST_MS);

    const test = optionalTests(TEST_MS);

    test('shows a write to its writer at once, and to all others soon (S1)', async () => {
      const [one, other] = nodes;
      for (const key of ['a', 'a:b', 'ä *>.', 'x'.repeat(512)]) {
        await one.store.set(key, `value of ${key}`);
        equal(await one.store.get(key), `value of ${key}`);
        await all('all have it', ({ store }) => store.peek(key) === `value of ${key}`);
        equal(await other.store.delete(key), true);
        equal(other.store.has(key), false);
        await all('it is gone', ({ store }) => !store.has(key));
      }
      equal(await one.store.delete('a'), false);
    });

    test('keeps the order of the writes of a node, also when it does not wait for them', async () => {
      const [{ store }] = nodes;
      for (let round = 0; round < 10; round++) {
        await Promise.all([1, 2, 3, 4].map((value) => store.set('key', value)));
        equal(store.peek('key'), 4);
      }
    });

    test('keeps all supported types (S9)', async () => {
      const value = {
        list: [1, -0.5, null, true, 'ä\0\n', 2n ** 70n],
        date: new Date(0),
        map: new Map([['a', new Set([1])]]),
        bytes: new Uint8Array([0, 10, 255]),
      };
      await nodes[0].store.set('value', value);
      await all('all have it', ({ store }) => store.has('value'));
      for (const { store } of nodes) deepEqual(await store.get('value'), value);
    });

    test('deletes an expired entry once on every node (S5)', async () => {
      const reasons = nodes.map(({ store }) => {
        const events: string[] = [];
        store.subscribe('session', (event) => {
          events.push(event.type === 'storeDeleted' ? event.reason : event.type);
        });
        return events;
      });
      await nodes[0].store.set('session', 1, { ttl: TTL_MS });
      await eventually('it has expired', () => reasons.every((events) => events.length > 1), PATIENCE_MS);
      deepEqual(reasons, Array(3).fill(['storeWritten', 'expired']));
      ok(nodes.every(({ store }) => !store.has('session')));
    });

    test('reports the changes of a key in order, and none twice (S6)', async () => {
      const seen = nodes.map(({ store }) => {
        const values: unknown[] = [];
        store.subscribe('count', (event) => {
          if (event.type === 'storeWritten') values.push(event.value);
        });
        return values;
      });
      const last = 50;
      for (let value = 1; value <= last; value++) await nodes[value % 3]?.store.set('count', value);
      await eventually(
        'all have the last',
        () => seen.every((values) => values.at(-1) === last),
        PATIENCE_MS,
      );
      for (const values of seen)
        deepEqual(
          values,
          [...new Set(values)].sort((a, b) => Number(a) - Number(b)),
        );
    });

    test('writes only if the condition holds (K1, K2)', async () => {
      const [one, other] = nodes;
      const revision = await one.store.set('seat', 'ada', { if: 'absent' });
      const failed = { code: 'CLUSTER_CONDITION_FAILED' };
      await rejects(other.store.set('seat', 'bob', { if: 'absent' }), failed);
      deepEqual(await other.store.read('seat'), { value: 'ada', revision });
      const next = await other.store.set('seat', 'bob', { if: revision });
      await rejects(one.store.set('seat', 'eve', { if: revision }), failed);
      await rejects(one.store.delete('seat', { if: revision }), failed);
      deepEqual(await one.store.read('seat'), { value: 'bob', revision: next });
      await one.store.delete('seat', { if: next });
      deepEqual(await other.store.read('seat'), { value: undefined, revision: 'absent' });
    });

    test('loses no concurrent update (K1)', async () => {
      const increments = nodes.map(async ({ store }) => {
        for (let count = 0; count < 10; count++)
          await store.update<number>('stock', (value = 0) => value + 1);
      });
      await Promise.all(increments);
      equal((await nodes[0].store.read('stock')).value, 30);
    });

    test('gives a restarted node all entries (S7)', async () => {
      const [one, other, third] = nodes;
      await Promise.all(Array.from({ length: 200 }, (_, index) => one.store.set(`key-${index}`, index)));
      await third.stop();
      await other.store.delete('key-0');
      await other.store.set('key-1', 'changed');
      await third.start();
      await third.store.whenReady(PATIENCE_MS);
      await all('all have the same', ({ store }) => store.size === 199 && store.peek('key-1') === 'changed');
      await one.store.clear();
      await all('all are empty', ({ store }) => store.size === 0);
    });

    test('settles pending writes when a node stops (N6)', async () => {
      const [node] = nodes;
      const codes: unknown[] = [];
      for (let value = 0; value < 1_000; value++)
        node.store.set('key', value).then(
          () => codes.push('written'),
          (error: { readonly code?: unknown }) => codes.push(error.code),
        );
      await node.stop();
      await eventually('all have settled', () => codes.length === 1_000, PATIENCE_MS);
      deepEqual(
        codes.filter((code) => code !== 'written' && code !== 'CLUSTER_STOPPED'),
        [],
      );
    });

    test('keeps reads during an outage, rejects writes, and recovers', async () => {
      const { outage } = rig;
      if (outage === undefined) return { doesNotApply: 'the rig has no outage' };
      const [one, other] = nodes;
      await one.store.set('before', 1);
      await all('all have it', ({ store }) => store.has('before'));
      await outage.begin();
      try {
        // The system may still execute what it has received.
        const rejected = () =>
          one.store.set('during', 1).then(
            () => false,
            (error: { readonly code?: unknown }) => error.code === 'CLUSTER_STORE_UNAVAILABLE',
          );
        await eventually('a write is rejected', rejected, PATIENCE_MS);
        equal(other.store.peek('before'), 1);
      } finally {
        await outage.end();
      }
      const write = async () => (await one.store.set('after', 1).catch(() => false)) !== false;
      await eventually('it can be written', write, PATIENCE_MS);
      await all('all have it', ({ store }) => store.has('after') && store.has('before'));
    });
  });
}
