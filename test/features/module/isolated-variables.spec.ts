/** A test node ignores the variables of a server, also where no test runner is recognised. */
import { Test } from '@nestjs/testing';
import { ClusterModule, type ClusterOptions } from '@nest-cluster/core';
import { RESOLVED_OPTIONS, type ResolvedOptions } from '@nest-cluster/core/internal';
import { isolatedCluster } from '@nest-cluster/testing';

const { env } = process;
const SERVER = {
  CLUSTER_ENGINE: 'postgres://127.0.0.1:1/shop',
  CLUSTER_STORE_DIRECTORY: 'data',
  CLUSTER_LEADERSHIP: 'redis',
  CLUSTER_REDIS_URL: 'redis://127.0.0.1:1',
  CLUSTER_ROLE: 'observer',
};

afterEach(() => (process.env = env));

async function resolved(options: ClusterOptions, variables: NodeJS.ProcessEnv): Promise<ResolvedOptions> {
  process.env = variables;
  return (await Test.createTestingModule({ imports: [ClusterModule.forRoot(options)] }).compile()).get(
    RESOLVED_OPTIONS,
  );
}

it('takes no engine, lease, directory or role from them, but a limit that the test sets', async () => {
  const options = await resolved({ ...isolatedCluster() }, { ...SERVER, CLUSTER_STORE_WRITES_MAX: '77' });
  expect([options.engine, options.leadershipProvider, options.disk]).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
  expect(options).toMatchObject({ role: 'member', notes: [], store: { writesMax: 77 } });
});

it('takes them on request', async () => {
  const options = await resolved(isolatedCluster(), { ...SERVER, CLUSTER_ISOLATE_TESTS: 'false' });
  expect([options.engine?.name, options.role]).toEqual(['postgres', 'observer']);
});
