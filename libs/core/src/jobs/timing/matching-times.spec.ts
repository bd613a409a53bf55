import { MatchingTimes, type CronFields } from './matching-times.js';

const upTo = (last: number, first = 0): number[] =>
  Array.from({ length: last - first + 1 }, (_, index) => first + index);

const ALL: CronFields = {
  seconds: [0],
  minutes: [0],
  hours: [0],
  days: upTo(31, 1),
  months: upTo(12, 1),
  weekdays: upTo(6),
};

/** The first times after this one. */
function timesOf(fields: Partial<CronFields>, from: string, count = 3): string[] {
  const times = new MatchingTimes({ ...ALL, ...fields });
  const found: string[] = [];
  for (let next = Date.parse(`${from}Z`); found.length < count;) {
    next = times.next(next);
    found.push(new Date(next).toISOString().slice(0, 19));
  }
  return found;
}

describe('the local times that match an expression (C1)', () => {
  it('are in order, also across hours and days', () => {
    expect(
      timesOf({ seconds: [5, 50], minutes: [10, 59], hours: [7, 23] }, '2026-12-31T23:10:05.500', 4),
    ).toEqual(['2026-12-31T23:10:50', '2026-12-31T23:59:05', '2026-12-31T23:59:50', '2027-01-01T07:10:05']);
  });

  it('are on either of the days if both kinds of days are restricted', () => {
    expect(timesOf({ days: [13], weekdays: [5] }, '2026-03-05T12:00')).toEqual([
      '2026-03-06T00:00:00',
      '2026-03-13T00:00:00',
      '2026-03-20T00:00:00',
    ]);
    expect(timesOf({ months: [2], weekdays: [1] }, '2026-02-20T12:00', 2)).toEqual([
      '2026-02-23T00:00:00',
      '2027-02-01T00:00:00',
    ]);
  });

  it('include 29 February, and end if there is no such date', () => {
    expect(timesOf({ days: [29], months: [2] }, '2096-02-29T00:00', 1)).toEqual(['2104-02-29T00:00:00']);
    expect(() => timesOf({ days: [30], months: [2] }, '2026-01-01T00:00')).toThrow('it matches no date');
  });
});
