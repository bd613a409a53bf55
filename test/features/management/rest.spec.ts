/**
 * Every management call with both adapters, with valid, invalid and malicious input. Each response is
 * validated against the OpenAPI document.
 */
import SwaggerParser from '@apidevtools/swagger-parser';
import { DocumentedApi } from '../../support/documented-api.js';
import { ADAPTERS, startNodes, type ManagedNode } from '../../support/management-app.js';
import { until } from '../../support/virtual-nodes.js';

describe.each(ADAPTERS)('the management calls on %s', (adapter) => {
  let nodes: readonly ManagedNode[];
  let node: ManagedNode;
  let calls: DocumentedApi;

  beforeAll(async () => {
    nodes = await startNodes(2, adapter, { management: { allowHalt: false } });
    [node] = nodes as readonly [ManagedNode];
    calls = new DocumentedApi(node.origin, node.document);
  });
  afterAll(async () => {
    await Promise.all(nodes.map((one) => one.close()));
  });

  it('has a valid document', async () => {
    const document: unknown = structuredClone(node.document);
    await expect(SwaggerParser.validate(document as never)).resolves.toBeDefined();
    expect(Object.keys(node.document.paths).toSorted()).toEqual([
      '/cluster',
      '/cluster/crons',
      '/cluster/crons/{name}/{action}',
      '/cluster/elections',
      '/cluster/elections/{name}',
      '/cluster/elections/{name}/move',
      '/cluster/events',
      '/cluster/export',
      '/cluster/groups',
      '/cluster/groups/{group}',
      '/cluster/handlers/{name}/{action}',
      '/cluster/history',
      '/cluster/import',
      '/cluster/keys',
      '/cluster/keys/{key}',
      '/cluster/leader',
      '/cluster/leader/readiness',
      '/cluster/load',
      '/cluster/load/history',
      '/cluster/locks',
      '/cluster/locks/{key}',
      '/cluster/losses',
      '/cluster/nodes',
      '/cluster/nodes/{name}',
      '/cluster/nodes/{name}/join',
      '/cluster/partitions',
      '/cluster/partitions/dropped',
      '/cluster/partitions/{id}/changes',
      '/cluster/partitions/{id}/diff',
      '/cluster/partitions/{id}/resolve',
      '/cluster/recover',
      '/cluster/runs',
      '/cluster/runs/counts',
      '/cluster/schedules',
      '/cluster/schedules/counts',
      '/cluster/schedules/{name}/{action}',
      '/cluster/ui',
    ]);
  });

  describe('the cluster', () => {
    it('is shown completely, with the view of every node', async () => {
      // A process that has just compiled all modules is degraded for a moment.
      const shown = await until('both nodes are well and were asked', async () => {
        const { body } = await calls.call('GET', '/cluster');
        const listed = body['nodes'] as { status: string; view: unknown }[];
        const isWell = listed.every(({ status, view }) => status === 'up' && view !== null);
        return isWell && body['state'] === 'green' && body['leader'] !== null ? body : undefined;
      });
      expect(shown).toMatchObject({
        cluster: 'managed',
        self: 'n1@test',
        state: 'green',
        recovery: 'automatic',
        size: { expected: 2, current: 2 },
        leader: {
          guarantee: 'quorum',
          limits: [
            expect.stringContaining('more than size nodes'),
            expect.stringContaining('refuses connections'),
          ],
        },
        store: { ready: true, replicas: { all: 1, inSync: 1 } },
        partitions: [],
      });
      expect(shown['nodes']).toMatchObject([
        { name: 'n1@test', status: 'up', self: true, sees: ['n1@test', 'n2@test'] },
        { name: 'n2@test', status: 'up', self: false, sees: ['n1@test', 'n2@test'] },
      ]);
    });

    it('switches the recovery mode on every node', async () => {
      const { body } = await calls.call('PUT', '/cluster', { json: { recovery: 'manual' } });
      expect(body['recovery']).toBe('manual');
      await until('the other node follows', () => nodes[1]?.store.recovery === 'manual');
      await calls.call('PUT', '/cluster', { json: { recovery: 'automatic' } });
      await until('the other node follows back', () => nodes[1]?.store.recovery === 'automatic');
    });

    it.each([
      ['another word', { json: { recovery: 'perhaps' } }],
      ['a number', { json: { recovery: 1 } }],
      ['nothing', { json: {} }],
      ['a list', { json: [] }],
      ['null', { json: null }],
      ['text', { json: 'manual' }],
      ['no body', {}],
      [
        'a prototype',
        { raw: '{"__proto__":{"recovery":"manual"}}', headers: { 'content-type': 'application/json' } },
      ],
      ['half of JSON', { raw: '{"recovery":', headers: { 'content-type': 'application/json' } }],
      [
        'another type',
        { raw: 'recovery=manual', headers: { 'content-type': 'application/x-www-form-urlencoded' } },
      ],
      ['plain text', { raw: 'manual', headers: { 'content-type': 'text/plain' } }],
      ['brackets without end', { raw: '['.repeat(200_000), headers: { 'content-type': 'application/json' } }],
      [
        'broken UTF-8',
        { raw: Buffer.from([0x22, 0xff, 0xfe, 0x22]), headers: { 'content-type': 'application/json' } },
      ],
    ])('rejects %s as recovery', async (_, options) => {
      const { status } = await calls.call('PUT', '/cluster', options);
      expect(status).toBe(400);
      expect(node.store.recovery).toBe('automatic');
    });
  });

  describe('nodes', () => {
    it('are listed, and shown individually with the traffic of their links', async () => {
      const list = await calls.call('GET', '/cluster/nodes');
      expect(list.body).toHaveLength(2);
      for (const name of ['n1@test', 'n2@test']) {
        const { body } = await calls.call('GET', `/cluster/nodes/${encodeURIComponent(name)}`);
        expect(body).toMatchObject({ name, links: [{ node: name === 'n1@test' ? 'n2@test' : 'n1@test' }] });
      }
    });

    it.each(['nobody', '..%2f..', '%00', '%F0%9F%94%91', 'a'.repeat(90), '__proto__'])(
      'responds with 404 for %s',
      async (name) => {
        const paths = [`/cluster/nodes/${name}`, `/cluster/nodes/${name}?mode=leave`];
        const [shown, ended] = await Promise.all([
          calls.call('GET', paths[0] ?? ''),
          calls.call('DELETE', paths[1] ?? ''),
        ]);
        expect([shown.status, ended.status]).toEqual([404, 404]);
        expect((await calls.call('POST', `/cluster/nodes/${name}/join`)).status).toBe(404);
      },
    );

    it.each(['n1@test', 'n2@test'])('%s runs discovery, or dials an address', async (name) => {
      const path = `/cluster/nodes/${encodeURIComponent(name)}/join`;
      expect((await calls.call('POST', path)).body).toEqual({ node: name, accepted: 'join' });
      expect((await calls.call('POST', path, { json: { address: '127.0.0.1:1' } })).status).toBe(202);
    });

    it.each([
      [{ address: 'nowhere' }],
      [{ address: 7 }],
      [{ address: null }],
      [{ address: 'a:99999' }],
      [[]],
      ['x'],
    ])('rejects the address %j', async (json) => {
      expect((await calls.call('POST', '/cluster/nodes/n1@test/join', { json })).status).toBe(400);
    });

    it('rejects unknown ways to end a node, and a halt that is not allowed', async () => {
      for (const mode of ['die', '', 'halt&mode=leave'])
        expect((await calls.call('DELETE', `/cluster/nodes/n2@test?mode=${mode}`)).status).toBe(400);
      for (const name of ['n1@test', 'n2@test'])
        expect((await calls.call('DELETE', `/cluster/nodes/${name}?mode=halt`)).status).toBe(409);
      expect(node.cluster.size.current).toBe(2);
    });
  });

  describe('the leader', () => {
    it('is named, is ready, and steps down', async () => {
      const { body } = await calls.call('GET', '/cluster/leader');
      const leads = body['node'] === 'n1@test';
      expect((await calls.call('GET', '/cluster/leader/readiness')).status).toBe(leads ? 200 : 503);
      const other = new DocumentedApi(nodes[1]?.origin ?? '', node.document);
      expect((await other.call('GET', '/cluster/leader/readiness')).status).toBe(leads ? 503 : 200);
      expect((await calls.call('DELETE', '/cluster/leader')).body).toEqual({
        node: body['node'],
        accepted: 'stepDown',
      });
      await until('another term begins', async () => {
        const next = await calls.call('GET', '/cluster/leader');
        return next.status === 200 && Number(next.body['token']) > Number(body['token']);
      });
    });
  });

  it('lists what has happened since the start of the node', async () => {
    const { body } = await calls.call('GET', '/cluster/history');
    const { since, events } = body as unknown as {
      since: number;
      events: { type: string; at: number; teller: string }[];
    };
    const types = events.map(({ type }) => type);
    expect(types).toEqual(expect.arrayContaining(['nodeUp', 'stateChanged', 'leaderChanged', 'storeReady']));
    expect(types).not.toContain('storeWritten');
    expect(events.every(({ at, teller }) => at >= since && teller === 'n1@test')).toBe(true);
  });

  it('reports the load since the last reading of each caller', async () => {
    const read = async (after: unknown = 0) =>
      (await calls.call('GET', `/cluster/load?after=${Number(after)}`)).body;
    const first = await read();
    expect(first).toMatchObject({ writeMs: null, delayMs: null });
    await calls.call('PUT', '/cluster/keys/load', { json: 1 });
    const later = { writes: Number(first['writes']) + 1, writeMs: { p50: expect.any(Number) as number } };
    const second = await read(first['reading']);
    expect(second).toMatchObject({ ...later, delayMs: expect.any(Number) as number });
    // Another caller has read meanwhile.
    expect(await read(first['reading'])).toMatchObject({ ...later, writeMs: second['writeMs'] });
    expect(await read(second['reading'])).toMatchObject({ writes: later.writes, writeMs: null });
    expect((await calls.call('GET', '/cluster/load?after=x')).status).toBe(400);
  });

  describe('partitions', () => {
    it('are empty, and unknown ones are not found', async () => {
      expect((await calls.call('GET', '/cluster/partitions')).body).toEqual([]);
      expect((await calls.call('GET', '/cluster/partitions/dropped')).body).toEqual([]);
      expect((await calls.call('GET', '/cluster/partitions/none/changes')).status).toBe(404);
      expect((await calls.call('GET', '/cluster/partitions/none/diff')).status).toBe(404);
      const choice = { json: { choose: 'merge' } };
      expect((await calls.call('POST', '/cluster/partitions/none/resolve', choice)).status).toBe(404);
    });

    it.each([
      [{ choose: 'keep' }],
      [{ choose: 'keep', side: 1 }],
      [{ choose: 'drop' }],
      [{}],
      [[]],
      [null],
      ['merge'],
    ])('reject the choice %j', async (json) => {
      expect((await calls.call('POST', '/cluster/partitions/none/resolve', { json })).status).toBe(400);
    });
  });

  it.each([
    ['GET', '/cluster/nope'],
    ['POST', '/cluster/partitions/a'],
    ['GET', '/cluster/nodes/a/b/c'],
    ['GET', '/cluster/%2e%2e/x'],
  ])('rejects %s %s in the documented format', async (method, path) => {
    const { status, body } = await calls.call(method, path);
    expect([status, body]).toEqual([
      404,
      { statusCode: 404, code: 'NOT_FOUND', message: 'there is no such call' },
    ]);
  });

  it('makes another node leave and, on request to it, rejoin', async () => {
    const other = nodes[1] as ManagedNode;
    const left = await calls.call('DELETE', '/cluster/nodes/n2@test?mode=leave');
    expect(left.body).toEqual({ node: 'n2@test', accepted: 'leave' });
    await until('it is gone', async () => {
      const { body } = await calls.call('GET', '/cluster/nodes/n2@test');
      return body['status'] === 'left';
    });
    expect((await calls.call('POST', '/cluster/nodes/n2@test/join')).status).toBe(409);
    expect((await calls.call('GET', '/cluster')).body).toMatchObject({ state: 'red' });
    const itself = new DocumentedApi(other.origin, node.document);
    expect((await itself.call('GET', '/cluster')).body).toMatchObject({ member: false });
    expect((await itself.call('DELETE', '/cluster/nodes/n2@test')).status).toBe(409);
    expect((await itself.call('POST', '/cluster/nodes/n2@test/join')).status).toBe(202);
    await Promise.all(nodes.map((one) => one.settled()));
  });
});
