/**
 * The demo between real processes: a cache on each node that all nodes invalidate together, and seats that can be booked once.
 */
import { DemoCluster } from '../../support/demo-cluster.js';
import type { DemoNode } from '../../support/demo-node.js';
import { until } from '../../support/until.js';

describe('the demo', () => {
  let cluster: DemoCluster;

  beforeAll(async () => {
    cluster = await DemoCluster.start(3);
  });
  afterAll(() => cluster.stop());

  const ask = async <Answer>(node: DemoNode, path = ''): Promise<Answer> =>
    (await (await node.fetch(`/demo/pages${path}`)).json()) as Answer;
  const renderedAt = () =>
    Promise.all(
      [...cluster.nodes.values()].map(
        async (node) => (await ask<{ renderedAt: number }>(node, '/home')).renderedAt,
      ),
    );

  it('deletes a page from the cache of every node', async () => {
    const before = await renderedAt();
    expect(await renderedAt()).toEqual(before);
    await cluster.node('n1@test').fetch('/demo/pages/home', { method: 'DELETE' });
    await until('every node has rendered it again', async () =>
      (await renderedAt()).every((at, index) => at > (before[index] ?? Infinity)),
    );
  });

  it('lets one of several users book a seat, and releases seats under a lock', async () => {
    const nodes = [...cluster.nodes.values()];
    const bookings = await Promise.all(
      nodes.map((node) => node.fetch(`/demo/seats/12?user=${node.name}`, { method: 'POST' })),
    );
    expect(bookings.map(({ status }) => status).sort()).toEqual([201, 409, 409]);
    const released = await Promise.all(
      nodes.map(async (node) => (await node.fetch('/demo/seats', { method: 'DELETE' })).status),
    );
    expect(released).toEqual([200, 200, 200]);
    await until('the seat is free on every node', async () => {
      const booked = await Promise.all(nodes.map(async (node) => (await node.fetch('/demo/seats')).text()));
      return booked.every((seats) => seats === '{}');
    });
  });

  it('asks every node that is up for the size of its cache', async () => {
    await renderedAt();
    expect(await ask(cluster.node('n2@test'))).toEqual({
      cached: { 'n1@test': 1, 'n2@test': 1, 'n3@test': 1 },
      missing: [],
    });
    await cluster.node('n3@test').end('SIGKILL');
    await until('the killed node is not asked any more', async () => {
      const { cached } = await ask<{ cached: object }>(cluster.node('n2@test'));
      return Object.keys(cached).sort().join() === 'n1@test,n2@test';
    });
  });
});
