/** Connects the history of runs with the life of this node. A cluster without a history gets no timer and no request from it. */
import { Inject, Injectable } from '@nestjs/common';
import { inBackground, onGrid, type Cancel, type Runtime } from '../../support/runtime.js';
import { messageOf } from '../../support/unknown-value.js';
import type { Cluster } from '../../membership/cluster.js';
import { ClusterClock } from '../../coordination/cluster-clock.js';
import { LocalNode } from '../../node/local-node.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import { StoreAccess } from '../../store/store-access.js';
import { OWN_CLUSTER, RESOLVED_OPTIONS, RUNTIME } from '../../node/tokens.js';
import { ClusterWarnings } from '../../node/warnings/warnings.js';
import { settlesWithin } from '../../support/with-timeout.js';
import { JobPlacement } from '../placing/job-placement.js';
import { withGap, withRename, withSettings, type MethodHistory } from './method-history.js';
import { RunCatalog } from './run-catalog.js';
import { RunKeeper } from './run-keeper.js';
import { RunLogAccess } from './run-log-access.js';
import { RunPruner } from './run-pruner.js';
import { listOfferedMs } from './run-search.js';
import { RunWriters } from './run-writers.js';

/** The intervals of the regular tasks, in milliseconds. The first makes no request unless something has changed. */
const TASK_MS = { settings: 0, origin: 60_000, crashes: 2_000, prune: 60_000, memory: 1_500 };
const TICK_MS = 1_000;
/** Longest delay of a shutdown, in milliseconds. If all nodes of a mesh stop, no leader stores their last runs. */
const LEAVE_MS = 1_000;

type Task = keyof typeof TASK_MS;

@Injectable()
export class HistoryUpkeep {
  private isMember = false;
  private timer: Cancel | undefined;
  /** The monotonic time at which each task is due; `Infinity` while it runs. */
  private readonly dueAt = new Map<Task, number>();
  /** When the cluster last lost writes, which may have included runs. */
  private lostAt = 0;
  /** When this node started. Undefined once it has seen the log. */
  private startedAt: number | undefined;

  constructor(
    @Inject(RunCatalog) private readonly catalog: RunCatalog,
    @Inject(RunKeeper) private readonly keeper: RunKeeper,
    @Inject(RunLogAccess) private readonly log: RunLogAccess,
    @Inject(RunWriters) private readonly writers: RunWriters,
    @Inject(RunPruner) private readonly pruner: RunPruner,
    @Inject(JobPlacement) private readonly placement: JobPlacement,
    @Inject(StoreAccess) private readonly store: StoreAccess,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(RUNTIME) private readonly runtime: Runtime,
    @Inject(ClusterWarnings) warnings: ClusterWarnings,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RESOLVED_OPTIONS) options: ResolvedOptions,
  ) {
    this.startedAt = runtime.wall();
    node.register('history of runs', {
      enter: () => {
        this.isMember = options.role === 'member';
        store.whenReady(undefined).then(
          () => this.wake(),
          () => undefined,
        );
      },
      review: () => this.wake(),
      // This node may be the last leader, so it stores what it can before the handover.
      drain: () => void keeper.flush(),
      finish: (timeoutMs) => {
        this.stop();
        return this.isInUse && settlesWithin(Math.min(timeoutMs, LEAVE_MS), writers.leaveList(), runtime);
      },
      release: () => this.stop(),
      closed: () => keeper.close(),
    });
    placement.subscribe(() => this.wake());
    catalog.additions.subscribe(() => this.wake());
    warnings.subscribe((code) => {
      if (code === 'CLUSTER_DECISIONS_LOST' || code === 'CLUSTER_STORE_INCOMPLETE') this.lostAt = clock.now();
    });
  }

  private get keepsRuns(): boolean {
    return this.keeper.own.values().some(Boolean);
  }

  private get isInUse(): boolean {
    return this.keepsRuns || this.catalog.list().length > 0;
  }

  private wake(): void {
    if (!this.isMember || !this.isInUse) return;
    this.timer ??= onGrid(TICK_MS, () => this.wake(), inBackground(this.runtime));
    if (!this.store.isReady) return;
    this.runTask('settings', () => this.writeSettings());
    if (this.keepsRuns && this.log.isInUse) this.runTask('origin', () => this.ensureOrigin());
    if (!this.cluster.self.leader) return;
    this.runTask('crashes', () => this.writers.removeCrashed());
    this.runTask('memory', () => this.giveWay());
    this.runTask('prune', () => this.pruner.pruneAll(() => this.isMember && this.cluster.self.leader));
  }

  private stop(): void {
    this.isMember = false;
    this.timer?.();
    this.timer = undefined;
  }

  private runTask(task: Task, work: () => Promise<void>): void {
    const { dueAt, runtime } = this;
    if ((dueAt.get(task) ?? 0) > runtime.mono()) return;
    dueAt.set(task, Infinity);
    // The caller may be in the middle of a change of the copy.
    Promise.resolve()
      .then(work)
      .then(
        () => dueAt.set(task, runtime.mono() + TASK_MS[task]),
        (error: unknown) => {
          dueAt.set(task, runtime.mono() + Math.max(TICK_MS, TASK_MS[task] / 10));
          // An outage has warnings of its own.
          if (this.isMember && this.cluster.state === 'green')
            this.keeper.raiseWarning(
              `all work goes on, but its runs may not be kept or pruned: ${messageOf(error)}`,
            );
        },
      );
  }

  /** Only the nodes that have a method write its settings. Others may not have received its offers yet. */
  private async writeSettings(): Promise<void> {
    const { keeper, placement, clock } = this;
    await this.writers.enterList();
    for (const { method } of this.catalog.list())
      await keeper.changeHistory(method, (history) => this.noteRename(withGap(history, this.lostAt)));
    for (const [method, keepMs] of keeper.own)
      await keeper.changeHistory(method, (history) =>
        withSettings(history, [keepMs, ...listOfferedMs(placement, method)], clock.now()),
      );
  }

  /** The leader that restores runs after a crash may not have the job, and the nodes that declared the rename may be gone by then. */
  private noteRename(history: MethodHistory): MethodHistory {
    const offers = this.placement.offersOf(history.method);
    const isDeclared = offers.some(
      ({ isFormer, formerKeys = [] }) => isFormer === true || formerKeys.length > 0,
    );
    if (!isDeclared && !this.keeper.own.has(history.method)) return history;
    return withRename(history, isDeclared, this.clock.now());
  }

  /** The last measurement is some seconds old, so the log is asked well before the engine is full. */
  private async giveWay(): Promise<void> {
    const memory = this.store.provider?.engineMemory;
    if (memory === undefined || (memory.usedBytes ?? Infinity) < memory.bytesMax / 3) return;
    if ((await this.pruner.giveWay()) > 0)
      this.keeper.raiseWarning(
        'the oldest runs were deleted, because the engine needs their memory; raise maxmemory, or lower keepRunsMs',
      );
  }

  private async ensureOrigin(): Promise<void> {
    const { log, startedAt } = this;
    if (startedAt === undefined && (await log.readOrigin()) !== undefined) return;
    if (startedAt === undefined)
      this.keeper.raiseWarning('the history of runs was deleted in the engine, and begins anew');
    await log.writeOrigin(startedAt ?? this.clock.now());
    this.startedAt = undefined;
  }
}
