/** The jobs of this application. Starts and stops them with the node, and reports what happens to them. */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError, type JobPlan } from '@nest-cluster/protocol';
import { messageOf, stackOf } from '../../ports/unknown-value.js';
import type { Cluster } from '../cluster.js';
import { ClusterClock } from '../coordination/cluster-clock.js';
import { Decisions } from '../coordination/decisions.js';
import type { ClusterEvents } from '../events/cluster-events.js';
import type { ClusterLeadership } from '../leadership/cluster-leadership.js';
import { OWN_CLUSTER, OWN_EVENTS, OWN_LEADERSHIP, RUNTIME } from '../tokens.js';
import { settlesWithin } from '../with-timeout.js';
import { NODE_RUNTIME, type Runtime } from '../../ports/runtime.js';
import { CronInterruptedEvent, CronMissedEvent, type ClusterTick } from './cron-event.js';
import { CronJob, type JobListener } from './cron-job.js';
import { CRON_SPACE } from './records.js';
import { TextLogger } from '../text-logger.js';
import { LocalNode } from '../node/local-node.js';
import { HandlerExplorer } from '../events/handler.explorer.js';

/** Maximum time to record the last results, in milliseconds. If all nodes stop, there is no leader for them. */
const RECORD_MS = 1_000;

@Injectable()
export class CronJobs {
  private readonly logger = new TextLogger('ClusterCrons');
  private readonly jobs = new Map<string, CronJob>();
  private isStarted = false;

  constructor(
    @Inject(Decisions) private readonly decisions: Decisions,
    @Inject(OWN_LEADERSHIP) private readonly leadership: ClusterLeadership,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(OWN_EVENTS) private readonly events: ClusterEvents,
    @Inject(ClusterClock) readonly clock: ClusterClock,
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    explorer.register('cron', ({ job, plan }, label, handle) => this.add(job, plan, label, handle));
    node.register('jobs', {
      enter: () => this.start(),
      handOver: (timeoutMs) => this.finish(timeoutMs),
      release: () => this.stop(),
    });
    decisions.registers.listeners.set(CRON_SPACE, ({ change: { key } }) =>
      this.jobs.get(key.slice(CRON_SPACE.length + 1))?.review(),
    );
    // A job waits for the node that runs it, unless that node is down.
    for (const type of ['leadershipAcquired', 'nodeDown'] as const)
      events.subscribe(type, () => this.reviewAll(), 'scheduled jobs');
  }

  get all(): ReadonlyMap<string, CronJob> {
    return this.jobs;
  }

  /** Returns a function that stops the job. Throws `CLUSTER_HANDLER_INVALID` if there is a job with this name. */
  add(name: string, plan: JobPlan, label: string, handle: (tick: ClusterTick) => unknown): () => void {
    const other = this.jobs.get(name);
    if (other !== undefined)
      throw new ClusterError(
        'CLUSTER_HANDLER_INVALID',
        `${label} and ${other.label} are both the job ${name}; each needs a name of its own, and its class one instance`,
      );
    const { decisions, leadership, cluster, clock, runtime } = this;
    const parts = { decisions, leadership, cluster, clock, runtime };
    const job = new CronJob(name, plan, label, handle, parts, this.listenerOf(name));
    this.jobs.set(name, job);
    if (this.isStarted) job.start();
    return () => job.stop();
  }

  /** This node entered the cluster. */
  start(): void {
    if (this.isStarted) return;
    this.isStarted = true;
    for (const job of this.jobs.values()) job.start();
  }

  /** Starts no more runs. Waits until the running methods have ended, and until their results are recorded. */
  async finish(timeoutMs: number): Promise<void> {
    this.stop();
    const jobs = [...this.jobs.values()];
    await settlesWithin(
      timeoutMs,
      Promise.allSettled(jobs.flatMap(({ working = [] }) => working)),
      this.runtime,
    );
    await settlesWithin(RECORD_MS, Promise.all(jobs.map((job) => job.idle())), this.runtime);
  }

  stop(): void {
    this.isStarted = false;
    for (const job of this.jobs.values()) job.stop();
  }

  private reviewAll(): void {
    for (const job of this.jobs.values()) job.review();
  }

  private listenerOf(job: string): JobListener {
    const { events, logger } = this;
    return {
      decided: ({ missed, interrupted, claim }) => {
        const runs = claim !== undefined;
        if (missed !== undefined) {
          const { count, since } = missed;
          const first = new Date(since).toISOString();
          const isReplaced = runs && claim.missed > 0;
          logger.warn(
            `the job ${job} missed ${count} runs since ${first}${isReplaced ? '; it runs now' : ''}`,
          );
          events.emit(new CronMissedEvent(job, count, since, isReplaced, this.runtime.wall()));
        }
        if (interrupted !== undefined) {
          const { scheduledAt, node } = interrupted;
          logger.warn(`the job ${job} was interrupted on ${node}${runs ? '; it runs again' : ''}`);
          events.emit(new CronInterruptedEvent(job, scheduledAt, node, runs, this.runtime.wall()));
        }
      },
      ended: (result, error) => {
        if (result === 'failed') logger.error(`the job ${job} failed: ${messageOf(error)}`, stackOf(error));
      },
      failed: (error) =>
        logger.warn(`the job ${job} waits, because its record cannot be written: ${messageOf(error)}`),
    };
  }
}
