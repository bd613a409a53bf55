/** Counters and locks of three hosts whose links are cut (K1, K3, X1, X2). */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { Lan } from '../../support/lan.js';
import { green, StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const HOSTS = [1, 2, 3];
const PROGRAM = join(__dirname, '../../programs/coordination-node.mjs');
const ROUNDS = Number(process.env['COORDINATION_ROUNDS'] ?? 2);

interface Held {
  readonly token: number;
  readonly from: number;
  readonly until: number;
}

describe('coordination between hosts', () => {
  let lan: Lan;
  let nodes: readonly StoreDriver[];
  let counts: Map<StoreDriver, number[]>;
  let held: Held[];

  beforeEach(async () => {
    lan = new Lan(HOSTS.length);
    const env = { CLUSTER_SECRET: randomBytes(16).toString('hex'), CLUSTER_SIZE: '3' };
    nodes = HOSTS.map((host) => new StoreDriver(lan.start(host, `n${host}@lan`, env, PROGRAM).process));
    counts = new Map(nodes.map((node) => [node, []]));
    held = [];
    for (const node of nodes)
      node.process.on('message', (message: { readonly counted?: number; readonly held?: Held }) => {
        if (message.counted !== undefined) counts.get(node)?.push(message.counted);
        if (message.held !== undefined) held.push(message.held);
      });
    await green(nodes);
  });

  afterEach(() => lan.close());

  const leaderHost = (): Promise<number> =>
    until('one node leads', async () => {
      const states = await Promise.all(nodes.map((node) => node.ask<{ isLeader: boolean }>('state')));
      return states.findIndex(({ isLeader }) => isLeader) + 1;
    });
  /** Each of these hosts gets further answers. */
  const more = async (hosts: readonly number[]): Promise<void> => {
    const before = new Map([...counts].map(([node, all]) => [node, all.length]));
    await until(`${hosts.join()} count`, () =>
      hosts.every((host) => {
        const node = nodes[host - 1] as StoreDriver;
        return (counts.get(node)?.length ?? 0) > (before.get(node) ?? 0) + 20;
      }),
    );
  };

  it('no increment is lost, and no two hosts hold a lock, while the leader loses its links one after the other', async () => {
    await Promise.all(nodes.map((node) => node.ask('count', 'a', 4)));
    await Promise.all(nodes.map((node) => node.ask('lock', 'a', 2_000)));
    await more(HOSTS);
    for (let round = 0; round < ROUNDS; round++) {
      const leader = await leaderHost();
      const [caller, other] = HOSTS.filter((host) => host !== leader) as [number, number];
      // From now on, only the caller gets the changes that the leader makes.
      lan.cutLink(leader, other);
      await more([caller]);
      lan.unplug(leader);
      await more([caller, other]);
      lan.plug(leader);
      lan.mendLinks();
      await more(HOSTS);
    }
    await Promise.all(nodes.map((node) => node.ask('endCount')));
    const all = [...counts.values()].flat();
    expect(new Set(all).size).toBe(all.length);
    const { value } = await (nodes[0] as StoreDriver).ask<{ value: number }>('read', 'a');
    expect(value).toBeGreaterThanOrEqual(Math.max(...all));
    held.sort((one, next) => one.from - next.from);
    expect(held.length).toBeGreaterThan(ROUNDS);
    for (const [index, lock] of held.slice(1).entries()) {
      expect(lock.from).toBeGreaterThan(held[index]?.until ?? Infinity);
      expect(lock.token).toBeGreaterThan(held[index]?.token ?? Infinity);
    }
  });
});
