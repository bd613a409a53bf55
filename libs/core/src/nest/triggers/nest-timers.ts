/**
 * `@Cron()`, `@Interval()` and `@Timeout()` with `@LeaderOnly()`. Nest keeps its timer and its entry in `SchedulerRegistry`, which say
 * whether and when the method is due. The timer gets a function of ours in place of the method, so a tick never looks like a call.
 */
import { Inject, Injectable } from '@nestjs/common';
import type { Runtime } from '../../ports/runtime.js';
import { isRecord } from '../../ports/unknown-value.js';
import { zoneOfOffset } from '../crons/timing/cron-expression.js';
import { describeRecurrence } from '../crons/timing/recurrence.js';
import { LeaderOffers } from '../elections/leader-offers.js';
import { ClusterLeadership } from '../leadership/cluster-leadership.js';
import {
  electionNameOf,
  electionOf,
  hasSubscription,
  isLeaderOnly,
  isNestTimer,
  mayWork,
  type Elected,
} from '../leadership/leader-only.rules.js';
import type { Leadership } from '../leadership/leadership.js';
import { classNameOf, copyIdentity, metadataOf, methodsOf, peekProperty, prototypeOf } from '../methods.js';
import { attempt } from '../node/attempt.js';
import { LocalNode } from '../node/local-node.js';
import { OWN_LEADERSHIP, RUNTIME } from '../tokens.js';
import { RunRequests, type TimedMethod } from './run-requests.js';
import { Timeouts } from './timeouts.js';
import { TimerJobs, type Timer } from './timer-jobs.js';

/** By the value of `SCHEDULER_TYPE`. */
const KINDS = [undefined, 'cron', 'timeout', 'interval'] as const;
/** The next tick of a shorter interval replaces a skipped one, so it needs no record. In milliseconds. */
const RECORDED_MS = 60_000;
/** A date is an interval whose second tick never comes. */
const NEVER_MS = 1e13;

interface NestCronJob {
  readonly cronTime: { readonly source: unknown; readonly timeZone?: string; readonly utcOffset?: number };
  /** `running` before version 4 of `cron`. */
  readonly isActive?: boolean;
  readonly running?: boolean;
  readonly runOnce?: boolean;
  lastDate(): Date | null;
  start(): void;
  setTime(time: unknown): void;
}

interface Registry {
  doesExist(type: 'cron' | 'interval' | 'timeout', name: string): boolean;
  getCronJob(name: string): NestCronJob;
  getInterval(name: string): object;
}

interface NestTimer extends TimedMethod {
  readonly kind: NonNullable<(typeof KINDS)[number]>;
  /** Its name in `SchedulerRegistry`, and that of its job. */
  readonly entry: string;
  readonly name: string;
  readonly options: Readonly<Record<string, unknown>>;
  /** A job runs its ticks. */
  isRecorded: boolean;
  lastDate?: Date | null;
}

@Injectable()
export class NestTimers {
  private readonly timers: NestTimer[] = [];
  private readonly restores: (() => void)[] = [];
  private registries: Registry[] | undefined;
  private since = 0;

  constructor(
    @Inject(OWN_LEADERSHIP) private readonly leadership: Elected,
    @Inject(ClusterLeadership) private readonly offered: object,
    @Inject(TimerJobs) private readonly jobs: TimerJobs,
    @Inject(Timeouts) private readonly timeouts: Timeouts,
    @Inject(RunRequests) private readonly requests: RunRequests,
    @Inject(LeaderOffers) private readonly offers: LeaderOffers,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    node.register('timers of Nest', { opened: () => this.timers.forEach((timer) => this.takeOver(timer)) });
  }

  /** `ScheduleModule` takes the methods from their instances in `onModuleInit`, so for that time they are replaced. */
  replaceMethods(instances: ReadonlySet<object>): void {
    // Under a fake, the method itself asks that whether it leads. `init()` of a microservice calls the hook twice.
    if (this.offered !== this.leadership || this.registries) return;
    this.registries = [...instances].filter(
      (each) => classNameOf(each) === 'SchedulerRegistry',
    ) as Registry[];
    for (const instance of instances)
      for (const [key, method] of methodsOf(prototypeOf(instance))) {
        if (!isLeaderOnly(method) || !(isNestTimer(method) || hasSubscription(method, 'cron'))) continue;
        const own = peekProperty(instance, key);
        if (typeof own !== 'function') continue;
        const name = `${classNameOf(instance)}.${String(key)}`;
        const target = { instance, method, label: `${name}()`, call: (): unknown => own.call(instance) };
        this.requests.add(target);
        if (isNestTimer(method)) this.replace(target, key, name, own);
      }
  }

  /** Nest mounts its timers after this, so they owe their ticks from now on. */
  restoreMethods(): void {
    this.since ||= this.runtime.mono();
    for (const restore of this.restores.splice(0)) restore();
  }

  private replace(target: TimedMethod, key: PropertyKey, defaultName: string, own: object): void {
    const { instance, method } = target;
    const kind = KINDS[Number(metadataOf(method, 'SCHEDULER_TYPE'))];
    if (kind === undefined) return;
    const found = metadataOf(method, kind === 'cron' ? 'SCHEDULE_CRON_OPTIONS' : 'SCHEDULE_INTERVAL_OPTIONS');
    const options = isRecord(found) ? found : {};
    const given = metadataOf(method, 'SCHEDULER_NAME');
    const [entry, name] =
      typeof given === 'string' && given ? [given, given] : [this.runtime.id(), defaultName];
    const timer: NestTimer = { ...target, kind, entry, name, options, isRecorded: false };
    this.timers.push(timer);
    const tick = (): unknown => this.takeTick(timer);
    copyIdentity(own, tick);
    // Nest would choose a random name, by which we could not find the entry.
    Reflect.defineMetadata('SCHEDULER_NAME', entry, tick);
    if (kind === 'cron') Reflect.defineMetadata('SCHEDULE_CRON_OPTIONS', { ...options, name: entry }, tick);
    const before = Object.getOwnPropertyDescriptor(instance, key);
    Reflect.defineProperty(instance, key, { value: tick, configurable: true, writable: true });
    this.restores.push(() => {
      if (Reflect.get(instance, key) !== tick) return;
      if (before) Reflect.defineProperty(instance, key, before);
      else Reflect.deleteProperty(instance, key);
    });
  }

  private findRegistry({ kind, entry }: NestTimer): Registry | undefined {
    return this.registries?.find((registry) => registry.doesExist(kind, entry));
  }

  private findElection({ method }: NestTimer): Leadership {
    return electionOf(method, this.leadership) ?? this.leadership;
  }

  private takeTick(timer: NestTimer): unknown {
    const { kind, name, call } = timer;
    const registry = this.findRegistry(timer);
    // A hook has called the method while it was replaced.
    if (registry === undefined && this.restores.length > 0) return call();
    if (kind === 'timeout')
      return this.timeouts.runOnce(name, this.findElection(timer), () => this.findRegistry(timer) && call());
    if (kind === 'cron' && registry) {
      // Only the timer changes `lastDate()`. Any other call is a `fireOnTick()` of the application.
      const [before = null, last] = [timer.lastDate, registry.getCronJob(timer.entry).lastDate() ?? null];
      timer.lastDate = last;
      if (last === before && this.node.isOpen) return call();
    }
    return !timer.isRecorded && this.node.isOpen && mayWork(this.findElection(timer)) ? call() : undefined;
  }

  /** Only what Nest has mounted counts, so a process with `cronJobs: false` or without `ScheduleModule` offers nothing. */
  private takeOver(timer: NestTimer): void {
    const registry = this.findRegistry(timer);
    if (registry === undefined) return;
    if (timer.kind === 'cron') return this.takeCron(timer, registry.getCronJob(timer.entry));
    this.offer(timer);
    const everyMs = Math.round(Number(timer.options['timeout']));
    if (timer.kind === 'timeout' || !(everyMs >= RECORDED_MS)) return;
    const handle = registry.getInterval(timer.entry);
    const isActive = (): boolean =>
      this.findRegistry(timer)?.getInterval(timer.entry) === handle && !Reflect.get(handle, '_destroyed');
    this.record(timer, {
      expression: describeRecurrence(everyMs),
      timeZone: 'UTC',
      since: this.since,
      isActive,
    });
  }

  private takeCron(timer: NestTimer, job: NestCronJob): void {
    // A job for one date stops itself at that date.
    const isActive = (): boolean => Boolean((job.isActive ?? job.running) || (job.runOnce && job.lastDate()));
    const { disabled, threshold, initialDelay, waitForCompletion } = timer.options;
    let setTiming: ReturnType<TimerJobs['add']> | undefined;
    let isOffered = false;
    const begin = (isLate: boolean): void => {
      isOffered = true;
      this.offer(timer);
      setTiming = this.record(timer, {
        ...readTiming(job),
        isActive,
        isLate,
        since: isLate ? this.runtime.mono() : this.since,
        threshold: Math.abs(Number(threshold)),
        initialDelay: disabled ? 0 : Math.max(0, Math.ceil(Number(initialDelay)) || 0),
        waitsForRun: Boolean(waitForCompletion),
      });
    };
    const [start, setTime] = [job.start.bind(job), job.setTime.bind(job)];
    job.start = () => {
      start();
      if (!isOffered) begin(true);
    };
    job.setTime = (time) => {
      setTime(time);
      const { expression, timeZone } = readTiming(job);
      setTiming?.(expression, timeZone);
    };
    if (!disabled || isActive()) begin(false);
  }

  private offer(timer: NestTimer): void {
    this.findElection(timer);
    this.offers.offerMethod(timer.label, electionNameOf(timer.method));
  }

  private record(
    timer: NestTimer,
    rest: Omit<Timer, 'name' | 'label' | 'election' | 'call'>,
  ): ReturnType<TimerJobs['add']> | undefined {
    const { name, label, call } = timer;
    let setTiming: ReturnType<TimerJobs['add']> | undefined;
    void attempt(`record the ticks of ${label}, so it skips those between two leaders`, () => {
      setTiming = this.jobs.add({ ...rest, name, label, call, election: this.findElection(timer) });
      timer.isRecorded = true;
    });
    return setTiming;
  }
}

function readTiming({ cronTime }: NestCronJob): Pick<Timer, 'expression' | 'timeZone'> {
  const { source, timeZone, utcOffset } = cronTime;
  return {
    expression: typeof source === 'string' ? source : describeRecurrence(NEVER_MS, Number(source)),
    timeZone:
      typeof utcOffset === 'number'
        ? zoneOfOffset(utcOffset)
        : (timeZone ?? Intl.DateTimeFormat().resolvedOptions().timeZone),
  };
}
