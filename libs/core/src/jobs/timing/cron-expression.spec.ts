import { scheduleOf } from './cron-expression.js';

/** Instants of this job, without the year and the milliseconds. */
function instants(expression: string, timeZone: string, from: string, count: number): string[] {
  const schedule = scheduleOf(expression, timeZone);
  const found: string[] = [];
  for (let next = Date.parse(from); found.length < count;) {
    next = schedule.next(next);
    found.push(new Date(next).toISOString().slice(5, 16));
  }
  return found;
}

describe('the instants of a job (C1)', () => {
  it('begin after the given time', () => {
    const schedule = scheduleOf('*/5 * * * * *', 'UTC');
    const at = Date.parse('2026-01-01T00:00:05Z');
    expect([schedule.next(at - 1), schedule.next(at), schedule.next(at + 4_999)]).toEqual([
      at,
      at + 5_000,
      at + 5_000,
    ]);
  });

  it('skip the missing hour of a job that runs in every hour', () => {
    const found = instants('30 * * * *', 'Europe/Warsaw', '2026-03-28T23:00Z', 4);
    expect(found).toEqual(['03-28T23:30', '03-29T00:30', '03-29T01:30', '03-29T02:30']);
  });

  it('follow the elapsed time in an hour that exists twice', () => {
    const found = instants('*/30 * * * *', 'Europe/Warsaw', '2026-10-24T23:59Z', 6);
    expect(found).toEqual([
      '10-25T00:00',
      '10-25T00:30',
      '10-25T01:00',
      '10-25T01:30',
      '10-25T02:00',
      '10-25T02:30',
    ]);
  });

  it('include one at the end of the missing hour for a daily job', () => {
    const found = instants('0,30 2 * * *', 'Europe/Warsaw', '2026-03-28T02:00Z', 3);
    expect(found).toEqual(['03-29T01:00', '03-30T00:00', '03-30T00:30']);
  });

  it.each([
    ['30 2 * * *', 'Europe/Warsaw', ['10-25T00:30', '10-26T01:30']],
    ['30 3 * * *', 'Europe/Warsaw', ['10-25T02:30', '10-26T02:30']],
    ['0 1 * * *', 'Europe/Warsaw', ['10-24T23:00', '10-26T00:00']],
  ])('include one for each day for %s, also when clocks are set back', (expression, timeZone, expected) => {
    expect(instants(expression, timeZone, '2026-10-24T12:00Z', 2)).toEqual(expected);
  });

  it('are the same from every start', () => {
    for (const expression of ['*/20 * * * *', '15 2 * * *', '0 */2 * * *']) {
      const schedule = scheduleOf(expression, 'Australia/Lord_Howe');
      const start = Date.parse('2026-04-04T10:00Z');
      const all = new Set<number>();
      for (let next = start; next < start + 200_000_000; next = schedule.next(next)) all.add(next);
      all.delete(start);
      for (let from = start; from < start + 80_000_000; from += 420_000)
        expect(all).toContain(schedule.next(from));
    }
  });

  it('are counted, and the last one is found', () => {
    const schedule = scheduleOf('* * * * *', 'UTC');
    const start = Date.parse('2026-01-01T00:00Z');
    const end = start + 3_600_000;
    expect(schedule.last(start, end - 1)).toBe(end - 60_000);
    expect(schedule.last(start, end)).toBe(end);
    expect([schedule.count(start, end, 100), schedule.count(start, end, 10)]).toEqual([59, 10]);
  });

  it('of a job with almost every hour are those of a job with fixed hours', () => {
    const found = instants('0 0-22 * * *', 'Europe/Warsaw', '2026-10-24T23:30Z', 3);
    expect(found).toEqual(['10-25T00:00', '10-25T02:00', '10-25T03:00']);
  });
});

it.each([
  ['61 * * * *', 'UTC', 'out of range'],
  ['0 0 30 2 *', 'UTC', 'it matches no date'],
  ['* * * * *', 'Mars/Olympus', 'Mars/Olympus'],
])('the schedule %s in %s is rejected', (expression, timeZone, reason) => {
  expect(() => scheduleOf(expression, timeZone)).toThrow(reason);
});

it.each([
  ['0 0 L * *', ['01-31', '02-28', '03-31']],
  ['0 0 0 15,L * *', ['01-15', '01-31', '02-15']],
  ['0 0 LW * *', ['01-30', '02-27', '03-31']],
  ['0 0 * * 5L', ['01-30', '02-27', '03-27']],
  ['0 0 * jul wed#2', ['07-08', '07-14', '07-12']],
  ['0 0 20 * mon#1', ['01-05', '01-20', '02-02']],
  ['0 0 16 * +MON#3', ['02-16', '03-16', '11-16']],
  ['0 0 13 * +FRI', ['02-13', '03-13', '11-13']],
  ['0 0 L * +SAT', ['01-31', '02-28', '10-31']],
  ['0 0 * 2 1#5', ['02-29', '02-29', '02-29']],
  ['0 0 * jul wed', ['07-01', '07-08', '07-15']],
  ['0 0 5/10 * *', ['01-05', '01-15', '01-25']],
  ['0 0 1-31 * 7', ['01-04', '01-11', '01-18']],
  ['@weekends', ['01-03', '01-04', '01-10']],
])('the days of %s are %j', (expression, days) => {
  expect(instants(expression, 'UTC', '2026-01-01T00:00Z', 3)).toEqual(days.map((day) => `${day}T00:00`));
});

it.each([
  ['UTC+2', '10:00'],
  ['utc-03', '15:00'],
  ['UTC+5:30', '06:30'],
  ['UTC-00:30', '12:30'],
  ['+02:00', '10:00'],
])('noon in the zone %s is at %s in UTC', (zone, time) => {
  expect(instants('0 12 * * *', zone, '2026-01-01T00:00Z', 1)).toEqual([`01-01T${time}`]);
});
