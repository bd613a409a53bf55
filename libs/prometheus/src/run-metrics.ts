/** The durations of the attempts of jobs and schedules. They come from events, because thousands can end between two scrapes. */
import type { Meters } from './meters.js';
import type { EventDispatcher } from '@nest-cluster/core/internal';

export function runMetrics(meters: Meters, events: EventDispatcher): void {
  const durations = meters.liveHistogram({
    name: 'cluster_cron_duration_seconds',
    help: 'Duration of the attempts of jobs and schedules on this node.',
    labelNames: ['name', 'result'],
    buckets: [0.01, 0.05, 0.1, 0.5, 1, 5, 10, 60, 600, 3_600],
  });
  events.subscribe(
    'cronEnded',
    ({ run: { handler, name, result, durationMs } }) => {
      if (durationMs !== null)
        durations.observe({ name: handler === null ? name : `${handler}/*`, result }, durationMs / 1_000);
    },
    'the metrics',
  );
}
