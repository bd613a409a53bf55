/** Many more writers come and go than an epoch retires, while the clients work. One node may be cut off meanwhile (S10). */
import { crash, leave, restart } from '../../faults.js';
import { between, type Scenario } from '../../scenario.js';
import { pick } from '../../settings.js';
import type { StoreFleet } from '../fleet.js';
import type { StoreNode } from '../store-node.js';
import { SETTLE_MS, untilAll } from './choices.js';
import { cutInto } from './groups.js';
import { isQuiet, isWaiting } from './partitions.js';

const RETIRE_AFTER = 3;
const WRITERS = 16;

export const manyWriters = (fleet: StoreFleet, weight: number): Scenario => ({
  name: 'manyWriters',
  weight,
  applies: (world) => isQuiet(fleet)() && world.settings.nodes >= 3,
  *run(world) {
    const { options, union } = fleet.settings;
    const { retireAfter } = options;
    Object.assign(options, { retireAfter: RETIRE_AFTER });
    const away = pick(fleet.living, world.random);
    const others = (): StoreNode[] => fleet.living.filter((node) => node !== away);
    const cutAt = Math.floor(between(world, 2, 10));
    const healedAt = cutAt + Math.floor(between(world, 0, 7));
    for (let count = 0; count < WRITERS; count++) {
      if (count === cutAt) cutInto(world, [[away.info.name], others().map(({ info }) => info.name)]);
      if (count === healedAt) {
        world.conditions.clear();
        world.disturbed('the cut ends');
        yield 3 * SETTLE_MS;
        // An operator restarts a node that has missed a whole epoch.
        if (isWaiting(away)) yield* replace(away);
      }
      yield* replace(pick(others(), world.random));
    }
    yield SETTLE_MS;
    Object.assign(options, { retireAfter });
    yield SETTLE_MS;
    // With a resolver, the writers of conflicts stay in the clock.
    for (const { name, machine } of union ? [] : fleet.living) {
      const size = machine.dots().known.split(' ').length - 1;
      if (size > world.settings.nodes + 4 * RETIRE_AFTER)
        fleet.violate('S10', `the clock of ${name} has ${size} origins`);
    }

    function* replace(node: StoreNode): Generator<number, void, void> {
      const { process, info } = node;
      fleet.ask(node, 'write', `${fleet.phase.number}.fresh-${info.incarnation}`, 'quorum');
      yield between(world, 0, 50);
      (world.random() < 0.5 ? crash : leave)(world, process);
      while (!process.ended) yield 100;
      restart(world, process);
      yield* untilAll(fleet, ({ ready }) => ready, 'a restarted node does not get ready');
      yield between(world, 0, 1_500);
    }
  },
});
