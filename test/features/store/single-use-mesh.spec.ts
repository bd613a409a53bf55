/** K10: in a mesh, too, at most one `delete()` of an entry resolves with true. */
import { ClusterKeyv } from '@nest-cluster/cache';
import { Inject } from '@nestjs/common';
import { ClusterStore, registerLease, type ClusterOptions } from '@nest-cluster/core';
import { DeleteClaims, RUNTIME, type Runtime } from '@nest-cluster/core/internal';
import { ClusterTestingModule, MemoryLeaseServer } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;
const countTrue = (answers: unknown[]) => answers.filter((answer) => answer === true).length;
const followers = () => cluster.nodes.filter(({ isLeader }) => !isLeader);

async function start(options: ClusterOptions = {}): Promise<void> {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (node) => ({ imports: [node] }),
    options,
  });
  await issue('code');
}

const issue = (key: string) => cluster.finish(cluster.nodes[0]!.store.set(key, 1, { ack: 'all' }));

afterEach(() => {
  jest.restoreAllMocks();
  return cluster.close();
});

async function checkOneWinner(): Promise<void> {
  await start();
  for (const ack of ['quorum', 'all', 'quorum'] as const) {
    const calls = cluster.nodes.flatMap(({ store }) => [1, 2].map(() => store.delete('code', { ack })));
    expect(countTrue(await cluster.finish(Promise.all(calls)))).toBe(1);
    await issue('code');
  }
}

it('K10: lets one of the simultaneous calls of all nodes win, for each new value', checkOneWinner);

it('K10: a mutant that claims nothing dies', async () => {
  jest.spyOn(DeleteClaims.prototype, 'prepareClaim').mockReturnValue(async () => true);
  await expect(checkOneWinner()).rejects.toHaveProperty('matcherResult');
});

it('K10: has one winner for each key of a burst, and lets lone deletes win in full registers', async () => {
  await start();
  const [{ store }] = cluster.nodes as [(typeof cluster.nodes)[0]];
  for (let round = 0; round < 8; round++) {
    const keys = Array.from({ length: 5_000 }, (_, at) => `key:${round}:${at}`);
    await cluster.finish(Promise.all(keys.map((key) => store.set(key, 1, { ack: 'all' }))));
    const calls = keys.map((key) => Promise.all(followers().map((node) => node.store.delete(key))));
    expect(new Set((await cluster.finish(Promise.all(calls))).map(countTrue))).toEqual(new Set([1]));
  }
  expect(await cluster.finish(store.delete('code'))).toBe(true);
}, 120_000);

it('K10: has one winner beside a conditional delete, at each step of its move', async () => {
  await start();
  const [one, other] = followers();
  const { soon } = one!.get<Runtime>(RUNTIME);
  for (let turns = 0; turns < 60; turns++) {
    const { revision } = await cluster.finish(one!.store.read('code'));
    const conditional = one!.store.delete('code', { if: revision as number }).catch(() => false);
    for (let turn = 0; turn < turns; turn++) await cluster.finish(new Promise<void>(soon));
    const calls = [conditional, other!.store.delete('code'), cluster.leader!.store.delete('code')];
    expect([turns, countTrue(await cluster.finish(Promise.all(calls)))]).toEqual([turns, 1]);
    await cluster.advance(61_000);
    await issue('code');
  }
});

it('K10: has one winner while the leader is cut off', async () => {
  await start();
  const others = followers();
  cluster.split(
    [cluster.leader!.name],
    others.map(({ name }) => name),
  );
  expect(countTrue(await cluster.finish(Promise.all(others.map(({ store }) => store.delete('code')))))).toBe(
    1,
  );
});

it('K10: refuses a node that was cut off, and still has the entry when it returns', async () => {
  await start();
  const [late, winner] = followers();
  cluster.split([late!.name], [winner!.name, cluster.leader!.name]);
  expect(await cluster.finish(winner!.store.delete('code'))).toBe(true);
  await cluster.advance(1_000);
  expect(late!.store.has('code')).toBe(true);
  const answer = late!.store.delete('code');
  cluster.heal();
  expect(await cluster.finish(answer)).toBe(false);
});

it('deletes without any leader, and waits for one only once', async () => {
  const server = new MemoryLeaseServer();
  const provider = registerLease('memory', () => ({ leaseMs: 2_000, register: () => server.register() }));
  await start({ leadership: { provider } });
  await issue('other');
  server.isAvailable = false;
  await cluster.advance(5_000);
  const [{ store }] = cluster.nodes as [(typeof cluster.nodes)[0]];
  expect(await cluster.finish(store.delete('code'))).toBe(false);
  const since = cluster.now;
  expect(await cluster.finish(store.delete('other'))).toBe(false);
  expect([cluster.now - since < 1_000, store.size]).toEqual([true, 0]);
});

it('does not hold up a shutdown of all nodes for a leader that will not come', async () => {
  const waits: number[] = [];
  class Tidy {
    constructor(@Inject(ClusterStore) private readonly store: ClusterStore) {}
    async onModuleDestroy() {
      const since = cluster.now;
      await this.store.delete('code');
      waits.push(cluster.now - since);
    }
  }
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: 2,
    module: (node) => ({ imports: [node], providers: [Tidy] }),
  });
  await issue('code');
  await cluster.finish(Promise.all(cluster.nodes.map(({ app }) => app.close())));
  expect(waits.map((ms) => ms < 1_000)).toEqual([true, true]);
});

it('claims nothing for a cache, or with ack: local', async () => {
  await start();
  const prepare = jest.spyOn(DeleteClaims.prototype, 'prepareClaim');
  const [{ store }] = cluster.nodes as [(typeof cluster.nodes)[0]];
  const cache = new ClusterKeyv(store, { ack: 'quorum' });
  await cluster.finish(cache.set('price', 1));
  expect(
    await cluster.finish(Promise.all([cache.delete('price'), store.delete('code', { ack: 'local' })])),
  ).toEqual([true, true]);
  expect(prepare).not.toHaveBeenCalled();
});
