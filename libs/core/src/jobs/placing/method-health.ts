/** How the runs of a method with `runOn: 'any'` go on this node, and which work it therefore leaves to other nodes (C17). */
import {
  awaitsRetry,
  FailureStreak,
  isLastAttempt,
  listFailedNodes,
  measureRetryDelay,
  type Claimant,
  type CronRecord,
  type StoredRun,
  type JobPlan,
  type NodeOffer,
  type OpenRun,
  type RunnerHealth,
} from '@nest-cluster/protocol';

/**
 * The longest time for which the tick of a job is left to others, in milliseconds. Healthy nodes claim the tick sooner, and `missed:
 * 'skip'` still counts it as on time.
 */
const JOB_DELAY_MS = 700;
/** A node may announce its failures so long after one of its ticks has succeeded here, in milliseconds. */
const ANNOUNCED_MS = 3_000;

export class MethodHealth {
  current: RunnerHealth | undefined;
  /** The option `retry` has given up the last failure. */
  givesUp = false;
  private readonly streak: FailureStreak;
  /** The nodes whose failed ticks have succeeded here, each with the monotonic time of the last one. */
  private readonly rescued = new Map<string, number>();
  /** A probe has left a tick with only its last attempt. The others keep one more, with which this node can later prove that it works. */
  private keepsReserve = false;
  /** The delay of a retry does not depend on the times of its schedule. */
  private readonly plan: JobPlan;

  constructor(
    rules: Omit<JobPlan, 'expression' | 'timeZone' | 'schedule'>,
    private readonly self: () => Claimant,
    private readonly offers: () => readonly NodeOffer[],
    private readonly mono: () => number,
    private readonly now: () => number,
    listRuns: () => readonly OpenRun[],
  ) {
    this.streak = new FailureStreak(listRuns);
    this.plan = { ...rules, expression: '', timeZone: '', schedule: null };
  }

  noteSuccess(claimed: CronRecord): void {
    this.streak.noteSuccess();
    this.keepsReserve = false;
    for (const node of listFailedNodes(claimed)) this.rescued.set(node, this.mono());
    if (this.current !== undefined) this.update();
  }

  noteFailure(key: string, run: StoredRun, workedMs: number, givesUp: boolean): void {
    this.givesUp = givesUp;
    this.keepsReserve ||=
      this.current === 'failsAlone' && isLastAttempt(this.plan, { ...run, attempt: run.attempt + 1 });
    this.streak.noteFailure(`${key} ${run.scheduledAt}`, workedMs, this.mono());
    this.update();
  }

  update(): void {
    const [others, now] = [this.listOthers(), this.mono()];
    this.current = this.streak.updateHealth(others, now);
    for (const [name, at] of this.rescued)
      if (
        at < now - ANNOUNCED_MS &&
        !others.some(({ node, health }) => node.name === name && health === 'failsAlone')
      )
        this.rescued.delete(name);
  }

  /** Whether a node fails alone, and none of its ticks has succeeded here yet. Its retries go before a backlog, so that it is named soon. */
  doubtsNode(name?: string): boolean {
    return this.listOthers().some(
      ({ node, health }) =>
        health === 'failsAlone' && node.name === (name ?? node.name) && !this.rescued.has(node.name),
    );
  }

  listRescued(): string[] | undefined {
    const { backoffMs, attempts, guarantee } = this.plan;
    const hasRetries = backoffMs !== undefined && attempts !== 1 && guarantee !== 'atMostOnce';
    return hasRetries && this.current === 'succeeds' ? [...this.rescued.keys()] : undefined;
  }

  countSlots(): number {
    return this.current === 'failsAlone' ? this.streak.countSlots(this.mono()) : Infinity;
  }

  /** For how many milliseconds this node leaves the due work of a schedule to others. */
  measureDelay(record: CronRecord | undefined): number {
    if (!record?.run || !awaitsRetry(record)) return 0;
    const sparesLast = this.streak.sparesLastAttempt(record.run.attempt, this.mono());
    const keepsReserve = this.keepsReserve && this.current === 'failsAlone';
    const own = { health: this.current, node: { name: this.self().node }, sparesLast, keepsReserve };
    return measureRetryDelay(this.plan, record, own, this.listOthers(), this.now());
  }

  /** Like `measureDelay`, for a job. Other nodes always have a free slot for a job. */
  measureJobDelay(record: CronRecord | undefined): number {
    return this.current === 'failsAlone' || this.measureDelay(record) > 0 ? JOB_DELAY_MS : 0;
  }

  private listOthers(): readonly NodeOffer[] {
    const { owner } = this.self();
    return this.offers().filter(
      ({ state, node, isSpread, expression }) =>
        state === 'open' && node.incarnation !== owner && (isSpread || expression !== ''),
    );
  }
}
