/**
 * Nest's shutdown waits for the runs of cron jobs with `waitForCompletion`, and nobody repeats them. So the node goes on leading for a
 * while. Their signals abort as usual, because a run may go on until that happens (L15).
 */
import { Inject, Injectable } from '@nestjs/common';
import type { Runtime } from '../support/runtime.js';
import { CronJobs } from '../jobs/running/cron-jobs.js';
import { LocalNode } from '../node/local-node.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';
import { holdsWithin } from '../support/with-timeout.js';
import { isBusy, type NestCronJob } from '../host/nest-cron-job.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';

/** The longest time for which such a run keeps all other leader work on a node that shuts down, in milliseconds. */
const LINGER_MS = 30_000;

@Injectable()
export class AwaitedRuns {
  /** The jobs whose last run has done leader work, with its elections. */
  private readonly jobs = new Map<NestCronJob, Set<NodeLeadership>>();

  constructor(
    @Inject(LocalNode) node: LocalNode,
    @Inject(CronJobs) private readonly others: CronJobs,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    node.register('runs that Nest awaits', { linger: () => node.shutdown.hasBegun && this.linger() });
  }

  noteWork(job: NestCronJob, election: NodeLeadership): void {
    if (!isBusy(job)) return;
    for (const other of this.jobs.keys()) if (!isBusy(other)) this.jobs.delete(other);
    this.jobs.getOrInsert(job, new Set()).add(election);
  }

  private listElections(): NodeLeadership[] {
    const all = [...this.jobs].flatMap(([job, elections]) => (isBusy(job) ? [...elections] : []));
    return [...new Set(all)].filter(({ isLeading }) => isLeading);
  }

  private async linger(): Promise<void> {
    const releases = this.listElections().map((election) => election.abortAwaitedWork());
    if (releases.length === 0) return;
    const drainOthers = this.others.resume(LINGER_MS);
    const hasEnded = (): boolean => this.listElections().length === 0;
    await holdsWithin(LINGER_MS, hasEnded, this.runtime);
    await drainOthers(this.options.shutdownTimeoutMs / 2);
    if (hasEnded()) return;
    new TextLogger('ClusterLeadership').warn(
      `a cron job with waitForCompletion still runs ${LINGER_MS / 1_000} s after its signal aborted. It goes on, but this node no longer leads. Make the run end on its signal`,
    );
    for (const release of releases) release?.();
  }
}
