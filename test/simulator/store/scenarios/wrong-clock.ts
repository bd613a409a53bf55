/** The wall clock of one host steps ahead and back, and its node may restart meanwhile. No entry may end early or late (S16). */
import { crash, jump, restart } from '../../faults.js';
import { between, type Scenario } from '../../scenario.js';
import { pick } from '../../settings.js';
import type { StoreFleet } from '../fleet.js';
import { SETTLE_MS, untilAll } from './choices.js';
import { isQuiet } from './partitions.js';

/** A long one outlasts the scenario, and each step is longer still. */
const TTL_MS = { long: 240_000, short: 1_000 };

/** It runs only by name, because the stores then follow the time of the cluster. */
export const wrongClock = (fleet: StoreFleet): Scenario => ({
  name: 'wrongClock',
  weight: 0,
  applies: () => isQuiet(fleet)(),
  *run(world) {
    const { host } = pick(fleet.living, world.random);
    const lasting: string[] = [];
    const brief: string[] = [];
    const sign = pick([1, -1], world.random);
    yield SETTLE_MS;
    for (const direction of [sign, -sign, 0]) {
      write(lasting, TTL_MS.long);
      yield SETTLE_MS;
      const victim = fleet.living.find((node) => node.host === host)?.process;
      if (victim === undefined) return;
      jump(world, victim, direction * Math.floor(between(world, 300_000, 3_600_000)) - host.wallOffset);
      write(lasting, TTL_MS.long);
      write(brief, TTL_MS.short);
      yield SETTLE_MS;
      if (world.random() < 0.5) {
        crash(world, victim);
        restart(world, victim);
        yield* untilAll(fleet, ({ ready }) => ready, 'a restarted node does not get ready');
      }
      yield SETTLE_MS;
      if (!fleet.phase.wasCleared) check();
    }

    function write(keys: string[], ttlMs: number): void {
      for (const node of fleet.living.filter(({ isResponsive }) => isResponsive)) {
        const key = `${fleet.phase.number}.brief-${ttlMs}-${keys.length}`;
        keys.push(key);
        fleet.ask(node, 'write', key, 'quorum', ttlMs);
      }
    }

    function check(): void {
      for (const node of fleet.living) {
        const wrong =
          lasting.find((key) => fleet.visible(node, key).length === 0) ??
          brief.find((key) => fleet.visible(node, key).length > 0);
        if (wrong !== undefined)
          fleet.violate('S16', `a wrong clock has changed the end of ${wrong} on ${node.name}`);
      }
    }
  },
});
