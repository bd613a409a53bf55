/**
 * T2, T3: after a pause, a node reads pending messages before it declares others failed. Right after it
 * resumes, it reports no node as down that has been healthy for a while and that no other node has reported.
 */
import type { Incarnation } from '@nest-cluster/protocol';
import { AFTERMATH_MS, type Checker } from '../checker.js';
import type { World } from '../world.js';

/** Time after a pause in which a node must not use its earlier knowledge against others, in milliseconds. */
const RESUMED_MS = 250;
/** Time for which the other node must have been healthy before, in milliseconds. */
const HEALTHY_MS = 2_000;
/** Longest pause in which another node can have reported the failure, in milliseconds. Its message is still to be read. */
const PAUSE_MS = 30_000;

export function readsFirst(world: World): Checker {
  const reportedAt = new Map<Incarnation, number>();
  return {
    event(process, event) {
      if (event.type !== 'nodeDown') return;
      const { now } = world.scheduler;
      const { incarnation } = event.node;
      const reported = reportedAt.get(incarnation) ?? -Infinity;
      reportedAt.set(incarnation, now);
      if (process.leaving || !world.isFair(AFTERMATH_MS) || world.hasSameName(process)) return;
      const since = process.haltedAt;
      if (now - since > RESUMED_MS || now - reported < PAUSE_MS) return;
      for (const { info, leaving, haltedAt } of world.running) {
        if (info.incarnation !== incarnation || leaving || haltedAt > since - HEALTHY_MS) continue;
        world.violate(
          'T3',
          `${process.info.name} resumes and reports ${info.name} down, which has refuted that`,
        );
      }
    },
  };
}
