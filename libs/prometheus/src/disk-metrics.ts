/** Metrics of this node's disk. All are 0 without one. */
import type { ClusterStore } from '@nest-cluster/core';
import type { Meters } from './meters.js';

export function diskMetrics(meters: Meters, store: ClusterStore): void {
  meters.gauge({
    name: 'cluster_disk_failed',
    help: 'Whether this node refuses writes because its disk is full or has failed: 1 or 0.',
    read: () => Number((store.status.disk?.state ?? 'working') !== 'working'),
  });
  meters.counter({
    name: 'cluster_disk_failures_total',
    help: 'Times that the disk of this node stopped working.',
    read: () => store.status.disk?.failures ?? 0,
  });
  meters.gauge({
    name: 'cluster_disk_bytes',
    help: 'Size of the files of this node.',
    read: () => store.status.disk?.bytes ?? 0,
  });
  meters.counter({
    name: 'cluster_disk_commits_total',
    help: 'Transactions that the disk of this node has synced.',
    read: () => store.status.disk?.commits ?? 0,
  });
  meters.counter({
    name: 'cluster_disk_commit_seconds_total',
    help: 'Total duration of the synced transactions.',
    read: () => (store.status.disk?.commitMs ?? 0) / 1_000,
  });
}
