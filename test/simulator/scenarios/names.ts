/** Two processes with one name (T1, L4). */
import { shuffled } from '@nest-cluster/protocol';
import type { Scenario } from '../scenario.js';
import { shuffledProcesses, between, leaderOf, otherProcesses } from '../scenario.js';
import { crash, indexOf, loseHost, partition, stepDown } from '../faults.js';
import type { Process } from '../process.js';
import type { World } from '../world.js';

/**
 * Starts a second process with a taken name while there are no faults. It stays out, and the first one remains
 * up (T1, M4).
 */
export const sameName: Scenario = {
  name: 'sameName',
  weight: 1,
  // One or two probes resolve the conflict, and must not be lost.
  applies: ({ settings }) => settings.network.loss === 0,
  *run(world) {
    const [first] = shuffledProcesses(world);
    if (!first) return;
    const spare = world.addHost();
    // Wall clocks determine which process was first.
    spare.wallOffset = first.host.wallOffset;
    const second = world.start(indexOf(first.info.name));
    yield between(world, 3_000, 8_000);
    world.end(second, 'replaced');
  },
};

/** Restarts processes at the addresses of others. An address does not identify a node (T1). */
export const changedAddresses: Scenario = {
  name: 'changedAddresses',
  weight: 0,
  *run(world) {
    for (let round = 0; round < 5; round++) {
      const movers = shuffledProcesses(world).slice(0, 1 + Math.floor(world.random() * world.running.size));
      for (const mover of movers) (world.random() < 0.7 ? crash : loseHost)(world, mover);
      yield world.random() < 0.5 ? between(world, 0, 100) : between(world, 0, 5_000);
      const hosts = shuffled(
        movers.map(({ host }) => host),
        world.random,
      );
      for (const [index, mover] of movers.entries()) {
        const host = hosts[index];
        if (host) world.start(indexOf(mover.info.name), host);
        if (world.random() < 0.5) yield between(world, 0, 300);
      }
      yield between(world, 0, 4_000);
    }
  },
};

/**
 * Isolates the leader, and restarts all others with new names, one of them twice. There are never more
 * processes than the size, but more names (L1 with only `size`).
 */
export const renamed: Scenario = {
  name: 'renamed',
  weight: 0,
  applies: ({ settings: { size, nodes } }) => size === nodes && nodes >= 5,
  *run(world) {
    const { leaseMs } = world.settings.leadership;
    const leader = leaderOf(world);
    const hosts = otherProcesses(world, leader).map(({ host }) => host);
    for (const host of world.hosts) {
      world.conditions.setCut(leader.host.index, host.index, true);
      world.conditions.setCut(host.index, leader.host.index, true);
    }
    world.disturbed(`${leader.info.name} is cut off`);
    let name = world.settings.nodes;
    for (const process of otherProcesses(world, leader)) crash(world, process);
    const born = hosts.map((host) => world.start(name++, host));
    yield between(world, 60, 400);
    const [gone] = born;
    if (!gone) return;
    const spare = world.addHost();
    loseHost(world, gone);
    born.push(world.start(name++, spare));
    yield between(world, 2, 3) * leaseMs;
    for (const process of born) world.end(process, 'replaced');
    yield 1.2 * leaseMs;
  },
};

/** Isolates a process and starts another one with its name on another host. */
export const sameNameDuringCut: Scenario = {
  name: 'sameNameDuringCut',
  weight: 1,
  *run(world) {
    const { leaseMs } = world.settings.leadership;
    const leader = leaderOf(world);
    const spare = world.addHost();
    partition(world, [[leader], otherProcesses(world, leader)]);
    world.conditions.setCut(leader.host.index, spare.index, true);
    world.conditions.setCut(spare.index, leader.host.index, true);
    yield between(world, 0, 0.1) * leaseMs;
    const second = world.start(indexOf(leader.info.name));
    yield leaseMs * 3;
    // The operator ends one of them. Its votes must have expired before the other one is connected again: two
    // running processes with one vote would break any lease.
    world.end(world.random() < 0.5 ? leader : second, 'replaced');
    yield leaseMs * 1.2;
  },
};

/**
 * The new process leads when the old one is connected again and the new one is isolated. A voter that only
 * compares names cannot distinguish them. Requires a lease longer than the detection of a failure.
 */
export const replacedLeader: Scenario = {
  name: 'replacedLeader',
  weight: 1,
  applies: ({ settings }) => settings.leadership.leaseMs >= 8_000 && settings.network.loss === 0,
  *run(world) {
    const { leaseMs } = world.settings.leadership;
    const first = leaderOf(world);
    const spare = world.addHost();
    world.workMsMax = 10;
    cutOff(world, first);
    world.conditions.setCut(first.host.index, spare.index, true);
    world.conditions.setCut(spare.index, first.host.index, true);
    const second = world.start(indexOf(first.info.name));
    yield leaseMs * 1.3 + 10_000;
    for (let round = 0; round < 8 && !second.isLeader(); round++) {
      stepDown(world, leaderOf(world));
      yield 700;
    }
    world.conditions.clear();
    cutOff(world, second);
    yield leaseMs;
    world.end(first, 'replaced');
    world.end(second, 'replaced');
  },
};

function cutOff(world: World, process: Process): void {
  partition(world, [[process], otherProcesses(world, process)]);
}
