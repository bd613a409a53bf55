/**
 * Tests for the part `schedules` of an engine.
 *
 *     scheduleIndexConformance('redis', () => ({ engine: redisEngine({ url }) }));
 */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import type {
  ClusterEngine,
  EngineConnection,
  IndexedSchedule,
  ScheduleIndex,
  ScheduleRow,
  ScheduleWrite,
} from '@nest-cluster/core';
import { SCHEDULE_ENTRY_PREFIX, UNMOVED_REVISION } from '@nest-cluster/core/engine';
import { optionalTests } from './optional-test.js';
import { RUN_LOG_TESTS } from './run-log-conformance.js';
import { eventually, runner } from './suite.js';

/** An engine with indexed schedules. Each test uses clusters with new names. */
export interface ScheduleIndexRig {
  /** The engine. */
  readonly engine: ClusterEngine;
  /** Called after each test. */
  close?(): Promise<void> | void;
}

const TEST_MS = 30_000;
const BYTES = Buffer.from([0, 255, 10, 32, 45]);

const rowOf = (revision: number, fields: Partial<ScheduleRow> = {}): ScheduleRow => ({
  revision,
  state: 'waiting',
  dueAt: 0,
  isFailing: false,
  bytes: BYTES,
  ...fields,
});
const creation = (id: string, fields?: Partial<ScheduleRow>): ScheduleWrite => ({
  id,
  expected: undefined,
  row: rowOf(7, fields),
});
const idsOf = (schedules: readonly IndexedSchedule[]): string[] => schedules.map(({ id }) => id);

/** Defines tests that every `ScheduleIndex` must pass. Call it in a spec. `make` is called before each test. */
export function scheduleIndexConformance(
  name: string,
  make: () => Promise<ScheduleIndexRig> | ScheduleIndexRig,
): void {
  const { describe, it, beforeEach, afterEach } = runner();

  describe(`the indexed schedules in ${name}`, () => {
    let rig: ScheduleIndexRig;
    let connections: EngineConnection[];
    let cluster: string;
    let index: ScheduleIndex;
    let ending: AbortController;
    let signal: AbortSignal;

    const connect = async (to = cluster): Promise<EngineConnection & { schedules: ScheduleIndex }> => {
      const connection = await rig.engine.connect(to);
      connections.push(connection);
      const { schedules } = connection;
      ok(schedules, 'the connection has schedules');
      return Object.assign(connection, { schedules });
    };
    const write = async (...writes: readonly ScheduleWrite[]) => (await index.write(writes, signal)).results;
    const page = async (after = '', before?: string, onlyFailing = false, limit = 100) =>
      idsOf(await index.page({ after, before, onlyFailing, limit }, signal));
    const test = (title: string, body: () => Promise<void>): void => it(title, body, TEST_MS);

    beforeEach(async () => {
      [connections, cluster, ending] = [[], randomUUID(), new AbortController()];
      ({ signal } = ending);
      rig = await make();
      index = (await connect()).schedules;
    }, TEST_MS);

    afterEach(async () => {
      ending.abort();
      for (const connection of connections) await connection.close();
      await rig.close?.();
    }, TEST_MS);

    const optional = optionalTests(TEST_MS);
    for (const [title, body] of Object.entries(RUN_LOG_TESTS))
      optional(title, async () => {
        const [log, other] = [index.runs, (await connect(randomUUID())).schedules.runs];
        return log && other
          ? body({ index, log, other, signal })
          : { doesNotApply: 'the index keeps no runs' };
      });

    test('writes only if the revision is the expected one, and keeps clusters apart', async () => {
      const [id, revision] = [`h \0'ż?/a/ $1 \n😀`, Number.MAX_SAFE_INTEGER];
      deepEqual(await write(creation(id), { id: 'h/b', expected: 7, row: rowOf(8) }), [true, false]);
      deepEqual(await write(creation(id), { id: 'h/b', expected: 7, row: null }), [false, false]);
      deepEqual(await write({ id, expected: 8, row: null }), [false]);
      deepEqual(await write({ id, expected: 7, row: rowOf(revision) }), [true]);
      const [found, ...others] = await index.read(['h/b', id], signal);
      deepEqual(
        [{ ...found, bytes: Buffer.from(found?.bytes ?? []) }, others],
        [{ id, revision, bytes: BYTES }, []],
      );
      const stranger = (await connect(randomUUID())).schedules;
      deepEqual([await stranger.read([id], signal), await stranger.counts(9, signal)], [[], []]);
      deepEqual(await write({ id, expected: revision, row: null }), [true]);
      deepEqual([await page(), await index.counts(9, signal)], [[], []]);
    });

    test('lets one of several nodes win each write', async () => {
      const nodes = [index, (await connect()).schedules, (await connect()).schedules];
      const ids = Array.from({ length: 50 }, (_, at) => `h/${at}`);
      await write(...ids.map((id) => creation(id)));
      const answers = await Promise.all(
        nodes.map((node, at) =>
          node.write(
            ids.map((id) => ({ id, expected: 7, row: rowOf(10 + at) })),
            signal,
          ),
        ),
      );
      for (const { id, revision } of await index.read(ids, signal))
        deepEqual(
          answers.map(({ results }) => results[ids.indexOf(id)]),
          nodes.map((_, at) => revision === 10 + at),
        );
    });

    test('returns the earliest schedules of each handler and state', async () => {
      await write(
        creation('a/late', { dueAt: 1_000 }),
        creation('a/never', { dueAt: Number.MAX_SAFE_INTEGER }),
        creation('a/ż', { dueAt: 20 }),
        creation('a/first', { dueAt: 3 }),
        creation('a/claimed', { dueAt: 1 }),
        creation('a/failed', { state: 'givenUp' }),
        creation('a0/other'),
        creation('/none'),
      );
      await write({ id: 'a/claimed', expected: 7, row: rowOf(8, { state: 'running' }) });
      const query = { handler: 'a', state: 'waiting', until: 1_000, limit: 9 } as const;
      const changes = [{}, { until: 999 }, { limit: 1 }, { handler: 'b' }, { handler: '' }];
      const queries = [...changes, { state: 'running' as const }, { state: 'givenUp' as const }];
      const answers = await index.due(
        queries.map((change) => ({ ...query, ...change })),
        signal,
      );
      deepEqual(answers.map(idsOf), [
        ['a/first', 'a/ż', 'a/late'],
        ['a/first', 'a/ż'],
        ['a/first'],
        [],
        ['/none'],
        ['a/claimed'],
        ['a/failed'],
      ]);
    });

    test('leaves out no bytes but those that a query knows', async () => {
      await write(creation('a/ż known', { dueAt: 1 }), creation('a/changed', { dueAt: 2 }));
      const query = { handler: 'a', state: 'waiting', until: 9, limit: 9 } as const;
      const known = new Map(Object.entries({ 'a/ż known': 7, 'a/changed': 6, 'a/gone': 7 }));
      const [first = [], second = []] = await index.due([{ ...query, known }, query], signal);
      deepEqual([idsOf(first), first[0]?.revision], [['a/ż known', 'a/changed'], 7]);
      deepEqual(
        [...first.slice(1), ...second].map(({ bytes }) => Buffer.from(bytes)),
        [BYTES, BYTES, BYTES],
      );
    });

    test('returns each schedule with replyBytesMax, and leaves out no bytes that fit', async () => {
      await write(creation('a/first', { dueAt: 1 }), creation('a/second', { dueAt: 2 }));
      const query = { handler: 'a', state: 'waiting', until: 9, limit: 9 } as const;
      const [cut = []] = await index.due([{ ...query, replyBytesMax: 0 }], signal);
      deepEqual(
        cut.map(({ id, revision }) => `${id} ${revision}`),
        ['a/first 7', 'a/second 7'],
      );
      const [whole = []] = await index.due([{ ...query, replyBytesMax: 10_000 }], signal);
      deepEqual(
        whole.map(({ bytes }) => Buffer.from(bytes)),
        [BYTES, BYTES],
      );
    });

    test('gives a reserved schedule to nobody else until its reservation has ended, if it has reservations', async () => {
      if (index.reserve === undefined) return;
      const query = { handler: 'a', state: 'waiting', until: 1_003, limit: 3 } as const;
      const reserve = async (after: number): Promise<string[]> =>
        idsOf(
          (await index.reserve?.([query], { after, dueAt: after + 5, until: after + 9 }, signal))?.[0] ?? [],
        );
      await write(...[1_004, 1_003, 1_002, 1_001, 0].map((dueAt) => creation(`a/${dueAt}`, { dueAt })));
      deepEqual(await reserve(10), ['a/0', 'a/1001', 'a/1002']);
      deepEqual(await reserve(14), ['a/0', 'a/1003']);
      deepEqual(await write({ id: 'a/1001', expected: 7, row: rowOf(8, { state: 'running' }) }), [true]);
      deepEqual(await reserve(15), ['a/0', 'a/1002']);
      const [all = []] = await index.due([query], signal);
      deepEqual(
        all.map(({ id, bytes }) => [id, Buffer.from(bytes)]),
        ['a/0', 'a/1003', 'a/1002'].map((id) => [id, BYTES]),
      );
    });

    test('counts the due schedules, if it can', async () => {
      if (index.countDue === undefined) return;
      await write(
        ...[1, 2, 3].map((dueAt) => creation(`a/${dueAt}`, { dueAt })),
        creation('a/r', { state: 'running' }),
      );
      const query = { handler: 'a', state: 'waiting', until: 2, limit: 9 } as const;
      deepEqual(await index.countDue([{ ...query, handler: 'b' }, query], signal), [0, 2]);
    });

    test('finds the first schedule of each group, and those after a time, if it has groups', async () => {
      if (index.listGroups === undefined) return;
      const base = 900_000_000_000;
      await write(
        ...[2, 3, 12, 13, 14, 47, 60].map((at) => creation(`a/${at}`, { dueAt: base + at })),
        creation('a/first', { dueAt: 0 }),
        creation('a/r', { state: 'running', dueAt: base + 25 }),
        creation('b/other', { dueAt: base + 35 }),
      );
      const groups = { handler: 'a', after: base, until: base + 47, width: 10, offset: 3, limit: 9 };
      const list = async (change: object): Promise<readonly number[] | undefined> =>
        (await index.listGroups?.({ ...groups, ...change }, signal))?.map((at) => at - base);
      deepEqual(await list({}), [2, 3, 13, 47]);
      deepEqual(await list({ after: base + 3, limit: 2 }), [12, 13]);
      deepEqual(await list({ handler: 'c' }), []);
      deepEqual(await write({ id: 'a/60', expected: 7, row: rowOf(7, { dueAt: base + 30 }) }), [true]);
      deepEqual(await list({ after: base + 14 }), [30, 47]);
      const queries = [2, 13].map(
        (at) =>
          ({ handler: 'a', state: 'waiting', after: base + at, until: base + at + 10, limit: 9 }) as const,
      );
      const expected = [['a/3', 'a/12'], ['a/14']];
      deepEqual((await index.due(queries, signal)).map(idsOf), expected);
      deepEqual(
        (await index.reserve?.(queries, { after: 10, dueAt: 15, until: 19 }, signal))?.map(idsOf),
        expected,
      );
    });

    test('lists and counts them', async () => {
      await write(
        creation('a/😀', { dueAt: 5 }),
        creation('a/b', { state: 'givenUp', isFailing: true }),
        creation('a/B', { state: 'running', isFailing: true }),
        creation('a/\uffff', { dueAt: 40, isFailing: true }),
        creation('a-b/c', { state: 'running' }),
        creation('a0/d', { dueAt: 9 }),
      );
      await write({ id: 'a/B', expected: 7, row: rowOf(8, { state: 'running' }) });
      deepEqual(await page(), ['a-b/c', 'a/B', 'a/b', 'a/\uffff', 'a/😀', 'a0/d']);
      deepEqual(await page('a/B', 'a0', false, 2), ['a/b', 'a/\uffff']);
      deepEqual(await page('a/\uffff', 'a0'), ['a/😀']);
      deepEqual(await page('', undefined, true), ['a/b', 'a/\uffff']);
      const none = { schedules: 1, running: 0, givenUp: 0, failing: 0 };
      const counts = await index.counts(Infinity, signal);
      deepEqual(
        counts.toSorted((one, other) => (one.handler < other.handler ? -1 : 1)),
        [
          { handler: 'a', schedules: 4, running: 1, givenUp: 1, failing: 2, firstDueAt: 5 },
          { ...none, handler: 'a-b', running: 1, firstDueAt: undefined },
          { ...none, handler: 'a0', firstDueAt: 9 },
        ],
      );
    });

    test('reports an id that is still an entry, and creates it only by a move', async () => {
      const store = (await connect()).space('store');
      const key = `${SCHEDULE_ENTRY_PREFIX}h/ż`;
      const { revision = NaN } = await store.write({ key, bytes: BYTES, expected: 'absent' }, signal);
      const revisions = async () =>
        (await index.read(['h/ż', 'h/none'], signal)).map((each) => each.revision);
      deepEqual(await write(creation('h/ż'), creation('h/other')), [false, true]);
      deepEqual(await revisions(), [UNMOVED_REVISION]);
      deepEqual(await index.adopt([{ ...creation('h/ż'), entry: { key, revision } }], signal), [true]);
      deepEqual(await revisions(), [7]);
      await write({ id: 'h/ż', expected: 7, row: null });
      deepEqual([await revisions(), await write(creation('h/ż'))], [[], [true]]);
    });

    test('moves an entry in one step, or leaves both as they are', async () => {
      const store = (await connect()).space('store');
      const entryOf = async (key: string) => {
        const { revision = NaN } = await store.write({ key, bytes: BYTES, expected: 'absent' }, signal);
        return { key, revision };
      };
      const [moved, changed, taken, merged] = [
        await entryOf('a'),
        await entryOf('b'),
        await entryOf('c'),
        await entryOf('d'),
      ];
      await write(creation('h/c'), creation('h/d'));
      const deleted: string[] = [];
      let last = await store.list(() => undefined, signal);
      const following = store.follow(
        last,
        ({ key, bytes, revision }) => {
          if (key !== '' && bytes === null && revision > last) deleted.push(key);
          last = revision;
        },
        signal,
      );
      const moves = [
        { ...creation('h/a'), entry: moved },
        { ...creation('h/b'), entry: { ...changed, revision: changed.revision - 1 } },
        { ...creation('h/c'), entry: taken },
        { id: 'h/d', expected: 7, row: rowOf(8), entry: merged },
      ];
      deepEqual(await index.adopt(moves, signal), [true, false, false, true]);
      deepEqual(await page(), ['h/a', 'h/c', 'h/d']);
      const { revision: head } = await store.head(signal);
      await eventually('the deletions are followed', () => last >= head, TEST_MS / 2);
      deepEqual(deleted, ['a', 'd']);
      // A late repetition must not bring back a schedule that has run.
      await write({ id: 'h/a', expected: 7, row: null });
      deepEqual(await index.adopt(moves.slice(0, 1), signal), [false]);
      const { storeRevision = head } = await index.write([creation('h/e')], signal);
      equal(storeRevision, head);
      ending.abort();
      await following;
    });
  });
}
