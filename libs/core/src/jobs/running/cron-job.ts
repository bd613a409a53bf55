/**
 * One `@ClusterCron()` or `@OnClusterSchedule()` method on this node: executes what its scheduler decides. It outlives an incarnation of
 * the node, because the method may still be running when the node enters the cluster again.
 */
import {
  awaitsRetry,
  isEnabled,
  ClusterError,
  createScheduler,
  mayStartTicks,
  timingOf,
  hasPlan,
  leavingRecord,
  hasDelay,
  isFirstAttempt,
  type Claimant,
  type CronRecord,
  type JobInput,
  type JobOutcome,
  type JobPlan,
  type KeyTurns,
  type Placement,
  type PlacementRequest,
  type SchedulerEffect,
  type SchedulerMachine,
} from '@nest-cluster/protocol';
import { TIMER_MAX_MS, type Cancel } from '../../support/runtime.js';
import { codeOf } from '../../support/unknown-value.js';
import { settlesWithin } from '../../support/with-timeout.js';
import { HandlerShare } from '../placing/handler-share.js';
import { MethodHealth } from '../placing/method-health.js';
import { OfferAnnouncer } from '../placing/offer-announcer.js';
import { WaitingRuns } from './waiting-runs.js';
import type { Effect, JobListener, JobMethod, JobParts } from './job-parts.js';
import { MethodCaller } from './method-caller.js';
import { handlerKeyOf, idOf } from '../storing/keys-and-encoding.js';
import { readFormerInstants, readInstants } from '../timing/recurrence.js';
import { createKeyTurns } from './concurrency-keys.js';
import { CurrentRuns } from './current-runs.js';
import { RunOwners } from './run-owners.js';
import { RunTokens } from './run-tokens.js';
import { SchedulerDriver } from './scheduler-driver.js';
import { isHandler } from '../declaring/job-options.js';

/** The node is not in the cluster, so no write can succeed. */
const LEFT: readonly string[] = ['CLUSTER_STOPPED', 'CLUSTER_NOT_STARTED', 'CLUSTER_STORE_NOT_READY'];
/** A node that does not lead waits so long before it takes over a run, in milliseconds. Its owner may be new, or not know yet that it is cut off. */
const TAKEOVER_MS = 2_000;
/** Minimum interval of reports about records, in milliseconds. Thousands may fail for one reason. */
const REPORT_MS = 1_000;
/** A tick whose threshold is longer than this can wait for the end of a shutdown, in milliseconds. */
const PATIENT_MS = 60_000;
/** Maximum time to record the last results, in milliseconds. If all nodes stop, there is no leader for them. */
export const RECORD_MS = 1_000;

export class CronJob {
  private readonly machine: SchedulerMachine;
  private readonly driver: SchedulerDriver;
  private opening: Cancel | undefined;
  private isOpen = false;
  /** The job has been open since its last start, so its `initialDelay` is over. */
  private hasOpened = false;
  /** Whether this node could run the method when the scheduler last asked. The scheduler wakes all records when this becomes true. */
  private wasRunner = false;
  /** A bootstrap hook has asked for a run, and may be waiting for it. Only manual runs start (N10). */
  private runsForHook = false;
  /** The name and incarnation under which this node claims ticks. */
  private self: Claimant = { node: '', owner: '' };
  readonly runs: CurrentRuns;
  private readonly tokens: RunTokens;
  private readonly owners: RunOwners;
  readonly caller: MethodCaller;
  private readonly share: HandlerShare;
  /** Only a method with `runOn: 'any'` tracks its health. */
  private readonly health: MethodHealth | undefined;
  private readonly waiting = new WaitingRuns();
  private readonly turns: KeyTurns | undefined;
  private readonly announcer: OfferAnnouncer;
  private reportedAt = -Infinity;
  /** Since when this node has had the job, in monotonic time. Undefined once it has seen a record, which knows better. */
  private owedSince: number | undefined;

  constructor(
    readonly method: JobMethod,
    private readonly parts: JobParts,
    private readonly listener: JobListener,
  ) {
    const { records, leadership } = parts;
    if (!isHandler(method) && records.readable(this.recordKey) === undefined)
      this.owedSince = method.since ?? parts.runtime.mono();
    this.owners = new RunOwners(parts, {
      awaited: (node) => listener.awaited(idOf(method.key), node),
      gone: () => this.wakeScheduler(),
    });
    this.caller = new MethodCaller(method, parts, this.owners, () => this.findPlacement());
    this.turns = createKeyTurns(method);
    this.share = new HandlerShare(records, () => parts.clock.now());
    const health = (this.health = method.runsOnAny
      ? new MethodHealth(
          method.rules,
          () => this.self,
          () => parts.placement.offersOf(method.key),
          () => parts.runtime.mono(),
          () => parts.clock.now(),
          () => Array.from(this.runs.all.values(), ({ run }) => run),
        )
      : undefined);
    this.tokens = new RunTokens(parts);
    this.runs = new CurrentRuns(method, parts, listener, {
      caller: this.caller,
      health,
      waiting: this.waiting,
      turns: this.turns,
      mayBegin: (effect) =>
        this.takesRuns && effect.run.owner === this.self.owner && !this.isOvertaken(effect),
      planOf: (record, key) => this.planOf(record, key),
      stepRecord: (key, input) => this.stepRecord(key, input),
      reportError: (key, error) => this.reportRecordError(key, error),
      runGuarded: (key, act) => this.runGuarded(key, act),
    });
    this.announcer = new OfferAnnouncer(
      method,
      parts.placement,
      health,
      (now) => ({
        waitingSince: this.waiting.findEarliest(now),
        waitsForKey: now < this.waiting.keyedUntil || undefined,
        hasRestingKey: (this.wasRunner && now < this.waiting.restingUntil) || undefined,
        awaitedMs: this.owners.awaitsBlocks
          ? this.owners.shareWaits(parts.placement.offersOf(method.key))
          : undefined,
      }),
      () => this.runs.givenUpAt,
    );
    this.machine = createScheduler({
      concurrency: method.concurrency,
      turns: this.turns,
      slotsMax: health && isHandler(method) ? () => health.countSlots() : undefined,
      goesFirst: health && (({ run }) => run !== null && health.doubtsNode(run.node)),
      quarantine: parts.quarantine && {
        enter: (...entry) => this.takeQuarantine(...entry),
        leave: (key) => parts.quarantine.leave(key),
        holdsBacklog: () => isHandler(method) && parts.quarantine.holdsBacklog(method.key),
      },
      names: () => (isHandler(method) ? records.keysOf(method.key) : [this.recordKey]),
      register: (key) => records.peek(key),
      plan: (record, key) => this.planOf(record, key),
      self: () => ({
        node: this.self.node,
        owner: this.self.owner,
        token: this.tokens.readToken(this.wasRunner),
      }),
      leads: () => this.updateRunnerRole(),
      freesSlotEarly: () => isHandler(method) && records.index?.isActive === true,
      backlogSince: () => this.share.findBacklogSince(),
      deferMs: isHandler(method) ? (key) => this.share.measureDeferral(key) : undefined,
      isUp: (owner, run) =>
        this.owners.mayWork(owner, run, leadership.isLeading && !method.runsOnAny ? 0 : TAKEOVER_MS),
      delayMs: health && ((record) => this.measureDelay(health, record)),
    });
    this.driver = new SchedulerDriver(this.machine, parts, {
      takesRuns: () => this.takesRuns,
      awake: (mono) => this.runs.noteAwake(mono),
      carryOut: (effect) => this.runGuarded(effect.name, () => this.carryOut(effect)),
      stepped: (now) => {
        if (this.isOpen && this.announcer.updateTrouble(now)) this.announceOffer();
      },
    });
    this.setOpen(false);
  }

  /** A run is under way on any node, or waits to be repeated. */
  get hasRun(): boolean {
    const { records, clock } = this.parts;
    if (this.runs.all.size > 0) return true;
    if (!isHandler(this.method)) return Boolean(records.readable(this.recordKey)?.run);
    const { running, dueAt } = records.countsOf(this.method.key);
    return running > 0 || (dueAt <= clock.now() && !records.isHeld(this.method.key));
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

  private get sharesIndex(): boolean {
    return this.runOn === 'spread' && this.parts.records.index?.isActive === true;
  }

  private get recordKey(): string {
    return this.parts.records.findKey(this.method.key, this.method.formerKeys);
  }

  /** A tick that waits longer is skipped. */
  private get patienceMs(): number {
    const { missed, lateMs = missed === 'skip' ? 0 : Infinity } = this.method.rules;
    return this.method.timer?.threshold ?? lateMs;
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
    this.hasOpened = false;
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
    for (const { run } of this.runs.all.values()) run.withdraw(leaving());
  }

  /** Lets the current runs finish (C20). Further ticks wait for the next node, unless the shutdown would make them late. Never rejects. */
  async drain(timeoutMs: number): Promise<void> {
    const { guarantee } = this.method.rules;
    if (guarantee === 'atMostOnce' || this.patienceMs > PATIENT_MS) this.close();
    const closer = this.caller.callingRun?.run;
    closer?.abort('closedNode', leaving());
    const earlier = new Set(this.runs.all.values());
    // This stage has half of the time of a shutdown.
    const stopsBy = this.parts.clock.now() + 2 * timeoutMs;
    // With this note, a run that outlasts the shutdown uses no attempt (C7). Later, its work keeps the lease, and no leader could store it.
    const notes = [...this.runs.all]
      .filter(([, { run }]) => run !== closer && guarantee !== 'atMostOnce')
      .map(([key]) =>
        this.parts.records.change(key, (record) => leavingRecord(record, this.self.owner, stopsBy)),
      );
    await Promise.all([
      settlesWithin(RECORD_MS, Promise.allSettled(notes), this.parts.runtime),
      this.runs.awaitMethods(),
    ]);
    if (this.runs.all.values().every((each) => earlier.has(each))) return;
    this.close();
    await this.runs.awaitMethods();
  }

  /**
   * Opens the job again on a node that shuts down, but leads for up to `waitMs` more. The shutdown could cut a run that is never repeated,
   * so such a tick is left to the next leader unless the wait would lose it. Returns true if the job takes runs.
   */
  resume(waitMs: number): boolean {
    const { rules, timing, timer, runsOnAny } = this.method;
    if (!this.hasOpened || runsOnAny || timer?.waitsForRun || !this.parts.leadership.isLeading) return false;
    const first = timing?.schedule?.next(this.parts.clock.now()) ?? Infinity;
    const isFrequent = first < Infinity && (timing?.schedule?.next(first) ?? Infinity) <= first + waitMs;
    if (rules.guarantee === 'atMostOnce' && !isFrequent && this.patienceMs > PATIENT_MS) return false;
    this.setOpen(true);
    return true;
  }

  /** Closes the job, and asks the current runs to stop, so that another node repeats them. */
  stop(): void {
    this.close();
    for (const { run } of this.runs.all.values()) run.abort('stopped', leaving());
  }

  /** The current runs do not count as completed, however they end, unless Nest awaits them. */
  abandon(): void {
    this.stop();
    if (!this.method.timer?.waitsForRun) for (const { run } of this.runs.all.values()) run.abandon();
    this.runs.releaseEvents();
  }

  /** Lets the scheduler decide again, because this record has changed. Without a key, the nodes have changed. */
  wakeScheduler(key?: string): void {
    if (key === undefined) this.tokens.noteLeader();
    else if (this.owedSince !== undefined && this.parts.records.readable(key)) {
      this.owedSince = undefined;
      this.announceOffer();
    }
    if (!this.takesRuns && this.machine.isIdle) return;
    if (key === undefined) {
      this.health?.update();
      return this.driver.step({ type: 'changed' });
    }
    if (!this.mayActOn(key)) return;
    this.passOnRetry(key);
    this.stepRecord(key, { type: 'changed' });
  }

  /** Lets the scheduler decide again about all records, because the pause of the handler or the record of a former name has changed. */
  replanRecords(): void {
    if (this.takesRuns) this.driver.step({ type: 'replanned' });
  }

  /** Resolves when no run is under way, and the last result is recorded. */
  awaitIdle(): Promise<void> {
    return this.driver.awaitIdle();
  }

  /** A node that does not run the method only has to give up a claim of its own, for whose result other nodes would wait (C4). */
  private mayActOn(key: string): boolean {
    if (this.wasRunner || !this.machine.isIdle) return true;
    return this.parts.records.readable(key)?.run?.owner === this.self.owner || this.mayRun();
  }

  private measureDelay(health: MethodHealth, record: CronRecord | undefined): number {
    if (isHandler(this.method)) return health.measureDelay(record);
    // A retry is no run that a shutdown has handed over, so it is not bound to the youngest node.
    const kind = record?.run && !hasDelay(record.run) ? 'run' : 'tick';
    return Math.max(this.findPlacement().delayMs[kind], health.measureJobDelay(record));
  }

  /** The index has reserved the row for this node, so the others would not see a retry that it leaves to them. */
  private passOnRetry(key: string): void {
    const { records, clock } = this.parts;
    if (!this.sharesIndex) return;
    const record = records.readable(key);
    const delayMs = this.health?.measureDelay(record) ?? 0;
    if (delayMs > 0 && (record?.run?.retryAt ?? 0) + delayMs > clock.now())
      records.index?.passOn(key, delayMs);
  }

  private takeQuarantine(key: string, ms: number, patienceMs: number, wasBlocked: boolean): boolean {
    const hasEntered = this.parts.quarantine.enter(key, ms, patienceMs, wasBlocked);
    const now = this.parts.clock.now();
    if (hasEntered) this.waiting.endWait(key);
    else this.waiting.noteWait(key, now, now);
    return hasEntered;
  }

  private setOpen(isOpen: boolean): void {
    this.isOpen = isOpen;
    this.hasOpened ||= isOpen;
    this.runsForHook = false;
    this.announceOffer();
    // A closed scheduler gets no changes. It must see that it does not lead, so that it wakes all records when it does again.
    this.driver.step({ type: isOpen ? 'changed' : 'tick' });
  }

  announceOffer(): void {
    const { key, timer } = this.method;
    const { clock, runtime } = this.parts;
    const runs = { hasRuns: this.runs.all.size > 0, stoodIn: this.caller.standInRuns > 0 };
    const owedMs = this.owedSince === undefined ? undefined : Math.floor(runtime.mono() - this.owedSince);
    const times = { ...timer?.describe(), ...(owedMs !== undefined && { owedSince: clock.now() - owedMs }) };
    this.runGuarded(key, () => this.announcer.announceOffer(this.isOpen, runs, times));
  }

  /** Since when a job without a record owes its ticks. If any node has seen a record, its ticks may have run before it was lost. */
  private findOwedSince(): number | undefined {
    if (this.owedSince === undefined) return undefined;
    const { placement, clock, runtime } = this.parts;
    const offered = placement.offersOf(this.method.key).filter(isEnabled);
    if (offered.some(({ owedSince }) => owedSince === undefined)) return undefined;
    const own = clock.now() - Math.floor(runtime.mono() - this.owedSince);
    return Math.min(own, ...offered.map(({ owedSince = own }) => owedSince));
  }

  private planOf(record: CronRecord | undefined, key: string): JobPlan | undefined {
    const { rules, timing } = this.method;
    if (this.runsForHook && !record?.askedAt && !record?.run?.isManual) return undefined;
    if (timing !== undefined) {
      // A former record that has just been renamed must not be made again.
      if (key !== this.recordKey || (key !== this.method.key && record === undefined)) return undefined;
      const former = record && !hasPlan(record, timing) ? readFormerInstants(record) : undefined;
      const since = record ? undefined : this.findOwedSince();
      const plan = { ...rules, ...timing, former, since };
      return this.method.timer ? this.method.timer.adjustPlan(plan, record) : plan;
    }
    if (record?.definition === undefined) return undefined;
    const { expression, timeZone } = timingOf(record);
    const isHeld = this.parts.records.isHeld(this.method.key);
    const schedule = readInstants(record);
    // V8 is slow to add properties after a leading spread.
    return { expression, timeZone, schedule, isHeld, ...rules };
  }

  /** Notes and returns whether this node runs the method. A node that begins to run a handler also begins to read its indexed schedules. */
  private updateRunnerRole(): boolean {
    const { records } = this.parts;
    const { key, concurrency, rules } = this.method;
    const isRunner = this.mayRun();
    if (isRunner && !this.wasRunner) this.tokens.noteRunnerRole();
    if (isRunner && !this.wasRunner && isHandler(this.method)) {
      this.share.begin();
      records.index?.follow(key, () => ({
        isRunner: this.wasRunner,
        isPaused: this.runsForHook || records.isHeld(key),
        concurrency,
        hasRun: (id) => this.runs.all.has(handlerKeyOf(id)),
        wantsRetries: () => this.machine.freeSlots > 0 || this.health?.doubtsNode() === true,
        takesRetry: (record) => this.health?.measureDelay(record) === 0,
        keepFailedMs: rules.keepFailedMs,
        freeSlots: this.machine.freeSlots,
        openSlots: this.machine.openSlots,
        keys: this.turns && {
          turns: this.turns,
          readRegister: (name) => records.readable(name) && records.peek(name),
        },
        share: this.share.current,
      }));
    }
    return (this.wasRunner = isRunner);
  }

  private mayRun(): boolean {
    const { leadership, clock, cluster } = this.parts;
    if (!this.takesRuns) return false;
    const { role, share } = this.findPlacement();
    if (share) this.share.current = share;
    // While a renewal of the lease is overdue, no work may begin.
    const isRunner =
      role === 'leader'
        ? !leadership.isSuspended && mayStartTicks(cluster)
        : role === 'standIn' && this.owners.reachesQuorum();
    // A job that already runs by this clock does not wait for that of a node that joins.
    return isRunner && (this.wasRunner || clock.isSure(() => this.owners.countUp() - 1));
  }

  private findPlacement(): Placement {
    return this.parts.placement.findPlacement({
      key: this.recordKey,
      self: this.self.owner,
      runOn: this.runOn,
      holdsLease: this.parts.leadership.isLeading,
      isInHook: this.runsForHook,
    });
  }

  private stepRecord(key: string, input: JobInput): void {
    this.driver.step({ type: 'job', name: key, input });
    if (isHandler(this.method) && this.parts.records.index?.isActive) this.driver.fillSlots();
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

  private carryOut(effect: SchedulerEffect): void {
    const { name: key } = effect;
    switch (effect.type) {
      case 'write':
        return this.write(effect);
      case 'decided':
        return this.runs.reportDecision(effect);
      case 'outdated':
        this.runs.releaseEvents(key);
        return this.listener.outdated?.(key, effect.runs);
      case 'run':
        return void this.runs.run(effect);
      case 'abort':
        return this.runs.abortRun(effect);
      case 'unreadable':
        this.parts.records.index?.postpone(key);
        return this.reportRecordError(key, effect.error);
    }
  }

  private write({ name: key, record, revision, isResult, runs }: Effect<'write'>): void {
    const answer = (outcome: JobOutcome): void => {
      if (isResult && outcome.type === 'done') this.runs.releaseEvents(key);
      this.stepRecord(key, { type: 'answered', outcome });
      // The other nodes would find the retry of a failed probe only behind their backlog.
      if (this.health?.current === 'failsAlone' && record && awaitsRetry(record) && this.sharesIndex)
        this.parts.records.index?.passOn(key, 0);
    };
    this.parts.records
      .write(key, record, revision, isResult ? 'result' : 'claim', runs)
      .then(answer, (error: unknown) => {
        if (!isResult) this.reportRecordError(key, error);
        answer({ type: LEFT.includes(codeOf(error) ?? '') ? 'left' : 'failed' });
      });
  }

  /** The pause of a handler and a former record are no part of the claimed record, so the claim may have missed them. */
  private isOvertaken({ name: key, run }: Effect<'run'>): boolean {
    const { key: method } = this.method;
    if (!isHandler(this.method)) return key !== this.recordKey;
    return !run.isManual && isFirstAttempt(run) && this.parts.records.isHeld(method);
  }
}

function leaving(): ClusterError {
  return new ClusterError('CLUSTER_NOT_LEADER', 'this node leaves the cluster');
}
