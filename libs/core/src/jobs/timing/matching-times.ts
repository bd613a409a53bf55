/**
 * The local times that match a cron expression. A leader looks for thousands of them at once if many jobs have missed ticks, so this
 * must take microseconds.
 */
import type { LocalTimes } from '@nest-cluster/protocol';

/** The values that each field of an expression allows, in ascending order. */
export interface CronFields {
  readonly seconds: readonly number[];
  readonly minutes: readonly number[];
  readonly hours: readonly number[];
  /** Days of the month, from 1. */
  readonly days: readonly number[];
  /** From 1. */
  readonly months: readonly number[];
  /** 0 is Sunday. */
  readonly weekdays: readonly number[];
  /** Replace `days` and `weekdays` if these depend on the month, as with `L` and `#`. */
  readonly isDay?: ((date: Date) => boolean) | undefined;
  readonly isWeekday?: ((date: Date) => boolean) | undefined;
  /** A `+` before the weekday: a date must match the day of the month and the weekday. */
  readonly needsBothDays?: boolean;
}

const SECOND_MS = 1_000;
const MINUTE_MS = 60 * SECOND_MS;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;
/** February has no fifth Monday for up to 40 years. */
const DAYS_MAX = 41 * 366;

/** The local times that match an expression. */
export class MatchingTimes implements LocalTimes {
  readonly isHourly: boolean;

  constructor(private readonly fields: CronFields) {
    this.isHourly = fields.hours.length === 24;
  }

  /** Throws if no date matches. */
  next(after: number): number {
    const from = (Math.floor(after / SECOND_MS) + 1) * SECOND_MS;
    const today = Math.floor(from / DAY_MS) * DAY_MS;
    for (let day = today; day < today + DAYS_MAX * DAY_MS; day += DAY_MS) {
      const time = this.isMatchingDay(new Date(day)) ? this.timeFrom(Math.max(0, from - day)) : undefined;
      if (time !== undefined) return day + time;
    }
    throw new Error('it matches no date');
  }

  /** If an expression restricts both kinds of days, either is enough by default. */
  private isMatchingDay(date: Date): boolean {
    const { days, months, weekdays, needsBothDays } = this.fields;
    if (!months.includes(date.getUTCMonth() + 1)) return false;
    const isDay = this.fields.isDay?.(date) ?? days.includes(date.getUTCDate());
    const isWeekday = this.fields.isWeekday?.(date) ?? weekdays.includes(date.getUTCDay());
    return !needsBothDays && days.length < 31 && weekdays.length < 7
      ? isDay || isWeekday
      : isDay && isWeekday;
  }

  /** The first matching time of a day that is not before this one, in milliseconds since midnight. */
  private timeFrom(from: number): number | undefined {
    const { hours, minutes, seconds } = this.fields;
    for (const hour of hours) {
      const start = hour * HOUR_MS;
      if (start + HOUR_MS <= from) continue;
      for (const minute of minutes) {
        const time = start + minute * MINUTE_MS;
        if (time + MINUTE_MS <= from) continue;
        const second = seconds.find((value) => time + value * SECOND_MS >= from);
        if (second !== undefined) return time + second * SECOND_MS;
      }
    }
    return undefined;
  }
}
