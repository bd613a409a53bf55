/** Manual recovery: contradicting choices, loss of the leader or of the kept side, and three sides (P4). */
import type { Choice } from '@nest-cluster/protocol';
import type { Scenario } from '../../scenario.js';
import { shuffledProcesses, between, leaderOf, otherProcesses } from '../../scenario.js';
import { crash, leave, pause, restart, restartMissing, slow } from '../../faults.js';
import type { Process } from '../../process.js';
import { pick } from '../../settings.js';
import type { World } from '../../world.js';
import type { Outcomes } from '../checkers/p4-outcome.js';
import type { Clients } from '../clients.js';
import type { StoreFleet } from '../fleet.js';
import type { StoreNode } from '../store-node.js';
import { cutInto, divide } from './groups.js';
import { isQuiet, isWaiting, part, sees, waitingAt } from './partitions.js';

type Wait = Generator<number, void, void>;
type NodeSides = readonly (readonly StoreNode[])[];

/** Longer than the interval of clocks between nodes that differ. */
export const SETTLE_MS = 6_000;
const POLL_MS = 100;
const MEET_MS_MAX = 40_000;
/** Timeout of a choice before the next one, and the maximum number of choices. */
const CHOICE_MS_MAX = 8_000;
const CHOICES_MAX = 8;
/** Longer than the longest lease. */
const LEADER_MS_MAX = 12_000;
/** No operation has this id. */
const NO_CALL = -3;

/** Two nodes get different choices at the same time. Sometimes a partition follows immediately. */
export const contradiction = (
  fleet: StoreFleet,
  clients: Clients,
  outcomes: Outcomes,
  weight: number,
): Scenario =>
  manual('contradiction', fleet, clients, outcomes, weight, 2, function* (world, sides) {
    const [first, second] = pickTwo(world, sides);
    if (world.random() < 0.5) delayBetween(world, first, second, between(world, 2, 300));
    choose(fleet, first, keeping(world, sides), outcomes);
    yield between(world, 0, 20);
    choose(fleet, second, keeping(world, sides), outcomes);
    if (world.random() < 0.4) {
      yield between(world, 0, 30);
      cutInto(world, divide(shuffledProcesses(world), 2));
    }
    yield between(world, 500, 6_000);
    world.conditions.clear();
  });

/** The leader is cut off as soon as it has decided a choice. The next leader gets a different one. */
export const successor = (
  fleet: StoreFleet,
  clients: Clients,
  outcomes: Outcomes,
  weight: number,
): Scenario =>
  manual('successor', fleet, clients, outcomes, weight, 2, function* (world, sides) {
    const leader = leaderOf(world);
    const node = fleet.nodes.get(leader);
    const [first = [], second = []] = world.random() < 0.5 ? sides : [...sides].reverse();
    if (node === undefined) return;
    // The delays differ, so a quorum records the choice before the other nodes receive it.
    for (const other of otherProcesses(world, leader)) slow(world, leader, other, between(world, 5, 200));
    choose(fleet, node, keep(first), outcomes);
    for (let waited = 0; isWaiting(node) && waited < CHOICE_MS_MAX; waited++) yield 1;
    cutInto(world, [[leader.info.name], otherProcesses(world, leader).map(({ info }) => info.name)]);
    const next = yield* leaderAfter(fleet, leader);
    if (next !== undefined) choose(fleet, next, keep(second), outcomes);
    yield between(world, 500, 6_000);
    world.conditions.clear();
  });

/** A `keep`, followed by a crash, a partition or a pause at a random moment. */
export const keepSteps = (
  fleet: StoreFleet,
  clients: Clients,
  outcomes: Outcomes,
  weight: number,
): Scenario =>
  manual('keepSteps', fleet, clients, outcomes, weight, 2, function* (world, sides) {
    const [told] = pickTwo(world, sides);
    const index = Math.floor(world.random() * 2);
    const keptSide = sides[index] ?? [];
    choose(fleet, told, keep(keptSide));
    yield world.random() < 0.5 ? between(world, 0, 5) : between(world, 0, 100);
    const struck = world.random() < 0.6 ? keptSide : [pick(sides[1 - index] ?? [], world.random)];
    const dice = world.random();
    for (const node of struck)
      if (dice < 0.4 && node !== undefined) crash(world, node.process);
      else if (dice < 0.6 && node !== undefined) pause(world, node.process, between(world, 500, 5_000));
    if (dice >= 0.6) cutInto(world, [names(keptSide), names(sides[1 - index] ?? [])]);
    yield between(world, 500, 8_000);
    world.conditions.clear();
    restartMissing(world);
    yield between(world, 1_000, 3_000);
  });

/** Three sides. Two of them may meet first. */
export const threeSides = (
  fleet: StoreFleet,
  clients: Clients,
  outcomes: Outcomes,
  weight: number,
): Scenario =>
  manual('threeSides', fleet, clients, outcomes, weight, 3, function* (world, sides) {
    const [told] = pickTwo(world, sides);
    outcomes.expectEnd();
    choose(fleet, told, keeping(world, sides));
    yield between(world, 0, 6_000);
  });

/** All nodes restart, one after the other. No side may end without a choice. */
export const rollingRestart = (
  fleet: StoreFleet,
  clients: Clients,
  outcomes: Outcomes,
  weight: number,
): Scenario =>
  manual('rollingRestart', fleet, clients, outcomes, weight, 2, function* (world, sides) {
    // A side with a single node ends with it.
    if (sides.some(({ length }) => length < 2)) return;
    for (const process of shuffledProcesses(world)) {
      (world.random() < 0.5 ? crash : leave)(world, process);
      while (!process.ended) yield POLL_MS;
      yield between(world, 0, 1_000);
      restart(world, process);
      yield* untilAll(fleet, ({ ready }) => ready, 'a restarted node does not get ready');
      yield between(world, 0, 1_000);
    }
    yield* untilAll(fleet, isWaiting, 'a rolling restart ended a partition without a choice');
  });

/**
 * Separates the cluster in manual recovery, heals it, runs `operations`, and then makes choices until no
 * partition waits.
 */
export function manual(
  name: string,
  fleet: StoreFleet,
  clients: Clients,
  outcomes: Outcomes,
  weight: number,
  count: number,
  operations: (world: World, sides: NodeSides) => Wait,
): Scenario {
  return {
    name,
    weight,
    applies: isQuiet(fleet),
    *run(world) {
      fleet.living[0]?.feed({ type: 'recovery', mode: 'manual' });
      yield 1_000;
      const parted = yield* part(world, fleet, clients, undefined, count);
      if (parted !== undefined) {
        fleet.phase.wasChosen = true;
        outcomes.expect(parted.sides);
        yield* meet(world, fleet, parted.sides);
        yield* operations(world, parted.sides);
        yield* chooseUntilOver(fleet, outcomes);
      }
      fleet.living[0]?.feed({ type: 'recovery', mode: 'automatic' });
      yield 500;
    },
  };
}

function* meet(world: World, fleet: StoreFleet, sides: NodeSides): Wait {
  if (sides.length > 2 && world.random() < 0.5) {
    cutInto(world, [names(sides[0] ?? []), names(sides.slice(1).flat())]);
    yield between(world, 2_000, 8_000);
  }
  world.conditions.clear();
  world.disturbed('the sides meet, and wait for a choice');
  const isMet = (): boolean => sees(world, sides, true) && sides.flat().every(isWaiting);
  for (let waited = 0; !isMet(); waited += POLL_MS) {
    if (waited > MEET_MS_MAX) return fleet.violate('P4', 'some nodes do not report a waiting partition');
    yield POLL_MS;
  }
  yield between(world, 0, 1_500);
}

/** Waits until the condition holds for all nodes. Reports a violation after a limit. */
export function* untilAll(fleet: StoreFleet, holds: (node: StoreNode) => boolean, violation: string): Wait {
  const { nodes } = fleet.world.settings;
  for (let waited = 0; fleet.living.length < nodes || !fleet.living.every(holds); waited += POLL_MS) {
    if (waited > MEET_MS_MAX) return fleet.violate('P4', violation);
    yield POLL_MS;
  }
}

/** Nodes with a waiting partition choose until none is left. Fails after too many choices. */
function* chooseUntilOver(fleet: StoreFleet, outcomes: Outcomes): Wait {
  const isOver = (): boolean => fleet.living.every((node) => node.ready && !isWaiting(node));
  for (let round = 0; round < CHOICES_MAX; round++) {
    for (let waited = 0; !isOver() && waited < CHOICE_MS_MAX; waited += POLL_MS) yield POLL_MS;
    if (isOver()) return;
    const told = fleet.living.find((node) => isWaiting(node) && node.isResponsive);
    if (told === undefined) continue;
    outcomes.expectEnd();
    choose(fleet, told, { kind: 'merge' });
  }
  const stuck = fleet.living.find((node) => !node.ready || isWaiting(node));
  fleet.violate(
    'P4',
    `${stuck?.name} ${stuck?.ready ? 'waits for a choice' : 'is not ready'} after ${CHOICES_MAX} choices`,
  );
}

/** Waits for the leader after this one, up to a limit. */
export function* leaderAfter(
  fleet: StoreFleet,
  last: Process,
): Generator<number, StoreNode | undefined, void> {
  for (let waited = 0; waited < LEADER_MS_MAX; waited += POLL_MS) {
    const leader = fleet.world.leader();
    if (leader !== undefined && leader !== last) return fleet.nodes.get(leader);
    yield POLL_MS;
  }
  return undefined;
}

export function choose(fleet: StoreFleet, node: StoreNode, choice: Choice, outcomes?: Outcomes): void {
  if (!node.isResponsive) return;
  const partition = waitingAt(node)?.id ?? '';
  fleet.note(node, `chooses ${JSON.stringify(choice)} for ${partition}`);
  node.feed({ type: 'resolve', id: outcomes?.request(choice) ?? NO_CALL, partition, choice });
}

function keeping(world: World, sides: NodeSides): Choice {
  return world.random() < 0.2 ? { kind: 'merge' } : keep(pick(sides, world.random));
}

export function keep(side: readonly StoreNode[]): Choice {
  const [first] = side;
  return first === undefined ? { kind: 'merge' } : { kind: 'keep', side: first.info.incarnation };
}

function pickTwo(world: World, sides: NodeSides): readonly [StoreNode, StoreNode] {
  const nodes = sides.flat();
  return [pick(nodes, world.random), pick(nodes, world.random)];
}

function delayBetween(world: World, one: StoreNode, other: StoreNode, ms: number): void {
  slow(world, one.process, other.process, ms);
  slow(world, other.process, one.process, ms);
}

function names(nodes: readonly StoreNode[]): string[] {
  return nodes.map(({ info }) => info.name);
}
