import 'reflect-metadata';
import { NestFactory } from '@nestjs/core';
import {
  Cluster,
  ClusterCron,
  ClusterCrons,
  ClusterModule,
  ClusterStore,
  OnClusterSchedule,
  WithRateLimit,
} from '@nest-cluster/core';

/** One node runs all timers of a handler, so it gets as many places as the three workers of BullMQ have together. */
const CONCURRENCY = 30;

const scheduleOf = (data) => ({ name: data.name, at: data.dueAt, data });
const tenantOf = ({ data }) => data.tenant ?? data.name;

export async function open({ hasTicks, isWorker, noteRun, concurrency = CONCURRENCY }) {
  const { BENCH_RUN_ON: runOn, BENCH_PER_KEY: perKey, BENCH_RATE: rate } = process.env;
  class Jobs {
    run({ data, scheduledAt }) {
      return noteRun(data ?? { dueAt: scheduledAt });
    }
  }
  const decorate = hasTicks
    ? ClusterCron('* * * * * *', { runOn })
    : OnClusterSchedule('timers', {
        concurrency,
        ...(runOn && { runOn }),
        ...(perKey && { concurrencyKey: tenantOf, concurrencyPerKey: Number(perKey) }),
      });
  const limits = rate ? [WithRateLimit(tenantOf, { limit: Number(rate), intervalMs: 1_000 })] : [];
  const plain = Object.getOwnPropertyDescriptor(Jobs.prototype, 'run');
  Object.defineProperty(
    Jobs.prototype,
    'run',
    Reflect.decorate([decorate, ...limits], Jobs.prototype, 'run', plain),
  );
  const root = {
    module: class App {},
    imports: [ClusterModule.forRoot()],
    providers: isWorker ? [Jobs] : [],
  };
  const app = await NestFactory.createApplicationContext(root, { logger: ['error'] });
  const [cluster, crons, store] = [Cluster, ClusterCrons, ClusterStore].map((type) => app.get(type));
  return {
    isReady: (size) => cluster.state === 'green' && cluster.size.current === size && store.ready,
    isLeader: () => cluster.self.leader,
    addTimer: (data) => crons.schedule('timers', scheduleOf(data)),
    addInTransaction: (data, transaction) => crons.schedule('timers', scheduleOf(data), { transaction }),
    addBatch: (all, transaction) => crons.scheduleMany('timers', all.map(scheduleOf), { transaction }),
    // Earlier builds have only `list`.
    hasTimers: async () => (await (crons.listSchedules ?? crons.list).call(crons, { limit: 1 })).length > 0,
    fillCampaign: (count) =>
      crons.scheduleMany(
        'campaign',
        Array.from({ length: count }, (_, at) => ({ name: `mail-${at}`, delay: '1d' })),
      ),
    cancelCampaign: () => crons.cancelAll('campaign'),
    pause: () => crons.pauseHandler('timers'),
    resume: () => crons.resumeHandler('timers'),
    close: () => app.close(),
  };
}
