/** How the runs of a method with `runOn: 'any'` go on this node, and which work it therefore leaves to other nodes (C17). */
import {
  awaitsRetry,
  FailureStreak,
  isLastAttempt,
  measureRetryDelay,
  type Claimant,
  type CronRecord,
  type JobPlan,
  type NodeOffer,
  type RunnerHealth,
} from '@nest-cluster/protocol';

/**
 * The longest time for which the tick of a job is left to others, in milliseconds. Healthy nodes claim the tick sooner, and `missed:
 * 'skip'` still counts it as on time.
 */
const JOB_DELAY_MS = 700;

export class MethodHealth {
  current: RunnerHealth | undefined;
  private readonly streak = new FailureStreak();

  constructor(
    private readonly rules: Pick<JobPlan, 'guarantee' | 'attempts'>,
    private readonly self: () => Claimant,
    private readonly offers: () => readonly NodeOffer[],
    private readonly mono: () => number,
  ) {}

  noteSuccess(): void {
    this.streak.noteSuccess();
    if (this.current !== undefined) this.update();
  }

  noteFailure(tick: string): void {
    this.streak.noteFailure(tick, this.mono());
    this.update();
  }

  update(): void {
    this.current = this.streak.updateHealth(this.listOthers(), this.mono());
  }

  countSlots(): number {
    return this.current === 'failsAlone' ? this.streak.countSlots(this.mono()) : Infinity;
  }

  /** For how many milliseconds this node leaves the due work of a schedule to others. */
  measureDelay(record: CronRecord | undefined): number {
    if (!record?.run || !awaitsRetry(record)) return 0;
    const isLast = isLastAttempt(this.rules, { ...record.run, attempt: record.run.attempt + 1 });
    const own = { health: this.current, node: { name: this.self().node } };
    return measureRetryDelay(record, isLast, own, this.listOthers());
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
