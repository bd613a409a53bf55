/**
 * Keyv's own tests for stores. They take their runner as an argument, and load neither Vitest nor SQLite, so `overrides` in package.json
 * replaces these with a package that is installed anyway. They sleep for their expiries, so the time is real.
 */
import { keyvApiTests, keyvIteratorTests, keyvNamespaceTest, keyvValueTests } from '@keyv/test-suite';
import { ClusterKeyv } from '@nest-cluster/cache';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { Keyv } from 'keyv';

let cluster: ClusterTestingModule;

beforeAll(async () => {
  cluster = await ClusterTestingModule.start({ nodes: ['a'], module: (node) => ({ imports: [node] }) });
  await cluster.node('a').store.whenReady();
});
afterAll(() => cluster.close());

const runner = {
  beforeEach,
  afterEach,
  it: (title: string, run: (context: object) => unknown) =>
    it(`${title}`, async () => {
      expect.hasAssertions();
      await run({ expect });
    }),
};

describe.each(Object.entries({ keyvApiTests, keyvValueTests, keyvNamespaceTest, keyvIteratorTests }))(
  '%s',
  (_name, suite) => {
    suite(runner as never, Keyv, () => new ClusterKeyv(cluster.node('a').store));
  },
);
