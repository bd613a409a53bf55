/** Metrics of nodes and leadership. */
import type { Cluster, ClusterLeadership } from '@nest-cluster/core';
import type { Meters } from './meters.js';
import type { EventTally, Readings } from './readings.js';

const PROBE_BUCKETS = [0.000_25, 0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1];

export interface NodeSources {
  readonly cluster: Cluster;
  readonly leadership: Readonly<ClusterLeadership>;
  readonly tally: EventTally;
  readonly readings: Readings;
  readonly startedAt: number;
}

export function nodeMetrics(
  meters: Meters,
  { cluster, leadership, tally, readings, startedAt }: NodeSources,
): void {
  meters.gauge({
    name: 'cluster_expected_size',
    help: 'Expected nodes: the voters, size, or the last stable view.',
    read: () => cluster.size.expected,
  });
  meters.gauge({
    name: 'cluster_size',
    help: 'Live nodes as this node sees them, including itself.',
    read: () => cluster.size.current,
  });
  if (!cluster.engine) {
    meters.gauge({
      name: 'cluster_voters',
      help: 'Voters that are up.',
      read: () => cluster.voters.list.filter(({ up }) => up).length,
    });
    meters.gauge({
      name: 'cluster_voter_margin',
      help: 'Further voters that may fail while a quorum remains; negative without a quorum.',
      read: () => cluster.voters.margin,
    });
  }
  meters.gauge({
    name: 'cluster_decisions_lost',
    help: 'Whether a loss of conditional writes, locks or job records was reported in the last hour: 1 or 0.',
    read: () => Number(cluster.warnings.some(({ code }) => code === 'CLUSTER_DECISIONS_LOST')),
  });
  meters.gauge({
    name: 'cluster_warning',
    help: '1 while this node has a warning with this code.',
    labelNames: ['code'],
    read: () => cluster.warnings.map(({ code }) => [{ code }, 1] as const),
  });
  meters.counter({
    name: 'cluster_node_failures_total',
    help: 'Other nodes that this node saw go down without a shutdown.',
    read: () => tally.nodeFailures,
  });
  meters.gauge({
    name: 'cluster_start_timestamp_seconds',
    help: 'When the application of this node started.',
    read: () => startedAt / 1_000,
  });
  meters.gauge({
    name: 'cluster_green',
    help: 'Whether all expected nodes are up and the store is in sync: 1 or 0.',
    read: () => Number(cluster.state === 'green'),
  });
  meters.gauge({
    name: 'cluster_leader',
    help: 'Whether this node leads: 1 or 0.',
    read: () => Number(leadership.isLeader()),
  });
  meters.gauge({
    name: 'cluster_leader_token',
    help: 'Fencing token of the known leader; 0 if there is none.',
    read: () => leadership.leader?.token ?? 0,
  });
  meters.gauge({
    name: 'cluster_leader_best_effort',
    help: 'Whether two nodes may lead at the same time, because a size or an engine does not prevent it: 1 or 0.',
    read: () => Number(leadership.guarantee === 'best-effort'),
  });
  meters.gauge({
    name: 'cluster_election_leader',
    help: 'Whether this node leads the election by name: 1 or 0.',
    labelNames: ['election'],
    read: () =>
      leadership.elections().map(({ name, isLeader }) => [{ election: name }, Number(isLeader)] as const),
  });
  meters.gauge({
    name: 'cluster_open_elections',
    help: 'Open elections that this node owns, that another node owns, and that have no owner.',
    labelNames: ['state'],
    read: () => {
      const counts = { own: 0, other: 0, vacant: 0 };
      for (const { leader, isLeader } of leadership.listOpenElections())
        counts[isLeader ? 'own' : leader ? 'other' : 'vacant']++;
      return Object.entries(counts).map(([state, count]) => [{ state }, count] as const);
    },
  });
  meters.counter({
    name: 'cluster_leader_elections_total',
    help: 'Elections of a leader that this node observed.',
    read: () => tally.elections,
  });
  meters.gauge({
    name: 'cluster_main_thread_lag_seconds',
    help: 'Longest time without progress of the main thread since the last scrape.',
    read: async () => (await readings.now()).lagSeconds,
  });
  meters.histogram({
    name: 'cluster_probe_seconds',
    help: 'Round-trip times of successful probes.',
    buckets: PROBE_BUCKETS,
    read: async () => (await readings.now()).seconds.probes,
  });
}
