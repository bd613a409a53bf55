/**
 * L1: at most one process leads at any true time. A process can only start to lead when a lease is set, when
 * it resumes after a pause, or when a clock is set. Checking at these times finds every overlap.
 */
import type { Checker } from '../checker.js';
import type { World } from '../world.js';

export function oneLeader(world: World): Checker {
  return {
    mayLead(process) {
      if (!process.isLeader()) return;
      for (const other of world.running) {
        if (other === process || !other.isLeader()) continue;
        const left = (other.lease.until - other.host.mono()).toFixed(3);
        world.violate(
          'L1',
          `${process.info.name} (token ${process.lease.token}) and ${other.info.name} (token ${other.lease.token}, ${left} ms left) both lead`,
        );
      }
    },
  };
}
