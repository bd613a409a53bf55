/**
 * Asks the strategy for contact points, as long as this node is in the cluster.
 *
 * D2: discovery never ends. Intervals are jittered, and grow after errors. D3: a strategy that throws, hangs
 * or returns garbage is logged once per change, counted, and retried. D4: the strategy stops before this node
 * leaves. D6: a list that lacks even this node is behind, so it is no answer.
 */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError, growingDelay, type Address } from '@nest-cluster/protocol';
import type { ClusterStrategy, StrategyContext, StrategyRejection } from '../../backend/cluster-strategy.js';
import { NODE_RUNTIME, TIMER_MAX_MS, type Cancel, type Runtime } from '../../support/runtime.js';
import { CONTACTS_MAX, readContacts } from './found-contacts.js';
import { StrategyRunner } from './strategy-runner.js';
import { ClusterWarnings, REJECTED_MS } from '../../node/warnings/warnings.js';
import { messageOf, retryAfterOf } from '../../support/unknown-value.js';
import { OWN_DISCOVERY, RUNTIME } from '../../node/tokens.js';
import { LoopBudget } from '../../support/loop-budget.js';
import { TextLogger } from '../../telemetry/text-logger.js';

/** First and longest delay after errors, in milliseconds (D2). */
const RETRY_MIN_MS = 1_000;
const RETRY_MAX_MS = 30_000;
/** Longest delay that an error may ask for, in milliseconds. */
const ASKED_MAX_MS = 300_000;
/**
 * First delay after the start, when other nodes may be starting too, in milliseconds. Doubles up to the
 * interval.
 */
const WARM_UP_MS = 250;
/** Shortest delay after `wake`, in milliseconds. Limits how often a strategy can run discovery. */
const WAKE_MS = 100;
/** Factor for the interval while no member is missing. */
const CALM = 3;
const JITTER = 0.2;

/** State of a strategy. Times are this node's wall clock in milliseconds. */
export interface StrategyStatus {
  /** Name of the strategy. */
  readonly name: string;
  /** Contact points of the last discovery, as `host:port`. */
  readonly contactPoints: readonly string[];
  /** Time of the last answer; undefined before the first one. */
  readonly answeredAt: number | undefined;
  /** Number of errors since the start of this node. */
  readonly errors: number;
  /** The last error and its time; undefined if there was none. */
  readonly lastError: { readonly message: string; readonly at: number } | undefined;
  /** Rejected input by reason. */
  readonly rejected: Readonly<Partial<Record<StrategyRejection, number>>>;
}

/** Everything that discovery needs while it runs. */
export interface DiscoveryTask {
  readonly strategy: ClusterStrategy;
  readonly context: Omit<StrategyContext, 'found' | 'wake' | 'rejected' | 'note' | 'timeoutMs'>;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  /** `isAnswer`: these are all that the strategy knows now. */
  found(contacts: readonly Address[], isAnswer?: boolean): void;
  /** All expected members are up. */
  readonly isComplete: () => boolean;
}

/**
 * Contact points and errors of the discovery strategy. It runs every `discoveryIntervalMs` (5,000 ms) while
 * members are missing, a third as often otherwise, and at once on `discoverNow()`.
 */
@Injectable()
export class ClusterDiscovery {
  constructor(@Inject(OWN_DISCOVERY) private readonly loop: Pick<DiscoveryLoop, keyof ClusterDiscovery>) {}

  /** One entry per strategy; none before the start. */
  get strategies(): readonly StrategyStatus[] {
    return this.loop.strategies;
  }

  /** All contact points of the last discovery, as `host:port`. */
  get contactPoints(): readonly string[] {
    return this.loop.contactPoints;
  }

  /**
   * Runs discovery now and resolves with the contact points. Rejects with the error of the strategy, or when
   * this node is not running.
   */
  discoverNow(): Promise<readonly string[]> {
    return this.loop.discoverNow();
  }
}

/** Does the work behind `ClusterDiscovery`. The node starts and stops it. */
@Injectable()
export class DiscoveryLoop {
  private readonly turn: LoopBudget;
  private readonly logger = new TextLogger('ClusterDiscovery');
  private readonly rejected: Partial<Record<StrategyRejection, number>> = {};
  private task: DiscoveryTask | undefined;
  private runner: StrategyRunner | undefined;
  private timer: Cancel | undefined;
  private due = Infinity;
  private round: Promise<readonly string[]> | undefined;
  private known: readonly Address[] = [];
  private answeredAt: number | undefined;
  private errors = 0;
  private lastError: StrategyStatus['lastError'];
  private answersSinceStart = 0;
  private failuresInARow = 0;
  private retryMaxMs = RETRY_MAX_MS;
  /** Monotonic time before which the source of the strategy wants no further request. */
  private quietUntil = -Infinity;
  private reported: string | undefined;

  constructor(
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    this.turn = new LoopBudget(runtime);
  }

  get strategies(): readonly StrategyStatus[] {
    if (this.task === undefined) return [];
    const { known, answeredAt, errors, lastError, rejected } = this;
    const { name } = this.task.strategy;
    return [{ name, contactPoints: known, answeredAt, errors, lastError, rejected: { ...rejected } }];
  }

  get contactPoints(): readonly string[] {
    return this.known;
  }

  discoverNow(): Promise<readonly string[]> {
    return this.turn.run(async () => {
      const { task, runner } = this;
      if (task === undefined || runner === undefined) {
        throw new ClusterError(
          'CLUSTER_NOT_STARTED',
          'discovery is not running, because this node is not in the cluster, or has the option engine',
        );
      }
      this.round ??= this.ask(task, runner).finally(() => {
        this.round = undefined;
        if (this.task === task) this.next(task);
      });
      return this.round;
    });
  }

  start(task: DiscoveryTask): void {
    this.task = task;
    this.runner = new StrategyRunner(task.strategy, this.contextFor(task), task.timeoutMs, this.runtime);
    this.answersSinceStart = 0;
    this.failuresInARow = 0;
    this.schedule(0);
  }

  /** Asks as often as after the start, because a recovery waits for the next answers (V8). */
  hurry(): void {
    this.answersSinceStart = 0;
    if (this.task !== undefined && this.failuresInARow === 0) this.wake();
  }

  /** Stops discovering and announcing (D4). */
  async stop(): Promise<void> {
    const { task, runner } = this;
    this.task = undefined;
    this.runner = undefined;
    this.timer?.();
    this.reported = undefined;
    this.warnings.clearAll('CLUSTER_DISCOVERY_FAILED');
    this.warnings.clearAll('CLUSTER_DISCOVERY_LIMITED');
    try {
      await runner?.stop();
    } catch (error) {
      this.logger.warn(`strategy ${task?.strategy.name} did not stop: ${messageOf(error)}`);
    }
    await this.round?.catch(() => undefined);
  }

  private async ask(task: DiscoveryTask, runner: StrategyRunner): Promise<readonly string[]> {
    this.timer?.();
    this.due = Infinity;
    this.retryMaxMs = RETRY_MAX_MS;
    try {
      const { contacts, problem } = readContacts(await runner.ask());
      if (this.task !== task) return [];
      const advice = contacts.length === 0 ? task.strategy.explainEmptyList?.() : undefined;
      if (advice !== undefined) {
        // The source works, and the first nodes of a cluster wait for it.
        this.retryMaxMs = Math.min(task.intervalMs, RETRY_MAX_MS);
        throw new Error(`it lists no node, not even this one. ${advice}`);
      }
      this.known = contacts;
      this.answeredAt = this.runtime.wall();
      this.answersSinceStart++;
      this.failuresInARow = 0;
      this.report(task, problem);
      task.found(contacts, problem === undefined || contacts.length > 0);
      return contacts;
    } catch (error) {
      this.failuresInARow++;
      this.quietUntil = this.runtime.mono() + Math.min(retryAfterOf(error) ?? 0, ASKED_MAX_MS);
      if (this.task === task) this.report(task, messageOf(error));
      throw error;
    }
  }

  private contextFor(task: DiscoveryTask): StrategyContext {
    const whileRunning =
      <Args extends unknown[]>(act: (...args: Args) => void) =>
      (...args: Args): void => {
        if (this.task === task) act(...args);
      };
    const note = (text: string) =>
      this.warnings.raise('CLUSTER_DISCOVERY_LIMITED', `strategy ${task.strategy.name}: ${text}`, {
        about: text,
      });
    return {
      ...task.context,
      timeoutMs: task.timeoutMs,
      runtime: this.runtime,
      found: whileRunning((answer: unknown) => {
        const { contacts, problem } = readContacts(answer);
        if (problem !== undefined) note(problem);
        this.known = [...new Set([...this.known, ...contacts])].slice(-CONTACTS_MAX);
        task.found(contacts);
      }),
      wake: whileRunning(() => this.wake()),
      rejected: whileRunning((reason: StrategyRejection, detail: string) => {
        this.rejected[reason] = (this.rejected[reason] ?? 0) + 1;
        const text = `strategy ${task.strategy.name} rejected input (${reason}): ${detail}`;
        this.warnings.raise('CLUSTER_PEER_REJECTED', text, { about: reason, lastsMs: REJECTED_MS });
      }),
      note: whileRunning(note),
    };
  }

  /** Counts each error. Logs one line when the error begins, changes or ends. */
  private report({ strategy }: DiscoveryTask, problem: string | undefined): void {
    if (problem !== undefined) {
      this.errors++;
      this.lastError = { message: problem, at: this.runtime.wall() };
    }
    if (problem === this.reported) return;
    this.reported = problem;
    const endMessage = problem === undefined ? `strategy ${strategy.name} works again` : undefined;
    this.warnings.clear('CLUSTER_DISCOVERY_FAILED', undefined, endMessage);
    if (problem !== undefined)
      this.warnings.raise(
        'CLUSTER_DISCOVERY_FAILED',
        `strategy ${strategy.name} failed and is retried: ${problem}`,
      );
  }

  private next({ intervalMs, isComplete }: DiscoveryTask): void {
    const retry = growingDelay(Math.min(RETRY_MIN_MS, intervalMs), this.failuresInARow - 1, this.retryMaxMs);
    const warmUp = growingDelay(WARM_UP_MS, Math.min(this.answersSinceStart - 1, 16), intervalMs);
    const regular = isComplete() ? intervalMs * CALM : warmUp;
    const pause = this.failuresInARow > 0 ? retry : regular;
    this.schedule(pause * (1 - JITTER + 2 * JITTER * this.runtime.random()));
  }

  private wake(): void {
    if (this.round === undefined && this.due > this.runtime.mono() + WAKE_MS) this.schedule(WAKE_MS);
  }

  private schedule(ms: number): void {
    this.timer?.();
    // Node fires timers with a longer delay at once.
    const wait = Math.min(Math.max(ms, this.quietUntil - this.runtime.mono()), TIMER_MAX_MS);
    this.due = this.runtime.mono() + wait;
    this.timer = this.runtime.background(wait, () => {
      // The error was reported already.
      this.discoverNow().catch(() => undefined);
    });
  }
}
