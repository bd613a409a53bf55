import { ClusterEvents } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { SafeClusterPubSub } from './index.js';

let cluster: ClusterTestingModule;
afterEach(() => cluster.close());

it('resolves for an event that cannot be sent, reports it, and sends the next one', async () => {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: 2,
    module: (node) => ({ imports: [node], providers: [SafeClusterPubSub] }),
  });
  const sender = cluster.node('node-1');
  const pubSub = sender.get(SafeClusterPubSub);
  const failures: unknown[] = [];
  sender.get(ClusterEvents).subscribe('handlerFailed', (event) => void failures.push(event));
  const next = cluster.node('node-2').get(SafeClusterPubSub).asyncIterableIterator('saved').next();
  const circular: unknown[] = [];
  circular.push(circular);
  for (const payload of ['x'.repeat(2 ** 24), circular, 'small']) await pubSub.publish('saved', payload);
  expect((await cluster.finish(next)).value).toBe('small');
  expect(failures).toMatchObject(
    ['CLUSTER_VALUE_TOO_LARGE', 'CLUSTER_VALUE_INVALID'].map((code) => ({
      error: { code },
      source: 'message',
      subject: 'saved',
    })),
  );
  await sender.stop();
  await expect(pubSub.publish('saved', 'late')).resolves.toBeUndefined();
});

it.each(['mesh', 'engine'] as const)(
  'sends an event of nearly 16 MiB on a %s, and also the next ones',
  async (backend) => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      nodes: 2,
      backend,
      module: (node) => ({ imports: [node], providers: [SafeClusterPubSub] }),
    });
    const [sender, receiver] = cluster.nodes.map((node) => node.get(SafeClusterPubSub));
    const got: number[] = [];
    await receiver?.subscribe('saved', (text) => got.push(String(text).length));
    const sizes = [2 ** 24 - 100, 100_000, 10];
    for (const size of sizes) await sender?.publish('saved', 'x'.repeat(size));
    await cluster.advance(5_000);
    expect(got).toEqual(sizes);
  },
);
