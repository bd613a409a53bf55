/** Discovery with all failures of a real Kubernetes API (D2, D3). */
import { until } from '../../support/until.js';
import { fakeApiServer, type FakeApiServer } from '../../system/kubernetes/api-server.js';
import { begin, discover, stopAll } from '../../system/kubernetes/discovering.js';
import { endpointSlice, pod, pods, slices } from '../../system/kubernetes/objects.js';

afterEach(stopAll);

describe('an API that fails', () => {
  let server: FakeApiServer;
  const add = (name: string, ip: string): unknown =>
    server.fake.store.create(slices('shop'), endpointSlice(name, [{ ip }], 4000));

  beforeEach(async () => {
    server = await fakeApiServer();
  });

  afterEach(async () => {
    await server.close();
  });

  it('ignores pods that have ended or have no address, and lists terminating ones (D5)', async () => {
    const { store } = server.fake;
    store.create(pods('shop'), pod('shop-0', '10.0.0.7'));
    store.create(pods('shop'), pod('shop-1', undefined));
    store.create(pods('shop'), pod('shop-2', '10.0.0.8', { phase: 'Succeeded' }));
    store.create(pods('shop'), pod('shop-3', '10.0.0.9', { deletionTimestamp: '2026-01-01T00:00:00Z' }));
    store.create(pods('shop'), pod('shop-4', '10.0.0.10', { phase: 'Pending' }));
    expect(await discover(await begin(server, { lookup: 'pods' }))).toEqual([
      '10.0.0.7:45893',
      '10.0.0.9:45893',
      '10.0.0.10:45893',
    ]);
    const hostnames = await discover(await begin(server, { lookup: 'pods', mode: 'hostname' }));
    expect(hostnames).toContain('shop-1.shop.shop.svc.cluster.local:45893');
  });

  it('reads long lists in pages, and restarts if the list expires between two pages (410)', async () => {
    const addresses = Array.from(
      { length: 1_203 },
      (_, index) => `10.1.${Math.floor(index / 250)}.${(index % 250) + 1}`,
    );
    for (const [index, ip] of addresses.entries()) add(`slice-${String(index).padStart(4, '0')}`, ip);
    let hasForgotten = false;
    server.fake.fault = ({ query }) => {
      if (query.has('continue') && !hasForgotten) {
        hasForgotten = true;
        server.fake.store.compact();
      }
      return undefined;
    };
    const strategy = await begin(server, {});
    const contacts = await until('the list is whole', async () => {
      const list = await discover(strategy).catch(() => []);
      return list.length === addresses.length && list;
    });
    expect(contacts).toEqual(addresses.map((ip) => `${ip}:4000`));
    expect(server.fake.requests.every(({ query, isWatch }) => isWatch || query.get('limit') === '500')).toBe(
      true,
    );
  });

  it('reads the list again if its version has expired, reported by status or in the stream (410)', async () => {
    const found: string[] = [];
    const strategy = await begin(server, {}, found);
    await discover(strategy);
    await until('it watches', () => server.fake.watchCount === 1);
    const refused = new Set<string>();
    server.fake.fault = ({ isWatch, query }) => {
      const version = query.get('resourceVersion') ?? '';
      return isWatch && refused.size === 0 && refused.add(version) ? { status: 410 } : undefined;
    };
    server.fake.endWatches();
    add('shop-1', '10.0.0.7');
    await until('the first address is found', () => found.includes('10.0.0.7:4000'));
    expect(refused.size).toBe(1);
    await until('it watches again', () => server.fake.watchCount === 1);
    server.fake.isSilent = true;
    add('shop-2', '10.0.0.8');
    server.fake.store.compact();
    server.fake.endWatches();
    server.fake.isSilent = false;
    await until('the second address is found', () => found.includes('10.0.0.8:4000'));
  });

  it('reads a rotated token again, without a failure (401)', async () => {
    const found: string[] = [];
    const strategy = await begin(server, {}, found);
    await discover(strategy);
    await until('it watches', () => server.fake.watchCount === 1);
    await server.rotateToken();
    server.fake.endWatches();
    add('shop-1', '10.0.0.7');
    await until('the address is found', () => found.includes('10.0.0.7:4000'));
    expect(await discover(await begin(server, {}))).toEqual(['10.0.0.7:4000']);
  });

  it.each([
    [401, /401.*token/],
    [403, /403.*Role/],
    [404, /404.*namespace/],
    [429, /429.*overloaded/],
    [500, /500/],
  ])('explains status %d, retries, and recovers (D3)', async (status, message) => {
    add('shop-1', '10.0.0.7');
    server.fake.fault = () => ({ status });
    const strategy = await begin(server, {});
    await expect(discover(strategy)).rejects.toThrow(message);
    server.fake.fault = () => undefined;
    expect(await discover(strategy)).toEqual(['10.0.0.7:4000']);
  });

  it('does not hang if the server accepts requests and never responds', async () => {
    server.fake.fault = () => ({ hang: true });
    const strategy = await begin(server, {});
    await expect(strategy.discover(AbortSignal.timeout(200))).rejects.toThrow(/did not answer/);
  });

  it('survives an outage: known nodes stay known, and new ones are found afterwards (D2)', async () => {
    const found: string[] = [];
    add('shop-1', '10.0.0.7');
    const strategy = await begin(server, {}, found);
    expect(await discover(strategy)).toEqual(['10.0.0.7:4000']);
    await until('it watches', () => server.fake.watchCount === 1);
    await server.fake.close();
    await until('the failure is reported', () =>
      discover(strategy).then(
        () => false,
        () => true,
      ),
    );
    add('shop-2', '10.0.0.8');
    await server.fake.listen();
    await until(
      'the new address is found',
      async () => (await discover(strategy).catch(() => [])).length === 2,
    );
  });

  it('restarts a watch without any data, and keeps one with only bookmarks', async () => {
    const found: string[] = [];
    server.fake.bookmarkMs = 100;
    await discover(await begin(server, { watchSilenceMs: 1_000 }, found));
    await until('it watches', () => server.fake.watchCount === 1);
    const lists = (): number => server.fake.requests.filter(({ isWatch }) => !isWatch).length;
    await new Promise((resolve) => setTimeout(resolve, 1_500));
    expect(lists()).toBe(1);
    server.fake.isSilent = true;
    add('shop-1', '10.0.0.7');
    await until('the address is found by a new list', () => found.includes('10.0.0.7:4000'));
    expect(lists()).toBeGreaterThan(1);
  });

  it.each([
    ['end at once', {}],
    ['always fail with 410', { status: 410 }],
  ])('limits its requests if watches %s', async (_what, fault) => {
    server.fake.fault = ({ isWatch }) => (isWatch ? fault : undefined);
    const strategy = await begin(server, {});
    await discover(strategy);
    const timer = setInterval(() => server.fake.endWatches(), 1);
    await until(
      'some watches were begun',
      () => server.fake.requests.filter(({ isWatch }) => isWatch).length >= 3,
    );
    const before = server.fake.requests.length;
    await new Promise((resolve) => setTimeout(resolve, 1_000));
    clearInterval(timer);
    expect(server.fake.requests.length - before).toBeLessThan(4);
  });

  it('ignores invalid objects (D3)', async () => {
    const { store } = server.fake;
    const labels = { app: 'shop' };
    const odd = [
      { endpoints: null },
      { endpoints: [{ addresses: [7] }, { addresses: [] }, {}] },
      { ports: 'x' },
      {},
    ];
    for (const [index, each] of odd.entries())
      store.create(slices('shop'), { metadata: { name: `odd-${index}`, labels }, ...each });
    add('shop-1', '10.0.0.7');
    expect(await discover(await begin(server, {}))).toEqual(['10.0.0.7:4000']);
  });
});
