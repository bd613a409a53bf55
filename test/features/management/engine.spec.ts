/** REST, health and metrics of nodes that talk only to an engine. Each response is validated against the document. */
import { ClusterLocks } from '@nest-cluster/core';
import { ClusterMetricsModule } from '@nest-cluster/prometheus';
import { ClusterHealthIndicator } from '@nest-cluster/terminus';
import { MemoryEngine } from '@nest-cluster/testing';
import { TerminusModule } from '@nestjs/terminus';
import { Registry } from 'prom-client';
import { DocumentedApi } from '../../support/documented-api.js';
import { ManagedNode, MemoryDiscovery } from '../../support/management-app.js';
import { answered, time, until } from '../../support/virtual-nodes.js';

class HealthModule {}

const engine = new MemoryEngine({ runtime: time.runtime });
const registry = new Registry();
let first: ManagedNode;
let second: ManagedNode;

const call: DocumentedApi['call'] = (...args) =>
  answered(new DocumentedApi(first.origin, first.document).call(...args));

beforeAll(async () => {
  const settings = {
    size: 2,
    place: new MemoryDiscovery(),
    adapter: 'express',
    cluster: { engine },
  } as const;
  const health = { module: HealthModule, imports: [TerminusModule], providers: [ClusterHealthIndicator] };
  first = await ManagedNode.start({
    ...settings,
    name: 'a',
    imports: [health, ClusterMetricsModule.forRoot({ registry })],
  });
  second = await ManagedNode.start({ ...settings, name: 'b' });
  await Promise.all([first.settled(), second.settled()]);
});
afterAll(() => Promise.all([first.close(), second.close()]));

it('shows the engine and the nodes, without voters and links', async () => {
  const { body } = await call('GET', '/cluster');
  expect(body).toMatchObject({ engine: 'memory', state: 'green', size: { current: 2, expected: 2 } });
  expect(body).not.toHaveProperty('voters');
  expect((await call('GET', '/cluster/nodes/b')).body).toMatchObject({ name: 'b', links: [] });
  expect((await call('POST', '/cluster/recover', { json: { ended: ['b'] } })).status).toBe(409);
  const metrics = await answered(registry.metrics());
  expect(metrics).toMatch(/^cluster_size\S* 2$/m);
  expect(metrics).not.toContain('cluster_voter');
});

it('lists the lock of another node with its waiters, and releases it', async () => {
  const locks = second.app.get(ClusterLocks);
  const lock = await locks.acquire('a');
  const next = locks.run('a', () => 'done');
  expect((await call('GET', '/cluster/locks')).body).toMatchObject({
    locks: [{ key: 'a', holder: 'b', token: lock?.token, waiting: 1 }],
  });
  expect((await call('DELETE', `/cluster/locks/a?fencingToken=${lock?.token}`)).status).toBe(200);
  expect([await time.finish(next), lock?.signal.aborted]).toEqual(['done', true]);
});

it('lets a node that has left join again', async () => {
  await time.finish(first.cluster.leave());
  expect((await call('POST', '/cluster/nodes/a/join')).status).toBeLessThan(300);
  await first.settled();
});

it('is ready, live and degraded during an outage (G6)', async () => {
  const health = first.app.get(ClusterHealthIndicator);
  engine.isAvailable = false;
  await time.advance(30_000);
  const results = await Promise.all([health.isReady('c'), health.isLive('c'), health.isHealthy('c')]);
  expect(results.map(({ c }) => c.status)).toEqual(['up', 'up', 'degraded']);
  expect(results[2].c).toMatchObject({ message: expect.stringContaining('requests to memory fail') });
  expect((await call('GET', '/cluster')).body).toMatchObject({ state: 'yellow' });
  expect((await call('GET', '/cluster/locks')).status).toBe(503);
  engine.isAvailable = true;
  await until('it is green', () => first.cluster.state === 'green');
});
