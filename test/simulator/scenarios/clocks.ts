/** Paused processes, and clocks that stop, drift or jump (T2, T3, L1, L8, M4). */
import type { Scenario } from '../scenario.js';
import { shuffledProcesses, between, leaderOf, otherProcesses } from '../scenario.js';
import { block, cutWay, jump, pause, resume, suspend } from '../faults.js';
import type { Process } from '../process.js';
import type { World } from '../world.js';

/** Pauses the leader and other processes by SIGSTOP. */
export const pauses: Scenario = {
  name: 'pauses',
  weight: 2,
  *run(world) {
    for (let round = 0; round < 4; round++) {
      const victim = world.random() < 0.6 ? leaderOf(world) : shuffledProcesses(world)[0];
      if (!victim) return;
      pause(world, victim, between(world, 0.2, 4) * world.settings.leadership.leaseMs);
      yield between(world, 500, 8_000);
    }
  },
};

/** Suspends the leader's machine for less or more time than its lease. */
export const suspends: Scenario = {
  name: 'suspends',
  weight: 2,
  *run(world) {
    for (let round = 0; round < 3; round++) {
      const victim = world.random() < 0.7 ? leaderOf(world) : shuffledProcesses(world)[0];
      if (!victim) return;
      const ms = between(world, 0.1, 3) * world.settings.leadership.leaseMs;
      suspend(world, victim, ms);
      // Two simultaneous faults of one clock would cancel each other out.
      yield ms + between(world, 5_000, 8_000);
    }
  },
};

/** Sets wall clocks forward and back. */
export const clockJumps: Scenario = {
  name: 'clockJumps',
  weight: 1,
  *run(world) {
    for (let round = 0; round < 4; round++) {
      const victim = world.random() < 0.5 ? leaderOf(world) : shuffledProcesses(world)[0];
      if (!victim) return;
      const before = victim.host.wallOffset;
      jump(world, victim, between(world, -1, 1) * (world.random() < 0.5 ? 2_000 : 600_000));
      yield between(world, 6_000, 9_000);
      // A clock that stays behind could lower the tokens after a restart. L3 does not exclude that.
      if (victim.host.wallOffset < before) jump(world, victim, before - victim.host.wallOffset);
      yield between(world, 6_000, 9_000);
    }
  },
};

/** Blocks main threads while the protocol continues (M4, L8). */
export const blockedThreads: Scenario = {
  name: 'blockedThreads',
  weight: 2,
  *run(world) {
    for (let round = 0; round < 2; round++) {
      const victim = world.random() < 0.5 ? leaderOf(world) : shuffledProcesses(world)[0];
      if (!victim) return;
      block(world, victim, between(world, 500, 10_000));
      yield between(world, 10_000, 14_000);
    }
  },
};

/**
 * The leader's clock has the minimum speed and all others have the maximum. Then the leader is isolated (L1:
 * the limit of the drift).
 */
export const clockDrift: Scenario = {
  name: 'clockDrift',
  weight: 2,
  *run(world) {
    const { leaseMs } = world.settings.leadership;
    const leader = leaderOf(world);
    for (const host of world.hosts) host.setRate(host === leader.host ? 0.99 : 1.01);
    yield leaseMs * between(world, 1.5, 2.5);
    for (const other of otherProcesses(world, leader)) cutWay(world, leader, other);
    yield leaseMs * 3;
  },
};

/**
 * A node is paused while it suspects another one, which refutes before the node resumes (T2, T3). The
 * suspicion expires during a pause, or shortly before a suspend.
 */
export const missedRefutation: Scenario = {
  name: 'missedRefutation',
  weight: 0,
  *run(world) {
    for (let round = 0; round < 4; round++) {
      const [suspect, detector] = shuffledProcesses(world);
      if (!suspect || !detector) return;
      pause(world, suspect, 60_000);
      yield* untilSuspected(world, detector, suspect);
      if (world.random() < 0.5) {
        yield between(world, 1_650, 1_950);
        suspend(world, detector, between(world, 6_000, 9_000));
      } else {
        // The claims of other nodes arrive before the refutation.
        yield between(world, 50, 400);
        pause(world, detector, between(world, 6_000, 9_000));
        yield between(world, 600, 1_300);
      }
      resume(world, suspect);
      yield between(world, 10_000, 14_000);
    }
  },
};

function* untilSuspected(world: World, detector: Process, suspect: Process): Generator<number, void, void> {
  for (let waited = 0; waited < 5_000 && !world.viewOf(detector).suspects(suspect.info); waited += 20)
    yield 20;
}
