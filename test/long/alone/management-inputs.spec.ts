/** Slow, large and many inputs of the management API cost little. */
import { DocumentedApi } from '../../support/documented-api.js';
import { ADAPTERS, startNodes, type ManagedNode } from '../../support/management-app.js';
import { RawRequest } from '../../support/raw-request.js';
import { until } from '../../support/until.js';

const VALUE_BYTES_MAX = 2 * 1024 * 1024 + 1_024;
const LARGEST_AT_ONCE = 8;
const HELD_MS = 10_000;
const PUT = 'PUT /cluster/keys/x';

describe.each(ADAPTERS)('inputs on %s', (adapter) => {
  let node: ManagedNode;
  let calls: DocumentedApi;
  const raw: RawRequest[] = [];

  beforeAll(async () => {
    [node] = (await startNodes(1, adapter)) as readonly [ManagedNode];
    calls = new DocumentedApi(node.origin, node.document);
  });
  afterAll(() => node.close());
  afterEach(() => {
    for (const call of raw.splice(0)) call.close();
  });

  function begin(...args: Parameters<typeof RawRequest.withBody>): RawRequest {
    const call = RawRequest.withBody(...args);
    raw.push(call);
    return call;
  }

  it('cost almost nothing without the token', async () => {
    const brackets = Buffer.alloc(2 * 1024 * 1024, '[');
    const malicious = Array.from({ length: 40 }, () =>
      begin(node.origin, PUT, brackets.length, brackets, 'wrong'),
    );
    await until('the first is answered', () => malicious.some(({ status }) => status === 401));
    const before = performance.now();
    expect((await calls.call('GET', '/cluster/leader/readiness')).status).toBe(200);
    expect(performance.now() - before).toBeLessThan(2_000);
    await until('all are answered', () => malicious.every(({ status }) => status === 401));
  });

  it('that do not arrive close their connections after ten seconds', async () => {
    const allowed = begin(node.origin, PUT, 1_000, '{');
    const others = [
      begin(node.origin, PUT, 1_000, '{', 'wrong'),
      begin(node.origin, 'GET /cluster', 1_000, '{'),
      begin(node.origin, 'GET /cluster/leader/readiness', 1_000, '', ''),
    ];
    const all = [allowed, ...others];
    await until('they are closed', () => all.every(({ isOver }) => isOver), HELD_MS + 2_000);
    expect(all.map(({ status }) => status)).toEqual([408, 401, 400, 400]);
  });

  it('that are rejected and too large to wait for close their connections with the response', async () => {
    const large = begin(node.origin, PUT, 1_000_000_000, '{', 'wrong');
    const chunked = RawRequest.open(node.origin, PUT, ['Transfer-Encoding: chunked'], 'wrong');
    raw.push(chunked);
    const all = [large, chunked];
    await until('they are closed', () => all.every(({ isOver }) => isOver), 2_000);
    expect(all.map(({ status }) => status)).toEqual([401, 401]);
  });

  it('are limited in number, and the response contains a retry delay', async () => {
    const all = Array.from({ length: 400 }, () => begin(node.origin, PUT, VALUE_BYTES_MAX, '"xxxx'));
    const isRefused = ({ status }: RawRequest) => status === 503;
    await until('the others are refused', () => all.filter(isRefused).length >= 400 - LARGEST_AT_ONCE);
    const refused = all.find(isRefused);
    expect(refused?.text).toMatch(/\r\nretry-after: 1\r\n/i);
    expect(refused?.text).toContain('"code":"UNAVAILABLE"');
    expect(all.filter(({ status }) => Number.isNaN(status))).toHaveLength(LARGEST_AT_ONCE);
    for (const call of all) call.close();
    await until('there is room again', async () => {
      const json = 'x'.repeat(1_000_000);
      return (await calls.call('PUT', '/cluster/keys/x', { json })).status === 200;
    });
  });

  it('as keys show the beginning of a very large integer, without a delay', async () => {
    await node.store.set('huge', [BigInt(`0x${'f'.repeat(800_000)}`)]);
    const before = performance.now();
    const { body } = await calls.call('GET', '/cluster/keys/huge');
    expect(performance.now() - before).toBeLessThan(1_000);
    const value = [`0x${'f'.repeat(64)}… (800000 hexadecimal digits)`];
    expect(body).toEqual({ key: 'huge', value, exact: false });
  });

  it('as events contain the beginning of a very large integer, without a delay', async () => {
    const follower = RawRequest.open(node.origin, 'GET /cluster/events', []);
    raw.push(follower);
    await until('it follows', () => follower.status === 200);
    const huge = BigInt(`0x${'f'.repeat(800_000)}`);
    const before = performance.now();
    for (let round = 0; round < 3; round++) await node.store.set('huge', huge);
    await until('it hears', () => follower.text.match(/"type":"storeWritten"/g)?.length === 3);
    expect(performance.now() - before).toBeLessThan(2_000);
    expect(follower.text).toContain('(800000 hexadecimal digits)');
  });
});
