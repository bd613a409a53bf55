/** Discovery through the Kubernetes API (D1–D4), with a fake server and a real one. */
import { hostname } from 'node:os';
import { Logger } from '@nestjs/common';
import { kubernetes } from '@nest-cluster/kubernetes';
import { strategyConformance } from '@nest-cluster/testing';
import { until } from '../../support/until.js';
import {
  fakeApiServer,
  hasLocalCluster,
  localCluster,
  realApiServer,
  SERVERS,
  type ApiServer,
} from './api-server.js';
import { begin, contextOf, discover, stopAll } from './discovering.js';
import { LeaseNode, loggedLines } from './lease-node.js';
import { endpointSlice, slices } from './objects.js';

afterEach(stopAll);

describe.each(SERVERS)('discovery with %s', (_, apiServer) => {
  let server: ApiServer;

  beforeEach(async () => {
    server = await apiServer();
  });

  afterEach(async () => {
    await server.close();
  });

  it('includes addresses that are not ready, and terminating ones (D5)', async () => {
    const slice = endpointSlice(
      'shop-1',
      [
        { ip: '10.0.0.7' },
        { ip: '10.0.0.8', conditions: { ready: false, serving: false, terminating: false } },
        { ip: '10.0.0.9', conditions: { ready: false, serving: true, terminating: true } },
        { ip: '10.0.0.10', conditions: {} },
      ],
      4000,
    );
    expect((await server.send('POST', slices(server.namespace), slice)).status).toBe(201);
    const strategy = await begin(server, {});
    expect(await discover(strategy)).toEqual([
      '10.0.0.7:4000',
      '10.0.0.8:4000',
      '10.0.0.9:4000',
      '10.0.0.10:4000',
    ]);
  });

  it('formats contact points by ip, dns and hostname, with the port of the Service or the default', async () => {
    const { namespace } = server;
    await server.send(
      'POST',
      slices(namespace),
      endpointSlice('shop-1', [{ ip: '10.0.0.7', hostname: 'shop-0' }]),
    );
    await server.send(
      'POST',
      slices(namespace),
      endpointSlice('shop-2', [{ ip: 'fd00::7', hostname: 'shop-1' }], 4000),
    );
    expect(await discover(await begin(server, {}))).toEqual(['10.0.0.7:45999', '[fd00::7]:4000']);
    expect(await discover(await begin(server, { mode: 'dns' }))).toEqual([
      `10-0-0-7.${namespace}.pod.cluster.local:45999`,
      `fd00--7.${namespace}.pod.cluster.local:4000`,
    ]);
    expect(await discover(await begin(server, { mode: 'hostname', domain: 'example.org' }))).toEqual([
      `shop-0.shop.${namespace}.svc.example.org:45999`,
      `shop-1.shop.${namespace}.svc.example.org:4000`,
    ]);
  });

  it('receives changes without polling (D2)', async () => {
    const found: string[] = [];
    const strategy = await begin(server, {}, found);
    expect(await discover(strategy)).toEqual([]);
    await server.send('POST', slices(server.namespace), endpointSlice('shop-1', [{ ip: '10.0.0.7' }], 4000));
    await until('the new address is reported', () => found.includes('10.0.0.7:4000'));
    await server.send('DELETE', `${slices(server.namespace)}/shop-1`);
    await until('the old address is gone', async () => (await discover(strategy)).length === 0);
  });

  it('respects the selector', async () => {
    await server.send('POST', slices(server.namespace), endpointSlice('shop-1', [{ ip: '10.0.0.7' }], 4000));
    const selector = 'app in (shop,store),!canary,kubernetes.io/service-name=shop';
    expect(await discover(await begin(server, { selector }))).toEqual(['10.0.0.7:4000']);
    expect(await discover(await begin(server, { selector: 'app!=shop' }))).toEqual([]);
  });

  it('removes objects that no longer match the selector, and adds new matches', async () => {
    const labels = async (name: string, app: string): Promise<void> => {
      const path = `${slices(server.namespace)}/${name}`;
      const { object } = await server.send('GET', path);
      const changed = { ...object, metadata: { ...object.metadata, labels: { app } } };
      expect((await server.send('PUT', path, changed)).status).toBe(200);
    };
    for (const [name, ip] of [
      ['shop-1', '10.0.0.7'],
      ['shop-2', '10.0.0.8'],
    ] as const)
      await server.send('POST', slices(server.namespace), endpointSlice(name, [{ ip }], 4000));
    await labels('shop-2', 'other');
    const found: string[] = [];
    const strategy = await begin(server, {}, found);
    expect(await discover(strategy)).toEqual(['10.0.0.7:4000']);
    await labels('shop-2', 'shop');
    await until('the new pod is reported', () => found.includes('10.0.0.8:4000'));
    await labels('shop-1', 'other');
    await until('what left is gone', async () => (await discover(strategy)).join() === '10.0.0.8:4000');
  });

  it('logs once that it must not watch, and still finds new nodes', async () => {
    const logged = loggedLines();
    try {
      const endpoints = { apiGroups: ['discovery.k8s.io'], resources: ['endpointslices'] };
      await server.setRules([{ ...endpoints, verbs: ['list', 'create'] }]);
      const strategy = await begin(server, {});
      await discover(strategy);
      await until('it is reported', () => logged.length > 0);
      const slice = endpointSlice('shop-1', [{ ip: '10.0.0.7' }], 4000);
      await server.send('POST', slices(server.namespace), slice);
      await until('it is found', async () => (await discover(strategy)).join() === '10.0.0.7:4000');
      expect(logged).toEqual([
        expect.stringMatching(/^endpoints of app=shop in .* cannot be watched.*noticed late.* 403 /),
      ]);
    } finally {
      Logger.overrideLogger(false);
    }
  });

  it('finds nothing in a missing namespace, unless its rights end at its own (403)', async () => {
    const all = { namespace: 'missing', kubeConfig: server.adminConfig };
    expect(await discover(await begin(server, all))).toEqual([]);
    await server.setRules([]);
    await expect(discover(await begin(server, { namespace: 'missing' }))).rejects.toThrow(
      /403.*namespace exists/,
    );
  });
});

if (hasLocalCluster)
  it('discovery and leadership survive a real API server that hangs, is killed and starts again (D2, L3)', async () => {
    loggedLines();
    const server = await realApiServer();
    const cluster = await localCluster();
    const add = (name: string, ip: string) =>
      server.send('POST', slices(server.namespace), endpointSlice(name, [{ ip }], 4000));
    const found: string[] = [];
    const node = new LeaseNode('shop-0', server.kubeConfig);
    try {
      await add('shop-1', '10.0.0.7');
      const strategy = await begin(server, {}, found);
      expect(await discover(strategy)).toEqual(['10.0.0.7:4000']);
      await node.start();
      await until('it leads', () => node.isLeader);
      cluster.signal('SIGSTOP');
      await until('the loss is reported', () => node.events.includes('lost providerFailed'));
      expect(node.isLeader).toBe(false);
      cluster.signal('SIGKILL');
      await cluster.ready();
      await add('shop-2', '10.0.0.8');
      await until('the new address is found', () => found.includes('10.0.0.8:4000'));
      await until('it leads again', () => node.isLeader);
      const tokens = node.events.flatMap((event) => event.match(/(?<=^acquired )\d+/) ?? []).map(Number);
      expect(tokens).toEqual(tokens.toSorted((one, other) => one - other));
    } finally {
      await node.lease.stop();
      await server.close();
      Logger.overrideLogger(false);
    }
  });

strategyConformance('kubernetes', async () => {
  const server = await fakeApiServer();
  await server.send('POST', slices(server.namespace), endpointSlice('shop-1', [{ ip: '10.0.0.7' }], 45_893));
  return {
    strategy: kubernetes({ selector: 'app=shop', kubeConfig: server.kubeConfig }).create({}),
    expected: ['10.0.0.7:45893'],
    outage: { begin: () => server.fake.close(), end: () => server.fake.listen() },
    close: () => server.close(),
  };
});

describe('settings', () => {
  const nonsense = {
    CLUSTER_KUBERNETES_LOOKUP: 'nodes',
    CLUSTER_KUBERNETES_MODE: 'x',
    CLUSTER_KUBERNETES_NAMESPACE: 'A b',
  };

  it('come from the environment, and every problem is reported with its variable', () => {
    expect(kubernetes().problems({ CLUSTER_KUBERNETES_SELECTOR: 'app=shop' })).toEqual([]);
    expect(
      kubernetes()
        .problems(nonsense)
        .map(({ variable }) => variable),
    ).toEqual([
      'CLUSTER_KUBERNETES_SELECTOR',
      'CLUSTER_KUBERNETES_NAMESPACE',
      'CLUSTER_KUBERNETES_LOOKUP',
      'CLUSTER_KUBERNETES_MODE',
    ]);
  });

  it('name a node after its pod, and leave the name to the node outside a pod', () => {
    const options = { selector: 'app=shop', basename: 'shop' };
    const pod = { KUBERNETES_SERVICE_HOST: '10.96.0.1', CLUSTER_KUBERNETES_POD_NAME: 'shop-7d9-x2x' };
    expect(kubernetes(options).create(pod).identity?.()).toEqual({ name: 'shop@shop-7d9-x2x' });
    expect(kubernetes(options).create({}).identity?.()).toEqual({});
  });

  it('give unique names to two pods on one host, even if the pod names are unknown', async () => {
    const pod = { KUBERNETES_SERVICE_HOST: '10.96.0.1' };
    const strategies = [1, 2].map(() => kubernetes({ selector: 'app=shop' }).create(pod));
    const nameOf = async (at: number) => (await strategies[at]?.identity?.())?.name;
    const [first, second] = [await nameOf(0), await nameOf(1)];
    expect(first).toMatch(new RegExp(`^cluster-[0-9a-f]+@${hostname()}$`));
    expect(second).not.toBe(first);
    expect(await nameOf(0)).toBe(first);
  });

  it('explain what is missing outside a cluster', async () => {
    const strategy = kubernetes({ selector: 'app=shop' }).create({});
    await expect(strategy.start?.(contextOf([]))).rejects.toThrow(/KUBECONFIG/);
  });
});

it('sends no list while a refused watch asks for a pause', async () => {
  const server = await fakeApiServer();
  try {
    let requests = 0;
    server.fake.fault = () => (++requests > 1 ? { status: 429, retryAfterSeconds: 60 } : undefined);
    const strategy = await begin(server, {});
    const refusal = await until('the watch is refused', () =>
      discover(strategy).then(
        () => undefined,
        (error: unknown) => error,
      ),
    );
    expect(refusal).toMatchObject({ status: 429, retryAfterMs: expect.any(Number) });
    expect(requests).toBe(2);
  } finally {
    await stopAll();
    await server.close();
  }
});
