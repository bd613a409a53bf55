/** The steps of the runbook for a point-in-time recovery have the results that it promises. */
import { text } from 'node:stream/consumers';
import { ClusterCrons, OnClusterSchedule, type ClusterTick } from '@nest-cluster/core';
import { ClusterTestingModule, type NodesOptions } from '@nest-cluster/testing';
import { aborted } from '../features/jobs/jobs.fixture.js';
import { sourceOf } from '../support/backup-sample.js';

let cluster: ClusterTestingModule;
let runs = 0;

class Billing {
  @OnClusterSchedule('bill')
  bill(tick: ClusterTick): Promise<never> {
    runs++;
    return aborted(tick);
  }
}

async function start(setup: NodesOptions): Promise<ClusterCrons> {
  cluster = await ClusterTestingModule.start({
    nodes: ['a'],
    backend: 'engine',
    options: { schedules: 'indexed' },
    module: (own) => ({ imports: [own], providers: [Billing] }),
    ...setup,
  });
  return cluster.node('a').get(ClusterCrons);
}

afterEach(() => {
  delete process.env['CLUSTER_HOLD_WORK'];
  return cluster.close();
});

it.each([
  { followsSteps: false, expected: 2 },
  { followsSteps: true, expected: 0 },
])(
  'a restored run and a postponed schedule make $expected runs (steps followed: $followsSteps)',
  async ({ followsSteps, expected }) => {
    const nightly = { name: 'nightly', cron: '0 2 * * *' };
    const before = await start({ now: '2030-06-01T01:59:40Z' });
    await cluster.finish(before.schedule('bill', nightly));
    await cluster.finish(before.schedule('bill', { name: 'trial', delay: '1h' }));
    await cluster.advance(30_000);
    const file = await cluster.finish(text(cluster.node('a').store.export()));
    await cluster.close();

    runs = 0;
    process.env['CLUSTER_HOLD_WORK'] = 'true';
    const crons = await start({ now: '2030-06-01T12:00:00Z', seed: 2 });
    await cluster.finish(cluster.node('a').store.import(sourceOf(file), { existing: 'replace' }));
    if (followsSteps) {
      await cluster.finish(crons.schedule('bill', { name: 'trial', delay: '30d' }));
      await cluster.finish(crons.cancel('bill', 'nightly'));
      await cluster.finish(crons.schedule('bill', nightly));
    }
    delete process.env['CLUSTER_HOLD_WORK'];
    await cluster.restart();
    await cluster.advance(120_000);
    expect(runs).toBe(expected);
  },
);
