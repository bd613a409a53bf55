/** Nodes of the release 0.2.0 and of this build share the cluster's election and one by name (L7, C14). */
import { describeRedis, startRedis } from '../../integration/engines/redis-server.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { programOfRelease } from '../../support/release.js';
import type { StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const PROGRAM = 'election-node.mjs';

describeRedis('elections beside nodes of the release 0.2.0', () => {
  const nodes = new Map<string, StoreDriver>();
  const closing: (() => unknown)[] = [];
  afterEach(async () => {
    nodes.clear();
    for (const close of closing.splice(0).reverse()) await close();
  });

  /** Resolves with the leaders of both elections when all nodes agree on them, and both have this prefix. */
  const awaitLeaders = (prefix: string) =>
    until(`${prefix} leads both elections`, async () => {
      const seen = await Promise.all(Array.from(nodes.values(), (node) => node.ask<string[]>('leaders')));
      const [first = []] = seen;
      const isAgreed = seen.every((each) => each.join() === first.join());
      return isAgreed && first.every((name) => nodes.has(name) && name.startsWith(prefix)) && first;
    });

  async function stop(name: string): Promise<void> {
    const child = nodes.get(name)?.process;
    nodes.delete(name);
    child?.kill('SIGTERM');
    await until(`${name} has ended`, () => child?.exitCode !== null || child.signalCode !== null);
  }

  it.each(['engine', 'mesh'])(
    'leave the lead to a started node, and hand a run over to this build, on the %s',
    async (backend) => {
      const released = programOfRelease('0.2.0', PROGRAM);
      const server = await startRedis();
      closing.push(() => server.close());
      const url = `redis://127.0.0.1:${server.port}`;
      const mesh = {
        CLUSTER_STRATEGY: 'redis',
        CLUSTER_REDIS_URL: url,
        CLUSTER_SIZE: '3',
        CLUSTER_SECRET: 'ab'.repeat(16),
      };
      const env = backend === 'mesh' ? mesh : { CLUSTER_ENGINE: url };
      const start = async (name: string, more: Record<string, string> = {}): Promise<StoreDriver> => {
        const program = name.startsWith('old') ? released : PROGRAM;
        const [node] = (await forkNodes(program, [name], { ...env, ...more })) as [StoreDriver];
        closing.push(() => node.end());
        nodes.set(name, node);
        await until(`${name} answers`, () => node.ask('attempts'));
        return node;
      };
      const starting = await start('new-0', { HANGS: '1' });
      if (backend === 'engine') await awaitLeaders('new-0');
      for (const name of ['old-1', 'old-2']) await start(name);
      const [, reporter = ''] = await awaitLeaders('old');
      await until('the run is asked for', () =>
        nodes
          .get(reporter)
          ?.ask('run')
          .then(() => true),
      );
      await until('it runs', async () => (await nodes.get(reporter)?.ask<number[]>('attempts'))?.length);

      await starting.ask('endHook');
      await start('new-3');
      await awaitLeaders('');
      await stop(reporter === 'old-1' ? 'old-2' : 'old-1');
      await awaitLeaders('');
      await stop(reporter);
      const [, heir = ''] = await awaitLeaders('new');
      await until('it runs again', async () => (await nodes.get(heir)?.ask<number[]>('attempts'))?.length);
      const attempts = await Promise.all(
        Array.from(nodes.values(), (node) => node.ask<number[]>('attempts')),
      );
      expect(attempts.flat()).toEqual([2]);
    },
    280_000,
  );
});
