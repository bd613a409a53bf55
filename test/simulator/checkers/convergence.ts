/**
 * M1, M7, L6 after a recovery: within a time limit every node sees exactly the running ones, the state is
 * green, and all agree on one leader. This state must last.
 */
import type { Checker } from '../checker.js';
import type { Process } from '../process.js';
import type { World } from '../world.js';

const POLL_MS = 50;

export class Convergence implements Checker {
  /** Longest observed time, in milliseconds. */
  longestMs = 0;
  private since = 0;
  private pending = false;

  constructor(
    private readonly world: World,
    /** Includes the back-off of earlier dials, a suspicion, and an election. */
    private readonly boundMs = world.settings.membership.redialMaxMs +
      6 * world.settings.leadership.leaseMs +
      10_000,
  ) {}

  healed(): void {
    this.since = this.world.scheduler.now;
    if (this.pending) return;
    this.pending = true;
    this.poll();
  }

  get isReached(): boolean {
    return !this.pending;
  }

  /** The remaining difference; undefined if there is none. */
  difference(): string | undefined {
    const { world } = this;
    const leader = world.leader();
    for (const process of world.running) {
      const differs = this.differenceAt(process, leader);
      if (differs) return `${process.info.name} ${differs}`;
    }
    return leader ? undefined : 'no node leads';
  }

  private differenceAt(process: Process, leader: Process | undefined): string | undefined {
    const view = this.world.viewOf(process);
    for (const other of this.world.running) {
      if (other !== process && !view.sees(other.info)) return `does not see ${other.info.name}`;
      if (other !== process && view.suspects(other.info)) return `suspects ${other.info.name}`;
    }
    for (const node of view.up.values())
      if (![...this.world.running].some(({ info }) => info.incarnation === node.incarnation))
        return `sees ${node.name} (${node.incarnation.slice(0, 6)}), which is gone`;
    if (view.state !== 'green') return `reports ${view.state}`;
    if (leader && view.leader?.node.incarnation !== leader.info.incarnation)
      return `reports ${view.leader?.node.name ?? 'no node'} as leader, and ${leader.info.name} leads`;
    return undefined;
  }

  private poll(): void {
    const { world } = this;
    const took = world.scheduler.now - this.since;
    const difference = this.difference();
    if (difference === undefined) {
      this.pending = false;
      this.longestMs = Math.max(this.longestMs, took);
    } else if (took > this.boundMs) {
      world.violate('convergence', `${Math.round(took)} ms after healing ${difference}`);
    } else world.scheduler.in(POLL_MS, () => this.poll());
  }
}
