/**
 * Keeps one broken node from failing the work of a method with `runOn: 'any'` (C17). A retry goes to another node. A node on which
 * everything fails would also take most of a backlog, because it is the fastest, so it only probes while another node works.
 */
import type { CronRecord, JobPlan } from './cron-record.js';
import { isLastAttempt, repeatsFailure } from './retries.js';
import { isTooLate } from './lateness.js';
import type { NodeOffer, RunnerHealth } from './placement.js';
import { hasDelay } from './states.js';

/** A node fails if so many different ticks have failed on it since its last success. */
const TICKS = 3;
/** A node counts as failing for this time after its last failure, in milliseconds. */
const FAILING_MS = 300_000;
/** Bounds of the pause between two probes, in milliseconds. */
const PROBE_MS = { min: 1_000, max: 30_000 };
/** A probe has passed when it has lasted so many times as long as the slowest failure, and at least `leastMs`. */
const PASSED = { times: 5, leastMs: 3_000 };
/** A due retry is left to other nodes for this time, in milliseconds. They may have no free slot. */
const RETRY_MS = { usual: 5_000, last: 60_000 };

/** A run that is under way. */
export interface OpenRun {
  /** The monotonic time of its claim. */
  readonly claimedAt: number;
  /** For how many milliseconds its method has worked. */
  readonly workedMs: number;
}

/** The failures of one method on this node since its last success. Times are monotonic. */
export class FailureStreak {
  private readonly ticks = new Set<string>();
  private firstAt = 0;
  private lastAt = -Infinity;
  private slowestMs = 0;
  private hasSucceeded = false;
  private isAlone = false;

  /** `listRuns` returns the current runs of the method on this node. */
  constructor(private readonly listRuns: () => readonly OpenRun[]) {}

  /** One success ends the streak. */
  noteSuccess(): void {
    if (this.ticks.size > 0) this.ticks.clear();
    this.hasSucceeded = true;
  }

  /** `tick` identifies the work, because the retries of one bad tick say nothing about the node. */
  noteFailure(tick: string, workedMs: number, now: number): void {
    if (this.ticks.size === 0) [this.firstAt, this.slowestMs] = [now, 0];
    this.slowestMs = Math.max(this.slowestMs, workedMs);
    if (this.ticks.size < TICKS) this.ticks.add(tick);
    this.lastAt = now;
    this.hasSucceeded = false;
    this.isAlone = true;
  }

  /** `others` are the open offers of the other nodes. After an outage of all, only a new failure sets this node apart. */
  updateHealth(others: readonly NodeOffer[], now: number): RunnerHealth | undefined {
    this.isAlone &&= !others.every(isFailing);
    if (this.isLong(now) && !this.hasPassedProbe) return this.isAlone ? 'failsAlone' : 'fails';
    return this.hasSucceeded && others.some(isFailing) ? 'succeeds' : undefined;
  }

  /** The most runs of a node that fails alone. Runs from before its last failure are no probes, so they do not count. */
  countSlots(now: number): number {
    const quietMs = now - this.lastAt;
    if (quietMs > 2 * PROBE_MS.max) return Infinity;
    if (quietMs < Math.min(Math.max(this.lastAt - this.firstAt, PROBE_MS.min), PROBE_MS.max)) return 0;
    return 1 + this.listRuns().filter(({ claimedAt }) => claimedAt <= this.lastAt).length;
  }

  /** Whether the node must not make the last attempt of a tick. Its probes may have used the `earlier` ones, so each extends that time. */
  sparesLastAttempt(earlier: number, now: number): boolean {
    return this.isAlone && this.isLong(now - (earlier - 1) * FAILING_MS);
  }

  private get hasPassedProbe(): boolean {
    const leastMs = Math.max(PASSED.leastMs, PASSED.times * this.slowestMs);
    return this.listRuns().some(({ claimedAt, workedMs }) => claimedAt > this.lastAt && workedMs > leastMs);
  }

  private isLong(now: number): boolean {
    return this.ticks.size === TICKS && now < this.lastAt + FAILING_MS;
  }
}

/**
 * For how many milliseconds a node leaves the retry of this record to others. All nodes order themselves in the same way, so one of them
 * takes it at once: those that fail alone come last, and before them those on which this tick has failed most recently.
 */
export function measureRetryDelay(
  plan: JobPlan,
  record: CronRecord,
  own: Pick<NodeOffer, 'health'> & {
    readonly node: { readonly name: string };
    readonly sparesLast: boolean;
    readonly keepsReserve: boolean;
  },
  others: readonly NodeOffer[],
  now: number,
): number {
  const { run } = record;
  const failedOn = listFailedNodes(record);
  const rankOf = ({ health, node }: Pick<typeof own, 'health' | 'node'>): number =>
    health === 'failsAlone' ? Infinity : failedOn.lastIndexOf(node.name);
  if (!hasDelay(run) || others.every((other) => rankOf(other) >= rankOf(own))) return 0;
  const next = { ...run, attempt: run.attempt + 1 };
  let delayMs = isLastAttempt(plan, next) ? RETRY_MS.last : RETRY_MS.usual;
  const { retryAt } = run;
  // A threshold can make any attempt the last one.
  const isAtStake = (at: number): boolean =>
    own.sparesLast && !repeatsFailure(plan, { ...record, run: next }, at);
  // At least half of the time that a threshold leaves remains for this node.
  while (delayMs > 0 && (isTooLate(plan, run, retryAt + 2 * delayMs) || isAtStake(retryAt + 2 * delayMs)))
    delayMs = Math.floor(delayMs / 2);
  const isReserve =
    own.keepsReserve &&
    isLastAttempt(plan, { ...next, attempt: next.attempt + 1 }) &&
    !isTooLate(plan, run, now + FAILING_MS);
  return isReserve || isAtStake(Math.max(now, retryAt)) ? Infinity : delayMs;
}

/** The names of the nodes on which the current tick of the record has failed, earliest first. */
export function listFailedNodes({ run, history = [] }: CronRecord): string[] {
  return history
    .filter(({ scheduledAt, result }) => scheduledAt === run?.scheduledAt && result === 'failed')
    .map(({ node }) => node)
    .reverse();
}

function isFailing({ health }: NodeOffer): boolean {
  return health === 'fails' || health === 'failsAlone';
}
