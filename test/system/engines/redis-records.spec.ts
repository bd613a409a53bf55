/** The records of web sessions in a real Redis server (Z1, Z2, Z9). */
import { randomUUID } from 'node:crypto';
import type { EngineRecords, EngineRecordWrite } from '@nest-cluster/core';
import { redisEngine } from '@nest-cluster/redis';
import { engineRecordsConformance } from '@nest-cluster/testing';
import { Redis } from 'ioredis';
import { CLIENTS } from './redis-rig.js';
import { ask, describeRedis, startRedis } from './redis-server.js';
import type { ServerProcess } from './server-process.js';

describeRedis('records in Redis', () => {
  let server: ServerProcess;
  const signal = (): AbortSignal => AbortSignal.timeout(30_000);
  const writeOf = (key: string): EngineRecordWrite => ({
    key,
    bytes: Buffer.of(1),
    ttlMs: 60_000,
    expected: 'any',
    isEssential: false,
  });

  async function useRecords(login: string, use: (records: EngineRecords) => Promise<void>): Promise<void> {
    const connection = await redisEngine({ url: `redis://${login}127.0.0.1:${server.port}` }).connect(
      randomUUID(),
    );
    try {
      await use(connection.records as EngineRecords);
    } finally {
      await connection.close();
    }
  }

  beforeAll(async () => void (server = await startRedis()));
  afterAll(() => server.close());

  engineRecordsConformance('Redis with ioredis and a prefix', () => ({
    engine: redisEngine({
      client: new Redis({ port: server.port, lazyConnect: true, keyPrefix: 'a[p]p*:' }),
    }),
  }));
  engineRecordsConformance('Redis with node-redis', () => ({
    engine: redisEngine({ client: CLIENTS.redis(server.port) }),
  }));

  it('names the one permission that a user of version 0.2 lacks', async () => {
    const granted =
      '+eval +info +time +getrange +set +hset +hgetall +hdel +pttl +pexpire +select +ping +evalsha +hget +hscan +del';
    await ask(
      server.port,
      'ACL',
      'SETUSER',
      'shop',
      'on',
      '>secret',
      '~nest-cluster:*',
      ...granted.split(' '),
    );
    await useRecords('shop:secret@', async (records) => {
      expect(await records.check(signal())).toContain('ACL SETUSER <user> +scan');
      await ask(server.port, 'ACL', 'SETUSER', 'shop', '+scan');
      expect(await records.check(signal())).toBeUndefined();
      await records.write(writeOf('a'), signal());
      expect([await records.measure(signal()), (await records.read('a', signal()))?.bytes]).toEqual([
        201,
        Buffer.of(1),
      ]);
    });
  });

  it('takes a logout but no new session while its memory is full', () =>
    useRecords('', async (records) => {
      await ask(server.port, 'CONFIG', 'SET', 'maxmemory', '1');
      const writes = [{ ...writeOf('logout'), isEssential: true }, writeOf('login')];
      const results = await Promise.all(writes.map((write) => records.write(write, signal())));
      await ask(server.port, 'CONFIG', 'SET', 'maxmemory', '0');
      expect(results).toEqual([expect.any(Number), 'full']);
    }));

  it('neither reads nor writes on a replica', () =>
    useRecords('', async (records) => {
      await ask(server.port, 'REPLICAOF', '127.0.0.1', String(server.port));
      await expect(records.read('a', signal())).rejects.toThrow('READONLY');
      await expect(records.write(writeOf('a'), signal())).rejects.toThrow('READONLY');
    }));
});
