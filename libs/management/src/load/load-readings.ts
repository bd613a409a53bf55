/**
 * How busy this node is. A reader names its previous reading and gets what happened since, so several readers do not
 * disturb each other.
 */
import { Inject, Injectable, type OnApplicationShutdown } from '@nestjs/common';
import { Cluster, ClusterBus, ClusterCrons, ClusterStore, type Durations } from '@nest-cluster/core';
import { NODE_RUNTIME, RUNTIME, type Runtime } from '@nest-cluster/core/internal';
import { MainThreadDelay } from './main-thread-delay.js';
import type { LoadResponse } from '../openapi/response-types.js';

interface Reading {
  readonly id: number;
  /** Number of acknowledged writes. */
  readonly acknowledged: number;
  /** Longest delay since the reading before. */
  readonly delayMs: number | null;
}

/** Maximum number of remembered readings. */
const READINGS_MAX = 1_024;
/** Topics of the cluster itself. Open pages cause some of these messages. */
const OWN_TOPICS = 'nest-cluster:';
const NOTHING: Durations = { count: 0, latest: [] };

@Injectable()
export class LoadReadings implements OnApplicationShutdown {
  private readonly readings: Reading[] = [];
  private readonly delay = new MainThreadDelay();
  private lastId = 0;

  constructor(
    @Inject(Cluster) private readonly cluster: Cluster,
    @Inject(ClusterStore) private readonly store: ClusterStore,
    @Inject(ClusterBus) private readonly bus: ClusterBus,
    @Inject(ClusterCrons) private readonly crons: ClusterCrons,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {}

  /** @param after the previous reading of this reader */
  read(after: number | undefined): LoadResponse {
    const { writes, replicationSeconds } = this.stored();
    const reading = { id: ++this.lastId, acknowledged: replicationSeconds.count, delayMs: this.delay.take() };
    const index = this.readings.findIndex(({ id }) => id === after);
    const previous = this.readings[index];
    this.readings.push(reading);
    const since = previous === undefined ? [] : this.readings.slice(index + 1);
    if (this.readings.length > READINGS_MAX) this.readings.shift();
    return {
      incarnation: this.cluster.self.incarnation,
      reading: reading.id,
      at: Math.round(this.runtime.mono()),
      writes,
      messages: this.messages(),
      writeMs: previous === undefined ? null : latencyOf(replicationSeconds, previous.acknowledged),
      delayMs: longest(since.map(({ delayMs }) => delayMs)),
    };
  }

  onApplicationShutdown(): void {
    this.delay.stop();
  }

  stored(): { readonly writes: number; readonly replicationSeconds: Durations } {
    try {
      return this.store.counters();
    } catch {
      return { writes: 0, replicationSeconds: NOTHING };
    }
  }

  runs(): { readonly runs: number; readonly failedRuns: number } {
    try {
      const jobs = this.crons.counters();
      return {
        runs: jobs.reduce((sum, { done, failed, interrupted }) => sum + done + failed + interrupted, 0),
        failedRuns: jobs.reduce((sum, { failed }) => sum + failed, 0),
      };
    } catch {
      return { runs: 0, failedRuns: 0 };
    }
  }

  messages(): number {
    try {
      return Array.from(this.bus.counters().topics)
        .filter(([topic]) => !topic.startsWith(OWN_TOPICS))
        .reduce((sum, [, { sent, received }]) => sum + sent + received, 0);
    } catch {
      return 0;
    }
  }
}

/** Median and 99th percentile of the durations after the first `seen` ones. */
export function latencyOf({ count, latest }: Durations, seen: number): LoadResponse['writeMs'] {
  // After the node has joined again, it counts from zero.
  const fresh = count >= seen ? count - seen : count;
  if (fresh === 0) return null;
  const sorted = latest.slice(-fresh).sort((one, other) => one - other);
  const percentile = (part: number): number => (sorted[Math.ceil(part * sorted.length) - 1] ?? 0) * 1_000;
  return { p50: percentile(0.5), p99: percentile(0.99) };
}

function longest(delays: readonly (number | null)[]): number | null {
  const known = delays.filter((delay) => delay !== null);
  return known.length === 0 ? null : Math.max(...known);
}
