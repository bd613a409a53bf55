/** A node in production that can meet no other host says so in its warnings and its health checks. */
import { TerminusModule } from '@nestjs/terminus';
import { Test, type TestingModule } from '@nestjs/testing';
import { Cluster, ClusterModule, type ClusterOptions } from '@nest-cluster/core';
import { ClusterHealthIndicator } from '@nest-cluster/terminus';
import { isolatedCluster } from '@nest-cluster/testing';
import { time } from '../../support/virtual-nodes.js';

const OPEN = { secret: 'a'.repeat(32), bind: '192.0.2.1' };
const findsNothing = (name: string) => ({ name, discover: () => Promise.resolve([]) });
let app: TestingModule;

beforeAll(() => (process.env['NODE_ENV'] = 'production'));
afterEach(() => time.finish(app.close()));

async function warningWith(options: ClusterOptions): Promise<string | undefined> {
  const imports = [
    ClusterModule.forRoot(isolatedCluster({ runtime: time.runtime, ...options })),
    TerminusModule,
  ];
  app = await Test.createTestingModule({ imports, providers: [ClusterHealthIndicator] }).compile();
  await time.finish(app.init());
  await time.advance(25_000);
  return app.get(Cluster).warnings.find(({ code }) => code === 'CLUSTER_ISOLATED')?.message;
}

it.each([
  ['no secret', {}],
  ['loopback address', { ...OPEN, bind: '127.0.0.1' }],
  ['multicast', { ...OPEN, strategy: findsNothing('gossip') }],
])('names the cause (%s) and both ways out, and stays ready', async (cause, options) => {
  const warning = await warningWith(options);
  expect(warning).toMatch(new RegExp(`${cause}.*CLUSTER_SECRET.*CLUSTER_ENGINE`));
  const health = app.get(ClusterHealthIndicator);
  expect(await health.isHealthy('cluster')).toMatchObject({
    cluster: { status: 'degraded', message: warning },
  });
  expect(await health.isReady('cluster')).toMatchObject({ cluster: { status: 'up', warning } });
});

describe('without NODE_ENV', () => {
  const [{ env, argv }, pid] = [process, Object.getOwnPropertyDescriptor(process, 'pid')!];
  beforeEach(() => Object.assign(process, { env: {}, argv: ['node', '/app/dist/main.js'] }));
  afterEach(() => Object.defineProperty(Object.assign(process, { env, argv }), 'pid', pid));

  it.each([
    [1, {}, expect.stringMatching(/a container without NODE_ENV.*CLUSTER_SINGLE_HOST/)],
    [1, { singleHost: true }, undefined],
    [4_711, {}, undefined],
  ])('warns only in the main process of a container (process %i, %j)', async (value, options, expected) => {
    Object.defineProperty(process, 'pid', { value });
    expect(await warningWith(options)).toEqual(expected);
  });
});

it.each([
  ['on a single host', { singleHost: true }],
  ['with a secret and a discovery', { ...OPEN, strategy: findsNothing('dns') }],
])('is silent %s', async (_, options) => {
  expect(await warningWith(options)).toBeUndefined();
});
