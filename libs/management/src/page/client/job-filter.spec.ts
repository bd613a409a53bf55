import type { CronResponse, SchedulesResponse } from '@nest-cluster/management/internal';
import { countOf, describeResult, queryOf } from './job-filter.js';

describe('the filters of the jobs view', () => {
  it('ask for nothing that needs a scan to find a failed or a named schedule among many', () => {
    const filter = { state: 'failed', search: '42', handler: 'mail', scans: false };
    expect(queryOf(filter, false)).toEqual({
      handler: 'mail',
      search: '42',
      state: 'failed',
      withPaused: 'true',
      withFailing: 'true',
    });
    expect(queryOf(filter, true)).toEqual({ handler: 'mail', namePrefix: '42', failing: 'true' });
    expect(queryOf({ ...filter, state: '', handler: '', scans: true }, true)).toEqual({ search: '42' });
  });

  it.each([
    [{ search: 'a' }, null, 1, true],
    [{ search: 'a' }, 'more', 1, false],
    [{ search: 'a' }, null, 2, false],
    [{ search: 'a', due: 'true' }, null, 1, false],
    [{ namePrefix: 'a' }, null, 1, false],
  ])('deny a match only after a whole search: %j, cursor %s, page %d', (query, cursor, page, denies) => {
    expect(describeResult(query, { schedules: [], cursor }, page).includes('No schedule')).toBe(denies);
  });

  it.each([
    ['all are counted', 5_000, false, '5002 31 7 0 1 4900 5 0 0'],
    ['some are counted', 50_000, false, '50002 31 7+ 0 2 4900+ 5+ 0 0'],
    ['some are counted, and their handler is paused', 50_000, true, '50002 31 7+ 0 2 4900+ 49969+ 0 0'],
  ])('each have a number of jobs and schedules if %s', (_, total, isPaused, expected) => {
    const jobs = [{ state: 'failed' }, { state: 'paused' }] as CronResponse[];
    const mail = { nodes: ['a'], schedules: total, running: 2, failing: 30, isPaused };
    const handlers = [mail] as unknown as SchedulesResponse['handlers'];
    const states = {
      failed: 88,
      retrying: 7,
      blocked: 0,
      running: 1,
      scheduled: 4_900,
      paused: 4,
      stopped: 0,
      disabled: 0,
    };
    const counts = ['', ...Object.keys(states)].map((state) =>
      countOf(state, jobs, handlers, { total, states, handlers: [], isPartial: total > 10_000 }),
    );
    expect(counts.map(({ count, isLowerBound }) => `${count}${isLowerBound ? '+' : ''}`).join(' ')).toBe(
      expected,
    );
  });
});
