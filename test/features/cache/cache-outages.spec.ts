/** What the application outdates during an outage is not served afterwards. */
import { Logger } from '@nestjs/common';
import { ClusterKeyv, type ClusterKeyvOptions } from '@nest-cluster/cache';
import { ClusterTestingModule, type MemoryEngine } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;
let engine: MemoryEngine;
let own: ClusterKeyv;
let other: ClusterKeyv;

async function beginOutage(options?: ClusterKeyvOptions): Promise<void> {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    backend: 'engine',
    nodes: ['a', 'b'],
    module: (node) => ({ imports: [node] }),
  });
  engine = cluster.engine as MemoryEngine;
  own = new ClusterKeyv(cluster.node('a').store, options);
  other = new ClusterKeyv(cluster.node('b').store);
  await cluster.finish(own.set('price', 'old'));
  await cluster.eventually('both have it', () => cluster.node('b').store.has('cache:price'));
  engine.isAvailable = false;
}

async function endOutage(): Promise<unknown> {
  engine.isAvailable = true;
  await cluster.advance(15_000);
  return cluster.finish(other.get('price'));
}

afterEach(async () => {
  await cluster.close();
  jest.restoreAllMocks();
});

describe.each([
  ['local', 2_000],
  ['quorum', 40_000],
] as const)('with ack %s and an outage of %i ms', (ack, ms) => {
  it.each<[string, () => Promise<unknown>]>([
    ['deleted', () => own.delete('price')],
    ['replaced', () => own.set('price', 'new')],
    ['cleared', () => own.clear()],
  ])('no node serves a value that was %s', async (_, outdate) => {
    await beginOutage({ ack });
    await cluster.finish(outdate());
    await cluster.advance(ms);
    expect(await cluster.finish(own.get('price'))).toBeUndefined();
    expect(await endOutage()).toBeUndefined();
  });
});

it('keeps a value that the node caches before it repeats the delete', async () => {
  await beginOutage();
  await cluster.finish(own.delete('price'));
  engine.isAvailable = true;
  await cluster.finish(own.set('price', 'new'));
  expect(await endOutage()).toBe('new');
});

it('repeats the delete before the node stops', async () => {
  await beginOutage();
  await cluster.finish(own.delete('price'));
  engine.isAvailable = true;
  await cluster.node('a').stop();
  expect(await endOutage()).toBeUndefined();
});

it('logs that a node stops with a delete that it could not repeat', async () => {
  await beginOutage();
  const warn = jest.spyOn(Logger.prototype, 'warn').mockImplementation();
  await cluster.finish(own.delete('price'));
  await cluster.node('a').stop();
  expect(warn.mock.calls.flat()).toContainEqual(expect.stringContaining('may serve outdated values'));
});

it('clears a value that another node has stored, although its own copy lags', async () => {
  await beginOutage();
  await endOutage();
  engine.fault = ({ part, type }) => ({ delayMs: part === 'store' && type === 'event' ? 100 : 1 });
  const written = other.set('stock', 'old');
  await cluster.advance(20);
  await cluster.finish(Promise.all([written, own.clear()]));
  await cluster.advance(1_000);
  expect([await own.get('stock'), await other.get('stock')]).toEqual([undefined, undefined]);
});
