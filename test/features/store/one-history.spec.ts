import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;
let leader: TestNode;
let near: TestNode;
let far: TestNode;

async function start(seed: number, nodes = 3, store = {}): Promise<void> {
  cluster = await ClusterTestingModule.start({
    seed,
    nodes,
    options: { store },
    module: (node) => ({ imports: [node] }),
  });
  leader = cluster.leader as TestNode;
  [near, far] = cluster.nodes.filter((node) => node !== leader) as [TestNode, TestNode];
}

const cutOff = (node: TestNode, from = cluster.nodes): void =>
  cluster.split(
    [node.name],
    from.filter((other) => other !== node).map(({ name }) => name),
  );
/** The different values that the nodes show. */
const shown = (key: string): unknown[] => [...new Set(cluster.nodes.map(({ store }) => store.peek(key)))];

function eventsOf({ store }: TestNode): string[] {
  const events: string[] = [];
  store.subscribe('k', (event) => {
    if (event.type !== 'storeMissed')
      events.push(`${'value' in event ? String(event.value) : 'deleted'} by ${event.node}`);
  });
  return events;
}

afterEach(() => cluster.close());

describe('one key has one history (K6)', () => {
  beforeEach(() => start(1));

  it('a conditional call takes over a plain key, and each change has one event with its writer', async () => {
    const events = cluster.nodes.map(eventsOf);
    await near.store.set('k', 10);
    expect(await far.store.update<number>('k', (count = 0) => count - 1)).toBe(9);
    expect(far.store.size).toBe(1);
    await near.store.delete('k');
    await cluster.advance(2_000);
    for (const seen of events)
      expect(seen).toEqual([`10 by ${near.name}`, `9 by ${far.name}`, `deleted by ${near.name}`]);
  });

  it('all nodes take over an old key at once, and lose no update', async () => {
    await near.store.set('k', 10);
    await cluster.advance(20_000);
    await Promise.all(cluster.nodes.map(({ store }) => store.update<number>('k', (count = 0) => count - 1)));
    await cluster.advance(2_000);
    expect(shown('k')).toEqual([7]);
  });

  it('a plain entry has a revision, which one of several calls can use', async () => {
    const failed = { code: 'CLUSTER_CONDITION_FAILED' };
    await near.store.set('k', 1);
    const { revision: old } = await far.store.read('k');
    await near.store.set('k', 1, { ttl: 60_000 });
    for (const expected of [old, 'absent'] as const)
      await expect(far.store.set('k', 2, { if: expected })).rejects.toMatchObject(failed);
    const revision = (await far.store.read('k')).revision as number;
    expect(far.store.ttl('k')).toBe(60_000);
    // The call of this node reaches the leader when the key is absent again.
    cutOff(far, [leader]);
    const late = Promise.allSettled([far.store.delete('k', { if: revision })]);
    expect(await cluster.finish(near.store.delete('k', { if: revision }))).toBe(true);
    cluster.heal();
    expect(await cluster.finish(late)).toMatchObject([{ reason: failed }]);
    expect(shown('k')).toEqual([undefined]);
  });

  it('a plain write of a node that has missed the conditional entry replaces it, with its own ttl', async () => {
    cutOff(far, [leader]);
    await near.store.set('k', 'first', { if: 'absent' });
    const seen = far.store.set('k', 'second', { ttl: 5_000 }).then(() => leader.store.read('k'));
    await cluster.advance(600);
    cluster.heal();
    expect(await cluster.finish(seen)).toMatchObject({ value: 'second' });
    await cluster.advance(2_000);
    expect(shown('k')).toEqual(['second']);
    await cluster.advance(4_000);
    expect(shown('k')).toEqual([undefined]);
  });

  it('a node that lags behind the leader keeps a new plain write with the value of an earlier one', async () => {
    await near.store.set('k', 100);
    cutOff(far, [leader]);
    await cluster.finish(near.store.update<number>('k', (count = 0) => count + 1));
    await near.store.delete('k');
    await near.store.set('k', 100);
    await cluster.advance(10);
    cluster.heal();
    await cluster.advance(2_000);
    expect(shown('k')).toEqual([100]);
  });

  it('a conditional write that arrives late does not outdate a plain write that followed it', async () => {
    await cluster.close();
    await start(1, 3, { writeTimeoutMs: 300 });
    cutOff(far, [leader]);
    await near.store.set('k', 'first', { if: 'absent' });
    await near.store.delete('k');
    await near.store.set('k', 'second');
    await cluster.advance(900);
    cluster.heal();
    await cluster.advance(2_000);
    expect(shown('k')).toEqual(['second']);
  });

  it('a delete of such a node deletes it', async () => {
    cutOff(far);
    await near.store.set('k', 1, { if: 'absent' });
    const deleted = far.store.delete('k');
    await cluster.advance(600);
    cluster.heal();
    expect(await cluster.finish(deleted)).toBe(true);
    expect(await near.store.read('k')).toMatchObject({ revision: 'absent' });
  });

  it('a clear of such a node deletes it, and keeps a later one', async () => {
    cutOff(far, [leader]);
    await near.store.set('k', 1, { if: 'absent' });
    await cluster.advance(5);
    const cleared = far.store.clear();
    await cluster.advance(300);
    await near.store.set('later', 1, { if: 'absent' });
    cluster.heal();
    await cluster.finish(cleared);
    await cluster.advance(2_000);
    expect([shown('k'), shown('later')]).toEqual([[undefined], [1]]);
  });

  it('of two simultaneous entries with a lifetime, the hidden one does not appear later', async () => {
    await Promise.all([near, far].map(({ store, name }) => store.set('k', name, { lifetime: 'node' })));
    await cluster.advance(2_000);
    await cluster.node(leader.store.peek('k') as string).store.delete('k');
    await cluster.advance(2_000);
    expect(shown('k')).toEqual([undefined]);
  });

  it('after a long partition, the later of a plain and a conditional write wins', async () => {
    cutOff(far);
    await far.store.set('a', 'early', { ack: 'local' });
    await near.store.set('b', 'early', { if: 'absent' });
    await cluster.advance(15_000);
    await near.store.set('a', 'late', { if: 'absent' });
    await far.store.set('b', 'late', { ack: 'local' });
    await cluster.advance(15_000);
    cluster.heal();
    await cluster.advance(15_000);
    expect([shown('a'), shown('b'), far.store.size]).toEqual([['late'], ['late'], 2]);
  });

  it('the calls of one node keep their order while the key changes its kind', async () => {
    const { store } = near;
    await store.set('k', 0, { if: 'absent' });
    await Promise.all([
      store.set('k', 1),
      store.delete('k'),
      store.set('k', 2),
      store.delete('k'),
      store.set('k', 3),
    ]);
    await cluster.advance(2_000);
    expect(shown('k')).toEqual([3]);
  });

  it('an entry with a lifetime hides no other write, and does not return', async () => {
    cutOff(far);
    await far.store.set('k', 'mine', { lifetime: 'node' });
    await near.store.set('k', 'stored');
    cluster.heal();
    await cluster.advance(4_000);
    expect([shown('k'), far.store.size]).toEqual([['stored'], 1]);
    await near.store.delete('k');
    await cluster.advance(2_000);
    expect(shown('k')).toEqual([undefined]);
  });
});
