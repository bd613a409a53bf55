/**
 * Manual recovery over HTTP (P4): waiting partitions, the preview of a choice, and the choice. Each response
 * is validated against the document.
 */
import type { MemoryNetwork } from '@nest-cluster/core/internal';
import { DocumentedApi } from '../../support/documented-api.js';
import { ADAPTERS, ManagedNode, MemoryDiscovery } from '../../support/management-app.js';
import { until } from '../../support/virtual-nodes.js';

const HOSTS = ['10.0.0.1', '10.0.0.2', '10.0.0.3'] as const;

describe.each(ADAPTERS)('partitions on %s', (adapter) => {
  let network: MemoryNetwork;
  let nodes: readonly ManagedNode[];
  let calls: DocumentedApi;
  let callsOfThird: DocumentedApi;

  beforeAll(async () => {
    const place = new MemoryDiscovery();
    network = place.network;
    nodes = await Promise.all(
      HOSTS.map((bind, index) =>
        ManagedNode.start({
          name: `n${index + 1}@test`,
          size: HOSTS.length,
          place,
          adapter,
          cluster: { bind, insecure: true, recovery: 'manual' },
          management: { readOnlyToken: 'reader' },
        }),
      ),
    );
    await Promise.all(nodes.map((node) => node.settled()));
    const [first, , third] = nodes as readonly [ManagedNode, ManagedNode, ManagedNode];
    calls = new DocumentedApi(first.origin, first.document);
    callsOfThird = new DocumentedApi(third.origin, third.document);
  });
  afterAll(() => Promise.all(nodes.map((node) => node.close())));

  /**
   * Isolates the third node, writes on both sides, and reconnects them. Resolves with the waiting partition.
   */
  async function apart(round: string): Promise<string> {
    const [first, , third] = nodes as readonly [ManagedNode, ManagedNode, ManagedNode];
    for (const host of HOSTS.slice(0, 2)) network.cut(host, HOSTS[2]);
    await until('the sides have lost each other', () =>
      nodes.every((node) => node.cluster.size.current === (node === third ? 1 : 2)),
    );
    await first.store.set(`${round}/ours`, 1);
    await first.store.set(`${round}/both`, 'ours');
    await third.store.set(`${round}/theirs`, 1, { ack: 'local' });
    await third.store.set(`${round}/both`, 'theirs', { ack: 'local' });
    network.mend();
    return until('a partition waits', async () => {
      const { body } = await calls.call('GET', '/cluster/partitions');
      const known = body as unknown as { id: string; state: string }[];
      return known.find(({ state }) => state === 'waiting')?.id;
    });
  }

  async function differs(id: string, round: string): Promise<void> {
    const { status, body } = await calls.call('GET', `/cluster/partitions/${id}/diff`);
    expect([status, body]).toEqual([
      200,
      {
        partition: id,
        here: { keys: expect.arrayContaining([`${round}/ours`, `${round}/both`]), total: 2 },
        sides: [
          {
            side: 'n3@test',
            written: [`${round}/theirs`],
            deleted: [],
            conflicts: [`${round}/both`],
            total: 2,
          },
        ],
      },
    ]);
  }

  it('are listed with their sides, compared, and resolved by keeping one side', async () => {
    const id = await apart('keep');
    const { body } = await calls.call('GET', '/cluster');
    expect(body['partitions']).toMatchObject([
      { id, state: 'waiting', sides: [['n1@test', 'n2@test'], ['n3@test']], report: null },
    ]);
    await differs(id, 'keep');
    const entries = [
      { key: 'keep/theirs', value: 1, deleted: false, exact: true },
      { key: 'keep/both', value: 'theirs' },
    ];
    expect((await calls.call('GET', `/cluster/partitions/${id}/changes`)).body).toMatchObject({
      here: [{ value: 1 }, { value: 'ours' }],
      there: entries,
    });
    for (const json of [{ choose: 'keep' }, { choose: 'drop' }, { choose: 'keep', side: 7 }])
      expect((await calls.call('POST', `/cluster/partitions/${id}/resolve`, { json })).status).toBe(400);
    const stranger = { json: { choose: 'keep', side: 'nobody' } };
    expect((await calls.call('POST', `/cluster/partitions/${id}/resolve`, stranger)).status).toBe(404);
    const json = { choose: 'keep', side: 'n1@test' };
    expect((await calls.call('POST', `/cluster/partitions/${id}/resolve`, { json })).status).toBe(200);
    await until('all hold what was kept', () =>
      nodes.every(({ store }) => store.peek('keep/both') === 'ours' && !store.has('keep/theirs')),
    );
    const after = await until('it is over', async () => {
      const { body: listed } = await calls.call('GET', '/cluster/partitions');
      return (listed as unknown as { id: string; state: string; report: object | null }[]).find(
        (known) => known.id === id && known.state === 'healed',
      );
    });
    for (const api of [calls, callsOfThird])
      expect((await api.call('GET', '/cluster/partitions/dropped')).body).toMatchObject([
        { partition: id, total: 2, entries },
      ]);
    expect(after.report).toEqual({ merged: 0, conflicts: 0, deletes: 0, dropped: 0 });
    await until('the other side reports what it lost', async () => {
      const { body: listed } = await callsOfThird.call('GET', '/cluster/partitions');
      return (listed as unknown as { report: { dropped: number } | null }[]).some(
        ({ report }) => report?.dropped === 2,
      );
    });
    expect((await calls.call('POST', `/cluster/partitions/${id}/resolve`, { json })).status).toBe(409);
  });

  it('are merged', async () => {
    const id = await apart('merge');
    await differs(id, 'merge');
    const json = { choose: 'merge' };
    expect((await calls.call('POST', `/cluster/partitions/${id}/resolve`, { json })).status).toBe(200);
    await until('all hold everything', () =>
      nodes.every(
        ({ store }) =>
          store.has('merge/ours') &&
          store.has('merge/theirs') &&
          store.peek('merge/both') === nodes[0]?.store.peek('merge/both'),
      ),
    );
    await Promise.all(nodes.map((node) => node.settled()));
  });

  it('show the read-only token no id of a session of version 0.1', async () => {
    const id = await apart('session:secret');
    await differs(id, 'session:secret');
    const headers = { 'x-cluster-token': 'reader' };
    const text = await (await fetch(`${nodes[0]?.origin}/cluster/partitions/${id}/diff`, { headers })).text();
    expect(text.match(/session:[^"]*/g)).toEqual(
      Array(4).fill(expect.stringMatching(/^session:#[0-9a-f]{16}$/)),
    );
    await calls.call('POST', `/cluster/partitions/${id}/resolve`, { json: { choose: 'merge' } });
    await until('the sides are merged', () =>
      nodes.every(({ store }) => store.has('session:secret/ours') && store.has('session:secret/theirs')),
    );
  });
});
