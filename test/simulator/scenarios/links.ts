/** Network faults: partitions, loss, duplication, delays and one-way connections (L1, L4, M4). */
import type { Scenario } from '../scenario.js';
import { shuffledProcesses, between, leaderOf, otherProcesses } from '../scenario.js';
import { breakLinks, changeNetwork, cutWay, heal, partition, slow } from '../faults.js';

/** Partitions the network, with the leader on the smaller side. */
export const split: Scenario = {
  name: 'split',
  weight: 2,
  *run(world) {
    const leader = leaderOf(world);
    const rest = otherProcesses(world, leader);
    const withLeader = rest.slice(0, Math.floor(world.random() * Math.ceil(rest.length / 2)));
    const isRepeating = world.random() < 0.5;
    if (isRepeating) changeNetwork(world, { duplication: 0.5 });
    partition(world, [[leader, ...withLeader], rest.slice(withLeader.length)]);
    yield between(world, 1_000, 20_000);
  },
};

/** Cuts the connection between the leader and one other node. All others reach both. */
export const missingConnection: Scenario = {
  name: 'missingConnection',
  weight: 2,
  *run(world) {
    const leader = leaderOf(world);
    const [deaf] = otherProcesses(world, leader);
    if (!deaf) return;
    cutWay(world, leader, deaf);
    cutWay(world, deaf, leader);
    yield between(world, 5_000, 20_000);
  },
};

/** Cuts some connections in one direction. */
export const oneWay: Scenario = {
  name: 'oneWay',
  weight: 2,
  *run(world) {
    for (let round = 0; round < 4; round++) {
      const [from, ...rest] = shuffledProcesses(world);
      for (const to of rest) if (from && world.random() < 0.6) cutWay(world, from, to);
      yield between(world, 500, 6_000);
      if (world.random() < 0.5) world.conditions.clear();
      world.disturbed('ways change');
    }
  },
};

/**
 * Answers reach the leader late, and then its requests are lost. A leader that counts from the answer would
 * lead too long.
 */
export const lateAnswers: Scenario = {
  name: 'lateAnswers',
  weight: 2,
  *run(world) {
    const { leaseMs } = world.settings.leadership;
    const leader = leaderOf(world);
    for (const other of otherProcesses(world, leader))
      slow(world, other, leader, between(world, 0.1, 0.22) * leaseMs);
    yield between(world, 1, 2.5) * leaseMs;
    for (const other of otherProcesses(world, leader)) cutWay(world, leader, other);
    yield leaseMs * 3;
  },
};

/**
 * Links between running processes break and can be reopened. This is a hint, not a proof of a failure (M2,
 * M4).
 */
export const brokenLinks: Scenario = {
  name: 'brokenLinks',
  weight: 1,
  *run(world) {
    for (let round = 0; round < 8; round++) {
      const [one, ...rest] = shuffledProcesses(world);
      breakLinks(
        world,
        one,
        rest.filter(() => world.random() < 0.7),
      );
      yield between(world, 50, 4_000);
    }
  },
};

/** Loses 10 % of the frames for some time (M4). */
export const lossy: Scenario = {
  name: 'lossy',
  weight: 1,
  *run(world) {
    changeNetwork(world, { loss: 0.1, retransmits: false });
    yield between(world, 30_000, 60_000);
  },
};

/** Loss, duplication, reordering, and delays of seconds. */
export const badNetwork: Scenario = {
  name: 'badNetwork',
  weight: 2,
  *run(world) {
    const { leaseMs } = world.settings.leadership;
    changeNetwork(world, {
      loss: between(world, 0, 0.3),
      duplication: between(world, 0, 0.3),
      reordering: 0.5,
      tail: between(world, 0.02, 0.2),
      tailMs: between(world, 0.5, 3) * Math.min(leaseMs, 4_000),
    });
    yield between(world, 5_000, 30_000);
  },
};

/** Repeatedly partitions and reconnects the network. */
export const repeatedSplits: Scenario = {
  name: 'repeatedSplits',
  weight: 1,
  *run(world) {
    for (let round = 0; round < 5; round++) {
      const order = shuffledProcesses(world);
      const half = 1 + Math.floor(world.random() * (order.length - 1));
      partition(world, [order.slice(0, half), order.slice(half)]);
      yield between(world, 200, 4_000);
      heal(world);
      yield between(world, 200, 4_000);
    }
  },
};
