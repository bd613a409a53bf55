/** The traces of two processes, with the real SDK and the instrumentations of `pg` and `ioredis`. */
import type { RunPage } from '@nest-cluster/core';
import { installDependencies } from '../../package/application/build.js';
import { Scope } from '../engines/nodes.js';
import { describePostgres, PostgresServer, urlOf } from '../engines/postgres-server.js';
import { describeRedis, startRedis } from '../engines/redis-server.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { green, type StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

interface Span {
  readonly name: string;
  readonly traceId: string;
  readonly spanId: string;
  readonly parent?: string;
  readonly links: readonly Pick<Span, 'traceId' | 'spanId'>[];
  readonly isOfDriver: boolean;
}

const scope = Scope.ofEachTest();

async function expectLinkedTraces(url: string, hasTransactions: boolean): Promise<void> {
  const nodes = await forkNodes('traced-node.mjs', ['a', 'b'], {
    SDK: installDependencies('../../features/tracing/sdk'),
    CLUSTER_ENGINE: url,
    CLUSTER_SCHEDULES: 'indexed',
    CLUSTER_KEEP_RUNS_MS: '1h',
  });
  for (const each of nodes) scope.defer(() => each.end());
  await green(nodes);
  const [one, other] = nodes as [StoreDriver, StoreDriver];
  await one.ask('request', 'earlier', 'schedule', 'ship', { name: 'replaced', delay: '1h' });
  await Promise.all([
    one.ask('crons', 'schedule', 'ship', { name: 'untraced', delay: 0 }),
    one.ask('request', 'single', 'schedule', 'ship', { name: 'single', delay: 0 }),
    other.ask('request', 'replaced', 'schedule', 'ship', { name: 'replaced', delay: 0 }),
    other.ask('request', 'many', 'scheduleMany', 'ship', [{ name: 'many', delay: 0 }]),
  ]);
  if (hasTransactions) await one.ask('commit', 'committed');
  await one.ask('notify');
  let spans: Span[] = [];
  let runs: RunPage['runs'] = [];
  const select = (...names: string[]) => spans.filter(({ name }) => names.includes(name));
  await until('all attempts and listeners have ended', async () => {
    ({ runs } = await one.ask<RunPage>('crons', 'listRuns'));
    spans = (await Promise.all(nodes.map((each) => each.ask<Span[]>('spans')))).flat();
    return runs.length === (hasTransactions ? 10 : 8) && select('listener').length === 4;
  });
  for (const run of runs)
    expect(select('cron ship').find(({ traceId }) => traceId === run.traceId)?.links).toMatchObject(
      select(run.name).map(({ traceId, spanId }) => ({ traceId, spanId })),
    );
  const ofDrivers = spans.filter(({ isOfDriver }) => isOfDriver);
  expect(ofDrivers.filter(({ parent }) => parent === undefined).map(({ name }) => name)).toEqual([]);
  expect(
    select('cron ship', 'listener').filter(
      ({ spanId }) => !ofDrivers.some(({ parent }) => parent === spanId),
    ),
  ).toEqual([]);
  // The statements for a schedule contain its data.
  const committed = select('committed').map(({ spanId }) => spanId);
  expect(ofDrivers.filter(({ parent = '' }) => committed.includes(parent))).toEqual([]);
}

describePostgres('traces on PostgreSQL', () => {
  it('lead from a request to each attempt, and none begins in a driver', async () => {
    await expectLinkedTraces(urlOf(scope.own(await PostgresServer.start()).port), true);
  });
});

describeRedis('traces on Redis', () => {
  it('lead from a request to each attempt, and none begins in a driver', async () => {
    await expectLinkedTraces(`redis://127.0.0.1:${scope.own(await startRedis()).port}`, false);
  });
});
