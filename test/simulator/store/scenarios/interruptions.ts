/** Manual recovery: a leader that stops in the middle of a choice, and processes that start during a partition (P4). */
import { block, crash, pause, restart, slow } from '../../faults.js';
import { between, leaderOf, otherProcesses, type Scenario } from '../../scenario.js';
import { pick } from '../../settings.js';
import type { ManualRecovery } from '../checkers/p4-manual.js';
import type { Outcomes } from '../checkers/p4-outcome.js';
import type { Clients } from '../clients.js';
import type { StoreFleet } from '../fleet.js';
import { choose, keep, leaderAfter, manual, untilAll, SETTLE_MS } from './choices.js';
import { cutInto } from './groups.js';
import { isWaiting } from './partitions.js';

/** The register of the choice has expired after the first time. The leader continues after the second one. */
const EXPIRED_MS = 12_000;
const STOPPED_MS = 30_000;

/** The leader stops while it proposes a `merge`. The next leader decides a `keep`, which the old proposal must not undo. */
export const lateLeader = (
  fleet: StoreFleet,
  clients: Clients,
  outcomes: Outcomes,
  checker: ManualRecovery,
  weight: number,
): Scenario =>
  manual('lateLeader', fleet, clients, outcomes, weight, 2, function* (world, sides) {
    const leader = leaderOf(world);
    const node = fleet.nodes.get(leader);
    const kept = sides.find((side) => !side.some((one) => one === node)) ?? [];
    const [first] = kept;
    if (node === undefined || first === undefined || leader !== world.leader()) return;
    const content = fleet.content(first);
    for (const other of otherProcesses(world, leader)) slow(world, leader, other, 20);
    choose(fleet, node, { kind: 'merge' });
    yield between(world, 1, 15);
    (world.random() < 0.5 ? pause : block)(world, leader, STOPPED_MS);
    yield EXPIRED_MS;
    const next = yield* leaderAfter(fleet, leader);
    if (next !== undefined) choose(fleet, next, keep(kept));
    yield SETTLE_MS;
    const others = fleet.living.filter((one) => one !== node);
    const isKept = next !== undefined && sides.flat().some((one) => one.drops > 0);
    yield STOPPED_MS - EXPIRED_MS;
    if (isKept) checker.compareKept(content, others);
    world.conditions.clear();
  });

/** The sides are cut again, and one node of each restarts. The new processes must not connect the sides. */
export const restartsOnBothSides = (
  fleet: StoreFleet,
  clients: Clients,
  outcomes: Outcomes,
  weight: number,
): Scenario =>
  manual('restartsOnBothSides', fleet, clients, outcomes, weight, 2, function* (world, sides) {
    // A side with a single node ends with it.
    if (sides.some(({ length }) => length < 2)) return;
    if (world.random() < 0.7) {
      const groups = sides.map((side) => side.map(({ info }) => info.name));
      cutInto(world, groups);
      yield between(world, 0, 12_000);
    }
    for (const side of sides) {
      const { process } = pick(side, world.random);
      crash(world, process);
      yield between(world, 0, 20);
      restart(world, process);
      yield world.random() < 0.5 ? 0 : between(world, 0, 3_000);
    }
    yield* untilAll(fleet, ({ ready }) => ready, 'a restarted node does not get ready');
    world.conditions.clear();
    world.disturbed('the restarted nodes meet');
    yield 2 * SETTLE_MS;
    yield* untilAll(fleet, isWaiting, 'restarts on both sides ended a partition without a choice');
  });
