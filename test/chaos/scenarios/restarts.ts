/** Restarts during a partition. */
import type { Scenario } from './scenario.js';

const CUT_MS = 20_000;

export const sideRestartedInCut: Scenario = {
  title:
    'S2: writes acknowledged by a majority survive if all nodes of the minority are restarted one by one',
  profile: { hosts: 5 },
  tries: 6,
  isSettled: true,
  async run(cluster) {
    const mendHalves = cluster.cut([1, 2], [3, 4, 5]);
    await cluster.apart([1, 2], [3, 4, 5]);
    await cluster.write(3, 'w');
    const mendFifth = cluster.cut([3, 4], [5]);
    await cluster.apart([1, 2], [3, 4], [5]);
    await cluster.restartOneByOne(1, 2);
    await cluster.write(1, 'other', 'local');
    const mendRest = cluster.cut([1, 2], [5]);
    mendHalves();
    cluster.step('{1,2} and {3,4} meet');
    await cluster.inSync(1, 2, 3, 4);
    mendRest();
    mendFifth();
    cluster.step('{5} comes back');
  },
};

export const rollingRestartInCut: Scenario = {
  title: 'P3: writes of an isolated node are merged, even if all other nodes were restarted meanwhile',
  profile: { hosts: 3 },
  tries: 2,
  isSettled: true,
  async run(cluster) {
    await cluster.writeMany(1, 'before', 5, 'all');
    const mend = cluster.cut([1, 2], [3]);
    await cluster.apart([1, 2], [3]);
    for (let key = 1; key <= 5; key++) await cluster.write(3, `alone-${key}`, 'local');
    await cluster.restartOneByOne(1, 2);
    await cluster.hold(CUT_MS / 4);
    mend();
    cluster.step('healed');
  },
};

export const deletesOnThreeSides: Scenario = {
  title: 'S4: deleted keys do not return after restarts on three sides',
  profile: { hosts: 6 },
  tries: 2,
  isSettled: true,
  async run(cluster) {
    for (const key of ['deleted-1', 'deleted-2', 'kept']) await cluster.write(1, key, 'all');
    const sides = [[1, 2], [3, 4, 6], [5]];
    const mend = cluster.cut(...sides);
    await cluster.apart(...sides);
    await cluster.restartOneByOne(1, 2);
    await cluster.restart(5);
    for (const key of ['deleted-1', 'deleted-2']) await cluster.delete(1, key, 'local');
    const mendRest = cluster.cut([1, 2, 5], [3, 4, 6]);
    mend();
    cluster.step('{1,2} and {5} meet');
    await cluster.inSync(1, 2, 5);
    mendRest();
  },
  async after(cluster) {
    for (const host of cluster.processes.hosts)
      for (const key of ['deleted-1', 'deleted-2']) await cluster.expectAbsent('S4', host, key);
  },
};

export const renamedRestarts: Scenario = {
  title: 'L1: with only `size`, there is one leader although processes return with new names',
  profile: { hosts: 5, voters: 'size' },
  env: () => ({ CLUSTER_LEASE_MS: '30000', CLUSTER_MEMBERSHIP_SUSPICION_MS: '5000' }),
  tries: 3,
  isSettled: false,
  async run(cluster) {
    const old = await cluster.leader();
    const rest = cluster.processes.hosts.filter((host) => host !== old);
    const spare = cluster.processes.hosts.length + 1;
    cluster.cut([old], [...rest, spare]);
    // By the next election, none of them has forgotten a vote that still counts.
    await Promise.all(rest.map((host) => cluster.kill(host)));
    await Promise.all(
      rest.map(async (host) => cluster.processes.listening(cluster.processes.start(host, true))),
    );
    await cluster.apart(rest);
    const [gone = 0, ...others] = rest;
    cluster.cut([gone], [...others, spare]);
    await cluster.kill(gone);
    cluster.step(`a process of a new name takes its place, on host ${spare}`);
    await cluster.processes.listening(cluster.processes.start(spare, true));
    await cluster.hold(CUT_MS);
  },
};
