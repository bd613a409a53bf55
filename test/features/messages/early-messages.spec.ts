/** B1 for the messages that a node publishes while it still meets the others. */
import { ClusterBus } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';

it('a node on an engine gets each of them once and in order, although the sender meets it late', async () => {
  const cluster = await ClusterTestingModule.start({
    backend: 'engine',
    time: 'virtual',
    nodes: ['a', 'b', 'c', 'd'],
    module: (node) => ({ imports: [node] }),
  });
  const [late, sender] = [cluster.node('c'), cluster.node('d')];
  for (const name of ['a', 'b'])
    cluster
      .node(name)
      .get(ClusterBus)
      .handle('news', () => undefined);
  await cluster.finish(Promise.all([late.stop(), sender.stop()]));
  // The sender then cannot end its start, and the news of the late node reaches it only after its messages have left.
  const known = new Set<unknown>();
  cluster.engine.fault = (_, connection) => void known.add(connection);
  await cluster.advance(10_000);
  let slow: unknown;
  let hasMetTwo = false;
  cluster.engine.fault = ({ part, type }, connection) => {
    if (!known.has(connection)) slow ??= connection;
    const isLate = (part === 'store' && type === 'list') || (hasMetTwo && part !== 'pubSub');
    return isLate && connection === slow ? { delayMs: 1_000 } : undefined;
  };
  await sender.start();
  await cluster.advance(50);
  hasMetTwo = true;
  await late.start();
  const heard: unknown[] = [];
  late.get(ClusterBus).handle('news', ({ body }) => heard.push(body));
  await cluster.advance(200);
  expect([sender.seenUp.toSorted(), late.seenUp.includes('d')]).toEqual([['a', 'b', 'd'], true]);
  for (const body of [1, 2]) sender.get(ClusterBus).publish('news', body);
  await cluster.advance(10_000);
  await cluster.close();
  expect(heard).toEqual([1, 2]);
});
