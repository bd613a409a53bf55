import type { JobPlan } from './cron-record.js';
import { scheduledRecord } from './schedule-changes.js';
import { createScheduler } from './scheduler.js';

const PLAN: JobPlan = {
  expression: '',
  timeZone: 'UTC',
  schedule: null,
  missed: 'skip',
  guarantee: 'atLeastOnce',
  attempts: 2,
};

it('Q3: claims a schedule again that the leader has lacked until a merge', () => {
  const register = { record: scheduledRecord(undefined, PLAN, { id: '1', at: 0, data: '' }, 0), revision: 1 };
  const scheduler = createScheduler({
    concurrency: 1,
    names: () => ['invoice'],
    register: () => register,
    plan: (record) => record && PLAN,
    self: () => ({ node: 'a', owner: 'a' }),
    leads: () => true,
    isUp: () => true,
  });
  const claim = [{ type: 'write', name: 'invoice', revision: 1 }];
  expect(scheduler.step({ type: 'tick' }, { mono: 0, wall: 0 })).toMatchObject(claim);
  const outcome = { type: 'conflict', register: undefined } as const;
  scheduler.step(
    { type: 'job', name: 'invoice', input: { type: 'answered', outcome } },
    { mono: 1, wall: 1 },
  );
  expect(scheduler.step({ type: 'tick' }, { mono: 1_000, wall: 1_000 })).toMatchObject(claim);
});
