/** The examples of the manual run again on an engine, with those of its claims about engines that no other test shows. */
import { ClusterKeyv } from '@nest-cluster/cache';
import { ClusterLocks, mergeFields, type ClusterOptions } from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import '../support/engine-backend.js';
import { Exports } from './permits-example.js';
import { Quotes } from './rate-limiter-example.js';

// One file loads the libraries once for all of them.
describe('the tests of the guides', () => void jest.requireActual('./guide-tests.spec.ts'));

describe.each([
  'adapters',
  'cache-and-throttler',
  'coordination',
  'crons',
  'elections',
  'events',
  'getting-started',
  'messages',
  'migration',
  'nightly-report',
  'readme',
  'testing-example',
])('%s', (name) => void jest.requireActual(`./${name}.spec.ts`));

describe('the claims', () => {
  let cluster: ClusterTestingModule;

  async function start(options: ClusterOptions = {}): Promise<readonly [TestNode, TestNode]> {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      nodes: ['a', 'b'],
      options,
      module: (node) => ({ imports: [node], providers: [Exports, Quotes] }),
    });
    expect(cluster.node('a').cluster.engine).toBe('memory');
    return [cluster.node('a'), cluster.node('b')];
  }

  afterEach(async () => {
    await cluster.close();
    jest.restoreAllMocks();
  });

  it('a resolver, recovery and minority only raise a warning', async () => {
    const [a] = await start({
      store: { resolver: mergeFields() },
      recovery: 'manual',
      minority: 'read-only',
    });
    const unused = a.cluster.warnings.filter(({ code }) => code === 'CLUSTER_OPTION_UNUSED');
    expect(unused.map(({ message }) => message.split(' ')[0]).sort()).toEqual([
      'minority',
      'recovery',
      'store.resolver',
    ]);
  });

  it('a cache with ack all resolves when each node has the value', async () => {
    const [a, b] = await start();
    const write = new ClusterKeyv(a.store, { ack: 'all' }).set('tea', 3);
    expect(await cluster.finish(write.then(() => b.store.has('cache:tea')))).toBe(true);
  });

  it('the budget is a quarter of the heap', async () => {
    jest.replaceProperty(process, 'execArgv', ['--max-old-space-size=256']);
    const [a] = await start();
    expect(a.store.status.bytesMax).toBe(64 * 2 ** 20);
  });

  it('the calls of all replicas to a limited API begin 100 ms apart', async () => {
    const nodes = await start();
    const begun: number[] = [];
    jest.spyOn(globalThis, 'fetch').mockImplementation(async () => (begun.push(cluster.now), new Response()));
    await cluster.finish(
      Promise.all([...nodes, ...nodes].map((node) => node.get(Quotes).fetchQuote('quote'))),
    );
    expect(begun.slice(1).map((at, index) => Math.round((at - (begun[index] ?? 0)) / 10) * 10)).toEqual([
      100, 100, 100,
    ]);
  });

  it('an export waits while three permits of its tenant are held', async () => {
    const [a, b] = await start();
    const locks = a.get(ClusterLocks);
    const held = await cluster.finish(
      Promise.all([1, 2, 3].map(() => locks.acquire('export:acme', { permits: 3 }))),
    );
    const ended = jest.fn();
    const fourth = b.get(Exports).exportOrders('acme').finally(ended);
    await cluster.advance(5_000);
    expect(ended).not.toHaveBeenCalled();
    await cluster.finish(Promise.all(held.map((lock) => lock!.release())));
    expect(await cluster.finish(fourth)).toBe('the orders of acme');
  });
});
