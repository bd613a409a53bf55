/** A pod whose selector finds no pod says so (N7), and founds no cluster (D6). */
import { Logger, type INestApplicationContext } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { Cluster, ClusterDiscovery, ClusterModule, combine } from '@nest-cluster/core';
import { MemoryNetwork } from '@nest-cluster/core/internal';
import { kubernetes, type KubernetesOptions } from '@nest-cluster/kubernetes';
import { until } from '../../support/until.js';
import { fakeApiServer, type FakeApiServer } from './api-server.js';
import { endpointSlice, slices } from './objects.js';

const IN_POD = { KUBERNETES_SERVICE_HOST: '127.0.0.1' };

interface Setup {
  readonly options?: KubernetesOptions;
  readonly env?: Readonly<Record<string, string>>;
  readonly size?: number;
  readonly isCombined?: boolean;
}

let server: FakeApiServer;
let app: INestApplicationContext;

beforeEach(async () => {
  Logger.overrideLogger(false);
  server = await fakeApiServer();
});

afterEach(async () => {
  await app.close();
  await server.close();
});

const listMessages = (): string[] =>
  app
    .get(Cluster)
    .warnings.filter(({ code }) => code === 'CLUSTER_DISCOVERY_FAILED')
    .map(({ message }) => message);

async function readFirstWarnings({ options, env = IN_POD, size, isCombined }: Setup): Promise<string[]> {
  const own = kubernetes({ selector: 'app=shop', kubeConfig: server.kubeConfig, ...options });
  const other = { name: 'other', discover: () => Promise.resolve([]) };
  const strategy = (isCombined ? combine(other, own) : own).create(env);
  const { transport } = new MemoryNetwork();
  const imports = [ClusterModule.forRoot({ strategy, thread: 'main', transport, ...(size && { size }) })];
  app = await (await Test.createTestingModule({ imports }).compile()).init();
  await app
    .get(ClusterDiscovery)
    .discoverNow()
    .catch(() => undefined);
  return listMessages();
}

const OF_SERVICE =
  /selector app=shop finds no pod in the namespace shop\. It must match the labels of a Service/;

it.each<[string, Setup, RegExp]>([
  ['without a size', {}, OF_SERVICE],
  ['with a size', { size: 3 }, OF_SERVICE],
  ['beside another strategy', { isCombined: true }, OF_SERVICE],
  ['that looks up pods', { options: { lookup: 'pods' } }, /app=shop .* shop\. .* the labels of the pods$/],
  ['that needs host names', { options: { mode: 'hostname' } }, /a hostname and a subdomain$/],
])('a pod %s names the selector, the namespace and whose labels must match', async (_, setup, message) => {
  expect(await readFirstWarnings(setup)).toEqual([expect.stringMatching(message)]);
});

it('a node outside a pod does not warn', async () => {
  expect(await readFirstWarnings({ env: {} })).toEqual([]);
});

it('the selector is not blamed while the API refuses the list', async () => {
  await server.setRules([]);
  expect(await readFirstWarnings({})).toEqual([expect.not.stringContaining('finds no pod')]);
});

it('discovery has answered only when the selector finds a pod', async () => {
  expect(await readFirstWarnings({})).toHaveLength(1);
  const readAnswer = () => app.get(ClusterDiscovery).strategies[0]?.answeredAt;
  expect(readAnswer()).toBeUndefined();
  await server.send('POST', slices('shop'), endpointSlice('shop-1', [{ ip: '10.0.0.7' }]));
  await until('discovery has answered', readAnswer);
  expect(listMessages()).toEqual([]);
});
