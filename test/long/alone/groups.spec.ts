/**
 * B6 on five hosts with 10,000 members in a hundred groups: all nodes see the members, which disappear with
 * their node. Joined and left events alternate for each member, even across partitions.
 */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { Lan } from '../../support/lan.js';
import { green, StoreDriver } from '../../support/store-driver.js';
import { until, withRoom } from '../../support/until.js';

interface Members {
  readonly size: number;
  readonly hash: string;
}

interface History {
  readonly joined: number;
  readonly left: number;
  readonly present: number;
  /** Time at which this node received the last member. */
  readonly heardAt: number;
  readonly broken: readonly string[];
}

const GROUP_NODE = join(__dirname, '../../programs/group-node.mjs');
const HOSTS = [1, 2, 3, 4, 5];
const EACH = 2_000;

describe('groups on five hosts', () => {
  let lan: Lan;
  let nodes: StoreDriver[];
  const node = (host: number): StoreDriver => nodes[host - 1] as StoreDriver;

  beforeAll(async () => {
    lan = new Lan(HOSTS.length);
    const env = {
      CLUSTER_SECRET: randomBytes(16).toString('hex'),
      CLUSTER_SIZE: '5',
      CLUSTER_DISCOVERY_INTERVAL_MS: '1000',
    };
    nodes = HOSTS.map((host) => new StoreDriver(lan.start(host, `n${host}@lan`, env, GROUP_NODE).process));
    await green(nodes);
  });

  afterAll(() => lan.close());

  /**
   * Resolves when all these nodes see the same members in this number, with the time at which the last node
   * did.
   */
  async function allSee(size: number, by: readonly StoreDriver[]): Promise<number> {
    await until(`${by.length} nodes see ${size} members`, async () => {
      const [first, ...rest] = await Promise.all(by.map((each) => each.ask<Members>('members')));
      return first?.size === size && rest.every(({ hash }) => hash === first.hash);
    });
    const histories = await Promise.all(by.map((each) => each.ask<History>('history')));
    return Math.max(...histories.map(({ heardAt }) => heardAt));
  }

  async function seenWithin(host: number, group: string, size: number): Promise<number> {
    const began = Date.now();
    await until(`n${host} sees ${size} in ${group}`, async () => {
      return (await node(host).ask('size', group)) === size;
    });
    return Date.now() - began;
  }

  it('shows 10,000 members on every node', async () => {
    const began = Date.now();
    await Promise.all(nodes.map((each) => each.ask('join', EACH)));
    const took = (await allSee(5 * EACH, nodes)) - began;
    console.log(`10,000 members are seen by all after ${took} ms`);
    expect(took).toBeLessThan(withRoom(1_000));
  });

  it('shows a new member within a second if the link to its node is cut', async () => {
    lan.cutLink(1, 2);
    await node(1).ask('joinOne', 'bridged');
    const took = await seenWithin(2, 'bridged', 1);
    console.log(`over a third node a member is seen after ${took} ms`);
    expect(took).toBeLessThan(withRoom(1_000));
    await node(1).ask('leave', 1);
    await seenWithin(2, 'bridged', 0);
    lan.mendLinks();
    await allSee(5 * EACH, nodes);
  });

  it('hides the members of the other side during a partition, and shows them afterwards', async () => {
    lan.split([4, 5]);
    await Promise.all([allSee(3 * EACH, nodes.slice(0, 3)), allSee(2 * EACH, nodes.slice(3))]);
    await node(4).ask('leave', 500);
    await node(1).ask('join', 500);
    const healed = Date.now();
    lan.heal();
    const took = (await allSee(5 * EACH, nodes)) - healed;
    console.log(`after a split all see the same members after ${took} ms`);
    expect(took).toBeLessThan(withRoom(5_000));
  });

  it("hides the members of a killed node, and deletes its entries with `lifetime: 'node'`", async () => {
    await node(5).ask('setForNode', 'worker:5', { port: 1 });
    await until('the entry is read elsewhere', () => node(1).ask('get', 'worker:5'));
    const killed = Date.now();
    node(5).signal('SIGKILL');
    const rest = nodes.slice(0, 4);
    console.log(`the members of a killed node are gone after ${(await allSee(4 * EACH, rest)) - killed} ms`);
    expect(await Promise.all(rest.map((each) => each.ask('get', 'worker:5')))).toEqual([
      null,
      null,
      null,
      null,
    ]);
  });

  it('has reported joined and left alternately for each member', async () => {
    for (const each of nodes.slice(0, 4)) {
      const { joined, left, present, broken } = await each.ask<History>('history');
      expect(broken).toEqual([]);
      expect(present).toBe(4 * EACH);
      expect(joined - left).toBe(present);
    }
  });
});
