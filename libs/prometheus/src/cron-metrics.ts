/** Metrics of the scheduled jobs. Alert on a job whose last success is too old. */
import type { Runtime } from '@nest-cluster/core/internal';
import type { Meters } from './meters.js';
import type { Readings } from './readings.js';

/** A late tick may have waited for a new leader, or for the last run. */
const DELAY_BUCKETS = [0.01, 0.05, 0.1, 0.5, 1, 5, 10, 60, 600, 3_600];
const RESULTS = ['done', 'failed', 'interrupted'] as const;

export function cronMetrics(meters: Meters, readings: Readings, runtime: Runtime): void {
  meters.counter({
    name: 'cluster_cron_runs_total',
    help: 'Runs of scheduled jobs on this node.',
    labelNames: ['name', 'result'],
    read: async () =>
      (await readings.now()).crons.flatMap((job) =>
        RESULTS.map((result) => [{ name: job.name, result }, job[result]] as const),
      ),
  });
  meters.counter({
    name: 'cluster_cron_missed_total',
    help: 'Ticks of scheduled jobs that did not run in time, as noticed by this node.',
    labelNames: ['name'],
    read: async () => (await readings.now()).crons.map(({ name, missed }) => [{ name }, missed] as const),
  });
  meters.histogram({
    name: 'cluster_cron_delay_seconds',
    help: 'Time between the instant of a tick and the start of its run on this node.',
    buckets: DELAY_BUCKETS,
    read: async () => (await readings.now()).seconds.crons,
  });
  meters.gauge({
    name: 'cluster_cron_failing',
    help: '1 while a job keeps failing. For a handler, the number of such schedules.',
    labelNames: ['name'],
    read: async () => {
      const { cronStatus, handlers } = await readings.now();
      return [
        ...cronStatus.map(({ name, problem }) => [{ name }, Number(problem === 'failing')] as const),
        ...handlers.map((handler) => [{ name: `${handler.name}/*` }, handler.failing] as const),
      ];
    },
  });
  meters.gauge({
    name: 'cluster_cron_waiting_seconds',
    help: 'Time for which the earliest due tick of a job or a handler has waited for its start.',
    labelNames: ['name'],
    read: async () => {
      const { cronStatus, handlers } = await readings.now();
      const secondsOf = (since: number | null): number =>
        since === null ? 0 : Math.max(0, runtime.wall() - since) / 1_000;
      return [
        ...cronStatus.map(({ name, waitingSince }) => [{ name }, secondsOf(waitingSince)] as const),
        ...handlers.map(
          ({ name, waitingSince }) => [{ name: `${name}/*` }, secondsOf(waitingSince)] as const,
        ),
      ];
    },
  });
  meters.gauge({
    name: 'cluster_cron_blocked',
    help: '1 while a job or the schedules of a handler wait, and no node runs them.',
    labelNames: ['name'],
    read: async () => {
      const { cronStatus, handlers } = await readings.now();
      return [
        ...cronStatus.map(({ name, problem }) => [{ name }, Number(problem === 'blocked')] as const),
        ...handlers.map((handler) => [{ name: `${handler.name}/*` }, Number(handler.isBlocked)] as const),
      ];
    },
  });
  meters.gauge({
    name: 'cluster_cron_due_schedules',
    help: 'Schedules of a handler that are due and have not begun, in the whole cluster; 0 while it is paused.',
    labelNames: ['name'],
    read: async () =>
      (await readings.now()).handlers.map(({ name, due }) => [{ name: `${name}/*` }, due] as const),
  });
  meters.gauge({
    name: 'cluster_cron_running_schedules',
    help: 'Schedules of a handler whose run has begun and not ended, in the whole cluster, including those of nodes that are gone.',
    labelNames: ['name'],
    read: async () =>
      (await readings.now()).handlers.map(({ name, running }) => [{ name: `${name}/*` }, running] as const),
  });
  meters.gauge({
    name: 'cluster_cron_paused',
    help: '1 while a job or a whole handler is paused.',
    labelNames: ['name'],
    read: async () => {
      const { cronStatus, handlers } = await readings.now();
      return [
        ...cronStatus.map(({ name, isPaused }) => [{ name }, Number(isPaused)] as const),
        ...handlers.map(({ name, isPaused }) => [{ name: `${name}/*` }, Number(isPaused)] as const),
      ];
    },
  });
  meters.gauge({
    name: 'cluster_cron_schedules',
    help: 'Schedules that were made at run time. Unless they are indexed, the limit is 10,000 for all handlers together.',
    labelNames: ['name'],
    read: async () =>
      (await readings.now()).handlers.map(
        ({ name, schedules }) => [{ name: `${name}/*` }, schedules] as const,
      ),
  });
  meters.gauge({
    name: 'cluster_cron_last_success_timestamp_seconds',
    help: 'When the last successful run of a scheduled job ended on any node; 0 before that.',
    lasts: true,
    labelNames: ['name'],
    read: async () =>
      (await readings.now()).cronStatus.map(
        ({ name, succeededAt }) => [{ name }, (succeededAt ?? 0) / 1_000] as const,
      ),
  });
}
