/** Manual recovery: a node is separated from its side while the partition waits (P4). */
import type { Scenario } from '../../scenario.js';
import type { Outcomes } from '../checkers/p4-outcome.js';
import type { Clients } from '../clients.js';
import type { StoreFleet } from '../fleet.js';
import type { StoreNode } from '../store-node.js';
import { manual, SETTLE_MS } from './choices.js';
import { cutInto } from './groups.js';
import { sees } from './partitions.js';

const POLL_MS = 100;
const WAIT_MS_MAX = 40_000;

/** The separated node writes. No node may list it on one side with others, because a dry run asks only one node of a side. */
export const thirdSideLater = (
  fleet: StoreFleet,
  clients: Clients,
  outcomes: Outcomes,
  weight: number,
): Scenario =>
  manual('thirdSideLater', fleet, clients, outcomes, weight, 2, function* (world, sides) {
    const [third, ...rest] = sides.flat();
    if (third === undefined || sides[0]?.length === 1) return;
    function* until(isSeen: boolean): Generator<number, boolean, void> {
      for (let waited = 0; waited < WAIT_MS_MAX; waited += POLL_MS) {
        if (sees(world, [[third as StoreNode], rest], isSeen)) return true;
        yield POLL_MS;
      }
      return false;
    }
    cutInto(world, [[third.info.name], rest.map(({ info }) => info.name)]);
    const isApart = yield* until(false);
    yield 500;
    fleet.ask(third, 'write', `${fleet.phase.number}.third`, 'local');
    world.conditions.clear();
    world.disturbed('the third side meets the others');
    if (!(yield* until(true)) || !isApart) return;
    yield SETTLE_MS;
    const wrong = fleet.living.find((node) => listsWithOthers(node, third));
    if (wrong !== undefined)
      fleet.violate('P4', `${wrong.name} lists ${third.name} on one side with nodes that have another store`);
  });

function listsWithOthers({ machine }: StoreNode, { info }: StoreNode): boolean {
  return machine
    .status()
    .partitions.filter(({ state }) => state === 'waiting')
    .flatMap(({ sides }) => sides)
    .some(
      ({ nodes }) => nodes.length > 1 && nodes.some(({ incarnation }) => incarnation === info.incarnation),
    );
}
