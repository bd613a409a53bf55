/** Choices for waiting partitions (P4): conflicting and interrupted ones. */
import { until, within } from '../until.js';
import type { ScenarioCluster } from './scenario-cluster.js';
import type { Scenario } from './scenario.js';

const FILLED = 100_000;
const SOON_MS = 150;
const TIMEOUT_MS = 30_000;
/** Time limit to copy a few keys, in milliseconds. */
const COPIED_WITHIN_MS = 5_000;
/** Maximum number of attempts, far more than there are partitions. */
const MERGES = 18;

/** Two sides with different writes are connected again, and wait for a choice. */
async function sidesWait(
  cluster: ScenarioCluster,
  one: readonly number[],
  other: readonly number[],
  duringCut?: () => Promise<void>,
): Promise<void> {
  const mend = cluster.cut(one, other);
  await cluster.apart(one, other);
  for (const [host = 0] of [one, other]) await cluster.writeMany(host, `side-${host}`, 5, 'local');
  await duringCut?.();
  mend();
  cluster.step('the sides meet');
  for (const host of [...one, ...other]) await cluster.waiting(host);
  // Without a choice, the sides exchange nothing.
  for (const [here = 0] of [one, other])
    for (const [there = 0] of [one, other])
      if (here !== there) await cluster.expectAbsent('P4', here, `side-${there}-0`);
}

export const crossedChoices: Scenario = {
  title: 'P4: only one of two concurrent choices is carried out, and no node ends with an empty store',
  profile: { hosts: 3, recovery: 'manual' },
  tries: 3,
  isSettled: true,
  async run(cluster) {
    await cluster.writeMany(1, 'before', 300, 'quorum');
    await sidesWait(cluster, [1], [2, 3]);
    const [here, there] = await Promise.all([cluster.waiting(1), cluster.waiting(2)]);
    const mend = cluster.cut([1], [2, 3]);
    const told = Promise.all([
      cluster.choose(1, here, { choose: 'keep', side: cluster.name(2) }),
      cluster.choose(2, there, { choose: 'keep', side: cluster.name(1) }),
    ]);
    await cluster.hold(400);
    mend();
    await told;
  },
};

export const crossedChoicesOfOneSide: Scenario = {
  title: 'P4: after two concurrent choices, every node gets the store',
  profile: { hosts: 3, recovery: 'manual' },
  tries: 3,
  isSettled: true,
  async run(cluster) {
    await cluster.fill(1, FILLED);
    await cluster.inSync(1, 2, 3);
    await sidesWait(cluster, [1, 3], [2]);
    const [one, three] = await Promise.all([cluster.waiting(1), cluster.waiting(3)]);
    const mend = cluster.cut([3], [1, 2]);
    const told = Promise.all([
      cluster.choose(1, one, { choose: 'keep', side: cluster.name(3) }),
      cluster.choose(3, three, { choose: 'keep', side: cluster.name(2) }),
    ]);
    await cluster.hold(250);
    mend();
    await told;
  },
  after: (cluster) => cluster.expectFilled('P4', FILLED),
};

export const keepThenKill: Scenario = {
  title:
    'P4, S2: if the kept side is killed during the copy, no write is lost that all nodes had acknowledged',
  profile: { hosts: 3, recovery: 'manual' },
  tries: 3,
  isSettled: true,
  async run(cluster) {
    await cluster.writeMany(1, 'early', 50, 'quorum');
    await cluster.fill(1, FILLED);
    await cluster.writeMany(1, 'late', 50, 'quorum');
    await cluster.inSync(1, 2, 3);
    await sidesWait(cluster, [1], [2, 3]);
    const partition = await cluster.waiting(2);
    const told = cluster.choose(2, partition, { choose: 'keep', side: cluster.name(1) });
    await cluster.hold(SOON_MS);
    await cluster.kill(1);
    await told;
    await until('2 and 3 have seen it go', TIMEOUT_MS, async () => {
      await cluster.apart([2, 3]);
      return true;
    });
    await cluster.hold(2_000);
    await cluster.expectFilled('S2', FILLED);
  },
  after: (cluster) => cluster.expectFilled('S2', FILLED),
};

export const keepThenCut: Scenario = {
  title:
    'P4, S2: if a new partition and a restart of the minority interrupt a choice, no write is lost that all nodes had acknowledged',
  profile: { hosts: 5, recovery: 'manual' },
  tries: 3,
  isSettled: true,
  async run(cluster) {
    await cluster.writeMany(1, 'early', 50, 'quorum');
    await cluster.fill(1, FILLED);
    await cluster.writeMany(1, 'late', 50, 'quorum');
    await cluster.inSync(1, 2, 3, 4, 5);
    await sidesWait(cluster, [1, 2], [3, 4, 5]);
    const partition = await cluster.waiting(1);
    const told = cluster.choose(1, partition, { choose: 'keep', side: cluster.name(1) });
    await cluster.hold(SOON_MS);
    const mend = cluster.cut([1, 2], [3, 4, 5]);
    await told;
    await Promise.all([1, 2].map((host) => cluster.kill(host)));
    await Promise.all([1, 2].map(async (host) => cluster.processes.listening(cluster.processes.start(host))));
    await cluster.apart([3, 4, 5]);
    mend();
    cluster.step('healed');
  },
  after: (cluster) => cluster.expectFilled('S2', FILLED),
};

export const restartWhileWaiting: Scenario = {
  title: 'P4: nodes that restart before the choice carry no entries from one side to the other',
  profile: { hosts: 5, recovery: 'manual' },
  isSettled: true,
  async run(cluster) {
    await sidesWait(cluster, [1, 2], [3, 4, 5]);
    for (const host of [3, 1]) {
      await cluster.restart(host);
      await cluster.waiting(host);
    }
    await cluster.hold(2_000);
    await cluster.expectAbsent('P4', 2, 'side-3-0');
    await cluster.expectAbsent('P4', 4, 'side-1-0');
  },
};

export const restartsOnBothSides: Scenario = {
  title: 'P4: nodes that restart on both sides during a cut do not merge the sides',
  profile: { hosts: 5, recovery: 'manual' },
  isSettled: true,
  async run(cluster) {
    await sidesWait(cluster, [1, 2], [3, 4, 5], async () => {
      for (const host of [1, 3]) {
        await cluster.restart(host);
        await until(
          `${host} is ready`,
          2 * TIMEOUT_MS,
          async () => (await cluster.isReady(host)) || undefined,
        );
      }
    });
    await cluster.hold(5_000);
    await cluster.expectAbsent('P4', 2, 'side-3-0');
    await cluster.expectAbsent('P4', 4, 'side-1-0');
  },
};

export const threeSides: Scenario = {
  title: 'P4: with three sides, each partition can be resolved by a choice',
  profile: { hosts: 4, recovery: 'manual' },
  tries: 8,
  isSettled: true,
  async run(cluster) {
    await cluster.writeMany(1, 'before', 20, 'quorum');
    const mend = cluster.cut([1, 2], [3], [4]);
    await cluster.apart([1, 2], [3], [4]);
    for (const host of [1, 3, 4]) await cluster.writeMany(host, `side-${host}`, 5, 'local');
    mend();
    cluster.step('three sides meet');
    for (const host of [1, 2, 3, 4]) await cluster.waiting(host);
    // No side had a quorum. A choice is refused until the node knows the new leader.
    await until('3 knows a leader', TIMEOUT_MS, async () => (await cluster.leaderSeenBy(3)) !== '');
    await cluster.choose(3, await cluster.waiting(3, 3, 4), { choose: 'keep', side: cluster.name(3) });
    const isOne = await within(COPIED_WITHIN_MS, async () => {
      const waiting = [...(await cluster.partitions(3)), ...(await cluster.partitions(4))];
      const isApart = waiting.some(({ sides }) => {
        const sideOf = (host: number) => sides.find((side) => side.includes(cluster.name(host)));
        return sideOf(3) !== undefined && sideOf(4) !== undefined && sideOf(3) !== sideOf(4);
      });
      return !isApart && (await cluster.isReady(4));
    });
    if (isOne === undefined)
      cluster.broken.push({
        rule: 'P4',
        what: 'a choice for two sides is not carried out while a third one waits',
      });
    // Merges all partitions that still wait, on the first node that shows them. Each attempt uses another
    // order of nodes.
    await mergeAll(cluster, cluster.attempt);
  },
};

async function mergeAll(cluster: ScenarioCluster, attempt: number): Promise<void> {
  const { hosts } = cluster.processes;
  const order = hosts.map((_, index) => hosts[(index + attempt) % hosts.length] ?? 0);
  for (let round = 1; round <= MERGES; round++) {
    const shown = await Promise.all(
      order.map(async (host) => ({ host, partitions: await cluster.partitions(host) })),
    );
    const first = shown.find(({ partitions }) => partitions.length > 0);
    const partition = first?.partitions.at(attempt > hosts.length ? -1 : 0);
    if (first === undefined || partition === undefined) return;
    await cluster.choose(first.host, partition, { choose: 'merge' });
    await cluster.hold(SOON_MS);
  }
}
