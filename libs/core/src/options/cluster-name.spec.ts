/** N18: stored data never belongs to a name that follows the package. */
import { resolveOptions } from '../module/features.js';
import type { ClusterOptions } from './cluster-options.js';
import { defaultClusterName } from './node-address.js';

const unused = (): never => {
  throw new Error('nothing connects here');
};
const PRODUCTION = { NODE_ENV: 'production' };
const engine = { name: 'memory', connect: unused };

describe.each<[string, ClusterOptions]>([
  ['an engine', { engine }],
  ['a client of an engine', { engine, role: 'client' }],
  ['a disk', { store: { disk: { openDisk: unused } as never } }],
  ['a store in another system', { store: { engine: { name: 'memory', connectStore: unused } } }],
])('with %s', (_, options) => {
  it.each([
    [PRODUCTION, {}],
    [{ DYNO: 'web.1' }, {}],
    [{ ...PRODUCTION, CLUSTER_NAME: ' ' }, { cluster: '' }],
  ])('a node in %j with %j is refused, and prints the name that it has had', (env, given) => {
    const former = resolveOptions(options, {}).cluster;
    expect(() => resolveOptions({ ...options, ...given }, env)).toThrow(`Set CLUSTER_NAME=${former} to keep`);
  });

  it.each([
    [{ ...PRODUCTION, CLUSTER_NAME: 'shop' }, {}, 'shop'],
    [{ ...PRODUCTION, CLUSTER_NAME: 'shop' }, { cluster: '' }, 'shop'],
    [PRODUCTION, { cluster: 'shop' }, 'shop'],
    [{ NODE_ENV: 'development' }, {}, defaultClusterName({})],
    [{ ...PRODUCTION, VITEST: 'true' }, {}, `${defaultClusterName({})}-test-${process.pid}`],
  ])('a node in %j with %j starts', (env, given, name) => {
    expect(resolveOptions({ ...options, ...given }, env).cluster).toBe(name);
  });
});

it('a mesh that keeps nothing needs no name in production', () => {
  expect(resolveOptions({}, PRODUCTION).cluster).toBe(defaultClusterName({}));
});
