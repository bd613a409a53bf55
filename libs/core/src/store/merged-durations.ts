/** Shows several series of durations as one. A reader takes the end of `latest` for the new ones, so they are appended at each reading. */
import { Samples } from '../support/samples.js';
import type { Durations } from '../support/durations.js';

export class MergedDurations {
  private readonly merged = new Samples();
  private readonly seen: number[] = [];
  private count = 0;

  /** Each call must pass the same series in the same order. */
  read(...series: readonly Durations[]): Durations {
    for (const [index, { count, latest }] of series.entries()) {
      const seen = this.seen[index] ?? 0;
      const fresh = count >= seen ? count - seen : count;
      this.seen[index] = count;
      this.count += fresh;
      for (const seconds of latest.slice(Math.max(0, latest.length - fresh)))
        this.merged.add(seconds * 1_000);
    }
    return { count: this.count, latest: this.merged.read().latest };
  }
}
