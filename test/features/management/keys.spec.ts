/**
 * The calls for keys with both adapters, with valid, invalid and malicious input. Each response is validated
 * against the OpenAPI document.
 */
import { ClusterError } from '@nest-cluster/core';
import { DocumentedApi, send } from '../../support/documented-api.js';
import { ADAPTERS, startNodes, type ManagedNode } from '../../support/management-app.js';
import { until } from '../../support/virtual-nodes.js';

const ODD_KEYS = [
  'a/b',
  '/',
  'a//b/',
  '..',
  '.',
  '../../etc/passwd',
  'a/../b',
  '50%',
  '%2F',
  '%',
  'a b',
  'a+b',
  'a?b=c&d#e',
  'ключ-鍵-🔑',
  '<script>alert(1)</script>',
  '"; DROP TABLE keys; --',
  '__proto__',
  'constructor',
  'keys/',
  'new\nline',
  'k'.repeat(512),
];

describe.each(ADAPTERS)('keys on %s', (adapter) => {
  let node: ManagedNode;
  let calls: DocumentedApi;

  beforeAll(async () => {
    [node] = (await startNodes(1, adapter)) as readonly [ManagedNode];
    calls = new DocumentedApi(node.origin, node.document);
  });
  afterAll(() => node.close());

  const key = (name: string) => `/cluster/keys/${encodeURIComponent(name)}`;

  afterEach(() => node.store.clear());

  it.each(ODD_KEYS)('accept the key %j', async (name) => {
    const value = { of: name };
    expect((await calls.call('PUT', key(name), { json: value })).body).toEqual({
      key: name,
      value,
      exact: true,
    });
    await expect(node.store.get(name)).resolves.toEqual(value);
    expect((await calls.call('GET', key(name))).body).toEqual({ key: name, value, exact: true });
    expect((await calls.call('GET', '/cluster/keys')).body).toEqual({
      keys: [name],
      cursor: null,
      total: 1,
    });
    expect((await calls.call('DELETE', key(name))).body).toEqual({ key: name, deleted: true });
    expect((await calls.call('GET', key(name))).status).toBe(404);
    expect((await calls.call('DELETE', key(name))).status).toBe(404);
  });

  it.each([null, true, 0, -1.5, '', 'text', [], {}, [1, { a: null }], 'x'.repeat(300_000)])(
    'accept any JSON as value: %j',
    async (value) => {
      expect((await calls.call('PUT', key('any'), { json: value })).status).toBe(200);
      expect((await calls.call('GET', key('any'))).body['value']).toEqual(value);
    },
  );

  it('show values that JSON does not support, and mark them', async () => {
    await node.store.set(
      'odd',
      new Map<unknown, unknown>([
        ['n', 1n],
        ['d', new Date(0)],
        ['b', new Uint8Array([1])],
      ]),
    );
    const { body } = await calls.call('GET', key('odd'));
    expect(body).toEqual({
      key: 'odd',
      exact: false,
      value: [
        ['n', '1'],
        ['d', '1970-01-01T00:00:00.000Z'],
        ['b', 'AQ=='],
      ],
    });
  });

  it('support expiry, and wait for the requested acknowledgements', async () => {
    const written: unknown[] = [];
    node.store.subscribe('short', ({ type }) => void written.push(type));
    const set = jest.spyOn(node.store, 'set');
    expect((await calls.call('PUT', `${key('short')}?ttl=50&ack=all`, { json: 1 })).status).toBe(200);
    expect(set).toHaveBeenCalledWith('short', 1, expect.objectContaining({ ack: 'all' }));
    set.mockRestore();
    await until('it was written', () => written.includes('storeWritten'));
    await until('it is gone', async () => (await calls.call('GET', key('short'))).status === 404);
  });

  it.each(['ttl=0', 'ttl=-1', 'ttl=soon', 'ttl=1e99', 'ttl=1&ttl=2', 'ack=most', 'ack=', 'ack=all&ack=all'])(
    'reject ?%s',
    async (query) => {
      expect((await calls.call('PUT', `${key('k')}?${query}`, { json: 1 })).status).toBe(400);
      expect(node.store.has('k')).toBe(false);
    },
  );

  it('reject invalid JSON, invalid keys, and large values', async () => {
    const json = { 'content-type': 'application/json' };
    const put = async (path: string, options: object) => (await calls.call('PUT', path, options)).status;
    await expect(put(key('k'), {})).resolves.toBe(400);
    await expect(put(key('k'), { raw: 'text', headers: { 'content-type': 'text/plain' } })).resolves.toBe(
      400,
    );
    await expect(put(key('k'), { raw: 'undefined', headers: json })).resolves.toBe(400);
    await expect(put(key('k'.repeat(513)), { json: 1 })).resolves.toBe(400);
    await expect(put(key('🔑'.repeat(129)), { json: 1 })).resolves.toBe(400);
    await expect(put(key('k'), { json: 'x'.repeat(1_200_000) })).resolves.toBe(413);
    await expect(put(key('k'), { json: 'x'.repeat(8_000_000) })).resolves.toBe(413);
    expect(node.store.size).toBe(0);
    expect((await calls.call('GET', '/cluster')).status).toBe(200);
  });

  it('reject an address that is not percent-encoded UTF-8', async () => {
    for (const bad of ['%zz', '%', '%C3%28', '%ff']) {
      const path = `/cluster/keys/${bad}`;
      const answer = await send(node.origin, 'GET', path);
      expect(answer).toMatchObject({ status: 400, body: { statusCode: 400, code: expect.any(String) } });
      expect(answer.text).not.toMatch(/\n +at |node_modules/);
      // Fastify rejects it before any handler, with an additional field.
      if (adapter === 'express') calls.check('GET', path, answer);
    }
  });

  it('are listed in pages, sorted', async () => {
    await Promise.all(Array.from({ length: 25 }, (_, index) => node.store.set(`p/${index}`, index)));
    await node.store.set('q', 1);
    const found: unknown[] = [];
    let path = '/cluster/keys?prefix=p%2F&limit=10';
    for (let cursor: unknown = ''; cursor !== null;) {
      const { body } = await calls.call('GET', path);
      expect(body['total']).toBe(25);
      found.push(...(body['keys'] as unknown[]));
      cursor = body['cursor'];
      path = `/cluster/keys?prefix=p%2F&limit=10&cursor=${String(cursor)}`;
    }
    expect(found).toEqual(Array.from({ length: 25 }, (_, index) => `p/${index}`).toSorted());
  });

  it.each([
    'limit=0',
    'limit=1001',
    'limit=x',
    'limit=',
    'cursor=***',
    'cursor=a&cursor=b',
    'prefix=a&prefix=b',
  ])('reject a page with ?%s', async (query) => {
    expect((await calls.call('GET', `/cluster/keys?${query}`)).status).toBe(400);
  });

  it('tell the operator why they cannot be deleted', async () => {
    const error = new ClusterError('CLUSTER_QUORUM_UNAVAILABLE', 'it may still spread');
    jest.spyOn(node.store, 'clear').mockRejectedValueOnce(error);
    const { body } = await calls.call('DELETE', '/cluster/keys?all=true');
    expect(body).toEqual({ statusCode: 503, code: error.code, message: error.message });
  });

  it('are deleted', async () => {
    await node.store.set('a', 1);
    expect((await calls.call('DELETE', '/cluster/keys?all=true&ack=some')).status).toBe(400);
    expect((await calls.call('DELETE', '/cluster/keys?all=true')).body).toEqual({ deleted: 1 });
    expect(node.store.size).toBe(0);
  });
});
