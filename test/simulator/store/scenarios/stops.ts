/** Stops of all nodes, and faults of their disks (R1, R2, R4, R5). */
import { shuffled } from '@nest-cluster/protocol';
import { crash, indexOf, restartMissing } from '../../faults.js';
import { between, shuffledProcesses, type Scenario } from '../../scenario.js';
import { nameOf, pick, quorumOf } from '../../settings.js';
import type { World } from '../../world.js';
import type { Outcomes } from '../checkers/p4-outcome.js';
import type { Clients } from '../clients.js';
import type { Disks } from '../disks.js';
import type { StoreFleet } from '../fleet.js';
import { choose, keep, manual, SETTLE_MS, untilAll } from './choices.js';
import { cutInto, divide, end, storeOf, type Names } from './groups.js';
import { isQuiet, isWaiting } from './partitions.js';

type Wait = Generator<number, void, void>;

const READY_MS_MAX = 25_000;
/** Longer than the pause before a new file. */
const REWRITE_MS = 10_000;
const RETIRE_AFTER = 3;

export function stopScenarios(
  fleet: StoreFleet,
  disks: Disks,
  clients: Clients,
  outcomes: Outcomes,
): Scenario[] {
  const { world } = fleet;
  const { random, settings } = world;
  const names = Array.from({ length: settings.nodes }, (_, index) => nameOf(index));
  const someQuorum = (): Names =>
    shuffled([...(settings.voters ?? names)], random).slice(0, quorumOf(settings));

  function* start(some: Names): Wait {
    const spreadMs = pick([0, 50, 1_000], random);
    for (const name of shuffled([...some], random)) {
      if (storeOf(fleet, name) === undefined) world.start(indexOf(name));
      yield between(world, 0, spreadMs);
    }
  }

  function* expectReady(some: Names): Wait {
    for (let waited = 0; !some.every((name) => storeOf(fleet, name)?.ready); waited += 20) {
      if (waited > READY_MS_MAX)
        return fleet.violate('R2', `${some.join(' ')} have their disks, and are not ready`);
      yield 20;
    }
  }

  function writeOnAll(): void {
    for (const node of fleet.living)
      fleet.ask(node, 'write', `${fleet.phase.number}.fresh-${fleet.operations.byId.size}`, 'quorum');
  }

  /** The power fails again and again: under load, during a cut, and during a start. */
  function* fullStops(): Wait {
    for (let round = 0; round < 4; round++) {
      if (random() < 0.4) cutInto(world, divide(shuffledProcesses(world), 2));
      yield between(world, 0, pick([20, 2_000], random));
      writeOnAll();
      yield between(world, 0, 15);
      yield* stopAll(world);
      const some = random() < 0.6 ? someQuorum() : names;
      yield* start(some);
      if (random() < 0.7) yield* expectReady(some);
    }
  }

  /** Only a quorum gets the last writes. One of its disks is harmed, and starts together with those that lack them. */
  function* harmedDisk(): Wait {
    disks.backups.push(disks.of(pick(names, random)).copy());
    yield between(world, 0, 2_000);
    const [victim = '', ...witnesses] = someQuorum();
    const others = names.filter((name) => name !== victim && !witnesses.includes(name));
    cutInto(world, [[victim, ...witnesses], others]);
    writeOnAll();
    yield between(world, 100, 3_000);
    if (random() < 0.7) yield* stopAll(world);
    else yield* end(world, [victim], true);
    const disk = disks.of(victim);
    const harm = pick(['wiped', 'damaged', 'misleading'] as const, random);
    disks.harmed.set(victim, { harm, at: world.scheduler.now });
    if (harm === 'wiped') disk.wipe();
    else if (harm === 'damaged') disk.dropRow(random() < 0.7 ? 'store' : 'clock');
    else
      disk.file =
        (random() < 0.5 ? disks.backups.shift() : undefined) ?? disks.of(pick(names, random)).copy();
    world.disturbed(`the disk of ${victim} is ${harm}`);
    yield* start([victim, ...others]);
    yield between(world, 0, 8_000);
  }

  /** Disks are slow or full, or fail a sync. All nodes may stop before or while they write new files. */
  function* failingDisks(): Wait {
    fleet.phase.hadFaults = true;
    for (let round = 0; round < 10; round++) {
      const name = pick(names, random);
      const fault = pick(['slow', 'full', 'sync', 'none', 'none'] as const, random);
      const disk = disks.of(name);
      disk.mend();
      if (fault === 'slow') disk.syncMs = pick([50, 400], random);
      if (fault === 'full') disk.failure = new Error('the disk is full');
      disk.failsNextSync = fault === 'sync';
      world.disturbed(`fault of the disk of ${name}: ${fault}`);
      writeOnAll();
      yield between(world, 0, 1_500);
      if (random() < 0.85) continue;
      yield* stopAll(world);
      yield* start(names);
      yield* expectReady(names);
    }
    for (const name of names) disks.of(name).mend();
    yield REWRITE_MS;
    for (const { name, disk } of fleet.living)
      if (disk?.state !== 'working') fleet.violate('R5', `the disk of ${name} is still ${disk?.state}`);
  }

  /** Origins retire although no process lives long. The nodes outside a quorum miss epochs, and need no operator (S10). */
  function* manyStops(): Wait {
    const { options, union } = fleet.settings;
    const { retireAfter } = options;
    Object.assign(options, { retireAfter: RETIRE_AFTER });
    let some = someQuorum();
    for (let round = 0; round < 12; round++) {
      yield* stopAll(world);
      if (random() < 0.2) some = someQuorum();
      yield* start(some);
      yield* expectReady(some);
      writeOnAll();
      yield between(world, 200, 2_500);
    }
    restartMissing(world);
    yield 2 * SETTLE_MS;
    Object.assign(options, { retireAfter });
    for (const { name, machine } of union ? [] : fleet.living) {
      const size = machine.dots().known.split(' ').length - 1;
      if (size > 2 * settings.nodes + 4 * RETIRE_AFTER)
        fleet.violate('S10', `the clock of ${name} has ${size} origins`);
    }
  }

  return [
    { name: 'fullStops', weight: 30, run: fullStops },
    { name: 'harmedDisk', weight: 30, run: harmedDisk },
    { name: 'failingDisks', weight: 20, run: failingDisks },
    { name: 'manyStops', weight: 10, applies: isQuiet(fleet), run: manyStops },
    manual('stoppedSides', fleet, clients, outcomes, 15, 2, function* (_world, sides) {
      yield SETTLE_MS;
      const isChosen = random() < 0.4;
      if (isChosen) choose(fleet, pick(sides.flat(), random), keep(pick(sides, random)));
      yield between(world, 0, 60);
      if (random() < 0.6) yield* stopAll(world);
      else for (const { process } of pick(sides, random)) crash(world, process);
      yield* start(names);
      yield* expectReady(names);
      yield SETTLE_MS;
      if (!isChosen) yield* untilAll(fleet, isWaiting, 'a stop ended a partition without a choice');
    }),
  ];
}

function* stopAll(world: World): Wait {
  const spreadMs = pick([0, 5, 300], world.random);
  for (const process of shuffledProcesses(world)) {
    crash(world, process);
    yield between(world, 0, spreadMs);
  }
  world.conditions.clear();
  yield between(world, 0, 1_500);
}
