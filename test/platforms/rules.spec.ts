/** Each rule of the ledger finds its violation, and accepts what the manual allows. */
import type { Fact, Note } from './application/notes.js';
import {
  findLostCounts,
  findLostWrites,
  findMissingRuns,
  findReportedLosses,
  findRivalLeaders,
  findWrongRepeats,
  type Work,
} from './rules.js';

const BEAT = { type: 'beat', hostname: 'host', isGreen: true, nodes: 3, losses: 0, lead: undefined } as const;

const sign = (process: string, at: number, fact: Fact, release = 'first'): Note => ({
  ...fact,
  process,
  at,
  release,
  number: 0,
  address: '',
});
const run = (process: string, at: number, work: string, release?: string): Note =>
  sign(process, at, { type: 'run', work }, release);
const lead = (process: string, token: number, ...times: readonly number[]): Note[] =>
  times.map((at) => sign(process, at, { ...BEAT, lead: { token, from: at } }));
const work = (kind: Work['kind'], id: string, body = ''): Work => ({ kind, id, body });

it('finds an acknowledged write that a node lacks', () => {
  const acknowledged = [work('write', '1'), work('write', '2'), work('schedule', '3')];
  expect(findLostWrites(acknowledged, ['1', '9'])).toEqual(['the write 2 is lost']);
});

it('finds a count that went back', () => {
  const acknowledged = ['1', '2', '4', '2'].map((count, id) => work('count', String(id), count));
  expect(findLostCounts(acknowledged)).toEqual(['the count 2 was given twice']);
});

it('finds the schedules and ticks that have not run', () => {
  const notes = [run('a', 0, 'schedule 1'), run('a', 0, 'tick 2000'), run('a', 0, 'tick 6000')];
  expect(findMissingRuns([work('schedule', '1'), work('schedule', '2')], notes, 1, 6_000)).toEqual([
    'the schedule 2 has not run',
    'the tick 4000 has not run',
  ]);
});

it('owes no tick before the first, but one must run', () => {
  expect(findMissingRuns([], [run('a', 0, 'tick 4000')], 1, 4_000)).toEqual([]);
  expect(findMissingRuns([], [run('a', 0, 'tick 0')], 1, 4_000)).toHaveLength(2);
});

it.each([
  ['without an interruption', 'b', [], 1],
  ['after an interruption of another process', 'b', [{ process: 'b', since: 0 }], 1],
  ['of a run that ended long before the interruption', 'b', [{ process: 'a', since: 11 }], 1],
  ['in the same process', 'a', [{ process: 'a', since: 0 }], 1],
  ['of an interrupted run', 'b', [{ process: 'a', since: 10 }], 0],
])('judges a repeat %s', (_, second, interruptions, count) => {
  expect(findWrongRepeats([run(second, 20, 'tick 0'), run('a', 10, 'tick 0')], interruptions)).toHaveLength(
    count,
  );
});

it('accepts the repeat of a run of the bad release', () => {
  expect(findWrongRepeats([run('a', 10, 'tick 0', 'bad'), run('b', 20, 'tick 0')], [])).toEqual([]);
});

it.each([
  ['one after another', [...lead('a', 1, 10, 20), ...lead('b', 2, 30), ...lead('a', 3, 40)], []],
  [
    'at the same time',
    [...lead('a', 1, 10, 30), ...lead('b', 2, 20)],
    [expect.stringContaining('led beside')],
  ],
  ['with the same token', [...lead('a', 1, 10), ...lead('b', 1, 20)], [expect.stringContaining('followed')]],
])('judges leaders %s', (_, notes, violations) => {
  expect(findRivalLeaders(notes)).toEqual(violations);
});

it('finds a node that reports lost decisions', () => {
  const notes = [sign('a', 0, BEAT), sign('b', 0, { ...BEAT, losses: 1 })];
  expect(findReportedLosses(notes)).toEqual(['b reports lost decisions']);
});
