/** The demo runs with exactly the environment that the manifests in `deploy/` set. */
import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { PolicyRule } from '@nest-cluster/testing';
import { DemoNode, UNBUNDLED } from '../../support/demo-node.js';
import { freePort } from '../../support/free-port.js';
import { until } from '../../support/until.js';
import { fakeApiServer } from '../../system/kubernetes/api-server.js';
import { environmentOf, manifests, only, podOf } from '../../system/kubernetes/manifests.js';
import { endpointSlice, leases, slices } from '../../system/kubernetes/objects.js';

describe('the demo, with the environment of the manifests', () => {
  const nodes: DemoNode[] = [];
  let folder = '';
  let given: Record<string, string>;

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'deploy-'));
    const secretFile = join(folder, 'cluster-secret');
    await writeFile(secretFile, randomBytes(24).toString('base64'));
    given = {
      PORT: '0',
      CLUSTER_DATA_PORT: '0',
      CLUSTER_SECRET_FILE: secretFile,
      CLUSTER_MANAGEMENT_TOKEN: 'a'.repeat(32),
    };
  });

  afterEach(async () => {
    for (const node of nodes.splice(0)) await node.end('SIGKILL');
    await rm(folder, { recursive: true, force: true });
  });

  it('forms a cluster as a Deployment, hands over by the Lease, and only needs the permissions of its Role', async () => {
    const all = manifests('deployment');
    const { container } = podOf(only(all, 'Deployment'));
    const server = await fakeApiServer();
    const rules = only(all, 'Role')['rules'] as readonly PolicyRule[];
    server.fake.rights.rules = rules;
    try {
      for (const index of [0, 1, 2]) {
        const port = await freePort();
        const env = environmentOf(container, {
          ...given,
          CLUSTER_PORT: String(port),
          CLUSTER_ADVERTISE: '127.0.0.1',
          CLUSTER_KUBERNETES_POD_NAME: `demo-${index}`,
        });
        const slice = endpointSlice(`demo-${index}`, [{ ip: '127.0.0.1' }], port);
        const labels = { 'kubernetes.io/service-name': 'demo', 'app.kubernetes.io/name': 'demo' };
        server.fake.store.create(slices('shop'), { ...slice, metadata: { name: `demo-${index}`, labels } });
        nodes.push(
          DemoNode.start(
            `demo-${index}`,
            { ...env, NODE_ENV: 'production', KUBECONFIG: server.kubeConfigFile },
            UNBUNDLED,
          ),
        );
      }
      await Promise.all(nodes.map((node) => node.listening()));
      const leader = await until('all see all, and name one leader', async () => {
        const seen = await Promise.all(nodes.map((node) => node.status()));
        const leaders = new Set(seen.map((status) => status.leader?.node));
        const isWhole = seen.every(
          (status) => status.nodes.filter(({ status: is }) => is === 'up').length === 3,
        );
        return isWhole && leaders.size === 1 && [...leaders][0];
      });
      const ready = container.readinessProbe?.httpGet?.path ?? '';
      await until('all are ready', async () =>
        (await Promise.all(nodes.map((node) => node.fetch(ready)))).every(({ status }) => status === 200),
      );
      const first = nodes.find(({ name }) => name === leader);
      const others = nodes.filter((node) => node !== first);
      const token = (await others[0]?.status())?.leader?.token ?? 0;
      let changes = 0;
      // Another program changes the Lease before each write, so the nodes need the right to patch.
      server.fake.fault = ({ method }) => {
        if (method !== 'PUT') return undefined;
        const { metadata, ...lease } = server.fake.store.get(leases('shop'), 'demo');
        const labels = { change: String(changes++) };
        server.fake.store.replace(leases('shop'), 'demo', { ...lease, metadata: { ...metadata, labels } });
        return undefined;
      };
      await first?.end('SIGTERM');
      const endedAt = Date.now();
      const next = await until('another leads', async () => {
        const status = await others[0]?.status();
        return (status?.leader?.token ?? 0) > token && status?.leader;
      });
      expect(Date.now() - endedAt).toBeLessThan(1_000);
      expect(next.node).not.toBe(leader);
      expect([...server.fake.rights.refused]).toEqual([]);
      const granted = rules.flatMap(({ resources, verbs }) =>
        verbs.map((verb) => `${verb} ${resources.join()}`),
      );
      expect([...server.fake.rights.used].toSorted()).toEqual(granted.toSorted());
      expect(rules.find(({ resources }) => resources.includes('leases'))?.resourceNames).toEqual(['demo']);
    } finally {
      await server.close();
    }
  });

  it('starts as a pod of the StatefulSet, and waits for the others', async () => {
    const { container } = podOf(only(manifests('statefulset'), 'StatefulSet'));
    const env = environmentOf(container, {
      ...given,
      CLUSTER_PORT: String(await freePort()),
      CLUSTER_NAMESPACE: 'shop',
      CLUSTER_STORE_DIRECTORY: join(folder, 'data'),
    });
    const node = DemoNode.start('demo-0', { ...env, NODE_ENV: 'production', HOSTNAME: 'demo-0' }, UNBUNDLED);
    nodes.push(node);
    await node.listening();
    expect(await node.status()).toMatchObject({ self: 'demo-0', state: 'red', leader: null });
    expect(readdirSync(join(folder, 'data'))).not.toEqual([]);
    const { livenessProbe, readinessProbe } = container;
    expect((await node.fetch(livenessProbe?.httpGet?.path ?? '')).status).toBe(200);
    expect((await node.fetch(readinessProbe?.httpGet?.path ?? '')).status).toBe(503);
  });
});
