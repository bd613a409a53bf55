/** The tests of `scheduleIndexConformance()` for the optional part `runs`. */
import { deepEqual, equal } from 'node:assert/strict';
import type { RunLog, RunPageQuery, RunRow, ScheduleIndex } from '@nest-cluster/core';
import { firstRunIdAt, RUN_ID_CHARS } from '@nest-cluster/core/engine';

export interface RunLogSubject {
  readonly index: ScheduleIndex;
  readonly log: RunLog;
  /** That of another cluster. */
  readonly other: RunLog;
  readonly signal: AbortSignal;
}

const ALL = { from: firstRunIdAt(0), before: firstRunIdAt(1e13) };

function rowAt(time: number, lane = 'a', name = 'x', replaces = false): RunRow {
  const id = firstRunIdAt(time).padEnd(RUN_ID_CHARS, time % 2 === 0 ? '0' : 'f');
  return { id, lane, name, replaces, bytes: Buffer.from(`${time}${lane} \0é\n`) };
}

async function readPage({ log, signal }: RunLogSubject, query: Partial<RunPageQuery> = {}): Promise<string> {
  const rows = await log.page({ ...ALL, lanes: ['a', 'ab'], name: undefined, limit: 10, ...query }, signal);
  return rows.map((bytes) => Buffer.from(bytes).toString().replace(' \0é\n', '')).join(' ');
}

export const RUN_LOG_TESTS: Readonly<Record<string, (subject: RunLogSubject) => Promise<void>>> = {
  'find runs by lane, name and time, the latest first': async (subject) => {
    const { log, other, signal } = subject;
    equal(await readPage(subject), '');
    await other.append([rowAt(7)], signal);
    await log.append([rowAt(2, 'ab'), rowAt(1), rowAt(3, 'a', 'xy'), rowAt(4), rowAt(5, 'c')], signal);
    equal(await readPage(subject), '4a 3a 2ab 1a');
    equal(await readPage(subject, { limit: 2, before: rowAt(4).id }), '3a 2ab');
    equal(await readPage(subject, { from: firstRunIdAt(2), before: firstRunIdAt(4) }), '3a 2ab');
    equal(await readPage(subject, { name: 'x' }), '4a 2ab 1a');
    equal(await readPage(subject, { name: 'x', lanes: ['ab'], limit: 1 }), '2ab');
    equal(await log.deleteName('x', ['a', 'c'], signal), 3);
    equal(await readPage(subject), '3a 2ab');
    equal(await readPage({ ...subject, log: other }), '7a');
  },

  'replace a run only if the new row asks for that': async (subject) => {
    const { log, signal } = subject;
    await log.append([rowAt(1), rowAt(2)], signal);
    await log.append([rowAt(1, 'ab', 'x', true), rowAt(2, 'ab')], signal);
    for (const name of [undefined, 'x']) equal(await readPage(subject, { name }), '2a 1ab');
    equal(await readPage(subject, { lanes: ['a'] }), '2a');
  },

  'store the runs of just the writes that are executed': async (subject) => {
    const { index, log, signal } = subject;
    await log.append([rowAt(1)], signal);
    const row = { revision: 1, state: 'waiting', dueAt: 0, isFailing: false, bytes: Buffer.of(1) } as const;
    const { results, hasStoredRuns } = await index.write(
      [
        { id: 'h/absent', expected: 5, row: null, runs: [rowAt(2)] },
        { id: 'h/new', expected: undefined, row, runs: [rowAt(3), rowAt(4, 'ab')] },
      ],
      signal,
    );
    deepEqual([results, hasStoredRuns], [[false, true], true]);
    equal(await readPage(subject), '4ab 3a 1a');
  },

  'count and prune each lane by itself': async (subject) => {
    const { log, signal } = subject;
    await log.append([rowAt(1, 'ab'), ...[2, 3, 4, 5].map((time) => rowAt(time))], signal);
    const ranges = ['c', 'a', 'ab'].map((lane) => ({ ...ALL, lane }));
    const old = { ...ALL, lane: 'a', before: firstRunIdAt(4) };
    deepEqual(await log.count([...ranges, old], signal), [0, 4, 1, 2]);
    deepEqual(await log.findExcess(ranges, 1, signal), [undefined, rowAt(4).id, undefined]);
    deepEqual([await log.prune([old], signal), await log.prune([old], signal)], [2, 0]);
    for (const name of [undefined, 'x']) equal(await readPage(subject, { name }), '5a 4a 1ab');
  },
};
