import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { baseOf, defaultClusterName, defaultNodeName, isTestCluster } from './node-address.js';
import { OtherApplications } from '../mesh/discovery/other-applications.js';
import { resolveOptions } from '../module/features.js';
import { ClusterWarnings } from '../node/warnings/warnings.js';

describe('the default cluster name', () => {
  let root: string;
  const put = (folder: string, content: object) => {
    mkdirSync(join(root, folder), { recursive: true });
    writeFileSync(join(root, folder, 'package.json'), JSON.stringify(content));
  };
  const at = (script: string | undefined, folder: string) => ({
    script: script === undefined ? undefined : join(root, script),
    folder: join(root, folder),
  });

  beforeAll(() => {
    root = mkdtempSync(join(tmpdir(), 'application-'));
    put('orders', { name: 'orders' });
    put('orders/dist', { type: 'commonjs' });
    put('orders/node_modules/jest', { name: 'jest' });
    put('billing', { name: '@acme/billing' });
    put('blank', { name: 'has blanks' });
    mkdirSync(join(root, 'bare/dist'), { recursive: true });
  });
  afterAll(() => rmSync(root, { recursive: true }));

  it("is the name of the script's package, independent of the working directory", () => {
    expect(defaultClusterName({}, at('orders/dist/main.js', 'billing'))).toBe('orders');
    expect(defaultClusterName({}, at('billing/main.js', 'orders'))).toBe('@acme/billing');
  });

  it("is the name of the working directory's package if the script has none, and `default` without both", () => {
    expect(defaultClusterName({}, at('bare/dist/main.js', 'orders'))).toBe('orders');
    expect(defaultClusterName({}, at(undefined, 'orders'))).toBe('orders');
    expect(defaultClusterName({}, at('bare/dist/main.js', 'bare'))).toBe('default');
    expect(defaultClusterName({}, at('blank/main.js', 'blank'))).toBe('default');
  });

  it("is the name of the working directory's package if an installed script runs the application", () => {
    expect(defaultClusterName({}, at('orders/node_modules/jest/bin/jest.js', 'orders'))).toBe('orders');
    expect(defaultClusterName({}, at('orders/node_modules/pm2/lib/container.js', 'billing'))).toBe(
      '@acme/billing',
    );
  });

  it('is unique in a test runner, and the usual one in a process that a test has started', () => {
    const env = { JEST_WORKER_ID: '1' };
    const runner = 'orders/node_modules/jest/bin/jest.js';
    expect(defaultClusterName(env, at(runner, 'orders'))).toBe(`orders-test-${process.pid}`);
    expect(defaultClusterName({ VITEST: 'true' }, at(runner, 'orders'))).toBe(`orders-test-${process.pid}`);
    expect(defaultClusterName(env, at('orders/dist/main.js', 'orders'))).toBe('orders');
  });

  it('marks the cluster of a test only in a test runner, because a container can have the same name and process id', () => {
    const name = `shop-test-${process.pid}`;
    expect(isTestCluster(name, { JEST_WORKER_ID: '1' })).toBe(true);
    expect(isTestCluster(name, { NODE_ENV: 'production' })).toBe(false);
  });

  it('is overridden by the option and by CLUSTER_NAME', () => {
    expect(resolveOptions({}, { CLUSTER_NAME: 'shop' }).cluster).toBe('shop');
    expect(resolveOptions({ cluster: 'own' }, { CLUSTER_NAME: 'shop' }).cluster).toBe('own');
  });
});

describe('the warning about a node of another application', () => {
  const warn = jest.fn();
  beforeEach(() => warn.mockReset());

  it('is logged once, with a remedy', () => {
    const others = new OtherApplications(
      ClusterWarnings.to({ warn, log: warn }),
      'default',
      'orders-41@host',
    );
    for (const name of ['orders-42@host', 'billing-43@host', 'billing-44@host']) others.met(name);
    expect(warn.mock.calls).toEqual([
      [expect.stringMatching(/^billing-43@host .* application billing.* orders.*CLUSTER_NAME/)],
    ]);
  });

  it("is not logged if this node's name was configured, or the other name contains no application", () => {
    new OtherApplications(ClusterWarnings.to({ warn, log: warn }), 'default', undefined).met(
      'billing-43@host',
    );
    new OtherApplications(ClusterWarnings.to({ warn, log: warn }), 'default', 'orders-41@host').met(
      'billing',
    );
    expect(warn).not.toHaveBeenCalled();
  });

  it('recognizes applications by the default node names', () => {
    const env = { CLUSTER_NODE_BASENAME: 'orders-2' };
    expect([defaultNodeName(env), defaultNodeName(env)].map(baseOf)).toEqual(['orders-2', 'orders-2']);
  });
});
