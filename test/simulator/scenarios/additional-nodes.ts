/** More nodes than the configured size (L5, L1). */
import { shuffled } from '@nest-cluster/protocol';
import type { Scenario } from '../scenario.js';
import { shuffledProcesses, between, leaderOf, otherProcesses } from '../scenario.js';
import { FALLS_MS } from '../checkers/l5-quorum-falls.js';
import { crash, leave, loseHost, partition } from '../faults.js';
import type { World } from '../world.js';

const hasAdditionalNodes = ({ settings: { size, nodes } }: World): boolean =>
  size !== undefined && nodes > size;

/**
 * Starts one node more than the size and kills it. The quorum shrinks, and then the cluster tolerates a crash
 * as before.
 */
export const additionalNodeCrashes: Scenario = {
  name: 'additionalNodeCrashes',
  weight: 0,
  applies: ({ settings: { size, nodes } }) => size === nodes,
  *run(world) {
    const { leaseMs } = world.settings.leadership;
    const guest = world.start(world.settings.nodes, world.addHost());
    yield 3 * leaseMs + between(world, 0, 5_000);
    (world.random() < 0.5 ? crash : loseHost)(world, guest);
    yield FALLS_MS + 1_000;
    crash(world, leaderOf(world));
    yield 2 * leaseMs + 1_000;
  },
};

/** Kills some of the additional nodes one after the other. */
export const additionalNodesCrash: Scenario = {
  name: 'additionalNodesCrash',
  weight: 0,
  applies: hasAdditionalNodes,
  *run(world) {
    const { size = 0, leadership } = world.settings;
    for (const victim of shuffledProcesses(world).slice(size)) {
      (world.random() < 0.5 ? crash : loseHost)(world, victim);
      if (world.random() < 0.5) yield FALLS_MS + 1_000;
    }
    yield FALLS_MS + 1_000;
    crash(world, leaderOf(world));
    yield 2 * leadership.leaseMs + 1_000;
  },
};

/** Changes the sides of a partition. Each lasts until one side gives up the other. There are no restarts. */
export const changingSides: Scenario = {
  name: 'changingSides',
  weight: 0,
  applies: hasAdditionalNodes,
  *run(world) {
    const { leaseMs } = world.settings.leadership;
    for (let round = 0; round < 6; round++) {
      const order = shuffledProcesses(world);
      const first = 1 + Math.floor(world.random() * (order.length - 1));
      const second = world.random() < 0.7 ? order.length : Math.min(order.length, first + 1);
      world.conditions.clear();
      partition(world, [order.slice(0, first), order.slice(first, second), order.slice(second)]);
      yield between(world, 0.5, 6) * leaseMs + (world.random() < 0.6 ? between(world, 4_000, 12_000) : 0);
    }
  },
};

/** The additional nodes vote for the leader, and leave while it is isolated from the others. */
export const additionalNodesLeave: Scenario = {
  name: 'additionalNodesLeave',
  weight: 0,
  applies: hasAdditionalNodes,
  *run(world) {
    const { size = 0, leadership, nodes } = world.settings;
    const leader = leaderOf(world);
    const rest = shuffled(otherProcesses(world, leader), world.random);
    const leaving = rest.slice(0, nodes - size);
    partition(world, [[leader], rest.slice(nodes - size)]);
    yield between(world, 0.4, 0.9) * leadership.leaseMs;
    for (const process of leaving) leave(world, process);
    yield 3 * leadership.leaseMs;
  },
};
