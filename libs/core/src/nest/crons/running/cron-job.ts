/**
 * One `@ClusterCron()` or `@OnClusterSchedule()` method on this node: executes what its scheduler decides. It outlives an incarnation of
 * the node, because the method may still be running when the node enters the cluster again.
 */
import {
  ClusterError,
  createScheduler,
  describeAttempt,
  mayStartTicks,
  timingOf,
  hasPlan,
  isUp,
  leavingRecord,
  type Claimant,
  type CronRecord,
  type EndedRun,
  type JobInput,
  type JobOutcome,
  type JobPlan,
  type Placement,
  type PlacementRequest,
  type SchedulerEffect,
  type SchedulerInput,
  type SchedulerMachine,
  definitionOfRun,
  repeatsFailure,
} from '@nest-cluster/protocol';
import { TIMER_MAX_MS, type Cancel } from '../../../ports/runtime.js';
import { codeOf } from '../../../ports/unknown-value.js';
import { CronFailedEvent } from '../declaring/tick-and-events.js';
import { summarizeError } from '../history/run-reports.js';
import { HandlerShare } from '../placing/handler-share.js';
import { MethodHealth } from '../placing/method-health.js';
import { OfferAnnouncer } from '../placing/offer-announcer.js';
import { readWaits } from '../storing/wait-records.js';
import { planReturn, type Refusal } from './refusals.js';
import { WaitingRuns } from './waiting-runs.js';
import type { JobListener, JobMethod, JobParts } from './job-parts.js';
import { GatedClaim } from './gated-claim.js';
import { HAS_GATE } from '../../method-gate.js';
import { MethodCaller } from './method-caller.js';
import { JobRun, type RunOutcome } from './job-run.js';
import { dataOf, handlerKeyOf, idOf } from '../storing/keys-and-encoding.js';
import { readFormerInstants, readInstants } from '../timing/recurrence.js';
import { RunOwners } from './run-owners.js';
import { inCleanContext } from '../../../ports/clean-context.js';
import { isUnrecoverable } from '../declaring/unrecoverable-error.js';

type Effect<Type> = Extract<SchedulerEffect, { readonly type: Type }>;

const ABORT_REASONS = {
  cancelled: 'was cancelled',
  takenOver: 'runs on another node now',
  done: 'has succeeded on another node',
};
/** The node is not in the cluster, so no write can succeed. */
const LEFT: readonly string[] = ['CLUSTER_STOPPED', 'CLUSTER_NOT_STARTED', 'CLUSTER_STORE_NOT_READY'];
/** A node that does not lead waits so long before it takes over a run, in milliseconds. Its owner may be new, or not know yet that it is cut off. */
const TAKEOVER_MS = 2_000;
/** A longer time between two steps of a run is logged as a block, in milliseconds. The scheduler has a step in each second. */
const BLOCKED_MS = 5_000;
/** Minimum interval of reports about records, in milliseconds. Thousands may fail for one reason. */
const REPORT_MS = 1_000;

export class CronJob {
  private readonly machine: SchedulerMachine;
  private timer: { readonly at: number; readonly cancel: Cancel } | undefined;
  private opening: Cancel | undefined;
  private isOpen = false;
  /** Free places are filled at the end of this iteration of the event loop. */
  private isFilling = false;
  /** Whether this node could run the method when the scheduler last asked. The scheduler wakes all records when this becomes true. */
  private wasRunner = false;
  /** When that last became true, by the wall clock. A node may join long after its start. */
  private runnerSince = 0;
  /** A bootstrap hook has asked for a run, and may be waiting for it. Only manual runs start (N10). */
  private runsForHook = false;
  /** The name and incarnation under which this node claims ticks. */
  private self: Claimant = { node: '', owner: '' };
  private readonly awaitingIdle: (() => void)[] = [];
  private readonly runs = new Map<string, { readonly run: JobRun; readonly ended: Promise<unknown> }>();
  private readonly owners: RunOwners;
  readonly caller: MethodCaller;
  private readonly share: HandlerShare;
  /** Only a method with `runOn: 'any'` tracks its health. */
  private readonly health: MethodHealth | undefined;
  private readonly waiting = new WaitingRuns();
  private readonly announcer: OfferAnnouncer;
  /** The token of the last known leader. A job for any node also runs while there is none. */
  private token: number | undefined;
  /** The highest token of any leader. A term may pass without a claim of this node, and neither a record nor the clock need show it. */
  private seenToken = 0;
  /** Monotonic time at which the event loop was last seen to turn. */
  private awakeAt = 0;
  private reportedAt = -Infinity;
  /** Runs on this node by their result, and ticks that this node found missed. */
  readonly counts = { done: 0, failed: 0, interrupted: 0, missed: 0 };

  constructor(
    readonly method: JobMethod,
    private readonly parts: JobParts,
    private readonly listener: JobListener,
  ) {
    const { records, leadership } = parts;
    this.owners = new RunOwners(parts, {
      awaited: (node) => listener.awaited(idOf(method.key), node),
      gone: () => this.wakeScheduler(),
    });
    this.caller = new MethodCaller(method, parts, this.owners, () => this.place());
    this.share = new HandlerShare(records, () => parts.clock.now());
    const health = (this.health = method.runsOnAny
      ? new MethodHealth(
          method.rules,
          () => this.self,
          () => parts.placement.offersOf(method.key),
          () => parts.runtime.mono(),
        )
      : undefined);
    this.announcer = new OfferAnnouncer(method, parts.placement, health, (now) => ({
      waitingSince: this.waiting.findEarliest(now),
      awaitedMs: this.owners.awaitsBlocks
        ? this.owners.shareWaits(parts.placement.offersOf(method.key))
        : undefined,
    }));
    this.machine = createScheduler({
      concurrency: method.concurrency,
      slotsMax: health && !method.timing ? () => health.countPlaces() : undefined,
      quarantine: parts.quarantine && {
        enter: (...place) => this.takeQuarantine(...place),
        leave: (key) => parts.quarantine.leave(key),
      },
      names: () => (method.timing ? [this.recordKey] : records.keysOf(method.key)),
      register: (key) => records.peek(key),
      plan: (record, key) => this.planOf(record, key),
      self: () => ({ node: this.self.node, owner: this.self.owner, token: this.readToken() }),
      leads: () => this.updateRunnerRole(),
      freesSlotEarly: () => !method.timing && records.index?.isActive === true,
      backlogSince: () => this.share.findBacklogSince(),
      deferMs: method.timing ? undefined : (key) => this.share.measureDeferral(key),
      isUp: (owner, run) =>
        this.owners.mayWork(owner, run, leadership.isLeader() && !method.runsOnAny ? 0 : TAKEOVER_MS),
      delayMs: health && ((record) => this.measureDelay(health, record)),
    });
    this.setOpen(false);
  }

  /** A run is under way on any node, or waits to be repeated. */
  get hasRun(): boolean {
    const { records, clock } = this.parts;
    if (this.runs.size > 0) return true;
    if (this.method.timing) return Boolean(records.readable(this.recordKey)?.run);
    const { running, dueAt } = records.countsOf(this.method.key);
    return running > 0 || (dueAt <= clock.now() && records.pauseOf(this.method.key)?.until !== Infinity);
  }

  /** The name of the node that leads the election of the method. */
  get leader(): string | undefined {
    return this.parts.leadership.leader?.name;
  }

  private get runOn(): PlacementRequest['runOn'] {
    const { isLeaderOnly, runsOnAny, timing } = this.method;
    if (runsOnAny) return timing ? 'any' : 'spread';
    return isLeaderOnly ? 'leaderOnly' : 'leader';
  }

  private get recordKey(): string {
    return this.parts.records.findKey(this.method.key, this.method.formerKeys);
  }

  private get takesRuns(): boolean {
    return this.isOpen || this.runsForHook;
  }

  startForHook(): void {
    const { name, incarnation } = this.parts.cluster.self;
    this.self = { node: name, owner: incarnation };
    this.runsForHook = !this.method.isDisabled && !this.parts.holdsWork;
    this.wakeScheduler();
  }

  start(): void {
    const { name, incarnation } = this.parts.cluster.self;
    const { isDisabled, initialDelayMs } = this.method;
    this.opening?.();
    if (this.takesRuns) this.setOpen(false);
    this.self = { node: name, owner: incarnation };
    if (isDisabled || this.parts.holdsWork) return;
    if (initialDelayMs === 0) return this.setOpen(true);
    this.opening = this.parts.runtime.background(Math.min(initialDelayMs, TIMER_MAX_MS), () =>
      this.setOpen(true),
    );
  }

  /** Starts no more runs, and gives up those that wait for a lock or a rate limit. */
  close(): void {
    this.opening?.();
    if (this.takesRuns) this.setOpen(false);
    for (const { run } of this.runs.values()) run.withdraw(leaving());
  }

  /** Notes in the records that this node shuts down. A run that outlasts the shutdown then uses up no attempt (C7). Never rejects. */
  async announceLeaving(stopsBy: number): Promise<void> {
    const { owner } = this.self;
    await Promise.allSettled(
      Array.from(this.runs.keys(), (key) =>
        this.parts.records.change(key, (record) => leavingRecord(record, owner, stopsBy)),
      ),
    );
  }

  /** Closes the job, and asks the current runs to stop, so that another node repeats them. */
  stop(): void {
    this.close();
    for (const { run } of this.runs.values()) run.abort('moved', leaving());
  }

  /** The current runs do not count as completed, however they end. */
  abandon(): void {
    this.stop();
    for (const { run } of this.runs.values()) run.abandon();
  }

  /** Lets the scheduler decide again, because this record has changed. Without a key, the nodes have changed. */
  wakeScheduler(key?: string): void {
    if (key === undefined)
      this.seenToken = Math.max(this.seenToken, this.parts.leadership.leader?.token ?? 0);
    if (!this.takesRuns && this.machine.isIdle) return;
    if (key === undefined) {
      this.health?.update();
      return this.stepScheduler({ type: 'changed' });
    }
    if (!this.mayActOn(key)) return;
    this.passOnRetry(key);
    this.stepRecord(key, { type: 'changed' });
  }

  /** Lets the scheduler decide again about all records, because the pause of the handler or the record of a former name has changed. */
  replanRecords(): void {
    if (this.takesRuns) this.stepScheduler({ type: 'replanned' });
  }

  /** Resolves when the methods that run now have ended. */
  async awaitMethods(): Promise<void> {
    await Promise.all(Array.from(this.runs.values(), ({ ended }) => ended));
  }

  /** Resolves when no run is under way, and the last result is recorded. */
  async awaitIdle(): Promise<void> {
    if (!this.machine.isIdle) await new Promise<void>((resolve) => this.awaitingIdle.push(resolve));
  }

  /** A node that does not run the method only has to give up a claim of its own, for whose result other nodes would wait (C4). */
  private mayActOn(key: string): boolean {
    if (this.wasRunner || !this.machine.isIdle) return true;
    return this.parts.records.readable(key)?.run?.owner === this.self.owner || this.mayRun();
  }

  private measureDelay(health: MethodHealth, record: CronRecord | undefined): number {
    if (!this.method.timing) return health.measureDelay(record);
    // A retry is no run that a shutdown has handed over, so it is not bound to the youngest node.
    const kind = record?.run && record.run.retryAt === undefined ? 'run' : 'tick';
    return Math.max(this.place().delayMs[kind], health.measureJobDelay(record));
  }

  /** The index has reserved the row for this node, so the others would not see a retry that it leaves to them. */
  private passOnRetry(key: string): void {
    const { records, clock } = this.parts;
    if (this.runOn !== 'spread' || !records.index?.isActive) return;
    const record = records.readable(key);
    const delayMs = this.health?.measureDelay(record) ?? 0;
    if (delayMs > 0 && (record?.run?.retryAt ?? 0) + delayMs > clock.now()) records.index.passOn(key);
  }

  private takeQuarantine(key: string, ms: number, patienceMs: number): boolean {
    const hasPlace = this.parts.quarantine.enter(key, ms, patienceMs);
    const now = this.parts.clock.now();
    if (hasPlace) this.waiting.endWait(key);
    else this.waiting.noteWait(key, now, now);
    return hasPlace;
  }

  private setOpen(isOpen: boolean): void {
    this.isOpen = isOpen;
    this.runsForHook = false;
    this.announceOffer();
    // A closed scheduler gets no changes. It must see that it does not lead, so that it wakes all records when it does again.
    this.stepScheduler({ type: isOpen ? 'changed' : 'tick' });
  }

  private announceOffer(): void {
    const runs = { hasRuns: this.runs.size > 0, stoodIn: this.caller.standInRuns > 0 };
    this.runGuarded(this.method.key, () => this.announcer.announceOffer(this.isOpen, runs));
  }

  private planOf(record: CronRecord | undefined, key: string): JobPlan | undefined {
    const { rules, timing } = this.method;
    if (this.runsForHook && !record?.askedAt && !record?.run?.isManual) return undefined;
    if (timing !== undefined) {
      // A former record that has just moved must not be made again.
      if (key !== this.recordKey || (key !== this.method.key && record === undefined)) return undefined;
      const former = record && !hasPlan(record, timing) ? readFormerInstants(record) : undefined;
      return { ...rules, ...timing, former, waits: readWaits(this.parts.records, key) };
    }
    if (record?.definition === undefined) return undefined;
    const { expression, timeZone } = timingOf(record);
    const pause = this.parts.records.pauseOf(this.method.key);
    const schedule = readInstants(record);
    const waits = schedule ? readWaits(this.parts.records, this.method.key) : undefined;
    // V8 is slow to add properties after a leading spread.
    return { expression, timeZone, schedule, pause, waits, ...rules };
  }

  /** Notes and returns whether this node runs the method. A node that begins to run a handler also begins to read its indexed schedules. */
  private updateRunnerRole(): boolean {
    const { records } = this.parts;
    const { key, timing, concurrency, rules } = this.method;
    const isRunner = this.mayRun();
    if (isRunner && !this.wasRunner) this.runnerSince = this.parts.runtime.wall();
    if (isRunner && !this.wasRunner && timing === undefined) {
      this.share.begin();
      records.index?.follow(key, () => ({
        isRunner: this.wasRunner,
        isPaused: this.runsForHook || records.pauseOf(key)?.until === Infinity,
        concurrency,
        hasRun: (id) => this.runs.has(handlerKeyOf(id)),
        takesRetry: (record) => this.health?.measureDelay(record) === 0,
        keepFailedMs: rules.keepFailedMs,
        freeSlots: this.machine.freeSlots,
        share: this.share.current,
      }));
    }
    return (this.wasRunner = isRunner);
  }

  private mayRun(): boolean {
    const { leadership, clock, cluster } = this.parts;
    if (!this.takesRuns) return false;
    const { role, share } = this.place();
    if (share) this.share.current = share;
    // While a renewal of the lease is overdue, no work may begin.
    const isRunner =
      role === 'leader'
        ? !leadership.isSuspended && mayStartTicks(cluster)
        : role === 'standIn' && this.owners.reachesQuorum();
    return isRunner && clock.isSure(() => this.owners.countUp() - 1);
  }

  /**
   * A restored lease names a leader of long ago, and a lost one names none. Tokens follow the clock, so until this node meets a leader,
   * the time at which it became a runner lies between the last token and the next one.
   */
  private readToken(): number {
    const { cluster } = this.parts;
    const { leader } = this.parts.leadership;
    const meetsLeader = (): boolean =>
      cluster.nodes.some((node) => node.incarnation === leader?.incarnation && isUp(node));
    if (leader && (this.token !== undefined || meetsLeader()))
      this.token = Math.max(leader.token, this.token ?? 0);
    const since = this.wasRunner ? this.runnerSince : this.parts.runtime.wall();
    return Math.max(this.seenToken, this.token ?? Math.max(leader?.token ?? 0, Math.floor(since)));
  }

  private place(): Placement {
    return this.parts.placement.place({
      key: this.recordKey,
      self: this.self.owner,
      runOn: this.runOn,
      holdsLease: this.parts.leadership.isLeader(),
      isInHook: this.runsForHook,
    });
  }

  private noteAwake(mono: number): void {
    const ms = mono - this.awakeAt;
    this.awakeAt = mono;
    if (ms > BLOCKED_MS && this.runs.size > 0) this.listener.blocked(idOf(this.method.key), ms);
  }

  private stepRecord(key: string, input: JobInput): void {
    this.stepScheduler({ type: 'job', name: key, input });
    if (this.isFilling || this.timer?.at !== 0 || this.method.timing || !this.parts.records.index?.isActive)
      return;
    // The next claims then reach the index in one request with the results. A timer would come too late for that.
    this.isFilling = true;
    this.parts.runtime.turnEnd(() => {
      this.isFilling = false;
      this.timer?.cancel();
      this.timer = undefined;
      this.stepScheduler({ type: 'tick' });
    });
  }

  private stepScheduler(input: SchedulerInput): void {
    const clocks = this.parts.runtime.clocks();
    this.noteAwake(clocks.mono);
    const now = { mono: clocks.mono, wall: this.parts.clock.now(clocks) };
    for (const effect of this.machine.step(input, now))
      this.runGuarded(effect.name, () => this.carryOut(effect));
    this.armTimer();
    if (this.isOpen && this.announcer.updateTrouble(now)) this.announceOffer();
  }

  /** An error must not end the process, or the job. */
  private runGuarded(key: string, act: () => void): void {
    try {
      act();
    } catch (error) {
      this.reportRecordError(key, error);
    }
  }

  private reportRecordError(key: string, error: unknown): void {
    const now = this.parts.runtime.mono();
    if (now < this.reportedAt + REPORT_MS || !this.mayRun()) return;
    this.reportedAt = now;
    this.listener.failed(idOf(key), error);
  }

  private armTimer(): void {
    const { machine, timer } = this;
    const { runtime } = this.parts;
    if (machine.isIdle) for (const resolve of this.awaitingIdle.splice(0)) resolve();
    const at = machine.isIdle && !this.takesRuns ? Infinity : machine.nextDeadline();
    if (timer !== undefined && timer.at <= at && at < Infinity) return;
    timer?.cancel();
    this.timer = undefined;
    if (at === Infinity) return;
    const cancel = runtime.background(Math.max(0, Math.ceil(at - runtime.mono())), () => {
      this.timer = undefined;
      this.stepScheduler({ type: 'tick' });
    });
    this.timer = { at, cancel };
  }

  private carryOut(effect: SchedulerEffect): void {
    const { name: key } = effect;
    switch (effect.type) {
      case 'write':
        return this.write(effect);
      case 'decided':
        this.counts.missed += effect.change.missed?.count ?? 0;
        for (const ended of effect.runs) this.reportEnd(key, ended);
        return this.listener.decided(this.nameRecord(key), effect.change);
      case 'outdated':
        return this.listener.outdated?.(key, effect.runs);
      case 'run':
        return void this.run(effect);
      case 'abort': {
        const why = ABORT_REASONS[effect.reason];
        const run = this.runs.get(key)?.run;
        if (run && effect.reason === 'cancelled') run.isCancelled = true;
        return run?.abort('interrupted', new ClusterError('CLUSTER_STOPPED', `${idOf(key)} ${why}`));
      }
      case 'unreadable':
        this.parts.records.index?.postpone(key);
        return this.reportRecordError(key, effect.error);
    }
  }

  private write({ name: key, record, revision, isResult, runs }: Effect<'write'>): void {
    const answer = (outcome: JobOutcome): void => this.stepRecord(key, { type: 'answered', outcome });
    this.parts.records
      .write(key, record, revision, isResult ? 'result' : 'claim', runs)
      .then(answer, (error: unknown) => {
        if (!isResult) this.reportRecordError(key, error);
        answer({ type: LEFT.includes(codeOf(error) ?? '') ? 'left' : 'failed' });
      });
  }

  private async run(effect: Effect<'run'>): Promise<void> {
    const { name: key } = effect;
    const gated = this.method.declaration?.marks.has(HAS_GATE)
      ? new GatedClaim(this.method, this.parts, this.waiting, effect)
      : undefined;
    const run = new JobRun(this.parts.runtime, gated);
    const ended = inCleanContext(() => this.work(run, effect));
    this.runs.set(key, { run, ended });
    const outcome = await ended;
    const call = run.measureCall();
    const refusedForMs = outcome.refusal && (await this.restAfter(outcome.refusal, run, effect));
    run.stopWatch?.();
    gated?.endWait();
    this.noteAwake(this.parts.runtime.mono());
    await this.parts.records.passWrites();
    this.runs.delete(key);
    const { result, error } = outcome;
    if (result !== 'notStarted' && result !== 'postponed')
      this.counts[result === 'moved' ? 'interrupted' : result]++;
    if (!outcome.refusal) this.waiting.endWait(key);
    const isFinal = isUnrecoverable(error);
    if (result === 'done') this.health?.noteSuccess();
    // The application has said that a final error lies in the work, and not in this node.
    if (result === 'failed' && !isFinal) this.health?.noteFailure(`${key} ${effect.run.scheduledAt}`);
    if (result === 'failed') this.runGuarded(key, () => this.reportFailure(effect, error, isFinal));
    const end = { result, isFinal, call, refusedForMs, ...summarizeError(error, result === 'failed') };
    this.stepRecord(key, { type: 'ended', ...end });
    this.reportEnd(key, describeAttempt({ run: effect.run, ...end }));
  }

  private reportEnd(key: string, run: EndedRun | undefined): void {
    if (run?.attempt)
      this.runGuarded(key, () => this.listener.ended?.(this.method.timing ? this.method.key : key, run));
  }

  /** Resolves with the time after which the refused run is due again. */
  private async restAfter(
    refusal: Refusal,
    run: JobRun,
    { name: key, run: claim }: Effect<'run'>,
  ): Promise<number> {
    const { runtime, clock } = this.parts;
    const { restMs, delayMs } = planReturn(refusal, claim, runtime.random);
    this.waiting.noteWait(key, claim.postponedAt ?? claim.startedAt, clock.now() + delayMs);
    await run.rest(restMs);
    return delayMs;
  }

  private reportFailure({ name: key, run, record }: Effect<'run'>, error: unknown, isFinal: boolean): void {
    const { records, runtime } = this.parts;
    const known = records.readable(key);
    // The copy of this node may be older than the claim.
    const current = known?.run?.startedAt === run.startedAt ? known : record;
    const plan = this.planOf(current, key);
    const isRepeated =
      !isFinal && plan !== undefined && repeatsFailure(plan, current, this.parts.clock.now());
    const data = dataOf({ definition: definitionOfRun(record) });
    this.listener.threw(
      new CronFailedEvent(
        this.nameRecord(key),
        error,
        run.scheduledAt,
        run.attempt,
        isRepeated,
        data,
        runtime.wall(),
      ),
    );
  }

  private async work(run: JobRun, effect: Effect<'run'>): Promise<RunOutcome> {
    try {
      await run.unlessAborted(this.parts.records.receiveWrites(effect.name));
    } catch (error) {
      if (!run.isAborted) this.reportRecordError(effect.name, error);
      return { result: 'notStarted' };
    }
    if (!this.takesRuns || effect.run.owner !== this.self.owner || this.isOvertaken(effect))
      return { result: 'notStarted' };
    return this.caller.performRun(run, effect);
  }

  /** The pause of a handler and a former record are no part of the claimed record, so the claim may have missed them. */
  private isOvertaken({ name: key, run }: Effect<'run'>): boolean {
    const { timing, key: method } = this.method;
    if (timing !== undefined) return key !== this.recordKey;
    return !run.isManual && run.attempt === 1 && this.parts.records.pauseOf(method)?.until === Infinity;
  }

  /** A job has its present name, also while its record has a former one. */
  private nameRecord(key: string): string {
    return idOf(this.method.timing ? this.method.key : key);
  }
}

function leaving(): ClusterError {
  return new ClusterError('CLUSTER_NOT_LEADER', 'this node leaves the cluster');
}
