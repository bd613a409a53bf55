import type { CronResponse, SchedulesResponse } from '@nest-cluster/management/internal';
import { countOf, queryOf } from './job-filter.js';

describe('the filters of the jobs view', () => {
  it('ask for nothing that needs a scan to find a failed or a named schedule among many', () => {
    const filter = { state: 'failed', search: '42', handler: 'mail' };
    expect(queryOf(filter, false)).toBe('handler=mail&search=42&state=failed&withPaused=true');
    expect(queryOf(filter, true)).toBe('handler=mail&prefix=mail%2F42&failing=true');
    expect(queryOf({ state: '', search: 'mail/42', handler: '' }, true)).toBe('prefix=mail%2F42');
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
