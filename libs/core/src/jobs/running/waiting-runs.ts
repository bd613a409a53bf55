/** The ticks of one method that this node has postponed, or that wait to run alone. Their records do not show them as due (C13). */

/** A sample is enough to find a long wait. */
const SAMPLES_MAX = 100;
/** A tick counts as waiting for this time after it is due again, in milliseconds. That covers its next wait and rest. */
const WAITING_MS = 65_000;

export class WaitingRuns {
  /** The keys of the current runs that wait for longer than their decorator would. */
  readonly long = new Set<string>();
  /** Until this monotonic time, new runs are expected to wait, because a recent one had to. */
  contendedUntil = -Infinity;
  /** Until this time, runs count as waiting for a lock or limit whose key depends on their schedule. */
  keyedUntil = -Infinity;
  /** Until this time, a key counts as resting for its rate limit. */
  restingUntil = -Infinity;
  private readonly waits = new Map<string, { readonly since: number; readonly until: number }>();

  /** The note ends soon after `dueAt`, because another node may begin the tick. */
  noteWait(key: string, since: number, dueAt: number): void {
    const known = this.waits.get(key);
    if (known || this.waits.size < SAMPLES_MAX)
      this.waits.set(key, { since: Math.min(since, known?.since ?? since), until: dueAt + WAITING_MS });
  }

  noteKeyedWait(endsAt: number): void {
    this.keyedUntil = Math.max(this.keyedUntil, endsAt + WAITING_MS);
  }

  noteRest(endsAt: number): void {
    this.restingUntil = Math.max(this.restingUntil, endsAt + WAITING_MS);
  }

  endWait(key: string): void {
    this.waits.delete(key);
  }

  findEarliest(now: number): number | undefined {
    let earliest: number | undefined;
    for (const [key, { since, until }] of this.waits)
      if (until < now) this.waits.delete(key);
      else earliest = Math.min(since, earliest ?? since);
    return earliest;
  }
}
