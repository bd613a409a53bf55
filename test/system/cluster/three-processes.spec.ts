/** The compiled product in three processes, with worker threads and encrypted links on loopback. */
import { randomBytes } from 'node:crypto';
import { DemoCluster } from '../../support/demo-cluster.js';
import type { DemoNode } from '../../support/demo-node.js';
import { freePort } from '../../support/free-port.js';
import { until } from '../../support/until.js';

let cluster: DemoCluster;

afterEach(() => cluster.stop());

const count = async (node: DemoNode) =>
  (await node.fetch('/demo/counters/visits', { method: 'POST' })).json();
const tokenOfJob = (node: DemoNode) =>
  until('the leader runs its job', async () => (await node.runs()).at(-1)?.token);

it('three processes elect a leader, share a count, and continue when the leader is killed', async () => {
  const ports = [await freePort(), await freePort(), await freePort()];
  cluster = DemoCluster.of({
    CLUSTER_STRATEGY: 'static',
    CLUSTER_HOSTS: ports.map((port) => `127.0.0.1:${port}`).join(),
    CLUSTER_BIND: '127.0.0.1',
    CLUSTER_SECRET: randomBytes(16).toString('hex'),
  });
  const nodes = ports.map((port) => cluster.add(`n${port}@test`, { CLUSTER_PORT: String(port) }));
  const leader = await cluster.settled();
  const token = await tokenOfJob(leader);
  for (const [index, node] of nodes.entries()) expect(await count(node)).toEqual({ value: index + 1 });

  await leader.end('SIGKILL');
  const next = await until('another node leads', async () => {
    const found = await cluster.settled('yellow');
    return found !== leader && found;
  });
  await until('it runs the job with a greater token', async () => (await tokenOfJob(next)) > token);
  expect(await count(next)).toEqual({ value: 4 });
});
