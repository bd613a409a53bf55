/** The runs of one method on this node, from the stored claim to the report of the end. */
import {
  TransientMap,
  ClusterError,
  definitionOfRun,
  describeAttempt,
  describeClaim,
  hashData,
  repeatsRun,
  REST_MAX_MS,
  type CronRecord,
  type EndedRun,
  type JobInput,
  type JobPlan,
  type RunEnd,
  type KeyTurns,
  type Lapse,
} from '@nest-cluster/protocol';
import { Once } from '../../support/once.js';
import { CronFailedEvent } from '../declaring/tick-and-events.js';
import { summarizeError } from '../history/run-reports.js';
import { findWaitStart, planReturn, type Refusal } from './refusals.js';
import { GatedClaim } from './gated-claim.js';
import { HAS_GATE } from '../../methods/method-gate.js';
import { JobRun, type RunOutcome } from './job-run.js';
import { inCleanContext } from '../../support/clean-context.js';
import { messageOf } from '../../support/unknown-value.js';
import { TextLogger } from '../../telemetry/text-logger.js';
import { RateLimitError } from '../../rate-limits/rate-limit-error.js';
import { PostponeError, asksForPast } from '../declaring/postpone-error.js';
import { isUnrecoverable } from '../declaring/unrecoverable-error.js';
import type { MethodHealth } from '../placing/method-health.js';
import { dataOf, idOf } from '../storing/keys-and-encoding.js';
import type { Effect, JobListener, JobMethod, JobParts } from './job-parts.js';
import type { MethodCaller } from './method-caller.js';
import type { WaitingRuns } from './waiting-runs.js';
import { isHandler } from '../declaring/job-options.js';
import { RetryChoice } from './retry-choice.js';

interface OwningJob {
  readonly caller: MethodCaller;
  readonly health: MethodHealth | undefined;
  readonly waiting: WaitingRuns;
  readonly turns: KeyTurns | undefined;
  mayBegin(effect: Effect<'run'>): boolean;
  planOf(record: CronRecord, key: string): JobPlan | undefined;
  stepRecord(key: string, input: JobInput): void;
  reportError(key: string, error: unknown): void;
  runGuarded(key: string, act: () => void): void;
}

type Trap = 'refusal' | 'past';

const ABORT_TEXTS = {
  cancelled: 'was cancelled',
  takenOver: 'runs on another node now',
  done: 'has succeeded on another node',
};
/** A longer time between two steps of a run is logged as a block, in milliseconds. The scheduler has a step in each second. */
const BLOCKED_MS = 5_000;
/** The events about the end of a run wait so long for its write, in milliseconds. */
const WRITE_MS = 1_000;
/** A method that keeps asking for a time in the past must not keep the engine busy. In milliseconds. */
const POSTPONED_MIN_MS = 100;
/** A tick that is postponed into the past so many `times` in a row is logged. That is counted for so many `ticks` at once. */
const PAST = { times: 5, ticks: 1_000 };

export class CurrentRuns {
  readonly all = new TransientMap<string, { readonly run: JobRun; readonly ended: Promise<unknown> }>();
  /** Runs on this node by their result, and ticks that this node found missed. */
  readonly counts = { done: 0, failed: 0, interrupted: 0, missed: 0 };
  /** When this node last gave up a tick. No event says so if its retry came too late. */
  givenUpAt: number | undefined;
  /** Monotonic time at which the event loop was last seen to run. */
  private awakeAt = 0;
  private readonly logger = new TextLogger('ClusterCrons');
  private readonly retryChoice: RetryChoice;
  private readonly warnings = new Once<Trap>();
  private readonly heldEvents = new TransientMap<string, () => void>();
  private readonly postponedToPast = new Map<string, number>();

  constructor(
    private readonly method: JobMethod,
    private readonly parts: JobParts,
    private readonly listener: JobListener,
    private readonly job: OwningJob,
  ) {
    this.retryChoice = new RetryChoice(method);
  }

  /** Resolves when the methods that run now have ended. */
  async awaitMethods(): Promise<void> {
    await Promise.all(Array.from(this.all.values(), ({ ended }) => ended));
  }

  noteAwake(mono: number): void {
    const ms = mono - this.awakeAt;
    this.awakeAt = mono;
    this.job.caller.fences.noteAwake(mono);
    if (ms > BLOCKED_MS && this.all.size > 0) this.listener.blocked(idOf(this.method.key), ms);
  }

  abortRun({ name: key, reason }: Effect<'abort'>): void {
    const why = ABORT_TEXTS[reason];
    this.all.get(key)?.run.abort(reason, new ClusterError('CLUSTER_STOPPED', `${idOf(key)} ${why}`));
  }

  reportDecision({ name: key, change, runs }: Effect<'decided'>): void {
    this.counts.missed += change.missed?.count ?? 0;
    if (runs.some(({ isGivenUp }) => isGivenUp)) this.givenUpAt = this.parts.runtime.wall();
    for (const ended of runs) this.reportEnd(key, ended);
    const { failed, interrupted: run, record } = change;
    if (!failed || !run || !record) return this.listener.decided(this.nameRecord(key), change);
    const error = new Error(failed.error ?? '');
    this.logger.reportFailure(`the job ${this.nameRecord(key)} failed`, error);
    // A listener would take the data of a later call for that of the run.
    if (failed.dataHash === hashData(record)) this.reportFailure({ name: key, run, record }, error, false);
    this.reportEnd(key, { ...describeClaim(run, 'failed'), error: failed.error, isGivenUp: true });
  }

  async run(effect: Effect<'run'>): Promise<void> {
    const { name: key } = effect;
    const gated = this.method.declaration?.marks.has(HAS_GATE)
      ? new GatedClaim(this.method, this.parts, this.job.waiting, effect, this.job.turns)
      : undefined;
    const run = new JobRun(this.parts.runtime, gated, this.method.rules.guarantee !== 'atMostOnce');
    this.parts.quarantine?.loop.beginRun();
    const ended = inCleanContext(() => this.work(run, effect));
    this.all.set(key, { run, ended });
    const outcome = this.readPostponement(await ended, run, key);
    this.parts.quarantine?.loop.endRun();
    const call = run.measureCall();
    const refusal = outcome.refusal
      ? await this.restAfter(outcome.refusal, run, effect, gated)
      : outcome.wish;
    run.stopWatch();
    gated?.endWait();
    this.noteAwake(this.parts.runtime.mono());
    await this.parts.records.passWrites();
    this.all.delete(key);
    const { result, error } = outcome;
    if (result !== 'notStarted' && result !== 'postponed')
      this.counts[result === 'moved' ? 'interrupted' : result]++;
    if (!outcome.refusal) this.job.waiting.endWait(key);
    if (result === 'done') this.job.health?.noteSuccess(effect.record);
    const choice =
      result === 'failed' ? this.judgeFailure(effect, run, error, call?.durationMs ?? 0) : undefined;
    const isFinal = choice === false;
    const delayMs = isFinal ? undefined : choice;
    let isRepeated = false;
    if (result === 'failed')
      this.job.runGuarded(key, () => {
        this.logger.reportFailure(`the job ${this.nameRecord(key)} failed`, error);
        isRepeated = !isFinal && this.isRepeated(effect, { result, delayMs });
      });
    const lapse = result === 'moved' || result === 'interrupted' ? run.lapse : undefined;
    if (lapse?.type === 'block') this.parts.quarantine.holdBacklog(key);
    if (lapse || outcome.thrown) this.job.runGuarded(key, () => this.warnOfAbort(effect, outcome, lapse));
    const retryAfterMs = error instanceof RateLimitError ? error.retryAfterMs : undefined;
    const end = {
      result,
      isFinal,
      call,
      refusal,
      lapse,
      retryAfterMs,
      delayMs,
      ...summarizeError(error, result === 'failed'),
    };
    let attempt = describeAttempt({ run: effect.run, ...end });
    if (attempt && attempt.isGivenUp === undefined)
      this.job.runGuarded(key, () => {
        attempt &&= {
          ...attempt,
          isGivenUp: isFinal || !this.isRepeated(effect, end),
        };
      });
    if (result === 'failed' && attempt?.isGivenUp) this.givenUpAt = this.parts.runtime.wall();
    this.releaseEvents(key);
    const cancel = this.parts.runtime.background(WRITE_MS, () => this.releaseEvents(key));
    this.heldEvents.set(key, () => {
      cancel();
      if (result === 'failed') this.job.runGuarded(key, () => this.reportFailure(effect, error, isRepeated));
      this.reportEnd(key, attempt);
    });
    this.job.stepRecord(key, { type: 'ended', ...end });
  }

  /** Emits the events about the last run of this record, or of all. They wait for its write, because a listener may look the record up. */
  releaseEvents(key?: string): void {
    for (const each of key === undefined ? this.heldEvents.keys() : [key]) {
      const emit = this.heldEvents.get(each);
      this.heldEvents.delete(each);
      emit?.();
    }
  }

  /** Returns the delay that the application has chosen, or false if it gives the tick up. */
  private judgeFailure(
    { name: key, run: claim }: Effect<'run'>,
    run: JobRun,
    error: unknown,
    workedMs: number,
  ): number | false | undefined {
    // The application has said that this error lies in the work, and not in this node.
    if (isUnrecoverable(error)) return false;
    const choice = this.retryChoice.chooseDelay(error, run.tick);
    this.job.health?.noteFailure(key, claim, workedMs, choice === false);
    return choice;
  }

  private reportEnd(key: string, run: EndedRun | undefined): void {
    if (run?.attempt)
      this.job.runGuarded(key, () =>
        this.listener.ended?.(isHandler(this.method) ? key : this.method.key, run),
      );
  }

  private async restAfter(
    refusal: Refusal,
    run: JobRun,
    { name: key, run: claim }: Effect<'run'>,
    gated: GatedClaim | undefined,
  ): Promise<RunEnd['refusal']> {
    const { runtime, clock } = this.parts;
    const { restMs, delayMs } = planReturn(refusal, claim, runtime.random);
    this.job.waiting.noteWait(key, findWaitStart(claim), clock.now() + delayMs);
    if (run.hasReturned && this.warnings.isFirst('refusal'))
      this.logger.warn(
        `a decorator of ${this.method.label} has caught the refusal of its lock or rate limit, and the run is repeated all the same. If that decorator does the work in another way, set waitMs on @WithLock() or @WithRateLimit()`,
      );
    const at = clock.now();
    if (refusal.gate.hasOwnKey) this.job.waiting.noteKeyedWait(at + delayMs);
    if (gated?.sharesLimit && delayMs > 0) {
      this.job.turns?.restKeyOf(key, delayMs, runtime.mono());
      this.job.waiting.noteRest(at + Math.min(delayMs, REST_MAX_MS));
    }
    await run.rest(restMs);
    return { at, delayMs };
  }

  private readPostponement(
    outcome: RunOutcome,
    run: JobRun,
    key: string,
  ): RunOutcome & { readonly wish?: RunEnd['refusal'] } {
    const { error } = outcome;
    const isPast = error instanceof PostponeError && asksForPast(error, this.parts.clock.now());
    if (!isPast) this.postponedToPast.delete(key);
    if (!(error instanceof PostponeError)) return outcome;
    if (this.method.rules.guarantee === 'atMostOnce') {
      const message = `${this.method.label} has thrown PostponeError, but with guarantee: 'atMostOnce' no tick begins twice. Make a new schedule instead, or remove that option`;
      return {
        result: 'failed',
        error: new ClusterError('CLUSTER_HANDLER_INVALID', message, { cause: error }),
      };
    }
    if (isPast) this.warnOfPast(key);
    const at = this.parts.clock.now();
    const ms = typeof error.until === 'number' ? error.until : error.until.getTime() - at;
    const delayMs = Math.max(ms, POSTPONED_MIN_MS);
    return { result: 'postponed', wish: { at, delayMs, isOwn: true, hasChangedData: run.hasChangedData } };
  }

  private warnOfPast(key: string): void {
    const counts = this.postponedToPast;
    const count = (counts.get(key) ?? 0) + 1;
    // The newest makes room, so the others reach their count even in a large backlog.
    if (count === 1 && counts.size >= PAST.ticks) counts.delete([...counts.keys()].pop() ?? '');
    counts.set(key, count);
    if (count >= PAST.times && this.warnings.isFirst('past'))
      this.logger.warn(
        `${this.method.label} keeps postponing ${this.nameRecord(key)} to a time in the past, so it runs every ${POSTPONED_MIN_MS} ms without end. Once that time has passed, give PostponeError a duration such as '60s', or throw another error`,
      );
  }

  private warnOfAbort(effect: Effect<'run'>, { result, thrown }: RunOutcome, lapse: Lapse | undefined): void {
    const job = this.nameRecord(effect.name);
    if (thrown)
      this.logger.warn(
        `the job ${job} counts as interrupted, because its lock was lost before it threw: ${messageOf(thrown)}`,
      );
    if (result === 'interrupted' && lapse?.type !== 'block' && effect.run.outages)
      this.logger.warn(
        `a lease or lock was late again during the job ${job}, so its abort uses an attempt. Check whether the job overloads the engine, or takes all connections of a pool that it shares with the cluster. If it has a lock with a short ttlMs, raise that`,
      );
    else if (result === 'interrupted' && lapse?.type === 'block')
      this.logger.warn(
        `the job ${job} has blocked the event loop again, so its abort uses an attempt. Move its synchronous work to a worker thread, or let the lease last twice as long as that work: raise leadership.leaseMs (CLUSTER_LEASE_MS) in a mesh, and on an engine both its leaseMs and sessionMs (CLUSTER_SESSION_MS). A lock of the method also needs that ttlMs, and on an engine it outlasts no block of 10 s`,
      );
  }

  private isRepeated(
    { name: key, run, record }: Effect<'run'>,
    end: Pick<RunEnd, 'result' | 'lapse' | 'delayMs'>,
  ): boolean {
    const known = this.parts.records.readable(key);
    // The copy of this node may be older than the claim.
    const current = known?.run?.startedAt === run.startedAt ? known : record;
    const plan = this.job.planOf(current, key);
    return plan !== undefined && repeatsRun(plan, current, end, this.parts.clock.now());
  }

  private reportFailure(
    { name: key, run, record }: Pick<Effect<'run'>, 'name' | 'run' | 'record'>,
    error: unknown,
    isRepeated: boolean,
  ): void {
    const { runtime } = this.parts;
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
      if (!run.isAborted) this.job.reportError(effect.name, error);
      return { result: 'notStarted' };
    }
    if (!this.job.mayBegin(effect)) return { result: 'notStarted' };
    return this.job.caller.performRun(run, effect);
  }

  /** A job has its present name, also while its record has a former one. */
  private nameRecord(key: string): string {
    return idOf(isHandler(this.method) ? key : this.method.key);
  }
}
