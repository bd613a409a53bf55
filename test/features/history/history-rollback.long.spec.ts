/** A cluster with a history of runs rolls back to the release 0.4.0 and forward again, while its schedules run. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { RunPage } from '@nest-cluster/core';
import { Scope } from '../../integration/engines/nodes.js';
import { describePostgres, PostgresServer, urlOf } from '../../integration/engines/postgres-server.js';
import { describeRedis, startRedis } from '../../integration/engines/redis-server.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { freePort } from '../../support/free-port.js';
import { programOfRelease } from '../../support/release.js';
import { green, type StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const PROGRAM = 'history-node.mjs';
const scope = Scope.ofEachTest();
jest.setTimeout(600_000);

async function expectRollback(settings: Record<string, string>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'nest-cluster-history-'));
  scope.defer(() => rmSync(folder, { recursive: true }));
  const env = {
    ...settings,
    CLUSTER_NAME: 'shop',
    CLUSTER_KEEP_RUNS_MS: '1d',
    JOURNAL: join(folder, 'journal'),
  };
  const names: string[] = [];
  let nodes: readonly StoreDriver[] = [];
  const deploy = async (program: string, prefix: string): Promise<void> => {
    const former = nodes;
    nodes = await forkNodes(program, [`${prefix}-a`, `${prefix}-b`], env);
    for (const node of nodes) scope.defer(() => node.end());
    await green(nodes);
    for (let at = 0; at < 30; at++) {
      names.push(prefix + at);
      await nodes[0]!.ask('crons', 'schedule', 'remind', {
        name: prefix + at,
        delay: 100 * at,
        data: ['busy'],
      });
    }
    for (const node of former) await node.ask('close');
    await until(
      'no schedule is left',
      async () => (await nodes[0]!.ask<unknown[]>('crons', 'listSchedules')).length === 0,
      90_000,
    );
  };
  await deploy(PROGRAM, 'first');
  const firstEndedAt = Date.now();
  await deploy(programOfRelease('0.4.0', PROGRAM), 'old');
  const oldEndedAt = Date.now();
  await deploy(PROGRAM, 'again');
  expect(readFileSync(env.JOURNAL, 'utf8').trim().split('\n').sort()).toEqual(names.sort());
  const { runs, keptSince } = await nodes[0]!.ask<RunPage>('crons', 'listRuns', { until: firstEndedAt });
  expect([runs.length, keptSince! > oldEndedAt]).toEqual([60, true]);
}

describePostgres('a rollback with a history on PostgreSQL', () => {
  it('runs nothing again, and knows of the gap (H1, H2)', async () => {
    const { port } = scope.own(await PostgresServer.start());
    await expectRollback({ CLUSTER_ENGINE: urlOf(port), CLUSTER_SCHEDULES: 'indexed' });
  });
});

describeRedis('a rollback with a history on Redis', () => {
  it('runs nothing again, and knows of the gap (H1, H2)', async () => {
    const { port } = scope.own(await startRedis());
    await expectRollback({ CLUSTER_ENGINE: `redis://127.0.0.1:${port}`, CLUSTER_SCHEDULES: 'indexed' });
  });
});

describe('a rollback with a history in a mesh', () => {
  it('runs nothing again, and knows of the gap (H1, H2)', async () =>
    expectRollback({
      CLUSTER_SECRET: 'the secret of all six nodes of this test',
      CLUSTER_GOSSIP_PORT: String(await freePort()),
    }));
});
