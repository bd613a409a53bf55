/** Export and import over HTTP (R8). */
import { request } from 'node:http';
import { gzipSync } from 'node:zlib';
import { DocumentedApi, send } from '../../support/documented-api.js';
import {
  ADAPTERS,
  startNodes,
  TOKEN,
  type ManagedNode,
  type NodeSettings,
} from '../../support/management-app.js';
import { answered, until } from '../../support/virtual-nodes.js';

const headers = { authorization: `Bearer ${TOKEN}` };

describe.each(ADAPTERS)('backups on %s', (adapter) => {
  let node: ManagedNode;
  let calls: DocumentedApi;

  async function start(settings: Partial<NodeSettings> = {}): Promise<void> {
    [node] = (await startNodes(1, adapter, settings)) as readonly [ManagedNode];
    calls = new DocumentedApi(node.origin, node.document);
  }
  afterEach(() => node.close());

  const progress = async () => (await calls.call('GET', '/cluster/import')).body;

  it('restores a prefix from a file that is larger than other bodies may be', async () => {
    await start();
    for (const key of ['a:1', 'a:2', 'a:3', 'b']) await node.store.set(key, 'x'.repeat(900_000));
    const { text } = await calls.call('GET', '/cluster/export?prefix=a:');
    await node.store.clear();
    const cut = await calls.call('POST', '/cluster/import', { raw: text.slice(0, -9) });
    expect([cut.status, cut.body['code'], node.store.size]).toEqual([400, 'CLUSTER_IMPORT_INVALID', 0]);
    expect((await calls.call('POST', '/cluster/import', { raw: text })).body).toEqual({
      total: 3,
      written: 3,
      kept: 0,
      expired: 0,
    });
    await node.store.set('a:1', 'changed');
    await calls.call('POST', '/cluster/import?existing=replace', {
      raw: gzipSync(text),
      headers: { 'content-encoding': 'gzip' },
    });
    expect(node.store.peek('a:1')).toHaveLength(900_000);
    expect(await progress()).toMatchObject({ state: 'done', written: 3 });
    expect((await send(node.origin, 'HEAD', '/cluster/export')).status).toBe(200);
  });

  it('breaks a download that it cannot complete, and then answers with an error', async () => {
    await start();
    for (let index = 0; index < 30; index++) await node.store.set(`${index}`, 'x'.repeat(1_000_000));
    const download = await fetch(`${node.origin}/cluster/export`, { headers });
    await answered(node.cluster.leave());
    await expect(download.text()).rejects.toThrow('terminated');
    expect((await calls.call('GET', '/cluster/export')).status).toBe(503);
  });

  it('takes one upload at a time, of a bounded size', async () => {
    await start({ cluster: { store: { bytesMax: 1_100_000 } } });
    for (const reason of ['ended early', 'larger than 4400000']) {
      const upload = request(`${node.origin}/cluster/import`, { method: 'POST', headers }).on(
        'error',
        () => undefined,
      );
      upload.write('{');
      await until('it receives', async () => (await progress())['state'] === 'receiving');
      expect((await calls.call('POST', '/cluster/import', { raw: '{' })).status).toBe(409);
      if (reason === 'ended early') upload.destroy();
      else upload.write(Buffer.alloc(4_400_000));
      expect(await until('it has failed', async () => (await progress())['error'])).toContain(reason);
      upload.destroy();
    }
  });

  it('stops verifying a file whose client has gone', async () => {
    await start();
    const upload = request(`${node.origin}/cluster/import`, { method: 'POST', headers }).on(
      'error',
      () => undefined,
    );
    const expired = gzipSync('{"type":"entry","key":"a","value":1,"expiresAt":1}\n'.repeat(10_000));
    upload.end(
      Buffer.concat([
        gzipSync('{"type":"nest-cluster-export","format":1}'),
        ...Array<Buffer>(100).fill(expired),
      ]),
    );
    await until('it verifies', async () => (await progress())['state'] === 'verifying');
    upload.destroy();
    expect(await until('it has failed', async () => (await progress())['error'])).toContain(
      'the client has gone',
    );
  });

  it('asks the guards, and takes no form', async () => {
    let isAllowed = false;
    await start({ management: { token: false, guards: [{ canActivate: () => isAllowed }] } });
    const post = async (raw: string, type: string) =>
      (
        await calls.call('POST', '/cluster/import', {
          raw,
          headers: { authorization: '', 'content-type': type },
        })
      ).status;
    expect([
      (await calls.call('GET', '/cluster/export')).status,
      await post('', 'application/x-ndjson'),
    ]).toEqual([403, 403]);
    isAllowed = true;
    const { text } = await calls.call('GET', '/cluster/export');
    expect([await post(text, 'text/plain'), await post(text, 'application/x-ndjson')]).toEqual([400, 200]);
  });
});
