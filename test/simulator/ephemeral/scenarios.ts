/** Faults that are relevant for ephemeral entries: missing links between live nodes, and congested peers. */
import { shuffledProcesses, between } from '../scenario.js';
import type { Scenario } from '../scenario.js';
import { cutWay } from '../faults.js';
import type { EphemeralFleet } from './ephemeral-fleet.js';

/** Each node only reaches two others. */
const ring: Scenario = {
  name: 'ring',
  weight: 6,
  *run(world) {
    const order = shuffledProcesses(world);
    for (const [at, one] of order.entries())
      for (const [place, other] of order.entries()) {
        const distance = Math.abs(at - place);
        if (distance > 1 && distance < order.length - 1) cutWay(world, one, other);
      }
    yield between(world, 13_000, 20_000);
  },
};

/** Congests and drains links during many writes. */
const congestedLinks = (fleet: EphemeralFleet): Scenario => ({
  name: 'congestedLinks',
  weight: 6,
  *run(world) {
    for (let round = 0; round < 12; round++) {
      const [from, to] = shuffledProcesses(world);
      const node = from && fleet.nodes.get(from);
      if (node && to) node.links.congest(to.info.incarnation, world.random() < 0.7);
      world.disturbed('a link fills up or drains');
      if (node) fleet.writeMany(node);
      yield between(world, 0, 1_500);
    }
  },
});

export const ephemeralScenarios = (fleet: EphemeralFleet): readonly Scenario[] => [
  ring,
  congestedLinks(fleet),
];
