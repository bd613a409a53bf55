import { Logger } from '@nestjs/common';
import { didYouMean } from '../../support/nearest-name.js';
import { handlerSettingsOf, jobSettingsOf } from './job-options.js';
import { timesOf } from './schedule-options.js';

it.each([
  [120, '10:00'],
  [-330, '17:30'],
])('noon with the utcOffset %d is at %s UTC', (utcOffset, time) => {
  const next = jobSettingsOf('0 12 * * *', { utcOffset }, 'job').timing?.schedule?.next(Date.UTC(2026, 0));
  expect(next).toBe(Date.parse(`2026-01-01T${time}Z`));
});

it.each<[unknown, object, string]>([
  [new Date(0), {}, 'has a Date'],
  ['61 * * * *', {}, 'is invalid for the job job'],
  [undefined, {}, 'reads it from the configuration'],
  ['@daily', { utcOffset: 60, timeZone: 'Europe/Warsaw' }, 'utcOffset'],
  ['@daily', { attempts: 0 }, 'attempts'],
  ['@daily', { attempts: 2, guarantee: 'atMostOnce' }, 'atMostOnce'],
  ['@daily', { timeoutMs: 'soon' }, 'timeoutMs'],
  ['@daily', { disabled: 'perhaps' }, 'disabled'],
])('a job with %p and %j is refused', (expression, options, reason) => {
  expect(() => jobSettingsOf(expression, options, 'job')).toThrow(reason);
});

it.each(['waitForCompletion', 'unrefTimeout'])('a job with %s: false starts, and logs it', (option) => {
  const warn = jest.spyOn(Logger.prototype, 'warn').mockImplementation();
  jobSettingsOf('@daily', { [option]: true }, 'job');
  expect(warn).not.toHaveBeenCalled();
  jobSettingsOf('@daily', { [option]: false }, 'job');
  expect(warn.mock.calls).toEqual([[expect.stringContaining(`${option} has no effect`)]]);
  warn.mockRestore();
});

it.each<[object, string]>([
  [{}, 'either at or cron'],
  [{ at: new Date(), cron: '@daily' }, 'either at or cron'],
  [{ at: new Date(), delay: 1 }, 'either at or cron'],
  [{ at: 1_800_000_000 }, 'milliseconds since 1970'],
  [{ at: new Date(NaN) }, 'Invalid Date'],
  [{ at: '2030-01-01T08:00' }, 'a text such as'],
  [{ at: '2030-02-30T08:00Z' }, 'a text such as'],
  [{ cron: '@daily', timeZone: 'Mars' }, 'Mars'],
  [{ every: '1M' }, 'use cron'],
  [{ every: '1 year' }, 'use cron'],
  [{ delay: '3M' }, 'use at'],
  [{ delay: -2e12 }, 'ten years in the past'],
  [{ delay: 2e12 }, 'ten years'],
  [{ delay: 1, endAt: 2e12 }, 'runs once'],
  [{ every: 999 }, 'at least 1000 ms'],
  [{ every: '1h', cron: '@daily' }, 'either'],
  [{ every: '1h', timeZone: 'Europe/Warsaw' }, 'left out with every'],
  [{ every: '1h', endAt: 'tomorrow' }, 'endAt of'],
  [{ at: 2e12, endAt: 2e12 }, 'runs once'],
  [{ cron: '@daily', startAt: 2e12, endAt: 2e12 - 1 }, 'has no tick'],
  [{ cron: '@daily', name: 7 }, 'name of a schedule'],
])('invalid schedule %# is refused', (schedule, reason) => {
  expect(() => timesOf('seat', { name: 'a', ...schedule }, 0)).toThrow(reason);
});

it('a handler has no slash, which separates it from the names of its schedules', () => {
  expect(() => handlerSettingsOf('a/b', {})).toThrow('slash');
});

it.each<[object, RegExp]>([
  [{ concurrencyKey: 'tenant' }, /concurrencyKey of the handler mail.*a function/],
  [{ retry: 0 }, /retry of the handler mail is 0.*attempts sets the number of runs/],
  [{ concurrencyPerKey: 2 }, /concurrencyKey of the handler mail.*concurrencyPerKey needs/],
  [{ concurrencyKey: String, concurrencyPerKey: 0 }, /concurrencyPerKey.*a whole number/],
  [{ concurrencyKey: String, concurrencyPerKey: 1.5 }, /concurrencyPerKey.*a whole number/],
])('a handler with %p is refused', (options, reason) => {
  expect(() => handlerSettingsOf('mail', options)).toThrow(reason);
});

it('retries stands for attempts', () => {
  expect(didYouMean('retries', ['missed', 'attempts'])).toBe('; did you mean attempts?');
});

it.each([{ delay: '2w' }, { delay: '2 Weeks' }, { at: ' "2030-01-15T00:00Z" ' }])(
  '%j is two weeks after the new year',
  (times) => {
    expect(timesOf('seat', { name: 'a', ...times }, Date.UTC(2030, 0)).at).toBe(Date.UTC(2030, 0, 15));
  },
);
