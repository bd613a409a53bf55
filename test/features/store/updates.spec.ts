import { BACKENDS, stage } from '../leadership/leader-work.fixture.js';
import { checkRule, outcomeOf, replaceMethod } from './rules.fixture.js';

describe.each(BACKENDS)('K8 on the %s', (backend) => {
  async function start() {
    const cluster = await stage.start([], { time: 'virtual', backend, nodes: ['a', 'b'] });
    return { cluster, store: cluster.node('a').store, other: cluster.node('b').store };
  }

  checkRule(
    'update() keeps the expiry unless an option replaces it',
    async () => {
      const { cluster, store, other } = await start();
      const options = { kept: {}, longer: { ttl: '3m' }, lasting: { keepTtl: false } } as const;
      for (const key of Object.keys(options)) await cluster.finish(store.set(key, 0, { ttl: '1m' }));
      await cluster.advance(30_000);
      for (const [key, given] of [...Object.entries(options), ['new', {}] as const])
        await cluster.finish(other.update<number>(key, (count = 0) => count + 1, given));
      const keysAfter = (ms: number) => cluster.advance(ms).then(() => [...store.keys()].sort());
      expect(await keysAfter(29_000)).toEqual(['kept', 'lasting', 'longer', 'new']);
      expect(await keysAfter(2_000)).toEqual(['lasting', 'longer', 'new']);
      expect(await keysAfter(155_000)).toEqual(['lasting', 'new']);
    },
    {
      'it drops the expiry': replaceMethod('Updates', 'execute', (execute, [key, change, expiry]) =>
        execute(key, change, { ...(expiry as object), keepsTtl: false }),
      ),
    },
  );

  checkRule(
    'a function that returns nothing changes nothing',
    async () => {
      const { cluster, store } = await start();
      const forget = (key: string) => outcomeOf(store.update(key, () => undefined));
      await cluster.finish(store.set('basket', ['tea']));
      await cluster.finish(store.set('expired', 1, { ttl: 100 }));
      await cluster.advance(101);
      const outcomes = await cluster.finish(Promise.all(['expired', 'basket', 'missing'].map(forget)));
      expect(outcomes).toEqual(['done', 'CLUSTER_VALUE_INVALID', 'done']);
      expect([...store.entries()]).toEqual([['basket', ['tea']]]);

      // These calls share a write, in which the key begins to exist.
      const add = () => outcomeOf(store.update<number>('count', (count = 0) => count + 1));
      const shared = await cluster.finish(Promise.all([forget('count'), add(), forget('count'), add()]));
      expect(shared).toEqual(['done', 'done', 'CLUSTER_VALUE_INVALID', 'done']);
      expect((await cluster.finish(store.read('count'))).value).toBe(2);
    },
    {
      'its result is written': replaceMethod('Updates', 'execute', (execute, [key, change, expiry]) =>
        execute(key, (value: unknown) => (change as (value: unknown) => unknown)(value) ?? null, expiry),
      ),
    },
  );

  it.each([{ ttl: 0 }, { ttlMs: 0 }, { ttlMs: NaN }])('each write refuses %j', async (options) => {
    const { cluster, store } = await start();
    const writes = [
      store.set('key', 1, options),
      store.set('key', 1, { ...options, if: 'absent' }),
      store.set('key', 1, { ...options, keepTtl: true }),
      store.update('key', () => 1, options),
    ];
    const outcomes = await cluster.finish(Promise.all(writes.map(outcomeOf)));
    expect(new Set(outcomes)).toEqual(new Set(['CLUSTER_OPTIONS_INVALID']));
    expect(store.size).toBe(0);
  });
});
