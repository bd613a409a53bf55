/** No reply of a real engine exceeds 10 MB with large data, which is what hosted ones allow (Q16). */
import { ClusterCrons, OnClusterSchedule, type ClusterEngine, type ClusterTick } from '@nest-cluster/core';
import { postgresEngine } from '@nest-cluster/postgres';
import { redisEngine } from '@nest-cluster/redis';
import { Scope } from '../../system/engines/nodes.js';
import { describePostgres, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import { describeRedis, startRedis } from '../../system/engines/redis-server.js';
import { until } from '../../support/until.js';

const REPLY_BYTES_MAX = 10_000_000;
const COUNT = 90;
const DATA = 'x'.repeat(256 * 1024 - 4);
const PATIENCE_MS = 120_000;
const scope = Scope.ofEachTest();

/** Two nodes reserve their schedules, and one reads them. `weight`: the bytes of the reply for each byte of a row. */
async function measureLargestReply(
  create: () => ClusterEngine,
  weight: number,
  nodes: number,
): Promise<number> {
  const runs: string[] = [];
  const replies: number[] = [];
  class Imports {
    @OnClusterSchedule('import', { concurrency: 80, runOn: 'any' })
    run({ name, data }: ClusterTick): void {
      runs.push(data === DATA ? name : 'damaged');
    }
  }
  const watch = (engine: ClusterEngine): ClusterEngine => ({
    name: engine.name,
    connect: async (...args) => {
      const connection = await engine.connect(...args);
      const index = connection.schedules as unknown as Record<string, Function>;
      for (const method of ['due', 'reserve', 'page', 'read']) {
        const ask = index[method]!.bind(index);
        index[method] = async (...values: unknown[]) => {
          const answer = (await ask(...values)) as { bytes: Uint8Array }[];
          replies.push(answer.flat().reduce((sum, { bytes }) => sum + bytes.length * weight, 0));
          return answer;
        };
      }
      return connection;
    },
  });
  const engines = Array.from({ length: nodes }, () => watch(create()));
  const options = { schedules: 'indexed', scheduleDataBytesMax: 256 * 1024, sessionMs: 15_000 } as const;
  const [node] = await scope.replicas(engines, options, [Imports]);
  await until('the node has joined', () => node!.cluster.hasJoined && node!.cluster.leader);
  const crons = node!.get(ClusterCrons);
  const names = Array.from({ length: COUNT }, (_, at) => `file-${at}`);
  const add = (delay: string) =>
    crons.scheduleMany(
      'import',
      names.map((name) => ({ name, delay, data: DATA })),
    );
  await add('1h');
  expect(await crons.listSchedules({ limit: 80 })).toHaveLength(80);
  expect(await crons.cancelAll('import')).toBe(COUNT);
  await crons.pauseHandler('import');
  await add('0s');
  await crons.resumeHandler('import');
  await until('all have run', () => runs.length >= COUNT, PATIENCE_MS);
  expect(runs.sort()).toEqual(names.sort());
  expect(Math.max(...replies)).toBeGreaterThan(REPLY_BYTES_MAX / 2);
  return Math.max(...replies);
}

describeRedis('replies of Redis', () =>
  it.each([1, 2])(
    'stay below 10 MB with %d nodes',
    async (nodes) => {
      const { port } = scope.own(await startRedis());
      const bytes = await measureLargestReply(
        () => redisEngine({ url: `redis://127.0.0.1:${port}` }),
        1,
        nodes,
      );
      expect(bytes).toBeLessThan(REPLY_BYTES_MAX);
    },
    PATIENCE_MS,
  ),
);

describePostgres('replies of PostgreSQL', () =>
  it.each([1, 2])(
    'stay below 10 MB with %d nodes',
    async (nodes) => {
      const { port } = scope.own(await PostgresServer.start());
      const bytes = await measureLargestReply(() => postgresEngine({ url: urlOf(port) }), 1.36, nodes);
      expect(bytes).toBeLessThan(REPLY_BYTES_MAX);
    },
    PATIENCE_MS,
  ),
);
