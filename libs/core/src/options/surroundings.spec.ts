/** The defaults in development, in production, in a script and in a test runner. */
import { resolveOptions } from '../module/features.js';
import { isTestRunner } from './application-name.js';
import { isolateTest } from './test-isolation.js';

const SECRET = 'a'.repeat(32);

it.each([
  [{}, true],
  [{ NODE_ENV: 'development', CLUSTER_STRATEGY: 'gossip' }, true],
  [{ KUBERNETES_SERVICE_HOST: 'ci', VITEST: 'true' }, true],
  [{ NODE_ENV: 'production' }, false],
  [{ NODE_ENV: 'development', K_SERVICE: 'shop' }, false],
  [{ CLUSTER_SECRET: SECRET }, false],
  [{ CLUSTER_INSECURE: 'true' }, false],
  [{ CLUSTER_SIZE: '3' }, false],
  [{ CLUSTER_HOSTS: '127.0.0.1' }, false],
  [{ NODE_ENV: 'production', CLUSTER_SINGLE_HOST: 'true' }, true],
])('with %j, singleHost is %s', (env, expected) => {
  expect(resolveOptions({}, env).singleHost).toBe(expected);
});

it('a single host admits no other host, also with a secret', () => {
  expect(resolveOptions({ singleHost: true, secret: SECRET }, {}).bind).toBe('127.0.0.1');
  expect(() => resolveOptions({ singleHost: true, secret: SECRET, bind: '0.0.0.0' }, {})).toThrow(
    'because singleHost',
  );
});

it("a client takes neither the server's name, nor its ports, nor its directory", () => {
  const env = { CLUSTER_ROLE: 'client', CLUSTER_STORE_DIRECTORY: 'data', CLUSTER_ADVERTISE: '[::1]:7000' };
  expect(resolveOptions({ name: 'web', dataPort: 7001 }, env)).toMatchObject({
    name: undefined,
    dataPort: undefined,
    disk: undefined,
    advertise: '[::1]',
    leadership: { candidate: false },
    notes: [],
  });
});

describe('a test runner', () => {
  const server = {
    CLUSTER_NAME: 'shop',
    CLUSTER_PORT: '7000',
    CLUSTER_SIZE: '3',
    CLUSTER_HOSTS: 'a',
    CLUSTER_STORE_DIRECTORY: 'data',
  };
  const runner = { VITEST: 'true', CLUSTER_STORE_CONDITIONAL: 'seat:' };
  const inherited = () => [{ ...server, ...runner }];

  it("ignores the server's variables, also where options repeat them", () => {
    const { given, env } = isolateTest(
      { given: { cluster: 'shop', port: 7000, priority: 2 }, env: { ...server, ...runner } },
      inherited,
    );
    expect([{ ...given }, env]).toEqual([{ priority: 2 }, runner]);
  });

  it.each([
    ['that the test has set', { ...runner, CLUSTER_NAME: 'mine' }],
    ['on request', { ...server, ...runner, CLUSTER_ISOLATE_TESTS: 'false' }],
  ])('keeps variables %s', (_, env) => {
    expect(isolateTest({ given: {}, env }, inherited).env).toEqual(env);
  });

  it.each([
    ['/shop/node_modules/mocha/bin/mocha.js', {}, true],
    ['/shop/test/app.e2e-spec.js', { NODE_TEST_CONTEXT: 'child-v8' }, true],
    ['/shop/dist/main.js', { NODE_TEST_CONTEXT: 'child-v8' }, false],
  ])('runs %s with %j: %s', (script, env, expected) => {
    expect(isTestRunner(env, { script, folder: '/shop' })).toBe(expected);
  });
});
