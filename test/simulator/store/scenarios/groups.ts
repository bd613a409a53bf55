/**
 * Sides of a partition, as lists of process names. A restarted process is therefore on the same side as before.
 */
import { between } from '../../scenario.js';
import { crash, indexOf, leave, partition } from '../../faults.js';
import type { Process } from '../../process.js';
import type { World } from '../../world.js';
import type { StoreFleet } from '../fleet.js';
import type { StoreNode } from '../store-node.js';

type Wait = Generator<number, void, void>;

const POLL_MS = 20;
const LEAVE_MS_MAX = 4_000;
const READY_MS_MAX = 6_000;

export type Names = readonly string[];

/** Creates `count` sides of about the same size. */
export function divide(processes: readonly Process[], count: number): Names[] {
  const groups: string[][] = Array.from({ length: count }, () => []);
  for (const [index, { info }] of processes.entries()) groups[index % count]?.push(info.name);
  return groups;
}

/** Creates a partition between these sides. */
export function cutInto(world: World, groups: readonly Names[]): void {
  world.conditions.clear();
  partition(
    world,
    groups.map((names) => names.flatMap((name) => running(world, name) ?? [])),
  );
}

export function running(world: World, name: string): Process | undefined {
  return [...world.running].find(({ info }) => info.name === name);
}

export function storeOf(fleet: StoreFleet, name: string): StoreNode | undefined {
  const process = running(fleet.world, name);
  return process && fleet.nodes.get(process);
}

/** Stops these processes, by a crash or a graceful shutdown. */
export function* end(world: World, names: Names, isKilled: boolean): Wait {
  const gone = names.flatMap((name) => running(world, name) ?? []);
  for (const process of gone) (isKilled ? crash : leave)(world, process);
  for (let waited = 0; gone.some(({ ended }) => !ended) && waited < LEAVE_MS_MAX; waited += POLL_MS)
    yield POLL_MS;
}

/** Starts these processes again on their sides, and waits until they are ready, up to a limit. */
export function* begin(fleet: StoreFleet, names: Names, groups: readonly Names[]): Wait {
  const { world } = fleet;
  for (const name of names) if (running(world, name) === undefined) world.start(indexOf(name));
  if (groups.length > 0) cutInto(world, groups);
  const isBegun = (): boolean => names.every((name) => storeOf(fleet, name)?.ready === true);
  for (let waited = 0; !isBegun() && waited < READY_MS_MAX; waited += POLL_MS) yield POLL_MS;
}

/** Restarts all processes of a side, one by one or together. */
export function* restartSide(fleet: StoreFleet, side: Names, groups: readonly Names[]): Wait {
  const { world } = fleet;
  const isKilled = world.random() < 0.5;
  const batches = world.random() < 0.7 ? side.map((name) => [name]) : [side];
  for (const batch of batches) {
    yield* end(world, batch, isKilled);
    yield between(world, 0, 300);
    yield* begin(fleet, batch, groups);
    yield between(world, 0, 2_000);
  }
}
