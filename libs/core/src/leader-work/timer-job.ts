/** One timer of Nest as a job. It decides which ticks are owed, and tells the other nodes what they must know of this timer. */
import { isDeepStrictEqual } from 'node:util';
import { hasPlan, type CronRecord, type JobPlan, type NodeOffer, type Timing } from '@nest-cluster/protocol';
import { inBackground, pause, type Cancel, type Runtime } from '../support/runtime.js';
import { endOf } from '../methods/application-call.js';
import type { ClusterClock } from '../coordination/cluster-clock.js';
import { jobSettingsOf } from '../jobs/declaring/job-options.js';
import { CronFailedEvent, type ClusterTick } from '../jobs/declaring/tick-and-events.js';
import type { JobPlacement } from '../jobs/placing/job-placement.js';
import type { CronJob } from '../jobs/running/cron-job.js';
import type { CronJobs } from '../jobs/running/cron-jobs.js';
import type { TimerState } from '../jobs/running/job-parts.js';
import { keyOf } from '../jobs/storing/keys-and-encoding.js';
import type { RecordCache } from '../jobs/storing/record-cache.js';
import { readRecurrence } from '../jobs/timing/recurrence.js';
import type { LeaderOffers } from '../elections/leader-offers.js';
import type { YieldingCandidate } from '../elections/yielding-candidate.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';
import type { LocalNode } from '../node/local-node.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { DoneTicks } from './done-ticks.js';
import type { HoldRecord } from './hold-record.js';

/** A tick that fell into a restart of all nodes still runs if it is no older than this, in milliseconds. */
const GAP_MS = 300_000;
/** Ticks that wait for a leader with the right clock are looked at again after this time, in milliseconds. */
const HELD_MS = 1_000;

export type TimerTimes = Omit<Timing, 'schedule'>;

export interface Timer {
  readonly name: string;
  readonly label: string;
  readonly election: NodeLeadership;
  readonly times: TimerTimes;
  /** Since when the timer has been on in this process, in monotonic time. */
  readonly since: number;
  /** It was started by hand, so no earlier tick is owed. */
  readonly isLate?: boolean;
  /** It can be stopped without a call of `review`. */
  readonly isPolled?: boolean;
  readonly threshold?: number;
  /** The ticks during a run are skipped. */
  readonly waitsForRun?: boolean;
  /** True while the application has stopped the timer. */
  readonly isStopped: () => boolean;
  /** True during a run that skips ticks, whatever has begun it. */
  readonly isBusy?: () => boolean;
  readonly call: () => unknown;
}

export interface TimerParts {
  readonly jobs: CronJobs;
  readonly records: RecordCache;
  readonly placement: JobPlacement;
  readonly candidate: YieldingCandidate;
  readonly offers: LeaderOffers;
  readonly hold: HoldRecord;
  readonly clock: ClusterClock;
  readonly node: LocalNode;
  readonly events: EventDispatcher;
  readonly runtime: Runtime;
}

export class TimerJob implements TimerState {
  readonly waitsForRun: boolean;
  readonly threshold: number;
  /** Another node has a run that skips the ticks. */
  isBusyElsewhere = false;
  private readonly key: string;
  /** The job reads this object, so it changes in place. */
  private readonly timing: Timing;
  private readonly done: DoneTicks;
  private times: TimerTimes;
  /** Some node has had the timer ever since. These three are times of the cluster's clock. */
  private runningSince: number;
  /** The ticks until then have fallen into a stop or a run. */
  private restedUntil: number;
  private stoppedAt: number | undefined;
  /** The monotonic time at which Nest's own timer last fired. */
  private firedAt = -Infinity;
  private announced: ReturnType<TimerState['describe']> | undefined;
  private replanning: Cancel | undefined;
  /** Ends the wait of the record for a run that does not hold up the next tick. */
  private letGo: AbortController | undefined;

  constructor(
    private readonly timer: Timer,
    private readonly parts: TimerParts,
  ) {
    this.key = keyOf(timer.name);
    this.waitsForRun = timer.waitsForRun === true;
    this.threshold = timer.threshold || Infinity;
    this.runningSince = this.toClock(timer.since);
    this.restedUntil = timer.isLate ? this.runningSince : 0;
    this.times = timer.times;
    this.timing = readTiming(timer.times, this.runningSince);
    this.done = new DoneTicks(this.key, this.timing, timer, parts);
  }

  start(): void {
    const { name, label, since, election } = this.timer;
    const settings = jobSettingsOf('@daily', { name, guarantee: 'atMostOnce' }, name);
    const handle = (tick: ClusterTick): Promise<void> => this.runTick(tick);
    this.readOffers();
    this.parts.jobs.add(
      { ...settings, timing: this.timing, label, handle, since, timer: this, isLeaderOnly: true },
      election,
    );
  }

  describe(): ReturnType<TimerState['describe']> {
    return (this.announced = this.readState());
  }

  /** The timer may have been stopped or started, its run may have ended, or the leader may have changed. */
  review(): void {
    const now = this.parts.clock.now();
    if (this.timer.isStopped()) this.stoppedAt ??= now;
    else if (this.stoppedAt !== undefined) {
      // An application that only restarts its timer must not lose a tick that waits for a leader.
      if ((this.timing.schedule?.next(this.stoppedAt) ?? Infinity) <= now) this.restedUntil = now;
      this.stoppedAt = undefined;
    }
    const hasNews = (): boolean => !isDeepStrictEqual(this.readState(), this.announced);
    // `setTime()` stops and starts the timer in one turn.
    if (hasNews()) this.parts.runtime.turnEnd(() => hasNews() && this.job?.announceOffer());
  }

  setTimes(times: TimerTimes): void {
    const { timing, job } = this;
    this.review();
    // Nest's timer restarts itself at each tick, and must not get the error of an unreadable expression again.
    if (isDeepStrictEqual(times, this.times)) return;
    this.times = times;
    Object.assign(timing, readTiming(times, this.parts.clock.now()));
    this.letGo?.abort();
    job?.announceOffer();
    job?.replanRecords();
  }

  noteFiring(): void {
    this.firedAt = this.parts.runtime.mono();
  }

  readOffers(): void {
    const offers = this.listOthers();
    const isBusy = offers.some((offer) => offer.isBusy);
    if (isBusy || this.isBusyElsewhere) this.restedUntil = this.parts.clock.now();
    this.isBusyElsewhere = isBusy;
    this.runningSince = Math.min(this.runningSince, ...offers.map((each) => each.runningSince ?? Infinity));
    this.review();
  }

  readRecord(): void {
    this.done.readRecord();
  }

  /** Resolves when the result of a run that Nest has awaited is recorded. */
  async awaitResult(): Promise<void> {
    if (this.waitsForRun && !this.timer.isBusy?.()) await this.job?.awaitIdle();
  }

  adjustPlan(plan: JobPlan, record: CronRecord | undefined): JobPlan | undefined {
    const { timer, timing } = this;
    const { candidate, clock, hold } = this.parts;
    if (candidate.holdsTicks(timer.election)) {
      this.replanLater();
      return undefined;
    }
    // An interval keeps the phase of its record.
    const anchor = (record && hasPlan(record, timing) ? record.nextAt : plan.since) ?? clock.now();
    Object.assign(timing, readTiming(timing, anchor));
    const isOff = timer.isStopped() || timer.isBusy?.() || this.isBusyElsewhere;
    const runningSince = Math.min(this.runningSince, this.toClock(timer.since));
    // Maintenance mode keeps its ticks also if it ends with a restart of all nodes. Its record may lag behind it by a further gap.
    const owedFrom = Math.min(runningSince - GAP_MS, hold.findStart(runningSince - 2 * GAP_MS));
    const skipsUntil = isOff ? Infinity : Math.max(owedFrom, this.restedUntil, this.done.findLast(record));
    const owner = record?.run?.owner;
    const waitsForRun = this.waitsForRun && this.listOthers().some(({ node }) => node.incarnation === owner);
    return { ...plan, ...timing, skipsUntil, lateMs: this.measurePatience(), isTimer: true, waitsForRun };
  }

  private get job(): CronJob | undefined {
    return this.parts.jobs.all.get(this.key);
  }

  private listOthers(): NodeOffer[] {
    const self = this.parts.node.running?.plane.view().self.incarnation;
    return this.parts.placement.offersOf(this.key).filter(({ node }) => node.incarnation !== self);
  }

  private readState(): ReturnType<TimerState['describe']> {
    const { election, isStopped, isBusy } = this.timer;
    // While this node stays in charge, no other one needs to know of each run.
    const isInCharge = election.isLeading && this.parts.node.state === 'member';
    return {
      runningSince: this.runningSince,
      ...(isInCharge ? isStopped() && { isStopped: true } : isBusy?.() && { isBusy: true }),
    };
  }

  /** Under Nest, a tick is never too late because its process was. So `threshold` counts only the time for which the cluster holds it. */
  private measurePatience(): number {
    const { threshold } = this;
    const now = this.parts.runtime.mono();
    if (now - this.firedAt <= threshold) return Infinity;
    return Math.max(threshold, Math.ceil(now - this.timer.election.openSince));
  }

  /** A job without a plan sets no timer, and nothing else tells it that the wait for a better clock has ended. */
  private replanLater(): void {
    this.replanning ??= this.parts.runtime.background(HELD_MS, () => {
      this.replanning = undefined;
      this.job?.replanRecords();
    });
  }

  private async runTick(tick: ClusterTick): Promise<void> {
    const { timer } = this;
    const isNew = this.done.admit(tick);
    // The timer may have been stopped while the claim was written.
    if (!(typeof isNew === 'boolean' ? isNew : await isNew) || (timer.isStopped() && !tick.isManual)) return;
    if (!this.waitsForRun) return this.runUntilNextTick(tick);
    try {
      await endOf(timer.call());
    } finally {
      this.restedUntil = this.parts.clock.now();
    }
  }

  /** As under Nest, a slow run does not hold up the next tick. The record has one run at a time, so it lets go of the earlier one. */
  private async runUntilNextTick({ scheduledAt }: ClusterTick): Promise<void> {
    const { clock, events, runtime } = this.parts;
    const { name } = this.timer;
    const letGo = (this.letGo = new AbortController());
    const run = endOf(this.timer.call());
    if (run === undefined) return;
    let hasEnded = false;
    const end = (): void => ((hasEnded = true), letGo.abort());
    run.then(end, end);
    const now = clock.now();
    await pause((this.timing.schedule?.next(now) ?? now) - now, letGo.signal, inBackground(runtime));
    if (hasEnded) return run;
    run.catch((error: unknown) => {
      new TextLogger('ClusterCrons').reportFailure(`the job ${name} failed`, error);
      events.emit(new CronFailedEvent(name, error, scheduledAt, 1, false, undefined, runtime.wall()));
    });
  }

  private toClock(mono: number): number {
    return this.parts.clock.now() - Math.floor(this.parts.runtime.mono() - mono);
  }
}

function readTiming({ expression, timeZone }: TimerTimes, anchor: number): Timing {
  return { expression, timeZone, schedule: readRecurrence(expression, timeZone, anchor) };
}
