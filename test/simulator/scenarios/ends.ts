/** Processes and hosts that end, and restart without memory (M2, M3, M5, L4, L6). */
import type { Scenario } from '../scenario.js';
import { shuffledProcesses, between, leaderOf, otherProcesses } from '../scenario.js';
import { changeNetwork, crash, cutWay, leave, loseHost, pause, restart, restartMissing } from '../faults.js';

/** Kills the leader, and restarts it later. */
export const crashLeader: Scenario = {
  name: 'crashLeader',
  weight: 2,
  *run(world) {
    const leader = leaderOf(world);
    crash(world, leader);
    yield world.settings.leadership.leaseMs * 2 + 1_000;
    restart(world, leader);
    yield between(world, 0, 5_000);
  },
};

/** Removes a host, so nothing answers. */
export const lostHost: Scenario = {
  name: 'lostHost',
  weight: 1,
  *run(world) {
    // Nodes with recent faults suspect others more slowly. The time limit only applies to healthy ones.
    yield 25_000;
    const [lost] = shuffledProcesses(world);
    if (!lost) return;
    loseHost(world, lost);
    yield 6_000 + between(world, 0, 6_000);
    if (world.random() < 0.5) restart(world, lost);
    yield 2_000;
  },
};

/** Kills and restarts in quick succession. */
export const quickRestarts: Scenario = {
  name: 'quickRestarts',
  weight: 2,
  *run(world) {
    for (let round = 0; round < 6; round++) {
      const [victim] = shuffledProcesses(world);
      if (!victim) return;
      (world.random() < 0.8 ? crash : loseHost)(world, victim);
      yield between(world, 0, 500);
      restart(world, victim);
      yield between(world, 0, 2_000);
    }
  },
};

/** Stops and restarts all processes, one after the other. */
export const rollingRestart: Scenario = {
  name: 'rollingRestart',
  weight: 2,
  *run(world) {
    for (const process of shuffledProcesses(world)) {
      leave(world, process);
      yield between(world, 500, 3_000);
      restartMissing(world);
      yield between(world, 100, world.settings.leadership.leaseMs * 2);
    }
  },
};

/** All acceptors but the leader forget their votes while the leader is isolated (L4). */
export const forgottenVotes: Scenario = {
  name: 'forgottenVotes',
  weight: 2,
  *run(world) {
    const leader = leaderOf(world);
    const voters = otherProcesses(world, leader);
    world.conditions.clear();
    for (const process of voters) {
      world.conditions.setCut(leader.host.index, process.host.index, true);
      world.conditions.setCut(process.host.index, leader.host.index, true);
    }
    world.disturbed(`${leader.info.name} is cut off`);
    for (const process of voters) crash(world, process);
    yield between(world, 0, 30);
    restartMissing(world);
    yield world.settings.leadership.leaseMs * 2;
  },
};

/**
 * All processes have just started, some twice, and their messages about that are late (L4: the silence after
 * a start).
 */
export const simultaneousStart: Scenario = {
  name: 'simultaneousStart',
  weight: 0,
  *run(world) {
    const { leaseMs } = world.settings.leadership;
    for (let round = 0; round < 4; round++) {
      changeNetwork(world, {
        duplication: 0.3,
        reordering: 0.5,
        tail: between(world, 0, 0.4),
        tailMs: between(world, 0.1, 2) * leaseMs,
      });
      for (const process of shuffledProcesses(world)) if (world.random() < 0.8) crash(world, process);
      yield between(world, 0, 50);
      restartMissing(world);
      for (let blow = 0; blow < 12; blow++) {
        yield between(world, 0, 0.25) * leaseMs;
        const [victim, other] = shuffledProcesses(world);
        if (!victim || !other) continue;
        const chance = world.random();
        if (chance < 0.4) {
          crash(world, victim);
          yield between(world, 0, 30);
          restartMissing(world);
        } else if (chance < 0.7) {
          cutWay(world, victim, other);
          if (world.random() < 0.5) cutWay(world, other, victim);
        } else if (chance < 0.85) {
          pause(world, victim, between(world, 0, 1.5) * leaseMs);
        } else world.conditions.clear();
      }
      yield leaseMs * between(world, 0, 2);
      world.conditions.clear();
      world.disturbed('ways are open');
    }
  },
};

/** Stops all processes, changes the wall clocks, and starts all again (L3). */
export const fullRestart: Scenario = {
  name: 'fullRestart',
  weight: 1,
  *run(world) {
    for (const process of shuffledProcesses(world)) crash(world, process);
    // Corrects the clocks forward, which L3 permits. They stay equal afterwards.
    const furthest = Math.max(...world.hosts.map(({ wallOffset }) => wallOffset));
    for (const host of world.hosts) host.wallOffset = furthest;
    yield between(world, 100, 5_000);
    restartMissing(world);
    yield between(world, 500, 5_000);
  },
};

/** Shuts down the leader six times, each time when all nodes are green (L6). */
export const rollingLeaders: Scenario = {
  name: 'rollingLeaders',
  weight: 0,
  applies: ({ settings }) => settings.network.loss === 0,
  *run(world) {
    const isGreen = (): boolean =>
      [...world.running].every((process) => world.viewOf(process).state === 'green');
    for (let round = 0; round < 6; round++) {
      leave(world, leaderOf(world));
      yield between(world, 1_300, 2_000);
      restartMissing(world);
      for (let waited = 0; waited < 60_000 && !(isGreen() && world.leader()); waited += 20) yield 20;
      yield between(world, 0, 40);
    }
  },
};
