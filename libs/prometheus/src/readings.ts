/**
 * Data for one scrape: the counters of both planes, read once for all metrics, and numbers of events without
 * an existing counter.
 */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { Inject, Injectable, type OnApplicationShutdown, type OnModuleInit } from '@nestjs/common';
import {
  Cluster,
  ClusterBus,
  ClusterCrons,
  ClusterLocks,
  ClusterRateLimiter,
  ClusterStore,
  type BusCounters,
  type ControlPlaneCounters,
  type CronCounters,
  type CronStatus,
  type ScheduleHandlerStatus,
  type Durations,
  type LeaderChangedEvent,
  type LockCounters,
  type RateLimitCounters,
  type StoreCounters,
} from '@nest-cluster/core';
import { OWN_EVENTS, type EventDispatcher } from '@nest-cluster/core/internal';

/** Resolution of the event loop's delay, in milliseconds. */
const LOOP_RESOLUTION_MS = 20;

/** A reading of this node. The counters of a plane are missing while it does not run. */
export interface Reading {
  readonly control: ControlPlaneCounters | undefined;
  readonly store: StoreCounters | undefined;
  readonly bus: BusCounters | undefined;
  readonly locks: LockCounters | undefined;
  readonly rates: RateLimitCounters | undefined;
  /** What this node did for each scheduled job. */
  readonly crons: readonly CronCounters[];
  /** The scheduled jobs as the cluster knows them. */
  readonly cronStatus: readonly CronStatus[];
  /** The handlers of schedules. */
  readonly handlers: readonly ScheduleHandlerStatus[];
  /** Durations since the last reading, in seconds. */
  readonly seconds: Readonly<Record<Measured, readonly number[]>>;
  /** Longest time without progress of the main thread since the last reading, in seconds. */
  readonly lagSeconds: number;
}

/** What takes time: round trips of probes, writes, requests, waits for locks and rate limits, delays of scheduled jobs. */
type Measured = 'probes' | 'writes' | 'requests' | 'locks' | 'rates' | 'crons';

@Injectable()
export class Readings implements OnModuleInit, OnApplicationShutdown {
  private readonly loop = monitorEventLoopDelay({ resolution: LOOP_RESOLUTION_MS });
  private underWay: Promise<Reading> | undefined;
  /** Number of durations that were read, by what they measure. */
  private readonly seen = new Map<string, number>();

  constructor(
    @Inject(Cluster) private readonly cluster: Cluster,
    @Inject(ClusterStore) private readonly store: ClusterStore,
    @Inject(ClusterBus) private readonly bus: ClusterBus,
    @Inject(ClusterLocks) private readonly locks: ClusterLocks,
    @Inject(ClusterCrons) private readonly crons: ClusterCrons,
    @Inject(ClusterRateLimiter) private readonly limiter: ClusterRateLimiter,
  ) {}

  onModuleInit(): void {
    this.loop.enable();
  }

  /** All metrics of a scrape are read in the same turn, and share one reading. */
  now(): Promise<Reading> {
    this.underWay ??= this.read().finally(() => (this.underWay = undefined));
    return this.underWay;
  }

  onApplicationShutdown(): void {
    this.loop.disable();
  }

  private async read(): Promise<Reading> {
    const control = await this.cluster.counters().catch(() => undefined);
    const store = orNothing(() => this.store.counters());
    const bus = orNothing(() => this.bus.counters());
    const locks = orNothing(() => this.locks.counters());
    const rates = orNothing(() => this.limiter.counters());
    const crons = this.crons.counters();
    return {
      control,
      store,
      bus,
      locks,
      rates,
      crons,
      cronStatus: this.crons.list(),
      handlers: this.crons.handlers(),
      seconds: {
        probes: this.fresh(
          'probes',
          control && { count: control.probesAnswered, latest: control.probeSeconds },
        ),
        writes: this.fresh('writes', store?.replicationSeconds),
        requests: this.fresh('requests', bus?.requestSeconds),
        locks: this.fresh('locks', locks?.waitSeconds),
        rates: this.fresh('rates', rates?.waitSeconds),
        crons: crons.flatMap(({ name, delaySeconds }) => this.fresh(`crons ${name}`, delaySeconds)),
      },
      lagSeconds: Math.max(this.loopLag(), control?.mainThreadLagSeconds ?? 0),
    };
  }

  private fresh(what: string, durations: Durations | undefined): readonly number[] {
    if (durations === undefined) return [];
    const { count, latest } = durations;
    const seen = this.seen.get(what) ?? 0;
    this.seen.set(what, count);
    // A plane that was replaced counts from zero.
    const fresh = count >= seen ? count - seen : count;
    return fresh === 0 ? [] : latest.slice(-fresh);
  }

  private loopLag(): number {
    const longestMs = this.loop.max / 1e6 - LOOP_RESOLUTION_MS;
    this.loop.reset();
    return Math.max(0, longestMs / 1_000);
  }
}

/** Counters cannot be read while the node is not in the cluster. */
function orNothing<Counters>(read: () => Counters): Counters | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

/** Counts events since the start of the application. Only listens to rare ones. */
@Injectable()
export class EventTally implements OnApplicationShutdown {
  elections = 0;
  nodeFailures = 0;
  partitions = 0;
  storeConnections = 0;
  storeDisconnections = 0;
  private readonly ends: readonly (() => void)[];

  constructor(@Inject(OWN_EVENTS) events: EventDispatcher) {
    const label = 'the cluster metrics';
    this.ends = [
      events.subscribe('leaderChanged', (event) => this.leaderChanged(event), label),
      events.subscribe(
        'nodeDown',
        ({ reason }) => void (this.nodeFailures += Number(reason === 'failed')),
        label,
      ),
      events.subscribe('partitionDetected', () => void this.partitions++, label),
      events.subscribe('storeConnected', () => void this.storeConnections++, label),
      events.subscribe('storeDisconnected', () => void this.storeDisconnections++, label),
    ];
  }

  onApplicationShutdown(): void {
    for (const end of this.ends) end();
  }

  /** If a leader is unknown for a while and returns with the same token, there was no election. */
  private leaderChanged({ leader }: LeaderChangedEvent): void {
    if (leader === null || leader.token === this.lastToken) return;
    this.lastToken = leader.token;
    this.elections++;
  }

  private lastToken = 0;
}
