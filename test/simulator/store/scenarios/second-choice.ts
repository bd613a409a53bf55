/** Manual recovery: a `keep` is interrupted, and a second choice follows while all sides write (P4). */
import type { Choice } from '@nest-cluster/protocol';
import { slow } from '../../faults.js';
import { between, type Scenario } from '../../scenario.js';
import { pick } from '../../settings.js';
import type { World } from '../../world.js';
import type { Outcomes } from '../checkers/p4-outcome.js';
import type { Clients } from '../clients.js';
import type { StoreFleet } from '../fleet.js';
import type { StoreNode } from '../store-node.js';
import { choose, keep, manual, untilAll, SETTLE_MS } from './choices.js';
import { cutInto } from './groups.js';
import { isWaiting, sees } from './partitions.js';

type Wait = Generator<number, void, void>;
type Side = readonly StoreNode[];

/** A choice reaches all nodes within this time. */
const CHOICE_MS = 2_000;
const WRITES = 40;

/** The sides disagree about the first `keep` if one has applied it and the other has given up. */
export const secondChoice = (
  fleet: StoreFleet,
  clients: Clients,
  outcomes: Outcomes,
  weight: number,
): Scenario =>
  manual('secondChoice', fleet, clients, outcomes, weight, 2, function* (world, sides) {
    const [kept = [], dropped = []] = world.random() < 0.5 ? sides : [...sides].reverse();
    yield* interruptKeep(world, fleet, kept, dropped);
    yield* untilAll(fleet, () => sees(world, sides, true), 'the sides do not meet again');
    yield 2 * SETTLE_MS;
    const told = fleet.living.find(isWaiting);
    if (told === undefined || world.leader() === undefined) return;
    const choice: Choice = world.random() < 0.2 ? { kind: 'merge' } : keep(pick(sides, world.random));
    outcomes.expectEnd();
    choose(fleet, told, choice);
    for (let count = 0; count < WRITES; count++) {
      // These keys belong to no phase, because the writes of one side may be dropped.
      for (const [index, side] of sides.entries())
        fleet.ask(pick(side, world.random), 'write', `busy${index}`, 'local');
      yield between(world, 1, 20);
    }
    yield* untilAll(fleet, (node) => !isWaiting(node), 'a second choice does not end the partition');
  });

/** Cuts the sides apart as soon as a dropped node knows the choice. The cut outlasts the wait for the kept side. */
function* interruptKeep(world: World, fleet: StoreFleet, kept: Side, dropped: Side): Wait {
  for (const from of kept) for (const to of dropped) slow(world, from.process, to.process, 20);
  choose(fleet, pick(kept, world.random), keep(kept));
  for (let waited = 0; dropped.every(isWaiting) && waited < CHOICE_MS; waited++) yield 1;
  yield between(world, 0, 40);
  cutInto(
    world,
    [kept, dropped].map((side) => side.map(({ info }) => info.name)),
  );
  yield between(world, 6_000, 14_000);
  world.conditions.clear();
  world.disturbed('the sides meet after an interrupted choice');
}
