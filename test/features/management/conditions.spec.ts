/**
 * Conditional writes and locks over REST, under both adapters. Each response is validated against the OpenAPI
 * document.
 */
import { ClusterLeadership, ClusterLocks } from '@nest-cluster/core';
import { DocumentedApi } from '../../support/documented-api.js';
import { ADAPTERS, startNodes, type ManagedNode } from '../../support/management-app.js';
import { answered, time, until } from '../../support/virtual-nodes.js';

const CREATE = { 'if-none-match': '*' };

describe.each(ADAPTERS)('conditional writes on %s', (adapter) => {
  let one: ManagedNode;
  let two: ManagedNode;
  let calls: DocumentedApi;
  let others: DocumentedApi;

  beforeAll(async () => {
    [one, two] = (await startNodes(2, adapter)) as readonly [ManagedNode, ManagedNode];
    calls = new DocumentedApi(one.origin, one.document);
    others = new DocumentedApi(two.origin, two.document);
  });
  afterAll(() => Promise.all([one.close(), two.close()]));

  it('create a key once, and reject the second call with the current ETag', async () => {
    const path = '/cluster/keys/seat%2F12';
    const created = await calls.call('PUT', path, { json: 'ada', headers: CREATE });
    expect(created).toMatchObject({ status: 200, body: { key: 'seat/12', value: 'ada', exact: true } });
    const { etag = '' } = created.headers;
    expect(etag).toMatch(/^"\d+"$/);
    const late = await others.call('PUT', path, { json: 'bob', headers: CREATE });
    expect(late).toMatchObject({
      status: 412,
      body: { code: 'CLUSTER_CONDITION_FAILED' },
      headers: { etag },
    });
    await until('the other node has the key', () => two.store.has('seat/12'));
    const read = await others.call('GET', path);
    expect(read).toMatchObject({ status: 200, body: { value: 'ada' }, headers: { etag } });
  });

  it('replace and delete only the revision in If-Match', async () => {
    const path = '/cluster/keys/stock';
    const first = await calls.call('PUT', path, { json: 1, headers: CREATE });
    const old = { 'if-match': first.headers.etag ?? '' };
    const second = await others.call('PUT', `${path}?ttl=60000`, { json: 2, headers: old });
    const current = { 'if-match': second.headers.etag ?? '' };
    expect(second.status).toBe(200);
    for (const [method, options] of [
      ['PUT', { json: 3, headers: old }],
      ['DELETE', { headers: old }],
    ] as const) {
      const { status, headers } = await calls.call(method, path, options);
      expect([status, headers.etag]).toEqual([412, second.headers.etag]);
    }
    expect((await calls.call('GET', path)).body['value']).toBe(2);
    expect((await calls.call('DELETE', path, { headers: current })).body).toEqual({
      key: 'stock',
      deleted: true,
    });
    const gone = await others.call('DELETE', path, { headers: current });
    expect([gone.status, gone.headers.etag]).toEqual([412, undefined]);
  });

  it('take over an entry that was written without a condition', async () => {
    const path = '/cluster/keys/plain';
    const written = await calls.call('PUT', path, { json: 1 });
    expect([written.headers.etag, (await calls.call('GET', path)).headers.etag]).toEqual([
      undefined,
      undefined,
    ]);
    const { status, headers } = await calls.call('PUT', path, { json: 2, headers: CREATE });
    expect(status).toBe(412);
    await calls.call('PUT', path, { json: 3, headers: { 'if-match': headers.etag ?? '' } });
    expect(one.store.peek('plain')).toBe(3);
  });

  it.each([
    ['PUT', { 'if-match': '*' }],
    ['PUT', { 'if-match': '7' }],
    ['PUT', { 'if-match': 'W/"7"' }],
    ['PUT', { 'if-match': '"7", "8"' }],
    ['PUT', { 'if-match': '"99999999999999999"' }],
    ['PUT', { 'if-none-match': '"7"' }],
    ['PUT', { 'if-match': '"7"', 'if-none-match': '*' }],
    ['DELETE', { 'if-match': '' }],
    ['DELETE', { 'if-none-match': '*' }],
  ])('reject %s with %j', async (method, headers) => {
    await one.store.set('kept', 1);
    const json = method === 'PUT' ? { json: 2 } : {};
    const { status, body } = await calls.call(method, '/cluster/keys/kept', { headers, ...json });
    expect([status, body['code']]).toEqual([400, 'BAD_REQUEST']);
    expect(one.store.peek('kept')).toBe(1);
  });

  it('are not supported by other calls, which then change nothing', async () => {
    await one.store.set('kept', 1);
    const purge = await calls.call('DELETE', '/cluster/keys?all=true', { headers: { 'if-match': '"7"' } });
    expect([purge.status, one.store.peek('kept')]).toEqual([400, 1]);
  });

  it('locks are listed page by page, with the number of waiting calls', async () => {
    expect((await calls.call('GET', '/cluster/locks')).body).toEqual({ locks: [], cursor: null, total: 0 });
    const locks = two.app.get(ClusterLocks);
    const [invoice, report] = await Promise.all([locks.acquire('invoice/7 %'), locks.acquire('report')]);
    const next = one.app.get(ClusterLocks).acquire('invoice/7 %');
    for (const api of [calls, others]) {
      const shown = await until('the waiting call is counted', async () => {
        const { body } = await api.call('GET', '/cluster/locks?limit=1');
        return JSON.stringify(body).includes('"waiting":1') ? body : undefined;
      });
      expect(shown).toEqual({
        locks: [
          {
            key: 'invoice/7 %',
            holder: 'n2@test',
            token: invoice?.token,
            ageMs: expect.any(Number),
            waiting: 1,
          },
        ],
        cursor: expect.any(String),
        total: 2,
      });
      const { body } = await api.call('GET', `/cluster/locks?cursor=${String(shown['cursor'])}`);
      expect(body['locks']).toEqual([
        { key: 'report', holder: 'n2@test', token: report?.token, ageMs: expect.any(Number), waiting: 0 },
      ]);
    }
    await Promise.all([invoice?.release(), report?.release()]);
    await (await next)?.release();
  });

  it('a lock is released only with its token', async () => {
    const lock = await two.app.get(ClusterLocks).acquire('a/b');
    const release = async (query: string) =>
      (await calls.call('DELETE', `/cluster/locks/a%2Fb${query}`)).status;
    expect([await release(''), await release('?fencingToken=1'), lock?.isHeld]).toEqual([400, 404, true]);
    expect(await release(`?fencingToken=${lock?.token}`)).toBe(200);
    await until('its holder knows', () => lock?.signal.aborted);
  });

  it.each([
    ['plain', {}],
    ['conditional', CREATE],
  ])('a %s key shows its ttl, and keeps it on request', async (kind, headers) => {
    const path = `/cluster/keys/expiring-${kind}`;
    expect((await calls.call('PUT', `${path}?keepTtl=true`, { json: 1 })).status).toBe(404);
    await calls.call('PUT', `${path}?ttl=60000`, { json: 1, headers });
    await time.advance(1_000);
    expect((await calls.call('PUT', `${path}?keepTtl=true&ttl=1`, { json: 2 })).status).toBe(400);
    await others.call('PUT', `${path}?keepTtl=true`, { json: 2 });
    expect((await calls.call('GET', path)).body).toMatchObject({ value: 2, ttl: 59_000 });
  });

  it('elections by name are listed with their leaders', async () => {
    for (const { app } of [one, two]) app.get(ClusterLeadership).election('billing');
    const leader = await until('a node leads', () =>
      [one, two].find(({ app }) => app.get(ClusterLeadership).election('billing').isLeader()),
    );
    const { name, token } = leader.app.get(ClusterLeadership).election('billing').leader ?? {};
    const { body } = await calls.call('GET', '/cluster/elections?prefix=bill');
    const spread = expect.arrayContaining([
      { node: name, elections: 1 },
      { node: expect.any(String), elections: 0 },
    ]);
    expect(body).toEqual({
      elections: [{ name: 'billing', leader: name, token }],
      spread,
      cursor: null,
      total: 1,
    });
    const stepDown = await calls.call('DELETE', '/cluster/elections/billing');
    expect([stepDown.status, stepDown.body]).toEqual([202, { node: name, accepted: 'stepDown' }]);
    await until('another node leads', () => {
      const next = leader.app.get(ClusterLeadership).election('billing').leader;
      return next !== null && next.name !== name;
    });
    const path = `/cluster/elections/billing/move?to=${encodeURIComponent(name ?? '')}`;
    const moved = await answered(calls.call('POST', path));
    expect([moved.status, moved.body]).toEqual([
      200,
      { name: 'billing', leader: name, token: expect.any(Number) },
    ]);
    const refused = await answered(calls.call('POST', '/cluster/elections/billing/move?to=nobody'));
    expect(refused.status).toBe(404);
    expect((await calls.call('POST', '/cluster/elections/unknown/move')).status).toBe(404);
    expect((await calls.call('DELETE', '/cluster/elections/unknown')).status).toBe(404);
    const none = await others.call('GET', '/cluster/elections?prefix=x');
    expect(none.body).toMatchObject({ elections: [], cursor: null, total: 0 });
  });
});

it('conditional writes get a 503 without a leader, and locks are listed without waiting calls', async () => {
  const nodes = (await startNodes(2, 'express', {
    cluster: { store: { writeTimeoutMs: 200 } },
  })) as readonly [ManagedNode, ManagedNode];
  const [one, two] = nodes;
  const calls = new DocumentedApi(one.origin, one.document);
  await one.app.get(ClusterLocks).acquire('a');
  await two.close();
  await until('no node leads', () => one.cluster.leader === null);
  const { status, body } = await answered(calls.call('PUT', '/cluster/keys/k', { json: 1, headers: CREATE }));
  expect([status, body['code']]).toEqual([503, 'CLUSTER_NO_LEADER']);
  expect((await answered(calls.call('GET', '/cluster/locks'))).body['locks']).toMatchObject([
    { key: 'a', waiting: null },
  ]);
  await one.close();
});
