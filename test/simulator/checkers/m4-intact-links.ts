/**
 * M4: two running nodes with an intact connection do not report each other down, whatever happens to other
 * connections. A node that returns from a partition has declared both of them down.
 */
import { AFTERMATH_MS, type Checker } from '../checker.js';
import type { Host } from '../host.js';
import type { Process } from '../process.js';
import type { World } from '../world.js';

export function intactLinks(world: World): Checker {
  const { conditions, hosts, scheduler } = world;
  /** True time until which two hosts were cut from each other. Infinite during the cut. */
  const cutUntil = new Map<string, number>();
  /** True time until which the network lost or delayed frames. */
  let impairedUntil = 0;
  let delayMs = 0;
  const pairOf = (one: Host, other: Host): string => [one.index, other.index].sort((a, b) => a - b).join();

  const noteCuts = (): void => {
    for (const [pair, until] of cutUntil) cutUntil.set(pair, Math.min(until, scheduler.now));
    if (!conditions.hasCuts) return;
    for (const from of hosts)
      for (const to of hosts)
        if (conditions.isCut(from.index, to.index)) cutUntil.set(pairOf(from, to), Infinity);
  };

  /** A new process may still wait for its name, and peers ignore its claims until then (T1). */
  const isSteady = (process: Process, since: number): boolean =>
    !process.leaving && Math.max(process.haltedAt, process.startedAt) <= since && !world.hasSameName(process);

  return {
    disturbed() {
      noteCuts();
      if (conditions.isSlowed || conditions.quality.loss > 0 || conditions.quality.tailMs > 100) {
        delayMs = Math.max(delayMs, conditions.longestDelay());
        impairedUntil = Infinity;
      } else if (impairedUntil === Infinity) impairedUntil = scheduler.now + delayMs;
    },
    event(process, event) {
      const since = scheduler.now - AFTERMATH_MS;
      if (event.type !== 'nodeDown' || Math.max(impairedUntil, world.linksBrokenAt) > since) return;
      const other = [...world.running].find(({ info }) => info.incarnation === event.node.incarnation);
      if (other === undefined || (cutUntil.get(pairOf(process.host, other.host)) ?? 0) > since) return;
      if (!isSteady(process, since) || !isSteady(other, since)) return;
      world.violate(
        'M4',
        `${process.info.name} reports ${other.info.name} down, although their link is intact`,
      );
    },
  };
}
