/**
 * Each node measures its load once per step and tells the others, so all nodes have the cluster's last hour. A new node copies it from an
 * older one. The charts therefore keep the share of a node that has crashed, and outlast a rolling update.
 */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { Inject, Injectable, type OnApplicationBootstrap, type OnModuleDestroy } from '@nestjs/common';
import { Cluster } from '@nest-cluster/core';
import { RUNTIME, type Cancel, type Runtime } from '@nest-cluster/core/internal';
import { conflict, Problem } from '../http/problem.js';
import { ProcessMeter } from '../nodes/process-meter.js';
import { NodeRpc } from '../peers/node-rpc.js';
import { latencyOf, LoadReadings } from './load-readings.js';
import { LoadSeries, nearestStep, readPoints, STEP_MS } from './load-series.js';
import type { LoadHistoryResponse, LoadPoint } from '../openapi/response-types.js';

/** This monitor always runs, so it wakes an idle process rarely. It may measure a delay too short by this many milliseconds. */
const DELAY_RESOLUTION_MS = 100;
/** A step is shown once the reports of all nodes had this time to arrive, in milliseconds. */
const ARRIVAL_MS = 1_000;
/** In its first step, a node looks this often for one to copy from, in milliseconds. A quick update soon stops the old nodes. */
const FIRST_COPY_MS = 500;

@Injectable()
export class LoadHistory implements OnApplicationBootstrap, OnModuleDestroy {
  private readonly own = new LoadSeries();
  private readonly total = new LoadSeries();
  private readonly process = new ProcessMeter();
  private readonly delay = monitorEventLoopDelay({ resolution: DELAY_RESOLUTION_MS });
  private counted = { writes: 0, messages: 0, acknowledged: 0, runs: 0, failedRuns: 0 };
  private hasCopied = false;
  private cancelStep: Cancel | undefined;
  private cancelCopy: Cancel | undefined;

  constructor(
    @Inject(Cluster) private readonly cluster: Cluster,
    @Inject(LoadReadings) private readonly readings: LoadReadings,
    @Inject(NodeRpc) private readonly rpc: NodeRpc,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    rpc.on('ownLoad', (after) => this.own.listPoints(Number(after), runtime.wall()));
    rpc.on('totalLoad', () => this.total.listPoints(0, runtime.wall()));
    rpc.onNews('load', (points) => {
      // The time of arrival decides, because the clock of the sender may be wrong.
      for (const point of readPoints(points))
        this.total.addPoint({ ...point, at: nearestStep(runtime.wall()) });
    });
  }

  onApplicationBootstrap(): void {
    this.delay.enable();
    this.scheduleStep();
    this.copyEarly(STEP_MS / FIRST_COPY_MS);
  }

  onModuleDestroy(): void {
    this.cancelStep?.();
    this.cancelCopy?.();
    this.delay.disable();
  }

  readTotal(after: number): LoadHistoryResponse {
    return { stepMs: STEP_MS, points: this.total.listPoints(after, this.runtime.wall() - ARRIVAL_MS) };
  }

  async readNode(name: string, after: number): Promise<LoadHistoryResponse> {
    const node = this.cluster.node(name);
    if (node === undefined)
      throw new Problem(404, 'CLUSTER_NODE_UNKNOWN', `no node is named ${JSON.stringify(name)}`);
    if (node.self) return { stepMs: STEP_MS, points: this.own.listPoints(after, this.runtime.wall()) };
    if (!this.rpc.listPeers().some((peer) => peer.name === name))
      throw conflict(`${name} keeps no history of its load: it is not up, or lacks the management module`);
    return { stepMs: STEP_MS, points: readPoints(await this.rpc.ask(name, 'ownLoad', after)) };
  }

  private scheduleStep(): void {
    const now = this.runtime.wall();
    this.cancelStep = this.runtime.background(nearestStep(now) + STEP_MS - now, () => {
      this.scheduleStep();
      const point = this.measureStep();
      this.own.addPoint(point);
      this.total.addPoint(point);
      this.rpc.publishNews('load', [point]);
      void this.copyHistory();
    });
  }

  private measureStep(): LoadPoint {
    const { writes, replicationSeconds } = this.readings.stored();
    const messages = this.readings.messages();
    const { runs, failedRuns } = this.readings.runs();
    const before = this.counted;
    this.counted = { writes, messages, acknowledged: replicationSeconds.count, runs, failedRuns };
    const latency = latencyOf(replicationSeconds, before.acknowledged);
    const delayMs = Math.max(0, this.delay.max / 1e6 - DELAY_RESOLUTION_MS);
    this.delay.reset();
    const { cpuPercent, memoryBytes } = this.process.read();
    return {
      at: nearestStep(this.runtime.wall()),
      nodes: 1,
      writes: rateOf(before.writes, writes),
      messages: rateOf(before.messages, messages),
      runs: growthOf(before.runs, runs),
      failedRuns: growthOf(before.failedRuns, failedRuns),
      p50Ms: latency?.p50 ?? null,
      p99Ms: latency?.p99 ?? null,
      delayMs,
      cpuPercent,
      memoryBytes,
    };
  }

  private copyEarly(attempts: number): void {
    if (attempts === 0 || this.rpc.listPeers().length > 0) void this.copyHistory();
    else this.cancelCopy = this.runtime.background(FIRST_COPY_MS, () => this.copyEarly(attempts - 1));
  }

  /** If the oldest node does not answer, the next step asks again. */
  private async copyHistory(): Promise<void> {
    const [oldest] = this.hasCopied ? [] : this.rpc.listPeers();
    const points = oldest && (await this.rpc.ask(oldest.name, 'totalLoad').catch(() => undefined));
    if (points === undefined) return;
    this.hasCopied = true;
    // Reports of the newest step may still arrive here, and would count twice.
    for (const point of readPoints(points))
      if (point.at <= this.runtime.wall() - ARRIVAL_MS) this.total.adoptPoint(point);
  }
}

/** A node that has joined again counts from zero. */
function growthOf(before: number, now: number): number {
  return now >= before ? now - before : now;
}

function rateOf(before: number, now: number): number {
  return growthOf(before, now) / (STEP_MS / 1_000);
}
