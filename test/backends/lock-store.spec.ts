/** The rules of `LockStore`, with calls from several nodes. */
import { ClusterError } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { ClusterLockStore, type LockAcquireResult } from '@nest-cluster/locks';

const TTL = 60_000;
/** Ends during the test. */
const SHORT = 50;

describe('a lock store', () => {
  let cluster: ClusterTestingModule;
  let stores: ClusterLockStore[];
  let locks = 0;
  let key: string;

  beforeAll(async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (node) => ({ imports: [node], providers: [ClusterLockStore] }),
    });
    stores = cluster.nodes.map((node) => node.get(ClusterLockStore));
  });

  afterAll(() => cluster.close());

  beforeEach(() => (key = `lock ${++locks}`));

  const at = (index: number): ClusterLockStore => stores[index % stores.length] as ClusterLockStore;

  async function take(owner: string, ttl = TTL, name = key): Promise<number> {
    const result = await at(owner.length).acquire(name, owner, ttl);
    if (!result.acquired) throw new Error(`${owner} did not get ${name}`);
    return result.fencingToken;
  }

  /** Resolves with the token of the first attempt that succeeds. */
  async function takeWhenFree(owner: string): Promise<number> {
    for (;;) {
      const result = await cluster.finish(at(1).acquire(key, owner, TTL));
      if (result.acquired) return result.fencingToken;
      await cluster.advance(10);
    }
  }

  const winners = (results: readonly LockAcquireResult[]) => results.filter(({ acquired }) => acquired);

  it('gives a free lock a token that is a safe integer', async () => {
    expect(Number.isSafeInteger(await take('ada'))).toBe(true);
  });

  it('does not give a held lock to anyone, not even to its owner', async () => {
    await take('ada');
    await expect(at(0).acquire(key, 'bob', TTL)).resolves.toEqual({ acquired: false });
    await expect(at(1).acquire(key, 'ada', TTL)).resolves.toEqual({ acquired: false });
  });

  it('releases a lock for its owner, on any node and once', async () => {
    await take('ada');
    await expect(at(1).release(key, 'bob')).resolves.toBe(false);
    await expect(at(2).release(key, 'ada')).resolves.toBe(true);
    await expect(at(2).release(key, 'ada')).resolves.toBe(false);
    await take('bob');
    await expect(at(0).release(key, 'ada')).resolves.toBe(false);
    await expect(at(0).acquire(key, 'eve', TTL)).resolves.toEqual({ acquired: false });
  });

  it('frees a lock after its time to live, and its owner then has no rights', async () => {
    await take('ada', SHORT);
    await takeWhenFree('bob');
    await expect(at(0).renew(key, 'ada', TTL)).resolves.toBe(false);
    await expect(at(0).release(key, 'ada')).resolves.toBe(false);
    await expect(at(0).renew(key, 'bob', TTL)).resolves.toBe(true);
  });

  it('does not revive an expired lock that has no new owner', async () => {
    await take('ada', SHORT);
    await cluster.eventually('it is free', () => cluster.nodes.every(({ store }) => !holds(store, key)));
    await expect(at(0).renew(key, 'ada', TTL)).resolves.toBe(false);
    await take('bob');
  });

  it('renews a lock for its owner only, and the new time counts', async () => {
    await take('ada');
    await expect(at(0).renew(key, 'bob', SHORT)).resolves.toBe(false);
    await expect(at(1).renew(key, 'ada', TTL)).resolves.toBe(true);
    await expect(at(2).acquire(key, 'bob', TTL)).resolves.toEqual({ acquired: false });
    await expect(at(2).renew(key, 'ada', SHORT)).resolves.toBe(true);
    await takeWhenFree('bob');
  });

  it('returns growing tokens after a release, an expiry, a renewal and a change of the leader', async () => {
    const tokens = [await take('ada')];
    await at(0).release(key, 'ada');
    tokens.push(await take('bob', SHORT));
    tokens.push(await takeWhenFree('eve'));
    await at(0).renew(key, 'eve', TTL);
    await at(0).release(key, 'eve');
    tokens.push(await take('ada'));
    await at(0).release(key, 'ada');
    const before = cluster.leader;
    before?.leadership.stepDown();
    await cluster.eventually('another node leads', () => ![undefined, before].includes(cluster.leader));
    tokens.push(await takeWhenFree('bob'));
    expect(tokens).toEqual([...new Set(tokens)].sort((one, other) => one - other));
  });

  it('keeps all keys apart', async () => {
    const letter = 'é';
    const long = '\u{1f512}'.repeat(249);
    const keys = ['k', 'K', 'k ', letter, letter.normalize('NFD'), '', '\ud800', '\udfff', '\ufffd', '\0'];
    const all = [...keys, `${long}a`, `${long}b`, 'x'.repeat(500)];
    await Promise.all(all.map((name) => take('ada', TTL, name)));
    await expect(at(0).release('K', 'ada')).resolves.toBe(true);
    await expect(at(0).acquire('k', 'bob', TTL)).resolves.toEqual({ acquired: false });
  });

  it('takes a time to live of 30 days', async () => {
    await take('ada', 2_592_000_000);
    await expect(at(0).renew(key, 'ada', 2_592_000_000)).resolves.toBe(true);
    await expect(at(0).acquire(key, 'bob', TTL)).resolves.toEqual({ acquired: false });
  });

  it('gives a free lock to one of many callers', async () => {
    const owners = Array.from({ length: 60 }, (_, index) => `owner ${index}`);
    const results = await Promise.all(owners.map((owner, index) => at(index).acquire(key, owner, TTL)));
    expect(winners(results)).toHaveLength(1);
    const owner = owners[results.findIndex(({ acquired }) => acquired)] ?? '';
    await expect(at(0).release(key, owner)).resolves.toBe(true);
  });

  it('gives an expired lock to one of many callers', async () => {
    await take('ada', SHORT);
    const owners = Array.from({ length: 12 }, (_, index) => `owner ${index}`);
    const won: LockAcquireResult[] = [];
    while (won.length === 0) {
      won.push(...winners(await Promise.all(owners.map((it, index) => at(index).acquire(key, it, TTL)))));
      await cluster.advance(10);
    }
    expect(won).toHaveLength(1);
  });

  it('lets one of many releases succeed, and all renewals of the owner', async () => {
    await take('ada');
    const calls = Array.from({ length: 12 }, (_, index) => index);
    const renewed = await Promise.all(calls.map((index) => at(index).renew(key, 'ada', TTL)));
    expect(renewed).toEqual(calls.map(() => true));
    const released = await Promise.all(calls.map((index) => at(index).release(key, 'ada')));
    expect(released.filter(Boolean)).toHaveLength(1);
  });

  it('never has two holders while many callers take and release one lock', async () => {
    let [holders, taken] = [0, 0];
    const tokens: number[] = [];
    const work = async (owner: string, store: ClusterLockStore) => {
      while (taken < 60) {
        const result = await store.acquire(key, owner, TTL);
        if (!result.acquired) continue;
        expect(++holders).toBe(1);
        taken++;
        tokens.push(result.fencingToken);
        await store.renew(key, owner, TTL);
        holders--;
        await store.release(key, owner);
      }
    };
    await Promise.all(
      ['ada', 'bob', 'eve', 'joe', 'kim', 'lea'].map((owner, index) => work(owner, at(index))),
    );
    expect(tokens).toEqual([...new Set(tokens)].sort((one, other) => one - other));
  });

  it('rejects calls without a quorum, so two nodes never get the same lock', async () => {
    const [alone, ...others] = cluster.nodes.map(({ name }) => name);
    await take('ada');
    cluster.split([alone ?? ''], others);
    try {
      const refused = await cluster.finish(at(0).acquire(key, 'bob', TTL)).catch((error: unknown) => error);
      expect(refused).toBeInstanceOf(ClusterError);
    } finally {
      cluster.heal();
    }
  });
});

/** Whether the store of a node shows the lock. */
function holds(store: ClusterTestingModule['nodes'][number]['store'], key: string): boolean {
  return [...store.entries<{ key: string }>('nestjs-lock:*')].some(([, held]) => held.key === key);
}
