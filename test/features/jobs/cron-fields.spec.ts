import { CronExpression } from '@nestjs/schedule';
import { CronTime } from 'cron';
import * as fc from 'fast-check';
import { readCronFields } from '@nest-cluster/core/internal';

function outcomeOf(read: () => unknown): unknown {
  try {
    return read();
  } catch {
    return 'refused';
  }
}

function expectSameAsNest(expression: string): void {
  const ours = outcomeOf(() => {
    const { seconds, minutes, hours, days, months, weekdays } = readCronFields(expression);
    return [seconds, minutes, hours, days, months, weekdays];
  });
  const theirs = outcomeOf(() => {
    const time = new CronTime(expression, null, 0);
    return ['second', 'minute', 'hour', 'dayOfMonth', 'month', 'dayOfWeek'].map((field) =>
      Object.keys(Reflect.get(time, field) as object).map(Number),
    );
  });
  expect([expression, ours]).toEqual([expression, theirs]);
}

describe('an expression means the same as under @Cron()', () => {
  it('for each preset and each constant of Nest', () => {
    const presets = 'yearly monthly weekly DAILY hourly minutely secondly weekdays weekends reboot'.split(
      ' ',
    );
    for (const expression of [...presets.map((name) => `@${name}`), ...Object.values(CronExpression)])
      expectSameAsNest(expression);
  });

  it('for values, names, ranges and steps in each field', async () => {
    const value = fc.oneof(
      fc.nat(8).map(String),
      fc.nat(61).map(String),
      fc.constantFrom('*', '*', '07', 'SUN', 'mon', 'wed', 'sat', 'Jan', 'jul', 'dec', '', 'x'),
    );
    const item = fc
      .tuple(value, fc.option(value, { freq: 2 }), fc.option(value, { freq: 2 }))
      .map(([from, to, step]) => `${from}${to === null ? '' : `-${to}`}${step === null ? '' : `/${step}`}`);
    await fc.assert(
      fc.property(fc.array(item, { minLength: 1, maxLength: 2 }), fc.nat(5), (items, place) =>
        expectSameAsNest(['*', '*', '*', '*', '*', '*'].with(place, items.join(',')).join(' ')),
      ),
      { numRuns: 5_000 },
    );
  });
});
