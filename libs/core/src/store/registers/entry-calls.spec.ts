import { ClusterError } from '@nest-cluster/protocol';
import type { Runtime } from '../../support/runtime.js';
import type { Decided } from '../../coordination/decisions.js';
import { EntryCalls } from './entry-calls.js';

const LARGE_BYTES = 200_000;
const DONE = { type: 'done', register: undefined } as Decided;

function connectLeader() {
  const clock = { now: 0 };
  const sent = new Map<string, { resolve(decided: Decided): void; reject(error: Error): void }>();
  const calls = new EntryCalls(
    {
      execute: ({ key }) => new Promise((resolve, reject) => sent.set(key, { resolve, reject })),
      runtime: { mono: () => clock.now } as Runtime,
    },
    { refused: () => undefined },
    5_000,
  );
  const call = (key: string, bytes: number) =>
    calls.execute({ type: 'read', key }, bytes).then(
      ({ type }) => type,
      (error: ClusterError) => error.code,
    );
  return { clock, sent, call };
}

const settle = () => new Promise((resolve) => setImmediate(resolve));

describe('S14: the calls on conditional entries', () => {
  it('wait while a large value is on its way, and keep their order', async () => {
    const { sent, call } = connectLeader();
    void call('large', LARGE_BYTES);
    void call('second', 0);
    await settle();
    expect([...sent.keys()]).toEqual(['large']);
    sent.get('large')?.resolve(DONE);
    // The second call has got its place by now, and is not sent yet.
    await Promise.resolve();
    void call('third', 0);
    await settle();
    expect([...sent.keys()]).toEqual(['large', 'second', 'third']);
  });

  it('do not wait for the timeouts of each other', async () => {
    const { sent, call } = connectLeader();
    const [first] = ['a', 'b', 'c', 'd'].map((key) => call(key, LARGE_BYTES));
    sent.get('a')?.reject(new ClusterError('CLUSTER_NO_LEADER', 'no leader'));
    expect(await first).toBe('CLUSTER_NO_LEADER');
    await settle();
    expect(sent.size).toBe(4);
  });

  it('all run if they begin at once, and refuse a later one that would wait too long', async () => {
    const { clock, sent, call } = connectLeader();
    const keys = Array.from({ length: 50 }, (_, at) => `key-${at}`);
    const burst = keys.map((key) => call(key, LARGE_BYTES));
    for (const [at, key] of keys.entries()) {
      if (at === 10) expect(await call('late', 0)).toBe('CLUSTER_BUSY');
      clock.now += 200;
      sent.get(key)?.resolve(DONE);
      await settle();
    }
    expect(new Set(await Promise.all(burst))).toEqual(new Set(['done']));
  });
});
