/** Incarnations of restarted nodes in the responses (M8). */
import { DocumentedApi } from '../../support/documented-api.js';
import { ADAPTERS, ManagedNode, MemoryDiscovery } from '../../support/management-app.js';
import { until } from '../../support/virtual-nodes.js';

const RESTARTS = 3;

interface Listed {
  readonly name: string;
  readonly incarnation: string;
  readonly status: string;
  readonly startedAt: number;
  readonly upSince: number;
}

describe.each(ADAPTERS)('M8: nodes after restarts, on %s', (adapter) => {
  const place = new MemoryDiscovery();
  const running = new Map<string, ManagedNode>();
  /** Incarnations of n2. The last one is up. */
  const lives: string[] = [];
  let calls: DocumentedApi;

  async function start(name: string): Promise<ManagedNode> {
    const node = await ManagedNode.start({ name, size: 3, place, adapter });
    running.set(name, node);
    await until('all that run see each other', () =>
      [...running.values()].every(({ cluster }) => cluster.size.current === running.size),
    );
    return node;
  }

  beforeAll(async () => {
    const { origin, document } = await start('n1@test');
    calls = new DocumentedApi(origin, document);
    for (let run = 0; run <= RESTARTS; run++) {
      await running.get('n2@test')?.close();
      lives.push((await start('n2@test')).cluster.self.incarnation);
    }
  });
  afterAll(() => Promise.all([...running.values()].map((node) => node.close())));

  const list = async (asked: DocumentedApi, query = '') => {
    const { body } = await asked.call('GET', `/cluster/nodes${query}`);
    return body as unknown as readonly Listed[];
  };
  const names = async (query: string) => (await list(calls, query)).map(({ name }) => name);

  it('lists one incarnation per name', async () => {
    for (const query of ['', '?past=false']) expect(await names(query)).toEqual(['n1@test', 'n2@test']);
    const { body } = await calls.call('GET', '/cluster');
    expect(body['nodes']).toMatchObject([
      { name: 'n1@test', status: 'up' },
      { name: 'n2@test', status: 'up', incarnation: lives.at(-1) },
    ]);
  });

  it('includes past incarnations on request, sorted, before the current one', async () => {
    const listed = await list(calls, '?past=true');
    expect(listed.map(({ incarnation }) => incarnation).slice(1)).toEqual(lives);
    expect(listed.map(({ status }) => status)).toEqual(['up', 'left', 'left', 'left', 'up']);
  });

  it('has the start time of a node that was down before this one knew it', async () => {
    const late = await start('n3@test');
    const listed = await until('it has heard of every life', async () => {
      const all = await list(new DocumentedApi(late.origin, late.document), '?past=true');
      return all.length === 2 + lives.length && all;
    });
    const past = listed.filter(({ status }) => status === 'left');
    expect(past.map(({ upSince }) => upSince)).toEqual(past.map(({ startedAt }) => startedAt));
    expect(await names('')).toEqual(['n1@test', 'n2@test', 'n3@test']);
  });

  it.each(['?past=maybe', '?past=', '?past=1', '?past=truth', '?past=true&past=true'])(
    'rejects %s',
    async (query) => {
      const { status, body } = await calls.call('GET', `/cluster/nodes${query}`);
      expect([status, body['code']]).toEqual([400, 'BAD_REQUEST']);
    },
  );
});
