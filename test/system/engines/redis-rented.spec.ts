/** Local servers with the restrictions that providers of Redis describe, and their URLs. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ClusterKeyv } from '@nest-cluster/cache';
import { ClusterLocks } from '@nest-cluster/core';
import { redisEngine } from '@nest-cluster/redis';
import { FakeKubernetes } from '@nest-cluster/testing';
import { freePort } from '../../support/free-port.js';
import { until } from '../../support/until.js';
import { signalOf } from './engine-parts.js';
import { SHORT_LEASE } from './engines.js';
import { Scope, works, workTogether } from './nodes.js';
import { CLIENTS } from './redis-rig.js';
import { ask, describeRedis, startRedis } from './redis-server.js';

describeRedis('a rented Redis', () => {
  const scope = Scope.ofEachTest();
  const by = (url: string) => redisEngine({ url, ...SHORT_LEASE });
  const SESSIONS = 'nest-cluster:{shop}:sessions';

  it('works without INFO and TIME, and grants locks only to those who accept the risk', async () => {
    const { port } = scope.own(
      await startRedis('--rename-command', 'INFO', '', '--rename-command', 'TIME', ''),
    );
    // Providers answer INFO outside of scripts, which ioredis needs.
    const engine = redisEngine({ client: CLIENTS.redis(port), ...SHORT_LEASE });
    const [strict] = await scope.replicas([engine], { cluster: 'strict' });
    await workTogether(await scope.replicas([engine, engine], { locks: 'best-effort' }));
    await works(strict!);
    await expect(strict?.get(ClusterLocks).acquire('a')).rejects.toMatchObject({
      code: 'CLUSTER_NO_GUARANTEE',
      message: expect.stringMatching(/INFO replication.*CLUSTER_LOCKS/),
    });
    expect(strict?.store.status).toMatchObject({
      guarantee: 'best-effort',
      limits: expect.arrayContaining([expect.stringContaining('does not tell')]),
    });
    const [expiry] = (await ask(port, 'HVALS', SESSIONS)).split(' ');
    expect(Math.abs(Number(expiry) - Date.now())).toBeLessThan(60_000);
    for (const part of ['sessions', 'store', 'members', 'locks'])
      expect(await ask(port, 'PTTL', `nest-cluster:{shop}:${part}`)).toBe('-1');
  });

  it('deletes, lists and locks on a full server without TIME, and refuses only new entries', async () => {
    const { port } = scope.own(await startRedis('--rename-command', 'TIME', ''));
    const [connection, signal] = [
      scope.own(await by(`redis://127.0.0.1:${port}`).connect('shop')),
      signalOf(scope),
    ];
    const store = connection.space('store');
    const put = (key: string, space = store) =>
      space.write({ key, bytes: Buffer.of(1), expected: 'absent' }, signal);
    await Promise.all([put('a'), put('b')]);
    const revisions = new Map<string, number>();
    await ask(port, 'CONFIG', 'SET', 'maxmemory', '1');
    await store.list(({ key, revision }) => revisions.set(key, revision), signal);
    expect([...revisions.keys()].sort()).toEqual(['a', 'b']);
    await expect(put('c')).rejects.toThrow('raise maxmemory');
    const expected = revisions.get('a') ?? 0;
    expect(await store.write({ key: 'a', bytes: null, expected }, signal)).toMatchObject({ type: 'written' });
    expect([await store.read('a', signal), await store.read('c', signal)]).toEqual([undefined, undefined]);
    expect(await put('a', connection.space('locks'))).toMatchObject({ type: 'written' });
  });

  it('keeps the members when a full server evicts keys, also after an earlier release has set an expiry', async () => {
    const { port } = scope.own(await startRedis('--maxmemory-policy', 'volatile-lru'));
    const [{ sessions }, signal] = [
      scope.own(await by(`redis://127.0.0.1:${port}`).connect('shop')),
      signalOf(scope),
    ];
    await sessions.put('a', 'first', 60_000, signal);
    await ask(port, 'PEXPIRE', SESSIONS, '60000');
    await sessions.put('b', 'second', 60_000, signal);
    await ask(port, 'SET', 'cached', '1', 'EX', '60');
    await ask(port, 'CONFIG', 'SET', 'maxmemory', '1');
    await until('it has evicted what it can', async () => (await ask(port, 'EXISTS', 'cached')) === '0');
    await sessions.put('c', 'third', 60_000, signal);
    expect((await sessions.list(signal)).toSorted()).toEqual(['first', 'second', 'third']);
  });

  it.each(['noeviction', 'volatile-lru'])(
    'keeps a cache within the memory of a server with %s (S12)',
    async (policy) => {
      const { port } = scope.own(await startRedis('--maxmemory', '8mb', '--maxmemory-policy', policy));
      const [node] = await scope.replicas([by(`redis://127.0.0.1:${port}`)]);
      await node!.store.whenReady();
      const cache = new ClusterKeyv(node!.store, { ack: 'quorum' });
      const page = 'x'.repeat(50_000);
      for (let index = 0; index < 240; index++) await cache.set(`page-${index}`, page, 3_600_000);
      expect([await cache.get('page-0'), await cache.get('page-239')]).toEqual([undefined, page]);
      await node!.store.set('entry', page);
      expect(await ask(port, 'SET', 'queue', page)).toBe('OK');
    },
  );

  it('takes valkey://, a percent sign and a certificate of its own, and names TLS as a cause', async () => {
    const [{ cert, key }, secure] = [new FakeKubernetes().certificate, await freePort()];
    const { port, folder } = scope.own(await startRedis());
    await writeFile(join(folder, 'pem'), cert + key);
    await ask(
      port,
      'CONFIG',
      'SET',
      'tls-cert-file',
      'pem',
      'tls-key-file',
      'pem',
      'tls-auth-clients',
      'no',
      'tls-port',
      `${secure}`,
    );
    await ask(port, 'ACL', 'SETUSER', 'shop', 'on', '>50%off', '~*', '&*', '+@all');
    const list = async (url: string) =>
      scope.own(await by(url).connect('shop')).sessions.list(signalOf(scope));
    await expect(list(`valkey://shop:50%off@127.0.0.1:${port}`)).resolves.toEqual([]);
    await expect(list(`valkeys://127.0.0.1:${secure}`)).rejects.toThrow('sslmode=no-verify');
    await expect(list(`rediss://127.0.0.1:${secure}?sslmode=no-verify`)).resolves.toEqual([]);
    await expect(list(`redis://127.0.0.1:${secure}`)).rejects.toThrow('rediss:// (TLS)');
  });
});
