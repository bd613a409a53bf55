/**
 * `@Cron()`, `@Interval()` and `@Timeout()` with `@LeaderOnly()`. Nest keeps its timer and its entry in `SchedulerRegistry`, which say
 * whether and when the method is due. The timer gets a function of ours in place of the method, so a tick never looks like a call. Each
 * run of a `@Cron()` begins in `fireOnTick()` of the leader's `CronJob`, which thus keeps its own promises (L15).
 */
import { Inject, Injectable } from '@nestjs/common';
import type { Runtime } from '../support/runtime.js';
import { codeOf, isObject } from '../support/unknown-value.js';
import { endOf } from '../methods/application-call.js';
import { trackOrigins, type TimerKind } from '../methods/call-origin.js';
import { describeRecurrence } from '../jobs/timing/recurrence.js';
import { LeaderOffers } from '../elections/leader-offers.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import { ClusterLeadership, unwrapLeadership } from '../leadership/cluster-leadership.js';
import { hasLeaderOnly } from '../leadership/leader-only.decorator.js';
import {
  electionNameOf,
  findLead,
  followLead,
  mayWork,
  otherwiseOf,
  type Elected,
} from '../leadership/leader-only.rules.js';
import { copyIdentity, peekProperty } from '../methods/methods.js';
import { attempt } from '../node/attempt.js';
import { LocalNode } from '../node/local-node.js';
import { OWN_EVENTS, OWN_LEADERSHIP, RUNTIME } from '../node/tokens.js';
import { AwaitedRuns } from './awaited-runs.js';
import { divertTicks, isBusy, isOn, runAsJob, type NestCronJob } from '../host/nest-cron-job.js';
import { kindOf, NestScheduler, nameTimer, readTimer } from '../host/nest-scheduler.js';
import { RunRequests } from './run-requests.js';
import { listOverridden, listTimedMethods, type TimedMethod } from './timed-methods.js';
import { Timeouts } from './timeouts.js';
import type { Timer, TimerJob } from './timer-job.js';
import { TimerJobs } from './timer-jobs.js';
import { readTimes } from './cron-times.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';

/** The next tick of a shorter interval replaces a skipped one, so it needs no record. In milliseconds. */
const RECORDED_MS = 60_000;

interface NestTimer {
  readonly target: TimedMethod;
  readonly kind: TimerKind;
  /** Its name in `SchedulerRegistry`, and that of its job. */
  readonly entry: string;
  readonly name: string;
  readonly options: Readonly<Record<string, unknown>>;
  /** What Nest has mounted. The application may put a timer of its own under the same name. */
  job?: NestCronJob;
  handle?: object;
  /** The job that runs its ticks. */
  recorded?: TimerJob | undefined;
  /** A job for one date stops itself at that date, which may be before the leader has run that tick. */
  hasExpired?: boolean;
  /** Set while a recorded tick goes through `fireOnTick()`. It takes the run, whose error the job reports. */
  takeRun?: ((run: Promise<unknown>) => void) | undefined;
}

@Injectable()
export class NestTimers {
  private readonly timers: NestTimer[] = [];
  private scheduler: NestScheduler | undefined;
  private since = 0;

  constructor(
    @Inject(OWN_LEADERSHIP) private readonly leadership: Elected,
    @Inject(ClusterLeadership) private readonly offered: Readonly<ClusterLeadership>,
    @Inject(TimerJobs) private readonly jobs: TimerJobs,
    @Inject(Timeouts) private readonly timeouts: Timeouts,
    @Inject(RunRequests) private readonly requests: RunRequests,
    @Inject(AwaitedRuns) private readonly awaited: AwaitedRuns,
    @Inject(LeaderOffers) private readonly offers: LeaderOffers,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(OWN_EVENTS) private readonly events: EventDispatcher,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    node.register('timers of Nest', { opened: () => this.timers.forEach((timer) => this.takeOver(timer)) });
  }

  /** Call it before the `onModuleInit` of `ScheduleModule`. */
  watch(instances: ReadonlySet<object>): void {
    // Under a fake, the method itself asks that whether it leads. `init()` of a microservice calls the hook twice.
    if (unwrapLeadership(this.offered) !== this.leadership || this.scheduler) return;
    const owners = [...instances].filter(hasLeaderOnly);
    if (owners.length === 0) return;
    const targets = owners.flatMap(listTimedMethods);
    const scheduler = (this.scheduler = new NestScheduler(instances, {
      replaceMethod: (instance, key) => {
        const target = targets.find((each) => each.instance === instance && each.key === key);
        const kind = target && kindOf(target.method);
        if (!kind) return undefined;
        // A second `ScheduleModule.forRoot()` would mount each timer again.
        return this.timers.some((each) => each.target === target) ? null : this.createTick(target, kind);
      },
      takeTimer: (kind, name, mounted) => {
        const timer = this.timers.find((each) => each.kind === kind && each.entry === name);
        if (timer && kind === 'cron') this.watchCron(timer, mounted as NestCronJob);
        else if (timer) timer.handle = mounted;
        return timer !== undefined;
      },
      noteWork: (job, election) => this.awaited.noteWork(job, election as NodeLeadership),
      now: () => this.runtime.mono(),
      isStarting: () => !this.node.isOpen,
    }));
    scheduler.watch();
    trackOrigins();
    // A tick that looks like a call must not ask the leader for a further run.
    if (!scheduler.isOutOfReach)
      this.requests.add([...targets, ...owners.flatMap(listOverridden)], scheduler);
  }

  /** Nest mounts its timers after this, so they owe their ticks from now on. */
  noteStart(): void {
    this.since ||= this.runtime.mono();
  }

  private createTick(target: TimedMethod, kind: TimerKind): () => unknown {
    const { method, label } = target;
    const { options, name: given } = readTimer(method, kind);
    const twins = this.timers.filter((each) => each.target.label === label).length;
    const defaultName = label.slice(0, -'()'.length) + (twins === 0 ? '' : ` ${twins + 1}`);
    const [entry, localName] = given ? [given, given] : [this.runtime.id(), defaultName];
    // Applications that share a cluster may give their timers one name, and only their elections tell them apart.
    const election = electionNameOf(method);
    const name = election === undefined ? localName : `${localName}@${election}`;
    const timer: NestTimer = { target, kind, entry, name, options };
    this.timers.push(timer);
    const tick = (): unknown => this.takeTick(timer);
    const own = peekProperty(target.instance, target.key);
    if (typeof own === 'function') copyIdentity(own, tick);
    // Nest would choose a random name, by which we could not find the entry.
    nameTimer(tick, kind, entry, options);
    return tick;
  }

  private isRegistered({ kind, entry }: NestTimer): boolean {
    return this.scheduler?.has(kind, entry) === true;
  }

  private findElection({ target }: NestTimer): NodeLeadership {
    return findLead(target.method, this.leadership, target.label) ?? this.leadership;
  }

  private followElection({ target }: NestTimer): NodeLeadership {
    return followLead(target.method, this.leadership, target.label);
  }

  private mayRun(timer: NestTimer): boolean {
    return this.node.isOpen && mayWork(this.findElection(timer));
  }

  /** Nest calls this in place of the method. */
  private takeTick(timer: NestTimer): unknown {
    const { kind, name, job, takeRun } = timer;
    const call = (): Promise<unknown> => this.callAndReport(timer);
    if (kind === 'timeout')
      return this.timeouts.runOnce(
        name,
        this.followElection(timer),
        () => this.isRegistered(timer) && call(),
      );
    if (kind === 'interval') return !timer.recorded && this.mayRun(timer) ? call() : undefined;
    // A timer that misses its first time fires before Nest has registered it.
    if (job === undefined) return undefined;
    this.awaited.noteWork(job, this.findElection(timer));
    if (takeRun === undefined) return runAsJob(job, call);
    timer.takeRun = undefined;
    const run = runAsJob(job, async () => endOf(timer.target.call()));
    takeRun(run);
    return run.catch(() => undefined);
  }

  /** Nest catches the error and only logs it, so an error tracker would not see it. */
  private async callAndReport(timer: NestTimer): Promise<unknown> {
    const { call, label, method } = timer.target;
    try {
      return await call();
    } catch (error) {
      const wasAborted =
        isRefusal(error) && (this.node.shutdown.hasBegun || !mayWork(this.findElection(timer)));
      if (!wasAborted) this.events.emitFailure(error, 'leaderWork', label, electionNameOf(method));
      throw error;
    }
  }

  /** A bootstrap hook may fire the job before the node opens. That run waits for the hooks (N10). */
  private watchCron(timer: NestTimer, job: NestCronJob): void {
    const { target } = timer;
    const fireOnTick = job.fireOnTick.bind(job);
    const fire = async (): Promise<void> => {
      if (timer.recorded?.isBusyElsewhere) return;
      await fireOnTick();
      timer.recorded?.review();
    };
    timer.job = job;
    target.fire = fire;
    job.fireOnTick = async () => {
      if (this.mayRun(timer)) return fire();
      if (!otherwiseOf(target.method)) return this.requests.askToFire(target);
      if (this.node.isOpen) return fire();
      void this.node.gate.until('open').then((isOpen) => (isOpen ? fire() : undefined));
    };
    divertTicks(job, (complete) => {
      timer.hasExpired = job.runOnce === true;
      timer.recorded?.noteFiring();
      return !timer.recorded && this.mayRun(timer) ? complete() : undefined;
    });
  }

  /** Only what Nest has mounted counts, so a process with `cronJobs: false` or without `ScheduleModule` offers nothing. */
  private takeOver(timer: NestTimer): void {
    const { job, handle, entry } = timer;
    if (job) return this.takeCron(timer, job);
    if (!this.isRegistered(timer)) return;
    const isStopped = (): boolean =>
      !!handle && timer.kind === 'interval' && !this.scheduler?.isRunning(entry, handle);
    if (isStopped()) return;
    this.offer(timer);
    const everyMs = Math.round(Number(timer.options['timeout']));
    if (timer.kind !== 'interval' || !handle || !(everyMs >= RECORDED_MS)) return;
    const times = { expression: describeRecurrence(everyMs), timeZone: 'UTC' };
    this.record(timer, { times, since: this.since, isPolled: true, isStopped, call: timer.target.call });
  }

  /** A job that is off now counts as disabled until something starts it, which may be Nest after its `initialDelay`. */
  private takeCron(timer: NestTimer, job: NestCronJob): void {
    const { disabled, threshold, initialDelay } = timer.options;
    const isStopped = (): boolean => !isOn(job) && !timer.hasExpired;
    const isDelayed = !disabled && Number(initialDelay) > 0 && this.isRegistered(timer);
    let hasBegun = false;
    const begin = (since: number, isLate: boolean): void => {
      hasBegun = true;
      this.offer(timer);
      this.record(timer, {
        times: readTimes(job),
        since,
        isLate,
        threshold: Math.abs(Number(threshold)),
        waitsForRun: Boolean(job.waitForCompletion),
        isStopped,
        isBusy: () => isBusy(job),
        call: () => this.fireRecorded(timer, job),
      });
    };
    const [start, stop, setTime] = [job.start.bind(job), job.stop.bind(job), job.setTime.bind(job)];
    job.start = () => {
      timer.hasExpired = false;
      start();
      if (!hasBegun) begin(this.runtime.mono(), !isDelayed);
      timer.recorded?.setTimes(readTimes(job));
    };
    job.stop = () => {
      const stopped = stop();
      timer.recorded?.review();
      return stopped;
    };
    job.setTime = (time) => {
      setTime(time);
      timer.hasExpired = false;
      timer.recorded?.setTimes(readTimes(job));
    };
    if (!isStopped()) begin(this.since, false);
    else if (isDelayed) this.offer(timer);
  }

  /** Settles like the method. A wrapper of the application around `fireOnTick()` may drop the tick. */
  private async fireRecorded(timer: NestTimer, job: NestCronJob): Promise<unknown> {
    let run: Promise<unknown> | undefined;
    timer.takeRun = (taken) => void (run = taken);
    const fired = (async () => job.fireOnTick())();
    timer.takeRun = undefined;
    await fired;
    return run;
  }

  private offer(timer: NestTimer): void {
    this.findElection(timer);
    const { label, method } = timer.target;
    const declared = timer.options['cronTime'] ?? timer.options['timeout'];
    const times = typeof declared === 'string' || typeof declared === 'number' ? `${declared}` : undefined;
    this.offers.offerMethod(label, electionNameOf(method), times);
  }

  private record(timer: NestTimer, rest: Omit<Timer, 'name' | 'label' | 'election'>): void {
    const {
      name,
      target: { label },
    } = timer;
    void attempt(`record the ticks of ${label}, so it skips those between two leaders`, () => {
      timer.recorded = this.jobs.add({ ...rest, name, label, election: this.followElection(timer) });
    });
  }
}

/** The reason of an aborted signal. Node's functions wrap it in an `AbortError`. */
function isRefusal(error: unknown): boolean {
  return [error, isObject(error) && Reflect.get(error, 'cause')].some(
    (each) => codeOf(each) === 'CLUSTER_NOT_LEADER',
  );
}
