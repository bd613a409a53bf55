import type { CronPastRun, CronRecord, StoredRun } from './cron-record.js';
import { hasLaterAttempt, showsLaterAttempt } from './later-attempt.js';
import { emptyRecord } from './record-timing.js';

const claim: StoredRun = {
  scheduledAt: 100,
  startedAt: 200,
  attempt: 2,
  node: 'a',
  owner: 'a',
  isManual: false,
  missed: 0,
};
const empty = emptyRecord({ expression: '', timeZone: 'UTC', schedule: null }, 0);
const claimed: CronRecord = { ...empty, run: claim, definition: { id: 'first', at: 100, data: '' } };
const withPast = (past: Partial<StoredRun>): CronRecord => ({
  ...claimed,
  run: null,
  history: [{ ...claim, endedAt: 300, result: 'interrupted', error: null, ...past } as CronPastRun],
});

it.each<[string, CronRecord, boolean, boolean]>([
  ['has the claim', claimed, false, false],
  ['has given the tick up', withPast({}), false, false],
  [
    'has an earlier attempt of a node whose clock is ahead',
    withPast({ attempt: 1, startedAt: 900 }),
    false,
    false,
  ],
  ['has a further attempt from before a manual run', withPast({ attempt: 5, startedAt: 150 }), false, false],
  ['has lost the claim with its engine', { ...claimed, run: null }, false, false],
  ['has the next attempt', { ...claimed, run: { ...claim, attempt: 3, startedAt: 400 } }, true, true],
  ['has finished the next attempt', withPast({ attempt: 3, startedAt: 400 }), true, true],
  ['has only later ticks', withPast({ scheduledAt: 500, startedAt: 500 }), false, true],
  ['belongs to a new schedule', { ...empty, definition: { id: 'second', at: 900, data: '' } }, false, true],
])('X8: a record that %s is judged as a copy, and as the stored one', (_what, record, asCopy, asStored) => {
  expect([showsLaterAttempt(record, claim), hasLaterAttempt(record, claimed, claim)]).toEqual([
    asCopy,
    asStored,
  ]);
});

it('X8: a successor deletes the record of a schedule, but never that of a job', () => {
  expect(
    [claimed, { ...empty, run: claim }].map((record) => hasLaterAttempt(undefined, record, claim)),
  ).toEqual([true, false]);
});
