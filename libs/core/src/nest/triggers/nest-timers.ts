/**
 * `@Cron()`, `@Interval()` and `@Timeout()` with `@LeaderOnly()`. Nest keeps its timer and its entry in `SchedulerRegistry`, which say
 * whether and when the method is due. The timer gets a function of ours in place of the method, so a tick never looks like a call.
 */
import { Inject, Injectable, type OnApplicationBootstrap, type OnModuleInit } from '@nestjs/common';
import type { Runtime } from '../../ports/runtime.js';
import { codeOf, isObject, isRecord } from '../../ports/unknown-value.js';
import { endOf } from '../application-call.js';
import { describeRecurrence } from '../crons/timing/recurrence.js';
import { LeaderOffers } from '../elections/leader-offers.js';
import type { ClusterEvents } from '../events/cluster-events.js';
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
import {
  callMethod,
  classNameOf,
  copyIdentity,
  metadataOf,
  methodsOf,
  peekProperty,
  prototypeOf,
} from '../methods.js';
import { attempt } from '../node/attempt.js';
import { LocalNode } from '../node/local-node.js';
import { TextLogger } from '../text-logger.js';
import { OWN_EVENTS, OWN_LEADERSHIP, RUNTIME } from '../tokens.js';
import { readTiming, watchFiring, type NestCronJob } from './nest-cron-job.js';
import { RunRequests, type TimedMethod } from './run-requests.js';
import { Timeouts } from './timeouts.js';
import { TimerJobs, type Timer } from './timer-jobs.js';

/** By the value of `SCHEDULER_TYPE`. */
const KINDS = [undefined, 'cron', 'timeout', 'interval'] as const;
/** The next tick of a shorter interval replaces a skipped one, so it needs no record. In milliseconds. */
const RECORDED_MS = 60_000;

interface Registry {
  doesExist(type: 'cron' | 'interval' | 'timeout', name: string): boolean;
  getCronJob(name: string): NestCronJob;
  getInterval(name: string): object;
}

interface Target extends TimedMethod {
  readonly key: PropertyKey;
}

interface NestTimer extends Target {
  readonly kind: NonNullable<(typeof KINDS)[number]>;
  /** Its name in `SchedulerRegistry`, and that of its job. */
  readonly entry: string;
  readonly name: string;
  readonly options: Readonly<Record<string, unknown>>;
  /** A job runs its ticks. */
  isRecorded: boolean;
  /** What Nest has mounted. The application may put a timer of its own under the same name. */
  job?: NestCronJob;
  handle?: object;
  isAsked?: () => boolean;
  /** The application has fired it before the bootstrap hooks had ended, so its run waits for them (N10). */
  isOwed?: boolean;
  /** The number of its recorded runs that are under way. */
  runs: number;
}

@Injectable()
export class NestTimers {
  private readonly timers: NestTimer[] = [];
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
    @Inject(OWN_EVENTS) private readonly events: ClusterEvents,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    node.register('timers of Nest', { opened: () => this.timers.forEach((timer) => this.takeOver(timer)) });
  }

  /** Call it before the `onModuleInit` of `ScheduleModule`. Its classes are found by their methods, because a bundler may rename them. */
  watch(instances: ReadonlySet<object>): void {
    // Under a fake, the method itself asks that whether it leads. `init()` of a microservice calls the hook twice.
    if (this.offered !== this.leadership || this.registries) return;
    const findAll = (name: string): object[] =>
      [...instances].filter((each) => Object.hasOwn(prototypeOf(each), name));
    this.registries = findAll('getCronJobs').filter((each): each is Registry =>
      ['doesExist', 'getCronJob', 'getInterval'].every((name) => name in each),
    );
    for (const orchestrator of findAll('mountCron') as OnApplicationBootstrap[]) {
      const mount = orchestrator.onApplicationBootstrap.bind(orchestrator);
      orchestrator.onApplicationBootstrap = (): unknown => {
        const result: unknown = mount();
        for (const timer of this.timers) this.noteMount(timer);
        return result;
      };
    }
    const explorers = findAll('lookupSchedulers') as OnModuleInit[];
    const targets = [...instances].flatMap(listTimedMethods);
    // A tick that looks like a call must not ask the leader for a further run.
    if (explorers.length > 0 || this.registries.length === 0)
      for (const target of targets) this.requests.add(target);
    explorers.forEach((explorer, index) => {
      const explore = explorer.onModuleInit.bind(explorer);
      explorer.onModuleInit = (): unknown => {
        const timers = targets.filter(({ method }) => isNestTimer(method));
        // A second `ScheduleModule.forRoot()` mounts each timer again.
        const restores = timers.map((target) =>
          replaceMethod(target, index === 0 ? this.createTick(target) : () => undefined),
        );
        try {
          return explore();
        } finally {
          for (const restore of restores) restore();
        }
      };
    });
  }

  /** Nest mounts its timers after this, so they owe their ticks from now on. */
  noteStart(): void {
    this.since ||= this.runtime.mono();
  }

  /** A later bootstrap hook may fire or replace the timer before the node opens. */
  private noteMount(timer: NestTimer): void {
    const registry = this.findRegistry(timer);
    if (registry && timer.kind === 'interval') timer.handle ??= registry.getInterval(timer.entry);
    if (registry && timer.kind === 'cron') {
      timer.job ??= registry.getCronJob(timer.entry);
      timer.isAsked ??= watchFiring(timer.job);
    }
  }

  private createTick(target: Target): () => unknown {
    const { method, label } = target;
    const kind = KINDS[Number(metadataOf(method, 'SCHEDULER_TYPE'))] ?? 'interval';
    const found = metadataOf(method, kind === 'cron' ? 'SCHEDULE_CRON_OPTIONS' : 'SCHEDULE_INTERVAL_OPTIONS');
    const options = isRecord(found) ? found : {};
    const given = metadataOf(method, 'SCHEDULER_NAME');
    const twins = this.timers.filter((each) => each.label === label).length;
    const defaultName = label.slice(0, -'()'.length) + (twins === 0 ? '' : ` ${twins + 1}`);
    const [entry, localName] =
      typeof given === 'string' && given ? [given, given] : [this.runtime.id(), defaultName];
    // Applications that share a cluster may give their timers one name, and only their elections tell them apart.
    const election = electionNameOf(method);
    const name = election === undefined ? localName : `${localName}@${election}`;
    const timer: NestTimer = { ...target, kind, entry, name, options, isRecorded: false, runs: 0 };
    this.timers.push(timer);
    const tick = (): unknown => this.takeTick(timer);
    const own = peekProperty(target.instance, target.key);
    if (typeof own === 'function') copyIdentity(own, tick);
    // Nest would choose a random name, by which we could not find the entry.
    Reflect.defineMetadata('SCHEDULER_NAME', entry, tick);
    if (kind === 'cron') Reflect.defineMetadata('SCHEDULE_CRON_OPTIONS', { ...options, name: entry }, tick);
    return tick;
  }

  private findRegistry({ kind, entry }: NestTimer): Registry | undefined {
    return this.registries?.find((registry) => registry.doesExist(kind, entry));
  }

  private findElection({ method }: NestTimer): Leadership {
    return electionOf(method, this.leadership) ?? this.leadership;
  }

  private takeTick(timer: NestTimer): unknown {
    const { kind, name } = timer;
    const call = (): Promise<unknown> => this.callAndReport(timer);
    if (kind === 'timeout')
      return this.timeouts.runOnce(name, this.findElection(timer), () => this.findRegistry(timer) && call());
    if (timer.isAsked?.()) {
      timer.isOwed = !this.node.isOpen;
      const isBusy = timer.runs > 0 && Boolean(timer.options['waitForCompletion']);
      return timer.isOwed || isBusy ? undefined : call();
    }
    return !timer.isRecorded && this.node.isOpen && mayWork(this.findElection(timer)) ? call() : undefined;
  }

  /** Nest catches the error and only logs it, so an error tracker would not see it. */
  private async callAndReport(timer: NestTimer): Promise<unknown> {
    try {
      return await timer.call();
    } catch (error) {
      const wasAborted = isRefusal(error) && !mayWork(this.findElection(timer));
      if (!wasAborted)
        this.events.emitFailure(error, 'leaderWork', timer.label, electionNameOf(timer.method));
      throw error;
    }
  }

  /** Only what Nest has mounted counts, so a process with `cronJobs: false` or without `ScheduleModule` offers nothing. */
  private takeOver(timer: NestTimer): void {
    const { job, handle } = timer;
    if (timer.isOwed) void this.callAfterOpening(timer);
    if (this.findRegistry(timer) === undefined) return;
    if (job) return this.takeCron(timer, job);
    this.offer(timer);
    const everyMs = Math.round(Number(timer.options['timeout']));
    if (!handle || !(everyMs >= RECORDED_MS)) return;
    const isActive = (): boolean =>
      this.findRegistry(timer)?.getInterval(timer.entry) === handle && !Reflect.get(handle, '_destroyed');
    this.record(timer, {
      expression: describeRecurrence(everyMs),
      timeZone: 'UTC',
      since: this.since,
      isActive,
    });
  }

  private async callAfterOpening(timer: NestTimer): Promise<void> {
    // The other parts of the node open in this turn.
    await Promise.resolve();
    await this.callAndReport(timer).catch((error: unknown) =>
      new TextLogger('ClusterLeadership').reportFailure(`${timer.label} failed after fireOnTick()`, error),
    );
  }

  private takeCron(timer: NestTimer, job: NestCronJob): void {
    // A job for one date stops itself at that date.
    const isActive = (): boolean =>
      Boolean((job.isActive ?? job.running) || (job.runOnce && job.lastExecution));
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
    const { name, label } = timer;
    const call = (): Promise<void> | undefined => {
      const run = endOf(timer.call());
      if (run) timer.runs++;
      return run?.finally(() => timer.runs--);
    };
    let setTiming: ReturnType<TimerJobs['add']> | undefined;
    void attempt(`record the ticks of ${label}, so it skips those between two leaders`, () => {
      setTiming = this.jobs.add({ ...rest, name, label, call, election: this.findElection(timer) });
      timer.isRecorded = true;
    });
    return setTiming;
  }
}

/** The reason of an aborted signal. Node's functions wrap it in an `AbortError`. */
function isRefusal(error: unknown): boolean {
  return [error, isObject(error) && Reflect.get(error, 'cause')].some(
    (each) => codeOf(each) === 'CLUSTER_NOT_LEADER',
  );
}

function listTimedMethods(instance: object): Target[] {
  return methodsOf(prototypeOf(instance))
    .filter(([, method]) => isLeaderOnly(method) && (isNestTimer(method) || hasSubscription(method, 'cron')))
    .map(([key, method]) => ({
      instance,
      key,
      method,
      label: `${classNameOf(instance)}.${String(key)}()`,
      call: () => callMethod(instance, key, []),
    }));
}

/** Returns a function that puts the method back. */
function replaceMethod({ instance, key }: Target, value: () => unknown): () => void {
  const before = Object.getOwnPropertyDescriptor(instance, key);
  Reflect.defineProperty(instance, key, { value, configurable: true, writable: true });
  return () =>
    void (before ? Reflect.defineProperty(instance, key, before) : Reflect.deleteProperty(instance, key));
}
