/** What the dashboard reads, from whichever node a load balancer picks. */
import { ClusterCrons } from '@nest-cluster/core';
import type { LoadPoint } from '@nest-cluster/management/internal';
import { DocumentedApi, type Answer } from '../../support/documented-api.js';
import { ManagedNode, MemoryDiscovery, startNodes } from '../../support/management-app.js';
import { answered, time, until } from '../../support/virtual-nodes.js';

describe('any node', () => {
  let place: MemoryDiscovery;
  let nodes: ManagedNode[];
  const node = (index: number): ManagedNode => nodes[index] as ManagedNode;

  beforeAll(async () => {
    place = new MemoryDiscovery();
    nodes = [...(await startNodes(3, 'express', { place }))];
  });
  afterAll(async () => {
    for (const each of nodes) await each.close();
  });

  const call = (
    { origin, document }: ManagedNode,
    method: string,
    path: string,
    headers = {},
  ): Promise<Answer> =>
    answered(new DocumentedApi(origin, document).call(method, `/cluster${path}`, { headers }));
  const read = async (of: ManagedNode, path: string, headers = {}): Promise<Answer['body']> =>
    (await call(of, 'GET', path, headers)).body;
  const writesOf = async (of: ManagedNode, query = ''): Promise<number> =>
    Math.round(
      ((await read(of, `/load/history${query}`))['points'] as LoadPoint[]).reduce(
        (sum, { writes }) => sum + 10 * writes,
        0,
      ),
    );

  it('has the load of all nodes and of a chosen one, also after a node was replaced', async () => {
    for (const index of [0, 1, 1, 2, 2, 2]) await answered(node(index).store.update('visits', () => index));
    await time.advance(20_000);
    for (const each of nodes)
      expect([await writesOf(each), await writesOf(each, '?node=n2@test')]).toEqual([6, 2]);
    await nodes.pop()?.close();
    nodes.push(await ManagedNode.start({ name: 'n4@test', size: 3, place, adapter: 'express' }));
    await node(2).settled();
    await time.advance(1_000);
    for (const each of nodes) expect(await writesOf(each)).toBe(6);
    expect((await call(node(0), 'GET', '/load/history?node=nobody')).status).toBe(404);
  });

  it('answers with the view of the named node, or else with its own', async () => {
    expect(await read(node(0), '', { 'x-cluster-viewpoint': 'n2%40test' })).toMatchObject({
      self: 'n2@test',
    });
    expect(await read(node(0), '', { 'x-cluster-viewpoint': 'gone' })).toMatchObject({ self: 'n1@test' });
  });

  it('lists what an operator did on another node', async () => {
    await call(node(0), 'DELETE', '/keys?all=true');
    await until('the history has it', async () =>
      /"teller":"n1@test","action":"store.clear"/.test((await call(node(1), 'GET', '/history')).text),
    );
  });

  it('lists keys by folder, in pages', async () => {
    const keys = ['a:', 'a:x/1', 'b', ...[9, 8, 7, 6, 5, 4, 3].map((digit) => `c${digit}/1`), 'a:y'];
    await answered(Promise.all(keys.map((key) => node(0).store.set(`tree/${key}`, 1))));
    const first = await read(node(0), '/keys?separators=:/&prefix=tree/&limit=2');
    expect(first).toMatchObject({ folders: [{ prefix: 'tree/a:', total: 3 }], keys: ['tree/b'], total: 11 });
    expect(
      await read(node(0), `/keys?separators=:/&prefix=tree/&cursor=${String(first['cursor'])}`),
    ).toMatchObject({ folders: { length: 7 }, keys: [], cursor: null });
    expect(await read(node(0), '/keys?separators=:/&prefix=tree/a:')).toMatchObject({
      folders: [{ prefix: 'tree/a:x/' }],
      keys: ['tree/a:', 'tree/a:y'],
    });
  });

  it('finds schedules by name and state beyond the first page', async () => {
    const crons = node(0).app.get(ClusterCrons);
    await answered(
      Promise.all(
        Array.from({ length: 520 }, (_, index) =>
          crons.schedule('mail', { name: `U${1_000 + index}`, at: time.runtime.wall() + 1e9 }),
        ),
      ),
    );
    expect(await read(node(0), '/schedules?search=u1519&state=blocked')).toMatchObject({
      schedules: [{ name: 'mail/U1519' }],
      cursor: null,
    });
    expect(await read(node(0), '/schedules?state=running')).toMatchObject({ schedules: [] });
  });
});
