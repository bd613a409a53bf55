import type { JobPlan } from './cron-record.js';
import { joinWaits } from './imposed-waits.js';
import { findOldestTick } from './lateness.js';

const HOUR_MS = 3_600_000;
const hours = (since: number, until: number) => ({ since: since * HOUR_MS, until: until * HOUR_MS });

it.each([
  ['no wait', [], 76],
  ['a wait that has just ended', [hours(50, 99)], 27],
  ['a wait before an outage of more than a day', [hours(20, 70)], 76],
  ['two waits that overlap', [hours(60, 90), hours(80, 95)], 41],
  ['two waits with a gap', [hours(90, 100), hours(60, 80)], 46],
])('the default threshold counts 24 hours beside %s (C16)', (_what, waits, oldest) => {
  expect(findOldestTick({ missed: 'once', waits } as unknown as JobPlan, 100 * HOUR_MS)).toBe(
    oldest * HOUR_MS,
  );
});

it('a wait continues the last one only within a day', () => {
  expect(joinWaits(hours(0, 10), hours(11, 12))).toEqual(hours(0, 12));
  expect(joinWaits(hours(0, 10), hours(35, 36))).toEqual(hours(35, 36));
});
