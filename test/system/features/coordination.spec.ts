/** Counters and queues of real processes whose leader or whose waiting nodes are stopped or killed (K1, K3, X3, X4). */
import { forkNodes } from '../../support/fork-nodes.js';
import type { StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

interface State {
  readonly state: string;
  readonly ready: boolean;
  readonly isLeader: boolean;
}

describe('coordination between processes', () => {
  let nodes: readonly StoreDriver[];
  let leader: StoreDriver;
  let followers: readonly [StoreDriver, StoreDriver];

  beforeEach(async () => {
    nodes = await forkNodes('coordination-node.mjs', ['a@test', 'b@test', 'c@test']);
    const states = await until('all are green with a leader', async () => {
      const all = await Promise.all(nodes.map((node) => node.ask<State>('state')));
      const isReady = all.every(({ state, ready }) => state === 'green' && ready);
      return isReady && all.some(({ isLeader }) => isLeader) && all;
    });
    leader = nodes[states.findIndex(({ isLeader }) => isLeader)] as StoreDriver;
    followers = nodes.filter((node) => node !== leader) as [StoreDriver, StoreDriver];
  });

  afterEach(() => Promise.all(nodes.map((node) => node.end())));

  it.each(['SIGKILL', 'SIGSTOP'] as const)(
    'K1, K3: no increment is lost if the leader gets %s right after an answer, with others under way',
    async (signal) => {
      const counts = new Map<StoreDriver, number[]>(nodes.map((node) => [node, []]));
      const countsOf = (node: StoreDriver): number[] => counts.get(node) ?? [];
      const [follower] = followers;
      for (const node of nodes)
        node.process.on('message', ({ counted }: { readonly counted?: number }) => {
          if (counted === undefined) return;
          countsOf(node).push(counted);
          if (node === follower && countsOf(node).length === 100) leader.signal(signal);
        });
      const more = async (node: StoreDriver): Promise<void> => {
        const before = countsOf(node).length;
        await until('it counts', () => countsOf(node).length > before + 100);
      };
      await Promise.all(nodes.map((node) => node.ask('count', 'a', 8)));
      await until('the leader has got the signal', () => countsOf(follower).length >= 100);
      await Promise.all(followers.map(more));
      if (signal === 'SIGSTOP') {
        leader.signal('SIGCONT');
        await more(leader);
      }
      await Promise.all(followers.map((node) => node.ask('endCount')));
      const all = [...counts.values()].flat();
      expect(new Set(all).size).toBe(all.length);
      const { value } = await follower.ask<{ value: number }>('read', 'a');
      expect(value).toBeGreaterThanOrEqual(Math.max(...all));
    },
  );

  it('X3, X4: of a thousand waiting calls, those of a killed node are skipped, and the others get the lock in order', async () => {
    const [killed, other] = followers;
    await leader.ask('take', 'a');
    const lost = killed.ask('queue', 'a', 500).catch(({ code }: { code: string }) => code);
    const tokens = other.ask<number[]>('queue', 'a', 500);
    await until('all wait', async () => (await leader.ask('waiting', 'a')) === 1_000);
    await killed.end();
    expect(await lost).toBe('ENDED');
    await until('the leader has noticed it', async () => (await leader.ask('waiting', 'a')) === 500);
    await leader.ask('give', 'a');
    const served = await tokens;
    expect(served).toEqual([...new Set(served)].sort((one, next) => one - next));
  });

  it('L8, L9: a node with a blocked main thread loses its elections by name, and its work knows it at once', async () => {
    await Promise.all(nodes.map((node) => node.ask('enter', 'billing')));
    const leads = (node: StoreDriver): Promise<boolean> => node.ask('leads', 'billing');
    const leaderAmong = (all: readonly StoreDriver[]): Promise<StoreDriver> =>
      until('a node leads', async () => all[(await Promise.all(all.map(leads))).indexOf(true)]);
    const blocked = await leaderAmong(nodes);
    const hasAborted = blocked.ask<boolean>('block', 'billing', 15_000);
    await leaderAmong(nodes.filter((node) => node !== blocked));
    expect(await hasAborted).toBe(true);
    expect(await leads(blocked)).toBe(false);
  });
});
