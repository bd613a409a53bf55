/** Manual recovery: a `keep` under load, with the loss of the kept side, and without a quorum (P4). */
import { crash, restartMissing, slow } from '../../faults.js';
import { between, type Scenario } from '../../scenario.js';
import { pick, quorumOf } from '../../settings.js';
import type { Outcomes } from '../checkers/p4-outcome.js';
import type { Clients } from '../clients.js';
import type { StoreFleet } from '../fleet.js';
import type { StoreNode } from '../store-node.js';
import { choose, keep, manual, SETTLE_MS } from './choices.js';
import { cutInto } from './groups.js';
import { isWaiting } from './partitions.js';

/** These keys belong to no phase, because the writes of one side are dropped. */
const KEYS = Array.from({ length: 40 }, (_, at) => `contested${at}`);

export function keepScenarios(
  fleet: StoreFleet,
  clients: Clients,
  outcomes: Outcomes,
  weight: number,
): Scenario[] {
  const scenario = (name: string, operations: Parameters<typeof manual>[6]): Scenario =>
    manual(name, fleet, clients, outcomes, weight, 2, operations);
  const isCopying = ({ machine }: StoreNode): boolean =>
    machine.status().partitions.some(({ state }) => state === 'copying');

  return [
    // The kept side deletes the keys, and the other side writes them until its choice is over. None may be left.
    scenario('keepUnderLoad', function* (world, [kept = [], dropped = []]) {
      for (const key of KEYS) fleet.ask(pick(kept, world.random), 'write', key, 'local');
      yield SETTLE_MS;
      for (const from of fleet.living)
        for (const to of fleet.living) slow(world, from.process, to.process, between(world, 1, 10));
      choose(fleet, pick(fleet.living, world.random), keep(kept));
      yield between(world, 0, 100);
      for (const key of KEYS) {
        fleet.ask(pick(kept, world.random), 'delete', key, 'local');
        for (const node of dropped)
          if (node.drops === 0 && (isWaiting(node) || isCopying(node)))
            fleet.ask(node, 'write', key, 'local');
        yield between(world, 1, 8);
      }
      yield SETTLE_MS;
      world.conditions.clear();
      if (dropped.some(({ drops }) => drops === 0)) return;
      for (const { kind, key, state } of fleet.operations.byId.values())
        if (kind === 'delete' && state === 'acked' && KEYS.includes(key))
          for (const node of fleet.living)
            if (fleet.visible(node, key).length > 0)
              fleet.violate('P4', `${node.name} shows ${key}, which the kept side deleted during the choice`);
    }),

    // The kept side crashes as soon as another node shows one of its values.
    scenario('keptSideLost', function* (world, [kept = [], dropped = []]) {
      for (const key of KEYS) fleet.ask(pick(kept, world.random), 'write', key, 'local');
      yield SETTLE_MS;
      for (const from of kept) for (const to of dropped) slow(world, from.process, to.process, 20);
      const shown = (): string => dropped.map((node) => [...fleet.content(node)].join()).join();
      const before = shown();
      choose(fleet, pick(dropped, world.random), keep(kept));
      for (let waited = 0; waited < SETTLE_MS && shown() === before; waited += 5) yield 5;
      for (const { process } of kept) crash(world, process);
      yield SETTLE_MS;
      world.conditions.clear();
      restartMissing(world);
      yield SETTLE_MS;
    }),

    // One node of each side is cut off with the other. The remaining nodes could make the opposite choice meanwhile.
    scenario('choiceWithoutQuorum', function* (world, sides) {
      const few = sides.map((side) => pick(side, world.random));
      if (few.length >= quorumOf(world.settings)) return;
      const groups = [few, fleet.living.filter((node) => !few.includes(node))];
      cutInto(
        world,
        groups.map((group) => group.map(({ info }) => info.name)),
      );
      yield 2 * SETTLE_MS;
      choose(fleet, pick(few, world.random), keep(few));
      yield 2 * SETTLE_MS;
      if (few.some(({ drops }) => drops > 0)) fleet.violate('P4', 'a `keep` took effect without a quorum');
      world.conditions.clear();
      world.disturbed('the sides meet after a refused choice');
      yield 2 * SETTLE_MS;
    }),
  ];
}
