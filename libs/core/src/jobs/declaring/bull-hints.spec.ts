import { Logger } from '@nestjs/common';
import { rateRequestOf } from '../../rate-limits/rate-options.js';
import { handlerSettingsOf, jobSettingsOf } from './job-options.js';
import { readCondition, timesOf } from './schedule-options.js';

const PLACES = {
  schedule: (options: object) => timesOf('mail', { name: 'a', delay: 0, ...options }, 0),
  call: (options: object) => readCondition(options),
  handler: (options: object) => handlerSettingsOf('mail', options),
  job: (options: object) => jobSettingsOf('@daily', options, 'report'),
  limit: (options: object) => rateRequestOf('mail', { limit: 1, intervalMs: 1_000, ...options }),
};

afterEach(() => jest.restoreAllMocks());

it.each<[string, keyof typeof PLACES, string]>([
  ['attempts', 'schedule', 'set attempts on @OnClusterSchedule()'],
  ['backoff', 'call', 'set backoffMs or retry on @OnClusterSchedule()'],
  ['priority', 'schedule', 'an earlier at'],
  ['jobId', 'call', "the name of the schedule, with { if: 'absent' }"],
  ['delay', 'call', 'put delay into the schedule'],
  ['repeat', 'call', 'cron or every'],
  ['opts', 'schedule', '{ name, delay, data }'],
  ['removeOnFail', 'schedule', 'keepFailedMs'],
  ['backoff', 'handler', 'set backoffMs or retry on @OnClusterSchedule()'],
  ['limiter', 'handler', '@WithRateLimit(key, { limit, intervalMs, burst })'],
  ['name', 'handler', 'a handler of its own'],
  ['lockDuration', 'handler', 'leave it out'],
  ['backoff', 'job', 'set backoffMs or retry on @ClusterCron()'],
  ['removeOnFail', 'job', 'keepRunsMs'],
  ['tz', 'job', 'timeZone'],
  ['max', 'limit', 'set limit'],
  ['duration', 'limit', 'set intervalMs'],
])("Bull's %s on a %s is accepted, and logged once with its counterpart", (name, place, hint) => {
  const warn = jest.spyOn(Logger.prototype, 'warn').mockImplementation();
  const results = [{ [name]: 3 }, { [name]: 3 }, {}].map((options) => JSON.stringify(PLACES[place](options)));
  expect(new Set(results).size).toBe(1);
  expect(warn.mock.calls).toEqual([[expect.stringContaining(hint)]]);
  expect(warn.mock.calls[0]?.[0]).toMatch(new RegExp(`^${name} has no effect(?!.*did you mean)`));
});

it.each<[string, keyof typeof PLACES, string]>([
  ['dealy', 'schedule', 'delay'],
  ['attemps', 'handler', 'attempts'],
  ['delay', 'job', 'initialDelay'],
])('%s on a %s still gets the nearest name', (name, place, nearest) => {
  const warn = jest.spyOn(Logger.prototype, 'warn').mockImplementation();
  PLACES[place]({ [name]: 3 });
  expect(warn.mock.calls).toEqual([[expect.stringContaining(`did you mean ${nearest}?`)]]);
});
