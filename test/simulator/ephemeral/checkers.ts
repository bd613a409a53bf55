/**
 * B6 from outside. Events are checked for alternation where they are reported. This file checks the final
 * state: an entry is visible on every node if and only if its node is up. It also checks that an entry is
 * visible within a second, even if a link is missing.
 */
import type { EphemeralFleet } from './ephemeral-fleet.js';
import type { EphemeralNode } from './ephemeral-node.js';

const POLL_MS = 50;
/**
 * Time limit after a recovery, once all nodes see each other, in milliseconds. Includes the back-off of
 * earlier dials.
 */
const AGREE_MS = 6_000;
/** Time limit until an entry is visible, in milliseconds. */
const SEEN_MS = 1_000;
/**
 * Minimum time without changes of network and processes before that limit applies, in milliseconds. Within it,
 * membership notices which nodes do not reach each other.
 */
const QUIET_MS = 10_000;

export class QuietChecker {
  longestMs = 0;
  private pending = false;
  private since = 0;

  constructor(
    private readonly fleet: EphemeralFleet,
    private readonly isClusterWhole: () => boolean,
  ) {}

  get isReached(): boolean {
    return !this.pending;
  }

  healed(): void {
    this.since = this.fleet.world.scheduler.now;
    if (this.pending) return;
    this.pending = true;
    this.poll();
  }

  private poll(): void {
    const { world } = this.fleet;
    const { now } = world.scheduler;
    // Frames of a fault may still block a link. The simulation has no watch that replaces it, and the product does.
    if (!this.isClusterWhole() || this.fleet.network.isLate) this.since = now;
    const difference = this.difference();
    if (this.isClusterWhole() && difference === undefined) {
      this.longestMs = Math.max(this.longestMs, now - this.since);
      this.pending = false;
    } else if (now - this.since > AGREE_MS)
      world.violate('B6', `${Math.round(now - this.since)} ms after healing ${difference}`);
    else world.scheduler.in(POLL_MS, () => this.poll());
  }

  private difference(): string | undefined {
    const { living } = this.fleet;
    for (const origin of living) {
      const own = origin.shows(origin.info.incarnation);
      for (const node of living) {
        const shown = node.shows(origin.info.incarnation);
        for (const key of new Set([...own.keys(), ...shown.keys()]))
          if (own.get(key) !== shown.get(key))
            return `${node.name} shows ${shown.get(key)} of ${key} of ${origin.name}, and not ${own.get(key)}`;
      }
    }
    return undefined;
  }
}

export class DelayChecker {
  private disturbances = 0;
  private quietSince = 0;
  /** Number of checked entries. */
  checked = 0;

  constructor(private readonly fleet: EphemeralFleet) {
    fleet.wrote = (node, key) => this.wrote(node, key);
    this.look();
  }

  private look(): void {
    const { world } = this.fleet;
    if (world.disturbances !== this.disturbances) this.quietSince = world.scheduler.now;
    this.disturbances = world.disturbances;
    world.scheduler.in(POLL_MS, () => this.look());
  }

  private wrote(origin: EphemeralNode, key: string): void {
    const { world } = this.fleet;
    const { now } = world.scheduler;
    const { loss, reordering, tail } = world.conditions.quality;
    const isQuiet = world.disturbances === this.disturbances && now - this.quietSince > QUIET_MS;
    if (!isQuiet || world.conditions.isSlowed || loss + reordering + tail > 0) return;
    const watchers = this.fleet.living.filter((node) => this.isNear(node, origin));
    const { disturbances } = world;
    world.scheduler.in(SEEN_MS, () => {
      if (world.disturbances !== disturbances) return;
      for (const node of watchers) if (this.isNear(node, origin)) this.expectSeen(node, origin, key, now);
    });
  }

  private expectSeen(node: EphemeralNode, origin: EphemeralNode, key: string, at: number): void {
    const shown = node.shows(origin.info.incarnation).get(key);
    const writes = this.fleet.writes.get(origin)?.get(key) ?? [];
    this.checked++;
    if (writes.some((write) => write.at >= at && write.text === shown)) return;
    this.fleet.world.violate('B6', `${node.name} does not see ${key} of ${origin.name} after ${SEEN_MS} ms`);
  }

  /** Both nodes have considered each other up for a while, and have a direct link or a common neighbour. */
  private isNear(node: EphemeralNode, origin: EphemeralNode): boolean {
    const { now } = this.fleet.world.scheduler;
    const since = node.up.get(origin.info.incarnation) ?? now;
    if (now - since < QUIET_MS / 2) return false;
    return this.fleet.living.some((third) => this.canSend(node, third) && this.canSend(third, origin));
  }

  private canSend(one: EphemeralNode, other: EphemeralNode): boolean {
    const { conditions } = this.fleet.world;
    if (one.process.main.thread.halted || other.process.main.thread.halted) return false;
    const [here, there] = [one.process.host.index, other.process.host.index];
    return here === there || (!conditions.isCut(here, there) && !conditions.isCut(there, here));
  }
}
