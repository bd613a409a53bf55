/**
 * Keeps one broken node from failing the work of a method with `runOn: 'any'` (C17). A retry goes to another node. A node on which
 * everything fails would also take most of a backlog, because it is the fastest, so it only probes while another node works.
 */
import type { CronRecord } from './cron-record.js';
import type { NodeOffer, RunnerHealth } from './placement.js';

/** A node fails if so many different ticks have failed on it since its last success. */
const TICKS = 3;
/** A node counts as failing for this time after its last failure, in milliseconds. */
const FAILING_MS = 300_000;
/** Bounds of the pause between two probes, in milliseconds. */
const PROBE_MS = { min: 1_000, max: 30_000 };
/** A due retry is left to other nodes for this time, in milliseconds. They may have no free slot. */
const RETRY_MS = { usual: 5_000, last: 60_000 };

/** The failures of one method on this node since its last success. Times are monotonic. */
export class FailureStreak {
  private readonly ticks = new Set<string>();
  private firstAt = 0;
  private lastAt = -Infinity;
  private hasSucceeded = false;
  private isAlone = false;

  /** One success ends the streak. */
  noteSuccess(): void {
    if (this.ticks.size > 0) this.ticks.clear();
    this.hasSucceeded = true;
  }

  /** `tick` identifies the work, because the retries of one bad tick say nothing about the node. */
  noteFailure(tick: string, now: number): void {
    if (this.ticks.size === 0) this.firstAt = now;
    if (this.ticks.size < TICKS) this.ticks.add(tick);
    this.lastAt = now;
    this.hasSucceeded = false;
    this.isAlone = true;
  }

  /** `others` are the open offers of the other nodes. After an outage of all, only a new failure sets this node apart. */
  updateHealth(others: readonly NodeOffer[], now: number): RunnerHealth | undefined {
    this.isAlone &&= !others.every(isFailing);
    if (this.isLong(now)) return this.isAlone ? 'failsAlone' : 'fails';
    return this.hasSucceeded && others.some(isFailing) ? 'succeeds' : undefined;
  }

  /** The most runs that the node may have now. The limit ends without further failures, because a probe may last long. */
  countSlots(now: number): number {
    const quietMs = now - this.lastAt;
    if (!this.isAlone || !this.isLong(now) || quietMs > 2 * PROBE_MS.max) return Infinity;
    return Number(quietMs >= Math.min(Math.max(this.lastAt - this.firstAt, PROBE_MS.min), PROBE_MS.max));
  }

  private isLong(now: number): boolean {
    return this.ticks.size === TICKS && now < this.lastAt + FAILING_MS;
  }
}

/** Whether the record waits to repeat a run that threw. */
export function awaitsRetry({ run, askedAt }: CronRecord): boolean {
  return run?.retryAt !== undefined && run.attempt > 0 && askedAt === null;
}

/**
 * For how many milliseconds a node leaves the retry of this record to others. All nodes order themselves in the same way, so one of them
 * takes it at once: those that fail alone come last, and before them those on which this tick has failed most recently.
 */
export function measureRetryDelay(
  { run, history = [] }: CronRecord,
  isLastAttempt: boolean,
  own: Pick<NodeOffer, 'health'> & { readonly node: { readonly name: string } },
  others: readonly NodeOffer[],
): number {
  const failedOn = history
    .filter(({ scheduledAt, result }) => scheduledAt === run?.scheduledAt && result === 'failed')
    .map(({ node }) => node)
    .reverse();
  const rankOf = ({ health, node }: typeof own): number =>
    health === 'failsAlone' ? Infinity : failedOn.lastIndexOf(node.name);
  if (others.every((other) => rankOf(other) >= rankOf(own))) return 0;
  if (own.health === 'failsAlone') return Infinity;
  return isLastAttempt ? RETRY_MS.last : RETRY_MS.usual;
}

function isFailing({ health }: NodeOffer): boolean {
  return health === 'fails' || health === 'failsAlone';
}
