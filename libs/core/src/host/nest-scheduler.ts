/**
 * Reaches into `@nestjs/schedule`. It hands the timers of leader-only methods to their owner, and gives the ticks of all other timers their
 * origin. Its classes are found by their methods, because a bundler may rename them.
 */
import type { OnApplicationBootstrap } from '@nestjs/common';
import { isObject, isRecord } from '../support/unknown-value.js';
import { dateSetUp, runFrom, type TimerKind } from '../methods/call-origin.js';
import { LastFirings } from '../methods/last-firings.js';
import { classNameOf, copyIdentity, metadataOf, peekProperty, prototypeOf } from '../methods/methods.js';
import { divertTicks, runAsJob, type NestCronJob } from './nest-cron-job.js';

/** By the value of `SCHEDULER_TYPE`. */
const KINDS = [undefined, 'cron', 'timeout', 'interval'] as const;
const ADDERS = { cron: 'addCronJob', interval: 'addInterval', timeout: 'addTimeout' } as const;

type Callback = (...args: unknown[]) => unknown;

type Registry = Record<(typeof ADDERS)[TimerKind], (name: string, timer: unknown) => void> & {
  doesExist(kind: TimerKind, name: string): boolean;
  getCronJobs(): ReadonlyMap<string, unknown>;
  getIntervals(): readonly string[];
  getTimeouts(): readonly string[];
  getInterval(name: string): unknown;
  getTimeout(name: string): unknown;
};

interface Explorer {
  lookupSchedulers(instance: object, key: string): unknown;
}

export interface TimerOwner {
  /** Returns the function that Nest gets in place of a leader-only method, or null if it has got that already. */
  replaceMethod(instance: object, key: string): Callback | null | undefined;
  /** Nest has mounted this timer. Returns true if it is that of a leader-only method. */
  takeTimer(kind: TimerKind, name: string, timer: object): boolean;
  /** The run of another cron job does leader work. */
  noteWork(job: NestCronJob, election: object): void;
  /** The monotonic time. */
  now(): number;
  /** The bootstrap hooks have not ended. */
  isStarting(): boolean;
}

export function kindOf(method: object): TimerKind | undefined {
  return KINDS[Number(metadataOf(method, 'SCHEDULER_TYPE'))];
}

type TimerOptions = Readonly<Record<string, unknown>>;

/** What the application has given to the decorator of a timer. */
export function readTimer(
  method: object,
  kind: TimerKind,
): { options: TimerOptions; name: string | undefined } {
  const found = metadataOf(method, kind === 'cron' ? 'SCHEDULE_CRON_OPTIONS' : 'SCHEDULE_INTERVAL_OPTIONS');
  const name = metadataOf(method, 'SCHEDULER_NAME');
  return { options: isRecord(found) ? found : {}, name: typeof name === 'string' ? name : undefined };
}

/** Nest registers the timer of `tick` under this name. */
export function nameTimer(tick: object, kind: TimerKind, name: string, options: TimerOptions): void {
  Reflect.defineMetadata('SCHEDULER_NAME', name, tick);
  if (kind === 'cron') Reflect.defineMetadata('SCHEDULE_CRON_OPTIONS', { ...options, name }, tick);
}

export class NestScheduler {
  private readonly registries: readonly Registry[];
  private readonly explorers: readonly Explorer[];
  private readonly orchestrators: readonly OnApplicationBootstrap[];
  private readonly watched = new WeakSet<object>();
  private readonly firings = new LastFirings();
  private isMounting = false;

  constructor(
    instances: ReadonlySet<object>,
    private readonly owner: TimerOwner,
  ) {
    const findAll = (...names: string[]): object[] =>
      [...instances].filter((each) => names.every((name) => Object.hasOwn(prototypeOf(each), name)));
    this.registries = findAll(
      'getCronJobs',
      'doesExist',
      'getInterval',
      'getTimeouts',
      ...Object.values(ADDERS),
    ) as Registry[];
    this.explorers = findAll('lookupSchedulers') as Explorer[];
    this.orchestrators = findAll('mountCron') as OnApplicationBootstrap[];
  }

  /** Nest calls the methods themselves, so their ticks look like the calls of the application. */
  get isOutOfReach(): boolean {
    return this.registries.length > 0 && this.explorers.length === 0;
  }

  /** Call it before the `onModuleInit` of `ScheduleModule`. */
  watch(): void {
    for (const registry of this.registries) this.watchRegistry(registry);
    for (const explorer of this.explorers) this.watchExplorer(explorer);
    for (const orchestrator of this.orchestrators) {
      const mount = orchestrator.onApplicationBootstrap.bind(orchestrator);
      orchestrator.onApplicationBootstrap = (): unknown => {
        this.isMounting = true;
        try {
          return mount();
        } finally {
          this.isMounting = false;
        }
      };
    }
  }

  has(kind: TimerKind, name: string): boolean {
    return this.registries.some((registry) => registry.doesExist(kind, name));
  }

  /** Whether the registry has this timer, or has had one with its name that fired since this monotonic time. */
  hasHad(kind: TimerKind, name: string, since: number): boolean {
    return this.has(kind, name) || this.firings.hasFiredSince(`${kind} ${name}`, since);
  }

  /** Whether this interval is still in the registry under this name, and has not been cleared. */
  isRunning(name: string, handle: object): boolean {
    const holdsIt = (each: Registry): boolean =>
      each.doesExist('interval', name) && each.getInterval(name) === handle;
    return this.registries.some(holdsIt) && !Reflect.get(handle, '_destroyed');
  }

  /** Nest gets an object that stands in for the provider, which may be frozen. */
  private watchExplorer(explorer: Explorer): void {
    const lookUp = explorer.lookupSchedulers.bind(explorer);
    explorer.lookupSchedulers = (instance, key) => {
      const own = this.owner.replaceMethod(instance, key);
      if (own === null) return undefined;
      const method = own ?? markMethod(instance, key);
      return lookUp(method ? { [key]: method } : instance, key);
    };
  }

  private watchRegistry(registry: Registry): void {
    // A constructor may have added timers already.
    for (const [name, job] of registry.getCronJobs()) this.watchTimer('cron', name, job);
    for (const name of registry.getIntervals()) this.watchTimer('interval', name, registry.getInterval(name));
    for (const name of registry.getTimeouts()) this.watchTimer('timeout', name, registry.getTimeout(name));
    for (const kind of ['cron', 'interval', 'timeout'] as const) {
      const add = registry[ADDERS[kind]].bind(registry);
      registry[ADDERS[kind]] = (name, timer) => {
        add(name, timer);
        this.watchTimer(kind, name, timer);
      };
    }
  }

  private watchTimer(kind: TimerKind, name: string, timer: unknown): void {
    if (!isObject(timer) || this.watched.has(timer)) return;
    this.watched.add(timer);
    if (this.isMounting && this.owner.takeTimer(kind, name, timer)) return;
    const { owner, firings, isMounting } = this;
    const job = kind === 'cron' && isCronJob(timer) ? timer : undefined;
    const origin = {
      ...(isMounting
        ? { kind: 'decorated' as const, name: readExpression(job) }
        : { kind, name, since: dateSetUp(owner.now(), owner.isStarting()) }),
      ...(job && { noteWork: (election: object): void => owner.noteWork(job, election) }),
    };
    const runTick = (tick: () => unknown): unknown => {
      if (!isMounting) firings.note(`${kind} ${name}`, owner.now());
      return runFrom(origin, tick);
    };
    if (job) divertTicks(job, (fire) => runTick(() => runAsJob(job, fire)));
    else if (!isMounting) markHandle(timer, runTick);
  }
}

/** Nothing leads from a job to its method. Jobs with one expression tick together, and a date may differ between the nodes. */
function readExpression(job: NestCronJob | undefined): string {
  const source = job?.cronTime.source;
  return typeof source === 'string' ? source : '';
}

/** The tick of a cron job gets its origin from its timer, because the application can fire that job too. */
function markMethod(instance: object, key: string): Callback | undefined {
  const method = peekProperty(instance, key);
  if (typeof method !== 'function' || (kindOf(method) ?? 'cron') === 'cron') return undefined;
  const name = `${classNameOf(instance)}.${key}()`;
  const marked: Callback = async (...args) => {
    // A `@Timeout()` often starts a consumer. What outlives the tick of an interval is usually the rest of that tick.
    const run = kindOf(method) === 'timeout' ? { isEnded: false } : undefined;
    try {
      return await runFrom({ kind: 'decorated', name, run }, (): unknown =>
        Reflect.apply(method, instance, args),
      );
    } finally {
      if (run) run.isEnded = true;
    }
  };
  copyIdentity(method, marked);
  return marked;
}

/** The registry gets an interval or a timeout when it has its callback already, and nothing public leads to that. */
function markHandle(handle: object, runTick: (tick: () => unknown) => unknown): void {
  const callback: unknown = Reflect.get(handle, '_onTimeout');
  if (typeof callback !== 'function') return;
  const marked: Callback = (...args) => runTick(() => Reflect.apply(callback, handle, args));
  Reflect.set(handle, '_onTimeout', marked);
}

function isCronJob(timer: object): timer is NestCronJob {
  const hasMethod = (name: string): boolean => typeof Reflect.get(timer, name) === 'function';
  return Object.isExtensible(timer) && ['start', 'stop', 'fireOnTick'].every(hasMethod);
}
