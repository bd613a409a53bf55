/** The checks that the dashboard asks for before a leave and a delete, and its search by name. */
import { ClusterCrons, OnClusterSchedule } from '@nest-cluster/core';
import type { SchedulesResponse } from '@nest-cluster/management/internal';
import * as fc from 'fast-check';
import { DocumentedApi } from '../../support/documented-api.js';
import { startNodes, type ManagedNode } from '../../support/management-app.js';
import { answered, until } from '../../support/virtual-nodes.js';

const HANDLERS = ['a', 'a-b', 'b'];

class Handlers {
  @OnClusterSchedule('a')
  @OnClusterSchedule('a-b')
  @OnClusterSchedule('b')
  handle(): void {}
}

let nodes: readonly ManagedNode[];
const node = (index: number): ManagedNode => nodes[index] as ManagedNode;
const call = (method: string, path: string, index = 0) =>
  answered(new DocumentedApi(node(index).origin, node(index).document).call(method, `/cluster${path}`));
const countMembers = (): number => nodes.filter(({ cluster }) => cluster.isMember).length;

beforeEach(async () => {
  const management = { allowHalt: () => undefined };
  nodes = await startNodes(3, 'express', {
    management,
    imports: [{ module: Handlers, providers: [Handlers] }],
  });
  await until('one voter may fail', () => nodes.every(({ cluster }) => cluster.voters.margin === 1));
});
afterEach(async () => {
  for (const each of nodes) await each.close();
});

it('accepts at most one of two leaves at the same moment, and forgets a refused one', async () => {
  const both = await Promise.all(
    [1, 2].map((index) => call('DELETE', `/nodes/n${index + 1}@test?ifHarmless=true`, index)),
  );
  const statuses = both.map(({ status }) => status);
  if (!statuses.includes(202)) statuses.push((await call('DELETE', '/nodes/n3@test?ifHarmless=true')).status);
  expect(statuses.filter((status) => status !== 412)).toEqual([202]);
  await until('one has left', () => countMembers() === 2);
});

it('counts a node that halts, and makes no check without the parameter', async () => {
  expect((await call('DELETE', '/nodes/n3@test?mode=halt&ifHarmless=true')).status).toBe(202);
  expect(await call('DELETE', '/nodes/n2@test?ifHarmless=true')).toMatchObject({
    status: 412,
    body: {
      code: 'CLUSTER_CONDITION_FAILED',
      message: expect.stringMatching(/no quorum.*come back: n2@test, n3@test\./),
    },
  });
  expect((await call('DELETE', '/nodes/n2@test')).status).toBe(202);
  await until('it has left', () => !node(1).cluster.isMember);
});

it.each([{ ack: 'all' }, { if: 'absent' }, { lifetime: 'node' }] as const)(
  'deletes only the seen value of a key with %j',
  async (options) => {
    const { store } = node(0);
    const write = (value: number) =>
      answered(
        Promise.resolve(store.set('k', value, ('if' in options && value > 1 ? {} : options) as never)),
      );
    const digest = async () => String((await call('GET', '/keys/k?typed=true')).body['digest']);
    await write(1);
    const seen = await digest();
    await write(2);
    expect([(await call('DELETE', `/keys/k?seen=${seen}`)).status, store.peek('k')]).toEqual([412, 2]);
    expect([(await call('DELETE', `/keys/k?seen=${await digest()}`)).status, store.has('k')]).toEqual([
      200,
      false,
    ]);
  },
);

it('finds by name, page after page, what a filter of all schedules finds', async () => {
  const names = ['a', 'a/', 'a/a', 'a/b', 'aa', 'ab', 'b', 'b/a', 'b/ab', 'ba'];
  const crons = node(0).app.get(ClusterCrons);
  for (const handler of HANDLERS)
    await answered(
      crons.scheduleMany(
        handler,
        names.map((name) => ({ name, delay: '1d' })),
      ),
    );
  const all = await answered(crons.listSchedules({}));
  const texts = fc.oneof(fc.constantFrom(...names), fc.stringMatching(/^[ab/]{1,4}$/));
  await fc.assert(
    fc.asyncProperty(
      texts,
      fc.constantFrom('name', 'namePrefix'),
      fc.integer({ min: 1, max: 7 }),
      async (text, kind, limit) => {
        const fits = (given: string): boolean => (kind === 'name' ? given === text : given.startsWith(text));
        const found: string[] = [];
        for (let cursor: string | null = ''; cursor !== null;) {
          const { text: json } = await call(
            'GET',
            `/schedules?${kind}=${text}&limit=${limit}${cursor && `&cursor=${cursor}`}`,
          );
          const page = JSON.parse(json) as SchedulesResponse;
          found.push(...page.schedules.map(({ name }) => name));
          cursor = page.cursor;
        }
        expect(found).toEqual(
          all.filter(({ id, name }) => fits(name) || (text.includes('/') && fits(id))).map(({ id }) => id),
        );
      },
    ),
    { seed: 1, numRuns: 60 },
  );
});
