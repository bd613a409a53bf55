/** Instants that no cron expression describes: true intervals, and the part of a series between two dates. */
import type { Instants } from './cron-instants.js';

/** Instants at a fixed distance, which changed clocks do not affect. `anchor` is any one of them. */
export class Interval implements Instants {
  constructor(
    private readonly everyMs: number,
    private readonly anchor: number,
  ) {}

  /** The first instant after this time. */
  next(after: number): number {
    return this.last(this.anchor, after) + this.everyMs;
  }

  /** The last instant until this time. */
  last(_first: number, until: number): number {
    return this.anchor + Math.floor((until - this.anchor) / this.everyMs) * this.everyMs;
  }

  /** The number of instants after one time and before another; `max` if there are more. */
  count(after: number, before: number, max: number): number {
    return Math.min(Math.max(0, Math.ceil((before - this.next(after)) / this.everyMs)), max);
  }
}

/** The instants of a series from one time until another, both included. */
export class Period implements Instants {
  constructor(
    private readonly all: Instants,
    private readonly startAt: number,
    private readonly endAt: number,
  ) {}

  /** The first instant after this time; `Infinity` if none is left. */
  next(after: number): number {
    const next = this.all.next(Math.max(after, this.startAt - 1));
    return next > this.endAt ? Infinity : next;
  }

  /** The last instant until this time. `first` is an earlier one. */
  last(first: number, until: number): number {
    return this.all.last(first, Math.min(until, this.endAt));
  }

  /** The number of instants after one time and before another; `max` if there are more. */
  count(after: number, before: number, max: number): number {
    return this.all.count(Math.max(after, this.startAt - 1), Math.min(before, this.endAt + 1), max);
  }
}
