/**
 * The instants of a job (C1). They depend on its expression and its time zone only, so all nodes agree. All times are milliseconds
 * since 1970, and all instants are whole seconds.
 *
 * When clocks are changed, an hour of local time does not exist, or exists twice. A job that runs in every hour follows the elapsed
 * time. A job with fixed hours runs once for each local time: at the first of two, or when the missing hour ends.
 */

/** The local times that match an expression. Local times are written as if they were UTC. */
export interface LocalTimes {
  /** Matches in every hour of a day. */
  readonly isHourly: boolean;
  /** The first matching time after this local time. */
  next(after: number): number;
}

/** When the ticks of a job or a schedule are. */
export interface Instants {
  /** The first instant after this time; `Infinity` if none is left. */
  next(after: number): number;
  /** The last instant until this time. `first` is an earlier one. */
  last(first: number, until: number): number;
  /** The number of instants after one time and before another; `max` if there are more. */
  count(after: number, before: number, max: number): number;
}

const SECOND_MS = 1_000;
const DAY_MS = 86_400_000;

/** The instants of one job. */
export class Schedule implements Instants {
  /** The last result of `next`. A leader looks for the same one every second. */
  private known = { after: NaN, next: NaN };

  constructor(
    private readonly local: LocalTimes,
    /** Local time minus UTC at this instant, in milliseconds. */
    private readonly offsetAt: (instant: number) => number,
  ) {}

  /** The first instant after this time. */
  next(after: number): number {
    if (this.known.after !== after) {
      const next = this.local.isHourly ? this.nextElapsed(after) : this.nextLocal(after);
      this.known = { after, next };
    }
    return this.known.next;
  }

  /** The last instant until this time. `first` is an earlier one. */
  last(first: number, until: number): number {
    let last = first;
    // There is no instant after `end`, and none between `last` and the next whole second.
    for (let end = until; end - last >= SECOND_MS;) {
      const middle = Math.floor((last + end) / 2);
      const next = this.next(middle);
      if (next <= until) last = next;
      else end = middle;
    }
    return last;
  }

  /** The number of instants after one time and before another; `max` if there are more. */
  count(after: number, before: number, max: number): number {
    let count = 0;
    for (let next = this.next(after); next < before && count < max; next = this.next(next)) count++;
    return count;
  }

  private nextElapsed(after: number): number {
    for (let from = after, offset = this.offsetAt(after); ;) {
      const instant = this.local.next(from + offset) - offset;
      if (this.offsetAt(instant) === offset) return instant;
      const change = this.changeBetween(from, instant);
      offset = this.offsetAt(change);
      from = change - SECOND_MS;
    }
  }

  private nextLocal(after: number): number {
    for (let local = after + this.offsetAt(after); ;) {
      local = this.local.next(local);
      const instant = this.instantOf(local);
      if (instant > after) return instant;
    }
  }

  private instantOf(local: number): number {
    const offsets = [this.offsetAt(local - DAY_MS), this.offsetAt(local + DAY_MS)];
    const first = local - Math.max(...offsets);
    const second = local - Math.min(...offsets);
    const found = [first, second].find((instant) => instant + this.offsetAt(instant) === local);
    return found ?? this.changeBetween(first, second);
  }

  /** The first instant with another offset. */
  private changeBetween(from: number, to: number): number {
    const offset = this.offsetAt(from);
    let [before, after] = [from, to];
    while (after - before > 1) {
      const middle = Math.floor((before + after) / 2);
      if (this.offsetAt(middle) === offset) before = middle;
      else after = middle;
    }
    return after;
  }
}
