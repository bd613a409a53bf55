/** The ticks of one method that this node has postponed, or that wait to run alone. Their records do not show them as due (C13). */

/** A sample is enough to find a long wait. */
const SAMPLES_MAX = 100;

export class WaitingRuns {
  private readonly waits = new Map<string, { readonly since: number; readonly until: number }>();

  /** The note ends at `until`, because another node may begin the tick. */
  noteWait(key: string, since: number, until: number): void {
    const known = this.waits.get(key);
    if (known || this.waits.size < SAMPLES_MAX)
      this.waits.set(key, { since: Math.min(since, known?.since ?? since), until });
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
