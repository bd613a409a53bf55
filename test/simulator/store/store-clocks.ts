/** Gives each store the shipped time of the cluster. All wall clocks begin right, so that a scenario can make one wrong (S16). */
import { StoreClock } from '@nest-cluster/core/internal';
import { bySeniority } from '@nest-cluster/protocol';
import type { Process } from '../process.js';
import type { World } from '../world.js';

/** Longer than the first copy of a small store takes, in milliseconds. */
const ASK_MS = 1_000;

export class StoreClocks {
  private readonly clocks = new Map<Process, StoreClock>();

  constructor(private readonly world: World) {
    for (const host of world.hosts) host.wallOffset = 0;
    this.askAll();
  }

  add(process: Process): StoreClock {
    const clock = new StoreClock(process.main.thread);
    this.clocks.set(process, clock);
    return clock;
  }

  private askAll(): void {
    const { clocks, world } = this;
    for (const process of clocks.keys()) if (process.ended) clocks.delete(process);
    const present = new Set(Array.from(clocks.keys(), ({ info }): string => info.incarnation));
    for (const [{ host, info }, clock] of clocks)
      for (const [other, { runtime }] of clocks) {
        if (other.host === host || !world.conditions.passes(other.host, host)) continue;
        const { mono } = host.read();
        const reading = { wall: other.host.wall(), sentAt: mono, answeredAt: mono };
        const seniorTime = bySeniority(other.info, info) < 0 ? runtime.wall() : undefined;
        clock.learnPeer(other.info.incarnation, reading, seniorTime, present);
      }
    world.scheduler.in(ASK_MS, () => this.askAll());
  }
}
