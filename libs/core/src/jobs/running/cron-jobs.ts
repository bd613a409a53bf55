/** The jobs and handlers of this application. Starts and stops them with the node, and reports what happens to them. */
import { hash } from 'node:crypto';
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError, MISSED_COUNT_MAX } from '@nest-cluster/protocol';
import type { Runtime } from '../../support/runtime.js';
import { messageOf } from '../../support/unknown-value.js';
import type { Cluster } from '../../membership/cluster.js';
import { ClusterClock } from '../../coordination/cluster-clock.js';
import { LeaderOffers } from '../../elections/leader-offers.js';
import type { EventDispatcher } from '../../node/events/event-dispatcher.js';
import { HandlerExplorer } from '../../node/events/handler.explorer.js';
import type { MainLeadership } from '../../leadership/main-leadership.js';
import { electionNameOf, followLead, isLeaderOnly } from '../../leadership/leader-only.rules.js';
import type { NodeLeadership } from '../../leadership/node-leadership.js';
import { declarationOf } from '../../methods/methods.js';
import { LocalNode } from '../../node/local-node.js';
import { TextLogger } from '../../telemetry/text-logger.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import { OWN_CLUSTER, OWN_EVENTS, OWN_LEADERSHIP, RESOLVED_OPTIONS, RUNTIME } from '../../node/tokens.js';
import { settlesWithin } from '../../support/with-timeout.js';
import { CronInterruptedEvent, CronMissedEvent } from '../declaring/tick-and-events.js';
import { RunKeeper } from '../history/run-keeper.js';
import { reportAttempt } from '../history/run-reports.js';
import { CronJob, RECORD_MS } from './cron-job.js';
import type { JobListener, JobMethod } from './job-parts.js';
import { JobPlacement } from '../placing/job-placement.js';
import { RecordCache } from '../storing/record-cache.js';
import { idOf, methodKeyOf, pauseKeyOf } from '../storing/keys-and-encoding.js';
import { PauseLog } from './pause-log.js';
import { Quarantine } from './quarantine.js';
import { BLOCK_MS } from './run-owners.js';
import { StorageCheck } from './storage-check.js';

const SOURCE_CHARS = 12;

@Injectable()
export class CronJobs {
  private readonly logger = new TextLogger('ClusterCrons');
  private readonly jobs = new Map<string, CronJob>();
  /** The jobs, by the keys of their former names. */
  readonly renamed = new Map<string, CronJob>();
  /** The handlers, by the key of the record of their pause. */
  private readonly byPause = new Map<string, CronJob>();
  private readonly quarantine: Quarantine;
  private readonly pauseLog: PauseLog;
  private readonly storage: StorageCheck;
  private isStarted = false;

  constructor(
    @Inject(RecordCache) private readonly records: RecordCache,
    @Inject(RunKeeper) private readonly history: RunKeeper,
    @Inject(JobPlacement) private readonly placement: JobPlacement,
    @Inject(OWN_LEADERSHIP) leadership: MainLeadership,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(OWN_EVENTS) private readonly events: EventDispatcher,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
    @Inject(LeaderOffers) offers: LeaderOffers,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
  ) {
    this.storage = new StorageCheck(options, runtime);
    this.pauseLog = new PauseLog(runtime);
    this.quarantine = new Quarantine(runtime, () => this.wakeSchedulers());
    explorer.register('cron', ({ settingsOf }, label, handle, { instance, method }) => {
      const settings = settingsOf(instance);
      if (isLeaderOnly(method) && !settings.isDisabled)
        offers.offerMethod(label, electionNameOf(method), settings.timing?.expression);
      const source = settings.isNamed
        ? undefined
        : hash('sha1', Function.prototype.toString.call(method)).slice(0, SOURCE_CHARS);
      return this.add(
        {
          ...settings,
          label,
          source,
          handle,
          declaration: declarationOf(method),
          isLeaderOnly: isLeaderOnly(method),
        },
        // If a node that never runs the job won its election, no node would run it.
        settings.isDisabled ? leadership : followLead(method, leadership, label),
      );
    });
    node.register('jobs', {
      check: ({ storeEngine }) => this.storage.checkEngine(storeEngine, node.shutdown.signal),
      enter: () => (node.isOpen ? this.start() : events.afterHold(() => placement.completeOffers())),
      opened: () => {
        if (node.state === 'member') this.start();
      },
      // A new leader joins after it has won, and its due ticks should not wait for the next poll.
      review: () => this.wakeSchedulers(),
      drain: (timeoutMs) => this.drain(timeoutMs),
      handOver: (timeoutMs) => this.handOver(timeoutMs),
      release: () => this.stop(),
    });
    records.subscribe((key) => {
      (this.jobs.get(methodKeyOf(key)) ?? this.renamed.get(key))?.wakeScheduler(key);
      (this.byPause.get(key) ?? this.renamed.get(key))?.replanRecords();
    });
    placement.subscribe((method) =>
      method === undefined
        ? this.wakeSchedulers()
        : (this.jobs.get(method) ?? this.renamed.get(method))?.wakeScheduler(),
    );
    for (const type of ['leadershipAcquired', 'leaderChanged', 'electionAcquired', 'nodeDown'] as const)
      events.subscribe(type, () => this.wakeSchedulers(), 'scheduled jobs');
    leadership.deputyEvents.subscribe(() => this.wakeSchedulers());
  }

  /** The jobs and handlers, by the key of their method. */
  get all(): ReadonlyMap<string, CronJob> {
    return this.jobs;
  }

  /** Returns a function that ends the job with its module. Throws `CLUSTER_HANDLER_INVALID` if its name is taken. */
  add(method: JobMethod, leadership: NodeLeadership): () => void {
    const { key, label, timing, formerKeys } = method;
    for (const each of [key, ...formerKeys]) {
      const other = this.jobs.get(each) ?? this.renamed.get(each);
      if (other !== undefined)
        throw new ClusterError(
          'CLUSTER_HANDLER_INVALID',
          `${label} and ${other.method.label} are both the ${timing ? 'job' : 'handler'} ${idOf(each)}; each needs a name of its own, and its class one instance`,
        );
    }
    if (method.runsOnAny && method.isLeaderOnly)
      throw new ClusterError(
        'CLUSTER_HANDLER_INVALID',
        `${label} has both runOn: 'any' and @LeaderOnly(); remove one of them`,
      );
    if (timing === undefined && !method.isDisabled) this.storage.checkHandler(label);
    const { records, placement, cluster, clock, node, runtime, quarantine } = this;
    const job = new CronJob(
      { ...method, keepRunsMs: this.history.declareMethod(method) },
      {
        records,
        placement,
        leadership,
        cluster,
        clock,
        node,
        runtime,
        quarantine,
        holdsWork: this.options.holdWork,
        graceMs: this.options.shutdownTimeoutMs / 2,
      },
      this.listener(idOf(key)),
    );
    this.jobs.set(key, job);
    leadership.jobs.add(job);
    for (const former of formerKeys) this.renamed.set(former, job);
    if (timing === undefined) this.byPause.set(pauseKeyOf(key), job);
    if (this.isStarted) job.start();
    return () => job.abandon();
  }

  /** As `CronJob.resume`. Returns a function that ends this, and gives the last runs so many milliseconds. */
  resume(waitMs: number): (timeoutMs: number) => Promise<void> {
    const resumed = [...this.jobs.values()].filter((job) => job.resume(waitMs));
    return (timeoutMs) => this.drain(timeoutMs, resumed);
  }

  private start(): void {
    if (this.isStarted) return;
    this.isStarted = true;
    for (const job of this.jobs.values()) job.start();
    this.placement.completeOffers();
  }

  private async drain(timeoutMs: number, jobs: Iterable<CronJob> = this.jobs.values()): Promise<void> {
    this.isStarted = false;
    const finishing = Array.from(jobs, (job) => job.drain(timeoutMs));
    await settlesWithin(timeoutMs, Promise.all(finishing), this.runtime);
  }

  /** Aborts the runs. Waits until their methods have ended, and until the results are recorded. */
  private async handOver(timeoutMs: number): Promise<void> {
    this.stop();
    const jobs = [...this.jobs.values()];
    await settlesWithin(timeoutMs, Promise.all(jobs.map((job) => job.runs.awaitMethods())), this.runtime);
    await settlesWithin(RECORD_MS, Promise.all(jobs.map((job) => job.awaitIdle())), this.runtime);
    for (const job of jobs) job.abandon();
  }

  private stop(): void {
    this.isStarted = false;
    for (const job of this.jobs.values()) job.stop();
    this.pauseLog.writeLines();
  }

  private wakeSchedulers(): void {
    for (const job of this.jobs.values()) job.wakeScheduler();
  }

  private listener(method: string): JobListener {
    const { events, logger } = this;
    return {
      decided: (job, { missed, interrupted, claim, pausedTicks }) => {
        if (pausedTicks) this.pauseLog.noteTicks(method, job, pausedTicks);
        const runs = claim !== undefined;
        if (missed !== undefined) {
          const { count, since } = missed;
          const first = new Date(since).toISOString();
          const isReplaced = runs && claim.missed > 0;
          logger.warn(
            `the job ${job} missed ${count}${count === MISSED_COUNT_MAX ? ' or more' : ''} ${count === 1 ? 'run' : 'runs'} since ${first}${isReplaced ? '; it runs now' : ''}`,
          );
          events.emit(new CronMissedEvent(job, count, since, isReplaced, this.runtime.wall()));
        }
        if (interrupted !== undefined) {
          const { scheduledAt, node, attempt } = interrupted;
          const then = runs ? '; it runs again' : `; it is given up after attempt ${attempt}`;
          logger.warn(`the job ${job} was interrupted on ${node}${then}`);
          events.emit(new CronInterruptedEvent(job, scheduledAt, node, runs, this.runtime.wall()));
        }
      },
      ended: (key, run) => reportAttempt(events, key, run, this.runtime.wall()),
      outdated: (key, runs) => this.history.keepRuns(key, runs),
      threw: (event) => events.emit(event),
      awaited: (job, node) =>
        logger.warn(
          `the job ${job} waits up to ${BLOCK_MS / 1_000} s for its run on ${node}, which sends no heartbeat but may only have a blocked event loop; restart that node if it hangs`,
        ),
      blocked: (job, ms) =>
        logger.warn(
          `the event loop was blocked for ${Math.round(ms / 1_000)} s during the job ${job}; move synchronous work to a worker thread or a child process`,
        ),
      failed: (job, error) =>
        logger.warn(`the job ${job} waits, because its record cannot be written: ${messageOf(error)}`),
    };
  }
}
