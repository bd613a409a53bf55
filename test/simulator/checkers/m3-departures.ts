/**
 * M2, M3, M5: without other faults, all nodes detect a crash, a lost host and a regular end within their time
 * limits.
 */
import { AFTERMATH_MS, type Checker, type Ending } from '../checker.js';
import type { Process } from '../process.js';
import type { World } from '../world.js';

/** With fewer members, a suspicion cannot be confirmed, and takes longer than the limit for a lost host. */
const WATCHERS_MIN = 3;
const BOUNDS: Readonly<Record<Exclude<Ending, 'replaced'>, { readonly rule: string; readonly ms: number }>> =
  {
    crashed: { rule: 'M2', ms: 250 },
    hostLost: { rule: 'M3', ms: 5_000 },
    left: { rule: 'M5', ms: 0 },
  };
/** After faults, a node suspects others more slowly, until enough of its probes have succeeded (M4). */
const HEALTHY_AFTER_MS = 25_000;
const CLOCK_SLACK = 1.02;

export function departures(world: World): Checker {
  const { delayMs, jitterMs } = world.settings.network;
  const roundsMs = 12 * (delayMs + 2 * jitterMs);

  function expectKnown(gone: Process, how: Ending, watchers: readonly Process[]): void {
    if (how === 'replaced') return;
    const { rule, ms } = BOUNDS[how];
    // The end itself counts as a disturbance right after this call.
    const stamp = world.disturbances + 1;
    world.scheduler.in(ms * CLOCK_SLACK + roundsMs, () => {
      if (world.disturbances !== stamp) return;
      for (const watcher of watchers)
        if (!watcher.ended && !watcher.leaving && world.viewOf(watcher).sees(gone.info))
          world.violate(rule, `${watcher.info.name} still sees ${gone.info.name}, which ${how} ${ms} ms ago`);
    });
  }

  return {
    ended(process, how) {
      const watchers = [...world.running].filter(
        (other) => other !== process && world.viewOf(other).sees(process.info),
      );
      const isPrompt =
        world.conditions.quality.loss === 0 &&
        [process, ...watchers].every(
          ({ haltedAt, startedAt }) => Math.max(haltedAt, startedAt) < world.scheduler.now - 3_000,
        );
      if (!isPrompt || !(how === 'left' ? world.isFair(3_000) : world.isCalm(3_000))) return;
      if (how === 'left' && world.scheduler.now - world.linksBrokenAt < 3_000) return;
      if (how === 'hostLost' && (watchers.length < WATCHERS_MIN || !world.isCalm(HEALTHY_AFTER_MS))) return;
      expectKnown(process, how, watchers);
    },
    event(process, event) {
      if (event.type !== 'nodeDown' || event.reason !== 'failed' || !world.isFair(AFTERMATH_MS)) return;
      const since = world.scheduler.now - AFTERMATH_MS;
      for (const { info, leaving, haltedAt } of world.running)
        if (
          info.incarnation === event.node.incarnation &&
          leaving &&
          haltedAt < since &&
          process.haltedAt < since
        )
          world.violate('M5', `${process.info.name} reports that ${info.name} failed, which is leaving`);
    },
  };
}
