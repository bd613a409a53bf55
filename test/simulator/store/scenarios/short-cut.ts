/** Manual recovery: a cut ends while only some nodes have noticed it. The others replicate with both sides (P4). */
import type { Replica } from '@nest-cluster/protocol';
import { slow } from '../../faults.js';
import { between, shuffledProcesses, type Scenario } from '../../scenario.js';
import { pick, quorumOf } from '../../settings.js';
import type { World } from '../../world.js';
import type { Clients } from '../clients.js';
import type { StoreFleet } from '../fleet.js';
import type { StoreNode } from '../store-node.js';
import { choose, untilAll } from './choices.js';
import { cutInto, divide } from './groups.js';
import { isQuiet, isWaiting, waitingAt } from './partitions.js';

type Wait = Generator<number, void, void>;

const POLL_MS = 5;
const NOTICED_MS_MAX = 15_000;
/** Pending writes of the clients are complete after this time. */
const QUIET_MS = 8_000;
/** Longer than a decision. */
const CHOICE_MS = 8_000;

/** All nodes keep writing, and no choice is made. The sides must merge by themselves, or exchange nothing. */
export const shortCut = (fleet: StoreFleet, clients: Clients, weight: number): Scenario =>
  afterShortCut('shortCut', fleet, clients, weight, function* (world) {
    yield* write(world, fleet, 80, 100);
    const waiting = fleet.living.flatMap((node) =>
      othersOf(fleet, node).map((other) => ({ node, other, before: shown(node, other) })),
    );
    yield* write(world, fleet, 20, 100);
    const crossed = waiting.find(({ node, other, before }) => shown(node, other) !== before);
    if (crossed !== undefined)
      fleet.violate(
        'P4',
        `${crossed.node.name} waits for a choice, but gets the writes of ${crossed.other.name} on the other side`,
      );

    function shown(node: StoreNode, writer: StoreNode): string {
      return fleet.visible(node, keyOf(writer)).join();
    }
  });

/** All nodes write before and during the `keep`. The kept side must keep its stores, and the copies of its writes. */
export const keepAfterShortCut = (fleet: StoreFleet, clients: Clients, weight: number): Scenario =>
  afterShortCut('keepAfterShortCut', fleet, clients, weight, function* (world) {
    // The choice must come before the sides merge by themselves.
    for (let round = 0; round < 40 && !fleet.living.some(isWaiting); round++)
      yield* write(world, fleet, 1, 50);
    yield* write(world, fleet, between(world, 0, 6), 50);
    for (const from of fleet.living)
      for (const to of fleet.living)
        if (world.random() < 0.3) slow(world, from.process, to.process, between(world, 1, 100));
    yield* write(world, fleet, 5, 4);
    yield* keepOneSide(world, fleet);
  });

function afterShortCut(
  name: string,
  fleet: StoreFleet,
  clients: Clients,
  weight: number,
  operations: (world: World) => Wait,
): Scenario {
  return {
    name,
    weight,
    applies: isQuiet(fleet),
    *run(world) {
      fleet.living[0]?.feed({ type: 'recovery', mode: 'manual' });
      clients.stop();
      yield QUIET_MS;
      yield* cutUntilNoticed(world, fleet);
      yield* operations(world);
      world.conditions.clear();
      fleet.living[0]?.feed({ type: 'recovery', mode: 'automatic' });
      yield* untilAll(fleet, (node) => !isWaiting(node), 'automatic recovery does not end a partition');
    },
  };
}

/** The nodes on the other side of the node's waiting partition. */
function othersOf(fleet: StoreFleet, node: StoreNode): StoreNode[] {
  return livingOf(fleet, waitingAt(node)?.sides[1]?.nodes);
}

function livingOf(fleet: StoreFleet, listed: readonly Replica[] = []): StoreNode[] {
  return fleet.living.filter(({ info }) => listed.some((one) => one.incarnation === info.incarnation));
}

function* cutUntilNoticed(world: World, fleet: StoreFleet): Wait {
  const { living } = fleet;
  const isNoticed = (): boolean =>
    living.some((node) =>
      living.some((other) => other !== node && !world.viewOf(node.process).sees(other.info)),
    );
  cutInto(world, divide(shuffledProcesses(world), 2));
  for (let waited = 0; !isNoticed() && waited < NOTICED_MS_MAX; waited += POLL_MS) yield POLL_MS;
  world.conditions.clear();
  world.disturbed('a short cut ends');
}

function* keepOneSide(world: World, fleet: StoreFleet): Wait {
  const told = fleet.living.find(isWaiting);
  if (told === undefined) return;
  const listed = pick(waitingAt(told)?.sides ?? [], world.random).nodes;
  const kept = fleet.living.filter(({ info }) => listed.some((one) => one.incarnation === info.incarnation));
  const [first] = kept;
  if (first === undefined) return;
  const drops = kept.map((node) => node.drops);
  choose(fleet, told, { kind: 'keep', side: first.info.incarnation });
  yield* write(world, fleet, 10, 4);
  yield CHOICE_MS;
  const replaced = kept.find((node, index) => node.drops !== drops[index]);
  if (replaced !== undefined) fleet.violate('P4', `${replaced.name} of the kept side was dropped`);
  for (const node of kept) checkCopies(fleet, node);
}

/** A quorum still has the last acknowledged write of this node, or a later one (S2). */
function checkCopies(fleet: StoreFleet, writer: StoreNode): void {
  const key = keyOf(writer);
  const writes = [...fleet.operations.byId.values()].filter((operation) => operation.key === key);
  const last = writes.findLastIndex(({ state }) => state === 'acked');
  if (last < 0) return;
  const words = writes.slice(last).map(({ word }) => word);
  const holders = fleet.living.filter((node) =>
    fleet.visible(node, key).some((word) => words.includes(word)),
  );
  if (holders.length < quorumOf(fleet.world.settings))
    fleet.violate(
      'S2',
      `only ${holders.length} nodes hold ${words[0]}, which ${writer.name} of the kept side acknowledged`,
    );
}

/** These keys belong to no phase, because the writes of one side may be dropped. */
function keyOf({ name }: StoreNode): string {
  return `busy-${name}`;
}

function* write(world: World, fleet: StoreFleet, rounds: number, pauseMs: number): Wait {
  for (let round = 0; round < rounds; round++) {
    for (const node of fleet.living) fleet.ask(node, 'write', keyOf(node), 'quorum');
    yield between(world, 1, 2 * pauseMs);
  }
}
