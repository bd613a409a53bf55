/** Runs each leader-only `@Cron()` and long `@Interval()` as a recorded job, so that each tick starts once (L15). */
import { Inject, Injectable } from '@nestjs/common';
import { inBackground, onGrid, type Cancel, type Runtime } from '../support/runtime.js';
import { ClusterClock } from '../coordination/cluster-clock.js';
import { JobPlacement } from '../jobs/placing/job-placement.js';
import { RECORD_MS } from '../jobs/running/cron-job.js';
import { CronJobs } from '../jobs/running/cron-jobs.js';
import { keyOf } from '../jobs/storing/keys-and-encoding.js';
import { RecordCache } from '../jobs/storing/record-cache.js';
import { LeaderOffers } from '../elections/leader-offers.js';
import { YieldingCandidate } from '../elections/yielding-candidate.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import type { MainLeadership } from '../leadership/main-leadership.js';
import { mainOf } from '../leadership/deputy-leadership.js';
import { LocalNode } from '../node/local-node.js';
import { OWN_EVENTS, OWN_LEADERSHIP, RUNTIME } from '../node/tokens.js';
import { settlesWithin } from '../support/with-timeout.js';
import { HoldRecord } from './hold-record.js';
import { TimerJob, type Timer, type TimerParts } from './timer-job.js';

/** Nothing tells of `clearInterval()`, so intervals are looked at this often, in milliseconds. */
const POLL_MS = 1_000;

@Injectable()
export class TimerJobs {
  private readonly all = new Map<string, TimerJob>();
  private readonly parts: TimerParts;
  private polling: Cancel | undefined;

  constructor(
    @Inject(CronJobs) jobs: CronJobs,
    @Inject(RecordCache) records: RecordCache,
    @Inject(JobPlacement) placement: JobPlacement,
    @Inject(YieldingCandidate) candidate: YieldingCandidate,
    @Inject(HoldRecord) hold: HoldRecord,
    @Inject(ClusterClock) clock: ClusterClock,
    @Inject(LocalNode) node: LocalNode,
    @Inject(OWN_EVENTS) events: EventDispatcher,
    @Inject(LeaderOffers) offers: LeaderOffers,
    @Inject(OWN_LEADERSHIP) leadership: Pick<MainLeadership, 'deputyEvents'>,
    @Inject(RUNTIME) runtime: Runtime,
  ) {
    this.parts = { jobs, records, placement, candidate, hold, clock, node, events, offers, runtime };
    leadership.deputyEvents.subscribe(() => this.review());
    placement.subscribe((key) => key !== undefined && this.all.get(key)?.readOffers());
    records.subscribe((key) => this.all.get(key)?.readRecord());
    for (const type of ['leadershipAcquired', 'leadershipLost', 'electionAcquired', 'electionLost'] as const)
      events.attach(type, { deliver: () => this.review(), close: () => undefined });
    node.register('jobs of timers', {
      // A run that Nest has awaited ends just before the node does.
      finish: () =>
        settlesWithin(
          RECORD_MS,
          Promise.all(Array.from(this.all.values(), (job) => job.awaitResult())),
          runtime,
        ),
      closed: () => this.polling?.(),
    });
  }

  /** Throws for an expression that cannot be read. */
  add(timer: Timer): TimerJob {
    const { jobs, candidate, runtime } = this.parts;
    let { name } = timer;
    for (let twin = 2; jobs.all.has(keyOf(name)); twin++) name = `${timer.name} ${twin}`;
    const job = new TimerJob({ ...timer, name }, this.parts);
    this.all.set(keyOf(name), job);
    candidate.timed.add(mainOf(timer.election));
    job.start();
    if (timer.isPolled) this.polling ??= onGrid(POLL_MS, () => this.review(), inBackground(runtime));
    return job;
  }

  private review(): void {
    for (const job of this.all.values()) job.review();
  }
}
