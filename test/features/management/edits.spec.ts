/** The calls of the dashboard's editor: values keep their types, and no unseen value is replaced. */
import * as fc from 'fast-check';
import { DocumentedApi } from '../../support/documented-api.js';
import { ManagedNode, startNodes } from '../../support/management-app.js';
import { storedValues } from '../../support/stored-values.js';
import { answered } from '../../support/virtual-nodes.js';

let nodes: readonly ManagedNode[];
const node = (index: number): ManagedNode => nodes[index] as ManagedNode;

beforeAll(async () => void (nodes = await startNodes(3, 'express')));
afterAll(async () => {
  for (const each of nodes) await each.close();
});

async function call(method: string, key: string, query = '', body?: string) {
  const { status, text } = await answered(
    new DocumentedApi(node(0).origin, node(0).document).call(
      method,
      `/cluster/keys/${key}?typed=true${query}`,
      {
        ...(body !== undefined && { raw: body, headers: { 'content-type': 'application/json' } }),
      },
    ),
  );
  return { status, ...JSON.parse(text) };
}
const write = (key: string, value: unknown, index = 1) =>
  answered(node(index).store.set(key, value, { ack: 'all' }));

it('changes only the edited field of any value', async () => {
  await fc.assert(
    fc.property(storedValues, async (rest) => {
      await write('any', { name: 'ada', rest });
      const before = node(2).store.peek<object>('any');
      const { value, digest } = await call('GET', 'any');
      const saved = await call(
        'PUT',
        'any',
        `&seen=${digest}&ack=all`,
        JSON.stringify({ ...value, name: 'bob' }),
      );
      expect(saved.status).toBe(200);
      expect(node(2).store.peek('any')).toEqual({ ...before, name: 'bob' });
      expect((await call('GET', 'any')).digest).toBe(saved.digest);
    }),
    { seed: 1, numRuns: 60 },
  );
  expect(node(0).store.internals.isConditional('any')).toBe(false);
});

it.each([
  ['{"id":9007199254740993}', 'cannot be kept exactly'],
  ['[1e999]', 'cannot be kept exactly'],
  [
    '{"at":{"$":"Date","v":"tomorrow"}}',
    '{"$":"Date","v":"tomorrow"} would be kept as {"$":"Date","v":null}',
  ],
  ['[{"$":"bytes","v":"a b"}]', 'would be kept as'],
  ['{"$":"integer","v":"1.5"}', 'the value cannot be read'],
  ['{"$":"usd"}', 'Write an object with its own field'],
])('refuses %s', async (body, message) => {
  expect(await call('PUT', 'refused', '&seen=absent', body)).toMatchObject({
    status: 400,
    message: expect.stringContaining(message),
  });
  expect(node(0).store.has('refused')).toBe(false);
});

it.each([
  ['plain', write],
  ['conditional', (key: string, value: unknown) => answered(node(1).store.update(key, () => value))],
])('replaces no unseen value of a %s key, and keeps its kind', async (key, change) => {
  await change(key, 1);
  expect(await call('PUT', key, '&seen=absent', '5')).toMatchObject({
    status: 412,
    message: expect.stringContaining('exists'),
  });
  const { digest } = await call('GET', key);
  await change(key, 2);
  expect(await call('PUT', key, `&seen=${digest}`, '5')).toMatchObject({
    status: 412,
    message: expect.stringContaining('has changed'),
  });
  const newer = await call('GET', key);
  expect(newer.value).toBe(2);
  expect((await call('PUT', key, `&seen=${newer.digest}`, '5')).status).toBe(200);
  expect(node(0).store.internals.isConditional(key)).toBe(key === 'conditional');
  await answered(node(1).store.delete(key));
  expect(await call('PUT', key, `&seen=${newer.digest}&keepTtl=true`, '5')).toMatchObject({
    status: 412,
    message: expect.stringContaining('is gone'),
  });
});

it('names the key .. with an at sign, because clients resolve it', async () => {
  await write('..', 7);
  expect(await call('GET', '@..')).toMatchObject({ key: '..', value: 7 });
  expect((await call('GET', '%40..')).status).toBe(404);
});
