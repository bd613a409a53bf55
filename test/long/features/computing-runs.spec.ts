/** Real processes get their work done although it blocks them, their engine restarts, or it postpones itself (C18). */
import { setTimeout as pause } from 'node:timers/promises';
import { Scope } from '../../system/engines/nodes.js';
import { describePostgres, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import { describeRedis, startRedis } from '../../system/engines/redis-server.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { green } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const PATIENCE_MS = 150_000;
const ADVISED_MS = '24000';
/** A start needs the processor, so the clusters start one after another. */
let starting: Promise<unknown> = Promise.resolve();

/** The processes mostly sleep, so the tests run side by side, each with its own scope. */
async function inScope(test: (scope: Scope) => Promise<void>): Promise<void> {
  const scope = new Scope();
  try {
    await test(scope);
  } finally {
    await scope.close();
  }
}

jest.setTimeout(2 * PATIENCE_MS);

async function start(scope: Scope, length: number, url: string | undefined, env = {}) {
  const names = Array.from({ length }, (_, at) => `worker${at}@127.0.0.1`);
  const started = starting.then(async () => {
    const nodes = await forkNodes('computing-node.mjs', names, {
      ...(url && { CLUSTER_ENGINE: url, CLUSTER_SCHEDULES: 'indexed' }),
      ...env,
    });
    for (const node of nodes) scope.defer(() => node.end());
    await green(nodes);
    return nodes;
  });
  starting = started.catch(() => undefined);
  const nodes = await started;
  const count = async (what: string) =>
    (await Promise.all(nodes.map((node) => node.ask<number>('count', what)))).reduce(
      (sum, each) => sum + each,
    );
  return {
    count,
    make: (schedules: number, data: object) => nodes[0]!.ask('make', schedules, data),
    reach: (what: string, wanted: number) =>
      until(
        `${what} reaches ${wanted}`,
        async () => (await pause(200), await count(what)) >= wanted,
        PATIENCE_MS,
      ),
  };
}

function checkBackend(startServer: (scope: Scope) => Promise<string | undefined>, advice: object): void {
  for (const size of [1, 3])
    it.concurrent(`twenty computing schedules succeed on ${size} processes`, () =>
      inScope(async (scope) => {
        const { make, reach, count } = await start(scope, size, await startServer(scope));
        await make(20, { slices: 1 });
        await reach('done', 20);
        expect(await count('runs')).toBeLessThanOrEqual(50);
      }),
    );

  it.concurrent('twelve slices of a second succeed with the advice of the warning', () =>
    inScope(async (scope) => {
      const { make, reach, count } = await start(scope, 3, await startServer(scope), advice);
      await make(1, { slices: 12 });
      await reach('done', 1);
      expect(await count('runs')).toBe(1);
    }),
  );

  it.concurrent('a thousand postponed schedules succeed with one attempt', () =>
    inScope(async (scope) => {
      const { make, reach, count } = await start(scope, 2, await startServer(scope), {
        OPTIONS: '{"attempts":1,"runOn":"any"}',
      });
      await make(1_000, { waitMs: 0, notBefore: Date.now() + 20_000 });
      await reach('done', 1_000);
      expect(await count('runs')).toBeGreaterThan(1_000);
      expect(await count('runs')).toBeLessThan(2_100);
    }),
  );
}

describe('in a mesh', () => {
  checkBackend(() => Promise.resolve(undefined), { CLUSTER_LEASE_MS: ADVISED_MS });
});

describeRedis('on Redis', () =>
  checkBackend(async (scope) => `redis://127.0.0.1:${scope.own(await startRedis()).port}`, {
    CLUSTER_REDIS_LEASE_MS: ADVISED_MS,
    CLUSTER_SESSION_MS: ADVISED_MS,
  }),
);

describePostgres('on PostgreSQL', () => {
  checkBackend(async (scope) => urlOf(scope.own(await PostgresServer.start()).port), {
    CLUSTER_POSTGRES_LEASE_MS: ADVISED_MS,
    CLUSTER_SESSION_MS: ADVISED_MS,
  });

  for (const [runOn, outageMs] of [
    ['leader', 5_000],
    ['leader', 30_000],
    ['any', 30_000],
  ] as const)
    it.concurrent(`a restart of ${outageMs} ms uses no attempt with runOn: ${runOn}`, () =>
      inScope(async (scope) => {
        const server = scope.own(await PostgresServer.start());
        const { make, reach, count } = await start(scope, 3, urlOf(server.port), {
          OPTIONS: JSON.stringify({ attempts: 1, runOn }),
        });
        await make(6, { waitMs: 15_000 });
        await reach('runs', 6);
        await server.stop();
        await pause(outageMs);
        await server.start();
        await reach('done', 6);
        expect(await count('runs')).toBe(12);
      }),
    );
});
