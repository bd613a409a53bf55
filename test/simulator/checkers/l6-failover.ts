/**
 * L6: after the end of the leader, or after it stepped down and its work has ended, another node leads within
 * a time limit, unless there is another fault.
 */
import type { Checker } from '../checker.js';
import { quorumOf } from '../settings.js';
import type { Process } from '../process.js';
import type { World } from '../world.js';

/** Factor for a clock drift of 1 % on both sides, and late timers. */
const SLACK = 1.03;
const FAILOVER_MS = 500;
const HANDOVER_MS = 200;

export function failover(world: World): Checker {
  const { leaseMs } = world.settings.leadership;
  const { delayMs, jitterMs } = world.settings.network;
  const roundsMs = 20 * (delayMs + 2 * jitterMs);

  /** Number of requests to step down. */
  let requests = 0;

  function expectLeader(ms: number, what: string, stamp: number, ender?: Process): void {
    const before = requests;
    world.scheduler.in(ms, () => {
      const allowed = stamp + (ender?.leaving && ender.ended ? 1 : 0);
      if (world.disturbances === allowed && requests === before && !world.leader())
        world.violate('L6', `no node leads ${Math.round(ms)} ms after ${what}`);
    });
  }

  /** A lease that expires during its work is free as well. */
  function expectHandover(process: Process): void {
    const stamp = world.disturbances;
    const { token } = process.granted.lease;
    const wait = (): void => {
      if (world.disturbances !== stamp) return;
      // A node that leaves during its work cannot release the lease.
      if (world.scheduler.now > process.granted.trueUntil || process.hasLeft) return;
      if (process.main.working === token) return world.scheduler.in(1, wait);
      const what = `the work of ${process.info.name} ended after a step-down`;
      // A node that shuts down ends in the meantime. There must be no other disturbance.
      expectLeader(HANDOVER_MS + roundsMs, what, stamp, process);
    };
    wait();
  }

  const isSettled = (): boolean =>
    world.conditions.quality.loss === 0 &&
    world.isCalm(3 * leaseMs) &&
    world.votersRunning() > quorumOf(world.settings);

  /** All nodes report that none is missing, which is the only precondition. */
  const isGreen = (): boolean =>
    world.conditions.quality.loss === 0 &&
    world.isFair(3 * leaseMs) &&
    world.votersRunning() > quorumOf(world.settings) &&
    [...world.running].every(
      (process) => !process.halted && !process.main.blocked && world.viewOf(process).state === 'green',
    );

  return {
    ended(process, how) {
      if (!process.isLeader() || !isSettled() || how === 'left') return;
      const ms = leaseMs * SLACK + FAILOVER_MS + roundsMs;
      // The end itself counts as a disturbance right after this call.
      expectLeader(ms, `${process.info.name}, who led, ${how}`, world.disturbances + 1);
    },
    askedToStepDown(process) {
      requests++;
      if (process.isLeader() && (isSettled() || isGreen())) expectHandover(process);
    },
  };
}
