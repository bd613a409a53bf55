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
