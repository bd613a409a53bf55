/** Leaders that step down, work that takes time, and late messages about it (L4, L6). */
import type { Scenario } from '../scenario.js';
import { between, leaderOf, otherProcesses } from '../scenario.js';
import {
  changeNetwork,
  crash,
  cutWay,
  indexOf,
  leave,
  partition,
  restartMissing,
  slow,
  stepDown,
} from '../faults.js';

/** Asks the leader to step down while there are no faults. */
export const handover: Scenario = {
  name: 'handover',
  weight: 2,
  *run(world) {
    for (let round = 0; round < 3; round++) {
      stepDown(world, leaderOf(world));
      yield world.settings.leadership.leaseMs * between(world, 3.2, 4);
    }
  },
};

/** Leader work that takes longer than a release can wait. */
export const longWork: Scenario = {
  name: 'longWork',
  weight: 1,
  *run(world) {
    world.workMsMax = 2 * world.settings.leadership.leaseMs;
    for (let round = 0; round < 4; round++) {
      stepDown(world, leaderOf(world));
      yield world.settings.leadership.leaseMs * between(world, 1, 3);
    }
    leave(world, leaderOf(world));
    yield 3_000;
    restartMissing(world);
  },
};

/**
 * The message about a released lease arrives late and twice, when its sender leads again and another
 * candidate waits.
 */
export const lateRelease: Scenario = {
  name: 'lateRelease',
  weight: 2,
  *run(world) {
    const { leaseMs } = world.settings.leadership;
    changeNetwork(world, { duplication: 0.5, reordering: 1, tail: 0.3, tailMs: 3 * leaseMs });
    for (let round = 0; round < 6; round++) {
      stepDown(world, leaderOf(world));
      yield leaseMs * between(world, 0.5, 2);
    }
    const leader = leaderOf(world);
    const [deaf] = otherProcesses(world, leader);
    if (!deaf) return;
    cutWay(world, leader, deaf);
    cutWay(world, deaf, leader);
    for (let round = 0; round < 6; round++) {
      stepDown(world, leaderOf(world));
      yield leaseMs * between(world, 0.5, 2);
    }
  },
};

/** Responses to a candidate are slow during its election. */
export const slowElection: Scenario = {
  name: 'slowElection',
  weight: 1,
  *run(world) {
    const { leaseMs } = world.settings.leadership;
    for (const from of otherProcesses(world))
      for (const to of otherProcesses(world, from))
        if (world.random() < 0.5) slow(world, from, to, between(world, 0, leaseMs));
    for (let round = 0; round < 4; round++) {
      stepDown(world, leaderOf(world));
      yield leaseMs * between(world, 1, 3);
    }
  },
};

/** Restarts a node with a longer lease than the others have (L4). */
export const longerLease: Scenario = {
  name: 'longerLease',
  weight: 0,
  *run(world) {
    const { leadership } = world.settings;
    const [chosen] = otherProcesses(world, leaderOf(world));
    if (!chosen) return;
    const longMs = 4 * leadership.leaseMs;
    crash(world, chosen);
    world.leadership = { ...leadership, leaseMs: longMs };
    const longer = world.start(indexOf(chosen.info.name), chosen.host);
    world.leadership = leadership;
    yield longMs * 1.1;
    for (let round = 0; round < 6 && !longer.isLeader(); round++) {
      stepDown(world, leaderOf(world));
      world.disturbed('one asks for a longer lease than the others give');
      yield leadership.leaseMs * 1.5;
    }
    const rest = otherProcesses(world, longer);
    partition(world, [[longer], rest]);
    for (const process of rest) crash(world, process);
    restartMissing(world);
    yield 3 * leadership.leaseMs;
    crash(world, longer);
  },
};
