/**
 * L4: a lease is released only after the work of its term has ended. Until then no other node may lead,
 * unless the lease would have expired.
 */
import type { Checker } from '../checker.js';
import type { World } from '../world.js';

export function releaseAfterWork(world: World): Checker {
  return {
    mayLead(process) {
      if (!process.isLeader()) return;
      for (const other of world.running) {
        const { host, main } = other;
        const granted = main.workGrant;
        if (other === process || main.working === undefined || granted === undefined) continue;
        if (host.mono() < granted.lease.until && world.scheduler.now < granted.trueUntil)
          world.violate(
            'L4',
            `${process.info.name} leads while work of ${other.info.name} still runs within its lease`,
          );
      }
    },
  };
}
