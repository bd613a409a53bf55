/** Runs a leader-only `@Cron()` or a long `@Interval()` as a recorded job, so that each tick starts once (L15). */
import { Inject, Injectable } from '@nestjs/common';
import { hasPlan, type JobOffer, type Timing } from '@nest-cluster/protocol';
import type { Cancel, Runtime } from '../../ports/runtime.js';
import { endOf } from '../application-call.js';
import { ClusterClock } from '../coordination/cluster-clock.js';
import { jobSettingsOf } from '../crons/declaring/job-options.js';
import { CronFailedEvent, type ClusterTick } from '../crons/declaring/tick-and-events.js';
import { JobPlacement } from '../crons/placing/job-placement.js';
import { CronJobs } from '../crons/running/cron-jobs.js';
import type { TimerState } from '../crons/running/job-parts.js';
import { keyOf } from '../crons/storing/keys-and-encoding.js';
import { readRecurrence } from '../crons/timing/recurrence.js';
import { LeaderOffers } from '../elections/leader-offers.js';
import { YieldingCandidate } from '../elections/yielding-candidate.js';
import type { ClusterEvents } from '../events/cluster-events.js';
import type { Leadership } from '../leadership/leadership.js';
import { TextLogger } from '../text-logger.js';
import { OWN_EVENTS, RUNTIME } from '../tokens.js';
import { settlesWithin } from '../with-timeout.js';
import { HoldRecord } from './hold-record.js';

/** A tick that fell into a restart of all nodes still runs if it is no older than this, in milliseconds. */
const GAP_MS = 300_000;
/** Ticks that wait for a leader with the right clock are looked at again after this time, in milliseconds. */
const HELD_MS = 1_000;

export interface Timer {
  readonly name: string;
  readonly label: string;
  readonly election: Leadership;
  readonly expression: string;
  readonly timeZone: string;
  /** Since when the timer has been on in this process, in monotonic time. */
  readonly since: number;
  /** It was started by hand, so no earlier tick is owed. */
  readonly isLate?: boolean;
  readonly threshold?: number | undefined;
  readonly initialDelay?: number | undefined;
  /** The ticks during a run are skipped. */
  readonly waitsForRun?: boolean | undefined;
  /** False while the application has stopped the timer. */
  isActive(): boolean;
  call(): unknown;
}

/** What a node knows of the past of a timer, by the clock of the cluster. All nodes pass it on. */
type Past = Required<{ -readonly [Key in 'runningSince' | 'doneUntil']: NonNullable<JobOffer[Key]> }>;

@Injectable()
export class TimerJobs {
  private readonly pasts = new Map<string, Past & { readonly election: Leadership }>();
  /** The elections that a node of 0.8.0 leads, as far as this node knows. */
  private readonly underFormer = new Set<Leadership>();
  /** The last term of this node in each election, and when it began by the fastest clock. */
  private readonly terms = new Map<Leadership, { readonly token: number; readonly since: number }>();

  constructor(
    @Inject(CronJobs) private readonly jobs: CronJobs,
    @Inject(JobPlacement) private readonly placement: JobPlacement,
    @Inject(LeaderOffers) private readonly offers: LeaderOffers,
    @Inject(YieldingCandidate) private readonly candidate: YieldingCandidate,
    @Inject(HoldRecord) private readonly hold: HoldRecord,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(OWN_EVENTS) private readonly events: ClusterEvents,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    placement.subscribe((key) => key !== undefined && this.learnPast(key));
    offers.changes.subscribe(() => this.reviewLeaders());
    for (const type of [
      'leaderChanged',
      'electionChanged',
      'leadershipAcquired',
      'electionAcquired',
    ] as const)
      events.subscribe(type, () => this.reviewLeaders(), 'the timers of Nest');
  }

  /** Returns a function that gives the job other times. Throws for an expression that cannot be read. */
  add(timer: Timer): (expression: string, timeZone: string) => void {
    const { label, election, since, threshold, initialDelay = 0 } = timer;
    let { name } = timer;
    for (let twin = 2; this.jobs.all.has(keyOf(name)); twin++) name = `${timer.name} ${twin}`;
    const key = keyOf(name);
    const findStart = (): number => this.clock.now() - Math.floor(this.runtime.mono() - since) + initialDelay;
    const timing = { ...readTiming(timer.expression, timer.timeZone, findStart()) };
    // If this is the first node with the job, only a leader of 0.8.0 can have run the ticks since its start.
    const formerMs = this.placement.offersOf(key).length === 0 ? this.offers.measureSinceFormer() : Infinity;
    const past = {
      runningSince: findStart(),
      doneUntil: Math.max(0, Math.ceil(this.readFastestClock() - formerMs)),
      election,
    };
    let restedUntil = timer.isLate ? past.runningSince : 0;
    let replanning: Cancel | undefined;
    // A job without a plan sets no timer, and nothing else tells it that the wait for a better clock has ended.
    const replanLater = (): Cancel =>
      (replanning ??= this.runtime.background(HELD_MS, () => {
        replanning = undefined;
        this.jobs.all.get(key)?.replanRecords();
      }));
    const state: TimerState = {
      describe: () => ({ runningSince: past.runningSince, doneUntil: past.doneUntil }),
      adjustPlan: (plan, record) => {
        if (this.candidate.holdsTicks(election)) return void replanLater();
        // An interval keeps the phase of its record.
        const anchor = (record && hasPlan(record, timing) ? record.nextAt : plan.since) ?? this.clock.now();
        Object.assign(timing, readTiming(timing.expression, timing.timeZone, anchor));
        const isOff = !timer.isActive() || this.underFormer.has(election);
        const runningSince = Math.min(past.runningSince, findStart());
        // Maintenance mode keeps its ticks also if it ends with a restart of all nodes. Its record may lag behind it by a further gap.
        const owedFrom = Math.min(runningSince - GAP_MS, this.hold.findStart(runningSince - 2 * GAP_MS));
        const skipsUntil = isOff ? Infinity : Math.max(owedFrom, past.doneUntil, restedUntil);
        return { ...plan, ...timing, skipsUntil, lateMs: threshold || Infinity, isTimer: true };
      },
    };
    const handle = async (tick: ClusterTick): Promise<void> => {
      if (!timer.waitsForRun) return this.runUntilNextTick(name, timer, timing, tick);
      try {
        await endOf(timer.call());
      } finally {
        restedUntil = this.clock.now();
      }
    };
    const settings = jobSettingsOf('@daily', { name, initialDelay, guarantee: 'atMostOnce' }, name);
    this.pasts.set(key, past);
    this.candidate.timed.add(election);
    this.jobs.add(
      { ...settings, timing, label, handle, since: since + initialDelay, timer: state, isLeaderOnly: true },
      election,
    );
    this.learnPast(key);
    this.reviewLeaders();
    return (expression, timeZone) => {
      Object.assign(timing, readTiming(expression, timeZone, this.clock.now()));
      this.jobs.all.get(key)?.announceOffer();
      this.jobs.all.get(key)?.replanRecords();
    };
  }

  /** As under Nest, a slow run does not hold up the next tick. The record has one run at a time, so it lets go of the earlier one. */
  private async runUntilNextTick(
    name: string,
    timer: Timer,
    { schedule }: Timing,
    tick: ClusterTick,
  ): Promise<void> {
    const run = endOf(timer.call());
    if (run === undefined) return;
    const now = this.clock.now();
    if (
      await settlesWithin((schedule?.next(now) ?? now) - now, run, {
        ...this.runtime,
        after: this.runtime.background,
      })
    )
      return run;
    run.catch((error: unknown) => {
      new TextLogger('ClusterCrons').reportFailure(`the job ${name} failed`, error);
      this.events.emit(
        new CronFailedEvent(name, error, tick.scheduledAt, 1, false, undefined, this.runtime.wall()),
      );
    });
  }

  private learnPast(key: string): void {
    const past = this.pasts.get(key);
    if (past === undefined) return;
    const offers = this.placement.offersOf(key);
    const runningSince = Math.min(past.runningSince, ...offers.map((each) => each.runningSince ?? Infinity));
    const told = Math.max(0, ...offers.map((each) => each.doneUntil ?? 0));
    // Another node may notice the end of a term late, but no earlier leader has run a tick of this node's term.
    const doneUntil = Math.max(past.doneUntil, Math.min(told, this.findTermStart(past.election)));
    if (runningSince === past.runningSince && doneUntil === past.doneUntil) return;
    Object.assign(past, { runningSince, doneUntil });
    this.runtime.turnEnd(() => this.jobs.all.get(key)?.announceOffer());
  }

  /** Returns `Infinity` unless this node leads. */
  private findTermStart(election: Leadership): number {
    if (!election.isLeader()) return Infinity;
    const { token } = election;
    let term = this.terms.get(election);
    if (term?.token !== token) this.terms.set(election, (term = { token, since: this.readFastestClock() }));
    return term.since;
  }

  private readFastestClock(): number {
    return this.runtime.wall() + this.clock.measureLead();
  }

  /** A leader of 0.8.0 records no tick, so all ticks of its term count as done. Its clock may be ahead. */
  private reviewLeaders(): void {
    const ended = new Set<Leadership>();
    for (const [key, past] of this.pasts) {
      const { election } = past;
      this.findTermStart(election);
      if (this.offers.findOfferer(election.leader?.incarnation)?.isFormer) this.underFormer.add(election);
      else if (this.underFormer.has(election)) {
        ended.add(election);
        past.doneUntil = this.readFastestClock();
        this.jobs.all.get(key)?.announceOffer();
      }
    }
    for (const election of ended) this.underFormer.delete(election);
  }
}

function readTiming(expression: string, timeZone: string, anchor: number): Timing {
  return { expression, timeZone, schedule: readRecurrence(expression, timeZone, anchor) };
}
