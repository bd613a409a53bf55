/**
 * Tests for adapters of `registryStrategy()`: the entries of a registry, and a strategy that uses it.
 *
 *     contactRegistryConformance('redis', () => ({ connect: (cluster) => redisRegistry(client, cluster) }));
 */
import { deepEqual, ok } from 'node:assert/strict';
import { registryStrategy, type ContactRegistry } from '@nest-cluster/core';
import { strategyConformance, type StrategyRig } from './strategy-conformance.js';
import { optionalTests } from './optional-test.js';
import { eventually, runner } from './suite.js';

/** A system that stores the addresses of nodes. Created for each test, without any entry. */
export interface ContactRegistryRig extends Pick<StrategyRig, 'outage' | 'close'> {
  /** Opens a connection, as another node would. */
  connect(cluster: string): Promise<ContactRegistry> | ContactRegistry;
}

const PATIENCE_MS = 10_000;
const TEST_MS = 30_000;
/** Shortest time to live that every system supports, in milliseconds. */
const TTL_MS = 2_000;
const CLUSTER = 'conformance';

/** Defines tests that every `ContactRegistry` must pass. Call it in a spec. `make` is called before each test. */
export function contactRegistryConformance(
  name: string,
  make: () => Promise<ContactRegistryRig> | ContactRegistryRig,
): void {
  const { describe, beforeEach, afterEach } = runner();

  describe(`the registry ${name}`, () => {
    let rig: ContactRegistryRig;
    let registries: ContactRegistry[];
    const signal = () => AbortSignal.timeout(PATIENCE_MS);

    const connect = async (cluster = CLUSTER): Promise<ContactRegistry> => {
      const registry = await rig.connect(cluster);
      registries.push(registry);
      return registry;
    };
    const listed = async (registry: ContactRegistry) => [...(await registry.list(signal()))].sort();

    beforeEach(async () => {
      registries = [];
      rig = await make();
    }, TEST_MS);

    afterEach(async () => {
      for (const registry of registries) await registry.close?.();
      await rig.close?.();
    }, TEST_MS);

    const test = optionalTests(TEST_MS);

    test('lists what all nodes of the cluster have published', async () => {
      const [one, other, stranger] = [await connect(), await connect(), await connect('other: ä*>.')];
      deepEqual(await listed(one), []);
      await one.put('a', 'entry a', PATIENCE_MS, signal());
      await other.put('b', 'entry b', PATIENCE_MS, signal());
      await other.put('b', 'new entry b', PATIENCE_MS, signal());
      deepEqual(await listed(one), ['entry a', 'new entry b']);
      deepEqual(await listed(stranger), []);
      await other.delete('b', signal());
      await other.delete('unknown', signal());
      deepEqual(await listed(one), ['entry a']);
    });

    test('lets an entry expire that is not renewed', async () => {
      const registry = await connect();
      await registry.put('crashed', 'crashed', TTL_MS, signal());
      await registry.put('alive', 'alive', TTL_MS, signal());
      const renewing = setInterval(() => {
        registry.put('alive', 'alive', TTL_MS, signal()).catch(() => undefined);
      }, TTL_MS / 4);
      try {
        await eventually('one is gone', async () => (await listed(registry)).length < 2, PATIENCE_MS);
        deepEqual(await listed(registry), ['alive']);
      } finally {
        clearInterval(renewing);
      }
    });

    test('reports new entries until the signal aborts', async () => {
      const [registry, other] = [await connect(), await connect()];
      if (registry.watch === undefined) return { doesNotApply: 'the registry has no watch' };
      let changes = 0;
      const closing = new AbortController();
      const watching = registry.watch(() => void changes++, closing.signal);
      let count = 0;
      const publish = async () => {
        await other.put(`node ${count++}`, 'entry', PATIENCE_MS, signal());
        return changes > 0;
      };
      await eventually('a change is reported', publish, PATIENCE_MS);
      closing.abort();
      await watching;
      ok(changes > 0);
    });
  });

  strategyConformance(name, async () => {
    const rig = await make();
    const strategy = () => registryStrategy(name, (cluster) => rig.connect(cluster));
    const other = strategy();
    await other.start?.({
      cluster: CLUSTER,
      secrets: ['conformance secret'],
      self: { name: 'other', incarnation: 'd'.repeat(32), host: '10.0.0.7', port: 45_893 },
      loopbackOnly: false,
      found: () => undefined,
      wake: () => undefined,
      rejected: () => undefined,
    });
    // Otherwise its connections would count as resources of the strategy under test.
    const found = () => other.discover(AbortSignal.timeout(PATIENCE_MS)).catch(() => []);
    await eventually('the other node is connected', async () => (await found()).length > 0, PATIENCE_MS);
    return {
      strategy: strategy(),
      expected: ['10.0.0.7:45893'],
      ...(rig.outage && { outage: rig.outage }),
      close: async () => {
        await other.stop?.();
        await rig.close?.();
      },
    };
  });
}
