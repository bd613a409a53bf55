/** A pod whose selector finds no pod says so (N7). */
import { Logger, type INestApplicationContext } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { Cluster, ClusterDiscovery, ClusterModule, combine } from '@nest-cluster/core';
import { MemoryNetwork, NODE_RUNTIME } from '@nest-cluster/core/internal';
import { kubernetes, type KubernetesOptions } from '@nest-cluster/kubernetes';
import { until } from '../support/until.js';
import { fakeApiServer, type FakeApiServer } from './kubernetes/api-server.js';
import { endpointSlice, slices } from './kubernetes/objects.js';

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
  jest.restoreAllMocks();
  await app.close();
  await server.close();
});

const listMessages = (): string[] =>
  app
    .get(Cluster)
    .warnings.filter(({ code }) => code === 'CLUSTER_NO_PEERS')
    .map(({ message }) => message);

/** Starts a node, and fires its timers of 20 s as soon as the API has answered. */
async function readWarningsAfter20s({ options, env = IN_POD, size, isCombined }: Setup): Promise<string[]> {
  const background = jest.spyOn(NODE_RUNTIME, 'background');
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
  expect(listMessages()).toEqual([]);
  const due = background.mock.calls.filter(([ms]) => ms === 20_000);
  expect(due).not.toEqual([]);
  for (const [, fire] of due) fire();
  // The check waits for the same counters.
  await app.get(Cluster).counters();
  await new Promise(setImmediate);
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
  expect(await readWarningsAfter20s(setup)).toEqual([expect.stringMatching(message)]);
});

it.each<[string, Setup]>([
  ['with a size of 1', { size: 1 }],
  ['outside a pod', { env: {} }],
])('a node %s does not warn', async (_, setup) => {
  expect(await readWarningsAfter20s(setup)).toEqual([]);
});

it('the selector is not blamed while the API refuses the list', async () => {
  await server.setRules([]);
  expect(await readWarningsAfter20s({})).toEqual([]);
});

it('the warning ends when the selector finds a pod, and the node leads as before', async () => {
  expect(await readWarningsAfter20s({})).toHaveLength(1);
  await until('it is green', () => app.get(Cluster).state === 'green');
  await server.send('POST', slices('shop'), endpointSlice('shop-1', [{ ip: '10.0.0.7' }]));
  await until('the warning has ended', () => listMessages().length === 0);
});
