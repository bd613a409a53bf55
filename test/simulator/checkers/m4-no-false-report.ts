/**
 * M4: no running node is reported as down, despite blocked main threads, clock drift and 10 % loss. Pauses
 * and partitions are exceptions.
 */
import { AFTERMATH_MS, type Checker } from '../checker.js';
import type { World } from '../world.js';

export function noFalseReport(world: World): Checker {
  return {
    event(process, event) {
      if (event.type !== 'nodeDown' || process.leaving || !world.isFair(AFTERMATH_MS)) return;
      const since = world.scheduler.now - AFTERMATH_MS;
      if (process.haltedAt > since || world.hasSameName(process)) return;
      for (const { info, leaving, haltedAt } of world.running) {
        if (info.incarnation !== event.node.incarnation || leaving || haltedAt > since) continue;
        world.violate('M4', `${process.info.name} reports ${info.name} down (${event.reason}), which lives`);
      }
    },
  };
}
