/** The failures of jobs that are new or go on. `cluster_cron_failing` also counts the schedules that failed long ago. */
import type { Cluster } from '@nest-cluster/core';
import { jobRecords, type JobStatus, type Runtime, type EventDispatcher } from '@nest-cluster/core/internal';
import type { Meters } from './meters.js';
import type { Readings } from './readings.js';

/** A counter would hide what a node gives up before its first scrape, so a gauge shows it for this time, in milliseconds. */
const RECENT_MS = 600_000;

export interface FailureSources {
  readonly cluster: Cluster;
  readonly events: EventDispatcher;
  readonly status: JobStatus;
  readonly readings: Readings;
  readonly runtime: Runtime;
}

export function failureMetrics(meters: Meters, sources: FailureSources): void {
  const { cluster, status, readings, runtime } = sources;
  const givenUpAt = followGivenUp(sources);
  meters.gauge({
    name: 'cluster_cron_given_up',
    help: '1 for ten minutes after a tick has failed or was interrupted, and got no further attempt.',
    labelNames: ['name'],
    read: async () => {
      const { cronStatus, handlers } = await readings.now();
      const describe = (name: string, recordedAt = -Infinity) => {
        const at = Math.max(recordedAt, givenUpAt.get(name) ?? -Infinity);
        return [{ name }, Number(runtime.wall() - at < RECENT_MS)] as const;
      };
      return [
        // The record of a job outlasts the node that gave up.
        ...cronStatus.map(({ name, last }) =>
          describe(name, last?.result === 'done' ? undefined : last?.endedAt),
        ),
        ...handlers.map(({ name }) =>
          describe(`${name}/*`, status.findGivenUpAt(jobRecords.handlerKeyOf(name))),
        ),
      ];
    },
  });
  meters.gauge({
    name: 'cluster_cron_still_failing_schedules',
    help: 'Schedules of a handler that keep failing and will run again.',
    labelNames: ['name'],
    read: async () =>
      (await readings.now()).handlers.map(
        ({ name }) =>
          [{ name: `${name}/*` }, status.countStillFailing(jobRecords.handlerKeyOf(name))] as const,
      ),
  });
  meters.gauge({
    name: 'cluster_cron_fails_alone',
    help: '1 while the runs of a job or a handler keep failing on this node, and succeed on others.',
    labelNames: ['name'],
    read: async () => {
      const { cronStatus, handlers } = await readings.now();
      const describe = (name: string, key: string) =>
        [{ name }, Number(status.listBrokenNodes(key).some((node) => node === cluster.self.name))] as const;
      return [
        ...cronStatus.map(({ name }) => describe(name, jobRecords.keyOf(name))),
        ...handlers.map(({ name }) => describe(`${name}/*`, jobRecords.handlerKeyOf(name))),
      ];
    },
  });
}

/** When this node last gave up a tick, by the label of its job or handler. */
function followGivenUp({ events, status }: FailureSources): ReadonlyMap<string, number> {
  const times = new Map<string, number>();
  for (const type of ['cronFailed', 'cronInterrupted'] as const)
    events.subscribe(
      type,
      ({ job, isRepeated, at }) => {
        // The name of a job may contain a slash too.
        if (!isRepeated)
          times.set(status.isOffered(jobRecords.keyOf(job)) ? job : job.replace(/\/.*/s, '/*'), at);
      },
      'the metrics',
    );
  return times;
}
