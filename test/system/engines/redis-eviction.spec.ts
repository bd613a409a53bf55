/** Web sessions in a Redis that evicts the keys that expire (Z1). */
import type { EngineRecords } from '@nest-cluster/core';
import { redisEngine } from '@nest-cluster/redis';
import { engineRecordsConformance } from '@nest-cluster/testing';
import { until } from '../../support/until.js';
import { documented } from './documented.js';
import { signalOf } from './engine-parts.js';
import { Scope } from './nodes.js';
import { ask, describeRedis, startRedis } from './redis-server.js';
import type { ServerProcess } from './server-process.js';

const NAME = 'nest-cluster:{shop}:records';
const HOUR_MS = 3_600_000;

describeRedis('records under a volatile policy', () => {
  const scope = Scope.ofEachTest();
  let server: ServerProcess;
  let records: EngineRecords;

  const engineOf = () => redisEngine({ url: `redis://shop:secret@127.0.0.1:${server.port}` });
  const usePolicy = (policy: string) => ask(server.port, 'CONFIG', 'SET', 'maxmemory-policy', policy);
  const write = (key: string, ttlMs = HOUR_MS) =>
    records.write({ key, bytes: Buffer.of(1), ttlMs, expected: 'any', isEssential: false }, signalOf(scope));
  const read = (key: string) => records.read(key, signalOf(scope));
  const ownTtlOf = async (key: string) => Number(await ask(server.port, 'PTTL', `${NAME}:${key}`));
  async function sweep(): Promise<void> {
    await until('a sweep is due', () => records.sweep?.(signalOf(scope)));
    while (await records.sweep?.(signalOf(scope)));
  }
  async function evictAll(): Promise<void> {
    await ask(server.port, 'SET', 'page', 'cached', 'EX', '9999');
    await ask(server.port, 'CONFIG', 'SET', 'maxmemory', '1');
    await until('no key expires', async () =>
      (await ask(server.port, 'INFO', 'keyspace')).includes('expires=0'),
    );
    await ask(server.port, 'CONFIG', 'SET', 'maxmemory', '0');
  }
  /** These are the bytes and the expiry that version 0.3 writes under each policy. */
  async function writeExpiring(key: string): Promise<void> {
    await usePolicy('noeviction');
    await write(key);
    await usePolicy('volatile-lru');
  }

  beforeAll(async () => {
    server = await startRedis();
    for (const line of documented('ACL SETUSER').join('\n').split('\n').slice(0, 3))
      await ask(server.port, 'ACL', ...line.split(' ').slice(1));
  });
  beforeEach(async () => {
    await ask(server.port, 'FLUSHALL');
    await usePolicy('volatile-lru');
    records = scope.own(await engineOf().connect('shop')).records as EngineRecords;
  });
  afterAll(() => server.close());

  engineRecordsConformance('Redis with volatile-lru', () => ({ engine: engineOf() }));

  it.each(['lru', 'lfu', 'ttl', 'random'])('outlast volatile-%s', async (order) => {
    await usePolicy(`volatile-${order}`);
    const version = await write('ada');
    await evictAll();
    expect(await read('ada')).toMatchObject({ version });
  });

  it('protects those of version 0.3, and no longer counts those that were evicted', async () => {
    await writeExpiring('evicted');
    await evictAll();
    await writeExpiring('ada');
    await sweep();
    await evictAll();
    expect((await read('ada'))?.ttlMs).toBeCloseTo(HOUR_MS, -5);
    expect(await records.measure(signalOf(scope))).toBe(201);
  });

  it('lets a new node sweep under noeviction only if Redis has evicted since the last sweep', async () => {
    const sweepsAtStart = async () =>
      scope.own(await engineOf().connect('shop')).records?.sweep?.(signalOf(scope));
    await usePolicy('noeviction');
    expect(await sweepsAtStart()).toBe(false);
    await write('evicted');
    expect(await sweepsAtStart()).toBe(false);
    await usePolicy('volatile-lru');
    await evictAll();
    await usePolicy('noeviction');
    await write('ada');
    await sweep();
    expect([await records.measure(signalOf(scope)), await sweepsAtStart()]).toEqual([201, false]);
  });

  it('keeps a record that version 0.3 has extended, and leaves nothing of the others', async () => {
    for (const key of ['extended', 'deleted', 'expired']) await write(key, 1);
    await ask(server.port, 'PEXPIRE', `${NAME}:extended`, String(HOUR_MS));
    await ask(server.port, 'DEL', `${NAME}:deleted`);
    await until('it has expired', async () => (await read('expired')) === undefined);
    await sweep();
    expect(await ask(server.port, 'KEYS', `${NAME}:*`)).toBe(`${NAME}:extended`);
    expect(await ask(server.port, 'HKEYS', `${NAME}-dates`)).toBe('extended');
  });

  it('gives the expiry back to Redis under another policy', async () => {
    await write('bob');
    await usePolicy('noeviction');
    await sweep();
    expect(await ownTtlOf('bob')).toBeCloseTo(HOUR_MS, -5);
  });
});
