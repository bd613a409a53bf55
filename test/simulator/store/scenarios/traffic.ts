/** Writes during congestion, crashes and restarts (S1, S2, S4, S7). */
import type { Scenario } from '../../scenario.js';
import { shuffledProcesses, between, otherProcesses } from '../../scenario.js';
import { block, crash, partition, restart } from '../../faults.js';
import type { StoreFleet } from '../fleet.js';
import type { StoreChecker } from '../store-checker.js';

/** No faults. All nodes write the same key at the same time. */
export const concurrentWrites = (fleet: StoreFleet): Scenario => ({
  name: 'concurrentWrites',
  weight: 4,
  *run(world) {
    for (let round = 0; round < 40; round++) {
      for (const node of fleet.living)
        if (world.random() < 0.5) fleet.ask(node, 'write', `${fleet.phase.number}.shared0`, 'quorum');
      yield between(world, 0, 100);
    }
  },
});

/** Links become congested and drain again. */
export const congestion = (fleet: StoreFleet): Scenario => ({
  name: 'congestion',
  weight: 4,
  *run(world) {
    for (let round = 0; round < 12; round++) {
      const [from, to] = shuffledProcesses(world);
      const node = from && fleet.nodes.get(from);
      if (node && to && node.isResponsive) node.links.congest(to.info.incarnation, world.random() < 0.7);
      yield between(world, 0, 1_500);
    }
  },
});

/** Each node in turn crashes after its writes and restarts with an empty store. */
export const oneByOne = (fleet: StoreFleet): Scenario => ({
  name: 'oneByOne',
  weight: 4,
  *run(world) {
    for (const process of shuffledProcesses(world)) {
      const node = fleet.nodes.get(process);
      for (let count = 0; count < 5 && node; count++)
        fleet.ask(node, 'write', `${fleet.phase.number}.fresh-${node.name}-${count}`, 'quorum');
      yield between(world, 0, 5);
      crash(world, process);
      yield between(world, 50, 1_000);
      restart(world, process);
      yield between(world, 2_000, 5_000);
    }
  },
});

/** Some nodes are cut off for a long time while the others write and delete (S4). */
export const longCut = (fleet: StoreFleet): Scenario => ({
  name: 'longCut',
  weight: 4,
  *run(world) {
    yield 2_000;
    const [first] = shuffledProcesses(world);
    if (!first) return;
    const rest = otherProcesses(world, first);
    const group = rest.slice(0, Math.floor(world.random() * (rest.length / 2)));
    const away = [first, ...group];
    partition(world, [away, rest.filter((process) => !group.includes(process))]);
    yield between(world, 4_000, 9_000);
    for (const process of world.running) {
      const node = fleet.nodes.get(process);
      if (node && !away.includes(process))
        for (let key = 0; key < 4; key++)
          fleet.ask(node, 'delete', `${fleet.phase.number}.brief${key}`, 'local');
    }
    yield between(world, 5_000, 15_000);
  },
});

/** A node restarts during a partition and then meets both sides (S3, S4). */
export const restartDuringCut = (fleet: StoreFleet): Scenario => ({
  name: 'restartDuringCut',
  weight: 0,
  *run(world) {
    const [away, late, ...rest] = shuffledProcesses(world);
    if (!away || !late || rest.length === 0) return;
    yield 2_000;
    partition(world, [[away], [late, ...rest]]);
    yield between(world, 6_000, 12_000);
    for (const process of rest) {
      const node = fleet.nodes.get(process);
      for (let key = 0; key < 4; key++)
        if (node) fleet.ask(node, 'delete', `${fleet.phase.number}.brief${key}`, 'local');
    }
    yield between(world, 3_000, 8_000);
    crash(world, late);
    yield between(world, 100, 1_000);
    world.conditions.clear();
    partition(world, [[away], rest]);
    restart(world, late);
    yield between(world, 500, 8_000);
  },
});

/** Probability of a write after a change. It must be low, because each write causes changes on all nodes. */
const REACTIONS = 0.1;

/**
 * Listeners write in response to changes. A main thread that was blocked processes many messages in one turn. Such a write
 * follows the messages before it, and not those after it (S3).
 */
export const writesOnChange = (fleet: StoreFleet): Scenario => ({
  name: 'writesOnChange',
  weight: 0,
  *run(world) {
    const listener: StoreChecker = {
      changed(node, change) {
        if (change.type !== 'written' || change.local || !node.ready || world.random() >= REACTIONS) return;
        fleet.askNow(node, 'write', `${fleet.phase.number}.shared0`, 'quorum');
      },
    };
    fleet.checkers.push(listener);
    for (let round = 0; round < 20; round++) {
      const [blocked] = shuffledProcesses(world);
      if (blocked) block(world, blocked, between(world, 50, 300));
      for (const node of fleet.living) fleet.ask(node, 'write', `${fleet.phase.number}.shared0`, 'quorum');
      yield between(world, 50, 400);
    }
    fleet.checkers.splice(fleet.checkers.indexOf(listener), 1);
  },
});
