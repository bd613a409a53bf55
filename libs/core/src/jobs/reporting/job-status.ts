/** What applications and operators see of jobs and schedules. It comes from records and offers, so all nodes show the same. */
import { Inject, Injectable } from '@nestjs/common';
import {
  failuresOf,
  historyOf,
  timingOf,
  waitingSinceOf,
  isClaimed,
  isReleased,
  awaitsOnlyTick,
  hasOwnDelay,
  wasPostponed,
  type CronEnd,
  type CronPastRun,
  type CronRecord,
  type CronRun,
  type NodeOffer,
} from '@nest-cluster/protocol';
import type { Cluster } from '../../membership/cluster.js';
import { ClusterClock } from '../../coordination/cluster-clock.js';
import { OWN_CLUSTER } from '../../node/tokens.js';
import { CronJobs } from '../running/cron-jobs.js';
import { JobPlacement } from '../placing/job-placement.js';
import { RecordCache } from '../storing/record-cache.js';
import {
  countLargeBytes,
  dataOf,
  decoded,
  type StoredRecord,
  idOf,
  isScheduleKey,
  methodKeyOf,
  pauseKeyOf,
  handlerKeyOf,
  UnreadableRecord,
} from '../storing/keys-and-encoding.js';
import { isFailing } from '../storing/schedule-counts.js';
import { findWaitStart } from '../running/refusals.js';

/**
 * `failing`: three runs in a row have failed, or a tick was given up after its attempts. `blocked`: work waits, and no node runs it.
 * `delayed`: a tick has waited for five minutes behind other runs.
 */
export type CronProblem = 'failing' | 'blocked' | 'delayed';

/**
 * `scheduled`: it waits for its tick, or for a free slot. `retrying`: it waits for another attempt, or was postponed by its lock or rate
 * limit. `failed`: its last run has failed. A recurring schedule then still has its next tick, and one for a single time has no run ahead.
 * `blocked`: no node runs it. `stopped`: the application has stopped or deleted its timer on the leader.
 */
export type CronState =
  'scheduled' | 'running' | 'retrying' | 'failed' | 'blocked' | 'paused' | 'stopped' | 'disabled';

/** A job or a schedule, as this node knows it. Times are milliseconds since 1970. */
export interface CronStatus {
  /** The name of a job, or `handler/name` for a schedule. */
  readonly id: string;
  /** The name of the job or schedule. */
  readonly name: string;
  /** The handler of a schedule; null for a job. */
  readonly handler: string | null;
  /** Its state, as the dashboard shows it. Only a mock may lack it. */
  readonly state?: CronState;
  /** The cron expression or interval, with its dates; empty for a schedule with `at`. */
  readonly expression: string;
  /** Time zone of the expression. */
  readonly timeZone: string;
  /** The only tick of a schedule with `at`; otherwise null. */
  readonly at: number | null;
  /** The data of a schedule. */
  readonly data: unknown;
  /** The next tick or attempt; null if there is none, as during a pause. */
  readonly next: number | null;
  /** True after `pause()`, or while its handler is paused. */
  readonly isPaused: boolean;
  /** The method has `disabled: true` on all nodes that have it. */
  readonly isDisabled: boolean;
  /** Names of the nodes that can run it. */
  readonly nodes: readonly string[];
  /** The current run; null if there is none. Its `owner` is null while it waits for another attempt. */
  readonly running: CronRun | null;
  /** When `run()` has asked for a run that no node has taken yet. Missing without one. */
  readonly requestedAt?: number;
  /** Since when a tick has been due without a start; null if none is. */
  readonly waitingSince: number | null;
  /** How the last tick has ended; null before the first one. */
  readonly last: CronEnd | null;
  /** The last 20 runs of a job, or 3 of a schedule, latest first. */
  readonly history: readonly CronPastRun[];
  /** Number of runs in a row that have failed. */
  readonly failures: number;
  /** What an operator should look at; null if nothing. */
  readonly problem: CronProblem | null;
  /** When the last successful run ended; null before that. */
  readonly succeededAt: number | null;
  /** Number of missed ticks since its record began. */
  readonly missed: number;
}

/** What `getSchedule()` finds. */
export interface ScheduleStatus extends CronStatus {
  /** Its state, as the dashboard shows it. */
  readonly state: CronState;
}

/** The schedules of one handler. */
export interface ScheduleHandlerStatus {
  /** Name of the handler. */
  readonly name: string;
  /** Names of the nodes that can run it. */
  readonly nodes: readonly string[];
  /** Names of the nodes that take its schedules now. */
  readonly runners: readonly string[];
  /** The sum of the `concurrency` of its runners. */
  readonly concurrency: number;
  /** Number of its schedules. */
  readonly schedules: number;
  /** Number of schedules that are due and have not begun; 0 while the handler is paused. */
  readonly due: number;
  /** Number of schedules that run now. */
  readonly running: number;
  /** Number of schedules that keep failing, or were given up. */
  readonly failing: number;
  /** Schedules wait, and no node runs them. */
  readonly isBlocked: boolean;
  /** True after `pauseHandler()`. */
  readonly isPaused: boolean;
  /** Since when the earliest of its schedules has been due without a start, in milliseconds since 1970; null if none is. */
  readonly waitingSince: number | null;
}

/** Makes what a list keeps of large data, whose record has about so many bytes. */
type Abridge = (data: unknown, bytes: number) => unknown;

/** A tick that has waited so long behind other runs is a problem, in milliseconds. */
export const DELAYED_MS = 300_000;
/** Work that is so late does not merely wait for an election, in milliseconds. */
const OVERDUE_MS = 30_000;

@Injectable()
export class JobStatus {
  constructor(
    @Inject(CronJobs) private readonly local: CronJobs,
    @Inject(RecordCache) private readonly records: RecordCache,
    @Inject(JobPlacement) private readonly placement: JobPlacement,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
  ) {}

  /** Waits like the calls of `ClusterCrons` on a node that has just started. */
  async awaitCopy(): Promise<void> {
    await this.records.awaitCopy();
  }

  /** A job that no node has is included once it is overdue. */
  jobs(): CronStatus[] {
    return this.methods().flatMap((key) => {
      if (isScheduleKey(key)) return [];
      const status = this.of(key);
      const isLeft =
        status.problem === 'blocked' &&
        this.placement.offersOf(key).length === 0 &&
        !this.records.readable(key)?.isTimer;
      return this.isOffered(key) || isLeft ? [status] : [];
    });
  }

  handlers(): ScheduleHandlerStatus[] {
    const now = this.clock.now();
    return this.methods()
      .filter(isScheduleKey)
      .map((method) => {
        const nodes = this.nodesOf(method);
        const { dueAt: earliest, stillFailing: _internal, ...counts } = this.records.countsOf(method, now);
        const isPaused = this.records.isHeld(method);
        const announced = counts.schedules > 0 ? this.findAnnouncedWait(method) : Infinity;
        const waitingSince = this.sinceDue(method, Math.min(earliest, announced));
        // Schedules may be overdue because they wait for a slot, or because their key rests for its rate limit.
        const isStuck =
          counts.running === 0 &&
          !this.placement.offersOf(method).some(({ hasRestingKey }) => hasRestingKey) &&
          (this.sinceDue(method, earliest) ?? Infinity) < now - OVERDUE_MS;
        const isBlocked = isStuck || (counts.schedules > 0 && nodes.length === 0 && !isPaused);
        const own = this.local.all.get(method);
        const runners =
          own?.method.isLeaderOnly && !own.method.isDisabled
            ? nodes.filter((node) => node === own.leader)
            : this.placement.listRunners(method);
        return {
          name: idOf(method),
          nodes,
          runners,
          concurrency: this.sumConcurrency(method, runners),
          ...counts,
          due: isPaused ? 0 : counts.due,
          isBlocked,
          isPaused,
          waitingSince,
        };
      });
  }

  /** A page of the schedules whose ids follow `after`. */
  schedules(handler: string | undefined, onlyFailing: boolean, after: string, limit: number): CronStatus[] {
    const prefix = handler === undefined ? '' : `${handler}/`;
    const page: CronStatus[] = [];
    for (const key of this.records.scheduleKeys.after(handlerKeyOf(after > prefix ? after : prefix))) {
      if (page.length === limit || (handler !== undefined && idOf(methodKeyOf(key)) !== handler)) break;
      const record = this.records.readable(key);
      if (!onlyFailing || record === undefined || isFailing(record)) page.push(this.of(key));
    }
    return page;
  }

  /** Like `schedules`, but also finds indexed schedules. */
  async listSchedules(...query: Parameters<JobStatus['schedules']>): Promise<CronStatus[]> {
    const { index } = this.records;
    if (!index.isActive) return this.schedules(...query);
    const page: CronStatus[] = [];
    for await (const [key, stored] of index.list(...query)) page.push(this.describe(key, readable(stored)));
    return page;
  }

  /** Whether the schedules of a handler, or else of any handler, may have large data. */
  hasLargeData(handler: string | undefined): boolean {
    return this.records.index.isActive && this.records.index.hasLargeData(handler);
  }

  /** Like `listSchedules` for indexed schedules, but keeps only what `abridge` makes of large data. */
  async listAbridged(abridge: Abridge, ...query: Parameters<JobStatus['schedules']>): Promise<CronStatus[]> {
    const page: CronStatus[] = [];
    for await (const [key, stored] of this.records.index.list(...query))
      page.push(this.describeRow(key, stored, abridge));
    return page;
  }

  /** Asks the store, because the copy of this node may lack a schedule that another node has just made. */
  async readSchedule(key: string): Promise<ScheduleStatus | undefined> {
    try {
      const current = await this.records.readCurrent(key);
      return current && this.describe(key, current.record);
    } catch (error) {
      if (error instanceof UnreadableRecord) return this.describe(key, undefined);
      throw error;
    }
  }

  /** The due schedules that have waited longest for their start. */
  async listDue(handler: string | undefined, limit: number, abridge: Abridge): Promise<CronStatus[]> {
    const { index } = this.records;
    const found: CronStatus[] = [];
    for (const { name, isPaused } of this.handlers()) {
      if (isPaused || (handler ?? name) !== name) continue;
      if (index.isActive)
        for (const [key, stored] of await index.listDue(name, limit))
          found.push(this.describeRow(key, stored, abridge));
      else
        for (const key of this.records.keysOf(handlerKeyOf(name))) {
          const record = this.records.readable(key);
          if (record && waitingSinceOf(record) <= this.clock.now()) found.push(this.describe(key, record));
        }
    }
    return found
      .filter(({ waitingSince, running }) => waitingSince !== null && !isClaimed(running))
      .sort((one, other) => Number(one.waitingSince) - Number(other.waitingSince))
      .slice(0, limit);
  }

  findGivenUpAt(method: string): number {
    const sources = [this.local.all.get(method)?.runs, ...this.placement.offersOf(method)];
    return Math.max(...sources.map((source) => source?.givenUpAt ?? -Infinity));
  }

  countStillFailing(method: string): number {
    return this.records.countsOf(method).stillFailing;
  }

  /** The names of the nodes on which the runs of a method keep failing, although they succeed on others. */
  listBrokenNodes(method: string): string[] {
    const offers = this.placement.offersOf(method);
    const isOutdone = ({ node, givesUp }: NodeOffer): boolean =>
      offers.some(
        ({ health, rescued }) => health === 'succeeds' && (givesUp || (rescued?.includes(node.name) ?? true)),
      );
    return offers
      .filter((offer) => offer.health === 'failsAlone' && isOutdone(offer))
      .map(({ node }) => node.name)
      .sort();
  }

  isOffered(method: string): boolean {
    return this.local.all.has(method) || this.placement.isOffered(method);
  }

  of(key: string): CronStatus {
    const method = methodKeyOf(key);
    return this.describe(
      key,
      this.records.readable(key === method ? this.placement.findRecordKey(key) : key),
    );
  }

  private describeRow(key: string, stored: StoredRecord, abridge: Abridge): CronStatus {
    const record = readable(stored);
    const status = this.describe(key, record);
    const bytes = record ? countLargeBytes(record) : 0;
    return bytes === 0 ? status : { ...status, data: abridge(status.data, bytes) };
  }

  private describe(key: string, record: CronRecord | undefined): ScheduleStatus {
    const method = methodKeyOf(key);
    const own = this.local.all.get(method)?.method;
    const offers = this.placement.offersOf(method);
    const { expression = '', timeZone = 'UTC' } =
      own?.timing ?? (record ? timingOf(record) : offers[0]) ?? {};
    const nodes = this.nodesOf(method);
    const isDisabled = nodes.length === 0 && (offers.length > 0 || own?.isDisabled === true);
    const isStopped = offers.some((offer) => offer.isStopped);
    const { run = null, last = null, succeededAt = null, missed = 0, upTo = 0 } = record ?? {};
    const isPaused = record?.isPaused === true || this.records.isHeld(method);
    const waitingSince =
      record && !isDisabled
        ? this.sinceDue(
            method,
            Math.min(this.dueAtOf(method, record), this.findRunWait(key, record), findHeldTick(record)),
          )
        : null;
    // Otherwise the nodes that had it enabled may only be down, and its ticks wait for them (C12).
    const isSwitchedOff = isDisabled && (record === undefined || (record.disabledAt ?? -Infinity) >= upTo);
    const tick = own?.timing?.schedule?.next(Math.max(this.clock.now(), upTo)) ?? record?.nextAt ?? null;
    const status: CronStatus = {
      id: idOf(key),
      name: key === method ? idOf(key) : key.slice(method.length + 1),
      handler: key === method ? null : idOf(method),
      expression,
      timeZone,
      at: record?.definition?.at ?? null,
      data: record && dataOf(record),
      next: isPaused || isDisabled || isStopped || record?.isCancelled ? null : (run?.retryAt ?? tick),
      isPaused,
      isDisabled,
      nodes,
      running: run && { ...run },
      ...(typeof record?.askedAt === 'number' && { requestedAt: record.askedAt }),
      waitingSince,
      last: last && { ...last },
      history: record ? historyOf(record).map((past) => ({ ...past })) : [],
      failures: record ? failuresOf(record) : 0,
      problem:
        isSwitchedOff && key === method ? null : this.problemOf(key, record, nodes.length > 0, waitingSince),
      succeededAt,
      missed,
    };
    const state = isStopped && !isClaimed(run) ? 'stopped' : findCronState(status);
    if (state !== 'failed' || !record || !awaitsOnlyTick(record)) return Object.assign(status, { state });
    // Only a manual run begins during a pause.
    return Object.assign(status, {
      state: isPaused && record.askedAt === null ? 'paused' : 'scheduled',
    } as const);
  }

  private problemOf(
    key: string,
    record: CronRecord | undefined,
    hasNodes: boolean,
    waitingSince: number | null,
  ): CronProblem | null {
    const isBlocked = isScheduleKey(key) ? !hasNodes : this.isOverdue(key, record);
    if (isBlocked) return 'blocked';
    // A schedule without a record is one that cannot be read.
    if (record ? isFailing(record) : isScheduleKey(key)) return 'failing';
    return (waitingSince ?? Infinity) < this.clock.now() - DELAYED_MS ? 'delayed' : null;
  }

  /** Only the node that has claimed a run knows whether it still waits for a lock or a rate limit. `Infinity` if none does. */
  findAnnouncedWait(method: string): number {
    return Math.min(...this.placement.offersOf(method).map(({ waitingSince = Infinity }) => waitingSince));
  }

  private findRunWait(key: string, { run, isPaused }: CronRecord): number {
    if (run === null || isPaused) return Infinity;
    if (!isReleased(run)) return this.findAnnouncedWait(key);
    if (!wasPostponed(run)) return Infinity;
    return hasOwnDelay(run) ? (run.postponedTo ?? Infinity) : findWaitStart(run);
  }

  /** Returns since when work for this time has been due, or null if it is not due yet. The pause of a handler is no wait. */
  private sinceDue(method: string, at: number): number | null {
    const pause = this.records.readable(pauseKeyOf(method));
    const since = pause?.isPaused ? Infinity : Math.max(at, pause?.upTo ?? 0);
    return since <= this.clock.now() ? since : null;
  }

  private dueAtOf(method: string, record: CronRecord): number {
    const { nextAt, upTo } = record;
    if (isScheduleKey(method) || (nextAt ?? 0) > upTo) return waitingSinceOf(record);
    // A record that 0.1 has stored has no current `nextAt`.
    return waitingSinceOf({
      ...record,
      nextAt: this.local.all.get(method)?.method.timing?.schedule?.next(upTo) ?? null,
    });
  }

  private isOverdue(key: string, record: CronRecord | undefined): boolean {
    const { nodes } = this.cluster;
    const before = this.clock.now() - OVERDUE_MS;
    const own = this.local.all.get(key)?.method;
    if (record === undefined)
      return this.placement
        .offersOf(key)
        .some(({ state, node }) => state === 'open' && node.startedAt < before);
    const { run } = record;
    if (isClaimed(run))
      return (
        !record.isPaused &&
        run.startedAt < before &&
        !nodes.some(({ up, incarnation }) => up && incarnation === run.owner)
      );
    return this.dueAtOf(key, record) < before - (own?.initialDelayMs ?? 0);
  }

  private sumConcurrency(method: string, runners: readonly string[]): number {
    const offers = this.placement.offersOf(method).filter(({ node }) => runners.includes(node.name));
    return offers.reduce((sum, { concurrency = 0 }) => sum + concurrency, 0);
  }

  private methods(): string[] {
    return [
      ...new Set([...this.local.all.keys(), ...this.placement.methods(), ...this.records.methods()]),
    ].sort();
  }

  private nodesOf(method: string): string[] {
    return this.placement
      .offersOf(method)
      .flatMap(({ state, node }): string[] => (state === 'disabled' ? [] : [node.name]))
      .sort();
  }
}

export function withState(status: CronStatus): ScheduleStatus {
  return Object.assign(status, { state: findCronState(status) });
}

/** The status of a mock may lack its state. */
export function findCronState(status: CronStatus): CronState {
  const { state, problem, isDisabled, isPaused, running, failures } = status;
  if (state !== undefined) return state;
  if (problem === 'blocked') return 'blocked';
  if (isClaimed(running)) return 'running';
  if (isDisabled) return 'disabled';
  // Only the pause of its handler leaves a schedule `failing`, and the operator still has to repeat it.
  if (isPaused && (running || problem !== 'failing')) return 'paused';
  if (running) return 'retrying';
  return failures > 0 || problem === 'failing' ? 'failed' : 'scheduled';
}

/** Since when the first later tick waits behind one that its method has postponed. */
function findHeldTick({ run, nextAt, isPaused }: CronRecord): number {
  return run?.postponedTo === undefined || isPaused
    ? Infinity
    : Math.max(nextAt ?? Infinity, run.postponedAt ?? 0);
}

function readable(stored: StoredRecord): CronRecord | undefined {
  try {
    return decoded(stored)?.record;
  } catch {
    return undefined;
  }
}
