import { setMaxListeners } from 'node:events';
import { ClusterLocks, ClusterRateLimiter } from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { checkRule, replaceMethod } from './rules.fixture.js';

const PAGE = 'x'.repeat(100_000);
const never = (): Promise<never> => new Promise(() => undefined);

interface Flood {
  readonly count: number;
  readonly code: string;
  call(node: TestNode, at: number, signal: AbortSignal): Promise<unknown>;
}

const FLOODS: Record<string, Flood> = {
  'plain writes': { count: 50, code: 'CLUSTER_STORE_BUSY', call: ({ store }) => store.set('page', PAGE) },
  'conditional writes': {
    count: 50,
    code: 'CLUSTER_BUSY',
    call: ({ store }, at) => store.set(`page:${at}`, PAGE, { if: 'absent' }),
  },
  'writes that keep a ttl': {
    count: 50,
    code: 'CLUSTER_BUSY',
    call: ({ store }) => store.set('page', PAGE, { keepTtl: true }),
  },
  updates: { count: 50, code: 'CLUSTER_BUSY', call: ({ store }) => store.update('large', () => PAGE) },
  locks: {
    count: 600,
    code: 'CLUSTER_BUSY',
    call: (node, _, signal) => node.get(ClusterLocks).run('held', never, { signal }),
  },
  'rate limits': {
    count: 1_100,
    code: 'CLUSTER_BUSY',
    call: (node, _, signal) =>
      node.get(ClusterRateLimiter).take('api', { limit: 10, intervalMs: 1_000, waitMs: 600_000, signal }),
  },
};

describe.each([
  ['in a mesh', {}],
  ['on an engine', { backend: 'engine' }],
] as const)('a node with a heap of 16 MB %s', (_, setup) => {
  let cluster: ClusterTestingModule;
  const { execArgv } = process;

  beforeAll(async () => {
    process.execArgv = ['--max-old-space-size=16'];
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      ...setup,
      options: { store: { bytesMax: 15_000_000 } },
      module: (node) => ({ imports: [node] }),
    }).finally(() => (process.execArgv = execArgv));
  });
  afterAll(() => cluster.close());

  for (const [name, flood] of Object.entries(FLOODS))
    checkRule(
      `refuses a flood of ${name} at once, and still takes other kinds (S17)`,
      async () => {
        const node = cluster.nodes[0] as TestNode;
        const locks = node.get(ClusterLocks);
        await cluster.finish(node.store.set('large', PAGE));
        const held = await cluster.finish(locks.acquire('held', { ttlMs: 1_000 }));
        const stop = new AbortController();
        setMaxListeners(0, stop.signal);
        const codes = new Set<unknown>();
        const calls = Array.from({ length: flood.count }, (_each, at) =>
          flood
            .call(node, at, stop.signal)
            .catch((error: { code?: string }) => stop.signal.aborted || codes.add(error.code)),
        );
        const others = [
          locks.run('other', () => 1, { permits: 2 }),
          node.store.delete('missing'),
          node.store.read('missing'),
        ];
        await cluster.finish(Promise.all(others));
        await cluster.advance(3_000);
        expect([...codes]).toEqual([flood.code]);
        expect(held?.signal.aborted).toBe(false);
        stop.abort();
        await cluster.finish(Promise.all(calls));
        await cluster.finish(Promise.resolve(held?.release()));
        // The room is free again.
        await cluster.finish(
          name === 'locks' ? locks.run('held', () => undefined) : node.store.set('page', PAGE),
        );
      },
      // It comes last, because its flood stays in the cluster.
      name === 'rate limits'
        ? { 'each call is admitted': replaceMethod('CallBudget', 'count', () => undefined) }
        : {},
    );
});
