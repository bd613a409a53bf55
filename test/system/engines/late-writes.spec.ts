/** Writes that reach a real server after their node has given them up (S1). */
import { randomUUID } from 'node:crypto';
import { Logger } from '@nestjs/common';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { until } from '../../support/until.js';
import { describeEngines } from './engines.js';
import { HeldLink } from './held-link.js';

/** Longer than all other requests of a node. */
const OLD = 'old'.repeat(2_000);

describeEngines(({ start: startServer, optionsAt }) => {
  let closing: (() => unknown)[] = [];

  beforeAll(() => Logger.overrideLogger(false));
  afterEach(async () => {
    for (const close of closing.reverse()) await close();
    closing = [];
  });
  afterAll(() => Logger.overrideLogger(['log', 'warn', 'error']));

  it('does not replace newer values by a write that arrives late', async () => {
    const server = await startServer();
    closing.push(() => server.close());
    const link = await HeldLink.start(server.port);
    closing.push(() => link.close());
    const cluster = randomUUID();
    const start = async (port: number) => {
      const options = { cluster, store: optionsAt([port]).store };
      const nodes = await ClusterTestingModule.start({
        module: (node) => ({ imports: [node] }),
        options,
        nodes: 1,
      });
      closing.push(() => nodes.close());
      const [node] = nodes.nodes as readonly [TestNode];
      await node.store.whenReady(30_000);
      return node.store;
    };
    const [store, other] = [await start(link.port), await start(server.port)];
    for (const key of ['changed', 'deleted']) await other.set(key, 'first');
    await until('both have all', () => store.size === 2);

    link.hold();
    const keys = ['created', 'changed', 'deleted', 'created and deleted', 'only deleted'];
    const writes = keys.map((key) => store.set(key, OLD));
    await until('all are on their way', () => link.heldBytes > writes.length * OLD.length);
    const deliver = link.cut();
    for (const { status } of await Promise.allSettled(writes)) expect(status).toBe('rejected');
    for (const key of ['created', 'changed']) await other.set(key, 'new');
    await other.set('created and deleted', 'new');
    for (const key of ['deleted', 'created and deleted', 'only deleted']) await other.delete(key);

    await deliver();
    await other.set('last', 1);
    const isOld = keys.filter((key) => other.peek(key) === OLD);
    expect(isOld).toEqual([]);
    await until('both have the same', () => store.has('last') && !store.has('deleted'));
  });
});
