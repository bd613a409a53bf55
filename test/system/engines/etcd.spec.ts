/** Leadership and discovery with a real etcd server. */
import { randomUUID } from 'node:crypto';
import { EtcdRegistry, resolveStore } from '@nest-cluster/etcd/internal';
import { etcdConformance } from './etcd-conformance.js';
import { ask, base64, describeEtcd, startEtcd, urlOf } from './etcd-server.js';
import type { ServerProcess } from './server-process.js';

describeEtcd('etcd', () => {
  let server: ServerProcess;

  beforeAll(async () => void (server = await startEtcd()));
  afterAll(() => server?.close());

  etcdConformance(() => [server]);

  it('writes an entry again only if its lease has expired', async () => {
    const url = urlOf(server);
    const own = { endpoints: [url], prefix: `/${randomUUID()}` };
    const registry = new EtcdRegistry(resolveStore(own, {}), 'shop');
    const put = () => registry.put('a', 'entry', 10_000, AbortSignal.timeout(5_000));
    const written = async () => {
      const key = base64(`${own.prefix}/shop/nodes/a`);
      return (await ask(url, '/v3/kv/range', { key })).kvs?.[0];
    };
    await put();
    const first = await written();
    await put();
    expect(await written()).toEqual(first);
    await ask(url, '/v3/lease/revoke', { ID: first?.lease });
    expect(await written()).toBeUndefined();
    await put();
    expect(await written()).toMatchObject({ value: base64('entry') });
    await registry.delete('a', AbortSignal.timeout(5_000));
    expect(await written()).toBeUndefined();
  });
});
