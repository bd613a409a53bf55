/** Redis does not undo half a script. So whichever command a user lacks, a request must work, or change nothing (Q12). */
import type { EngineConnection } from '@nest-cluster/core';
import { SCHEDULE_ENTRY_PREFIX } from '@nest-cluster/core/engine';
import { redisEngine } from '@nest-cluster/redis';
import { Redis } from 'ioredis';
import { signalOf } from './engine-parts.js';
import { Scope } from './nodes.js';
import { describeRedis, startRedis } from './redis-server.js';
import type { ServerProcess } from './server-process.js';

const COMMANDS = 'set hset hsetnx hget hdel del xadd xrange zadd zrem pttl pexpire getrange hgetall'.split(
  ' ',
);
const bytes = Buffer.of(1);
const row = { revision: 5, state: 'waiting', dueAt: 1, isFailing: true, bytes } as const;
const key = `${SCHEDULE_ENTRY_PREFIX}mail/entry`;
const record = { key: 'ada', bytes, ttlMs: 60_000, expected: 'any', isEssential: false } as const;

const REQUESTS: Record<string, (engine: EngineConnection, signal: AbortSignal, revision: number) => unknown> =
  {
    'a write': (engine, signal, expected) => engine.space('store').write({ key, bytes, expected }, signal),
    'a delete': (engine, signal, expected) =>
      engine.space('store').write({ key, bytes: null, expected }, signal),
    'a first lock': (engine, signal) =>
      engine.space('locks').write({ key, bytes, expected: 'absent' }, signal),
    'a new schedule': ({ schedules }, signal) =>
      schedules?.write([{ id: 'mail/new', expected: undefined, row }], signal),
    'a changed schedule': ({ schedules }, signal) =>
      schedules?.write([{ id: 'mail/old', expected: 5, row: { ...row, dueAt: 2 } }], signal),
    'a move to the index': ({ schedules }, signal, revision) =>
      schedules?.adopt([{ id: 'mail/entry', expected: undefined, row, entry: { key, revision } }], signal),
    'a session': ({ records }, signal) => records?.write({ ...record, ttlMs: 600_000 }, signal),
    'a contact beside version 0.2': ({ sessions }, signal) => sessions.put('new', 'entry', 60_000, signal),
  };

describeRedis('a Redis user that lacks one command', () => {
  const scope = Scope.ofEachTest();
  let server: ServerProcess;

  beforeAll(async () => void (server = await startRedis('--maxmemory-policy', 'volatile-lru')));
  afterAll(() => server.close());

  it.each(Object.entries(REQUESTS))('leaves no half of %s', async (_name, request) => {
    const [admin, signal] = [new Redis(server.port), signalOf(scope)];
    scope.defer(() => admin.disconnect());
    const dumpAll = async () => Promise.all((await admin.keys('*')).sort().map((name) => admin.dump(name)));
    const engine = scope.own(
      await redisEngine({ url: `redis://shop:secret@127.0.0.1:${server.port}` }).connect('shop'),
    );
    const outcomes: Record<string, string[]> = { done: [], refused: [], half: [] };
    for (const command of COMMANDS) {
      await admin.flushall();
      await admin.call('ACL', 'SETUSER', 'shop', 'on', '>secret', '~*', '&*', '+@all');
      const { revision = 0 } = await engine.space('store').write({ key, bytes, expected: 'absent' }, signal);
      await engine.space('locks').read(key, signal);
      await engine.schedules?.write([{ id: 'mail/old', expected: undefined, row }], signal);
      await engine.records?.write(record, signal);
      await engine.sessions.put('old', 'entry', 60_000, signal);
      await admin.pexpire('nest-cluster:{shop}:sessions', 60_000);
      const before = String(await dumpAll());
      await admin.call('ACL', 'SETUSER', 'shop', `-${command}`);
      const outcome = await Promise.resolve(request(engine, signal, revision)).then(
        () => 'done',
        async () => (String(await dumpAll()) === before ? 'refused' : 'half'),
      );
      outcomes[outcome]?.push(command);
    }
    expect(outcomes).toMatchObject({ half: [], refused: expect.arrayContaining(['hset']) });
  });
});
