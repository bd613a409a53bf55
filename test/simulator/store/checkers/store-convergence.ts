/**
 * S2: after the end of all faults, all nodes become ready and show the same entries within a time limit. Entries that have
 * expired on any wall clock are ignored.
 */
import type { StoreFleet } from '../fleet.js';
import type { StoreNode } from '../store-node.js';

const POLL_MS = 100;
/** Includes time for old dials and repeated transfers. */
const AGREE_MS = 15_000;
/** Limit for a network without losses, after all nodes are linked (S2). */
const PROMPT_MS = 1_500;

const RUNS_OUT = '';

export class StoreConvergence {
  /** Longest time from the last link to convergence, in milliseconds. */
  longestMs = 0;
  private pending = false;
  private since = 0;
  private linkedSince: number | undefined;
  private agreedAt: number | undefined;

  constructor(
    private readonly fleet: StoreFleet,
    private readonly isClusterWhole: () => boolean,
  ) {}

  get isReached(): boolean {
    return !this.pending;
  }

  begin(): void {
    this.since = this.fleet.world.scheduler.now;
    this.linkedSince = undefined;
    this.agreedAt = undefined;
    if (this.pending) return;
    this.pending = true;
    this.poll();
  }

  private poll(): void {
    const { world } = this.fleet;
    const { now } = world.scheduler;
    if (!this.isClusterWhole()) this.since = now;
    else if (this.agreedAt === undefined) this.agree(now);
    else if (this.rest()) return;
    world.scheduler.in(POLL_MS, () => this.poll());
  }

  private agree(now: number): void {
    const { fleet } = this;
    const apart = this.unlinked();
    if (apart !== undefined) this.linkedSince = undefined;
    else this.linkedSince ??= now;
    const difference = apart ?? this.difference();
    if (difference === undefined) {
      this.agreedAt = now;
      this.longestMs = Math.max(this.longestMs, now - (this.linkedSince ?? now));
      return;
    }
    if (now - this.since > AGREE_MS)
      fleet.violate('S2', `${Math.round(now - this.since)} ms after healing ${difference}`);
    else if (!fleet.phase.hadFaults && this.linkedSince !== undefined && now - this.linkedSince > PROMPT_MS)
      fleet.violate('S2', `${Math.round(now - this.linkedSince)} ms after all were linked ${difference}`);
  }

  /** Returns whether the check is finished. */
  private rest(): boolean {
    const { fleet } = this;
    const difference = this.difference();
    // With delayed messages, stores may have been equal by chance before the last messages arrived.
    if (
      difference !== undefined &&
      fleet.phase.hadFaults &&
      fleet.world.scheduler.now - this.since <= AGREE_MS
    ) {
      this.agreedAt = undefined;
      return false;
    }
    if (difference !== undefined) fleet.violate('S2', `stores that were equal differ again: ${difference}`);
    this.pending = false;
    for (const checker of fleet.checkers) checker.converged?.();
    return true;
  }

  private unlinked(): string | undefined {
    if (this.fleet.network.isLate) return 'a link still carries late frames';
    const { living } = this.fleet;
    for (const node of living)
      for (const other of living)
        if (node !== other && !node.connected.has(other.info.incarnation))
          return `the store of ${node.name} is not connected to ${other.name}`;
    return undefined;
  }

  private difference(): string | undefined {
    const [first, ...others] = this.fleet.living;
    if (first === undefined) return undefined;
    for (const node of [first, ...others]) {
      if (!node.ready) return `the store of ${node.name} is not ready`;
      const waiting = node.machine.status().partitions.find(({ state }) => state !== 'healed');
      if (waiting !== undefined)
        return `${node.name} has not done with partition ${waiting.id}, which is ${waiting.state}`;
    }
    this.fleet.readWalls();
    const content = this.lasting(first);
    for (const node of others) {
      const differs = this.differs(first, content, node);
      if (differs !== undefined) return differs;
    }
    return undefined;
  }

  private differs(
    first: StoreNode,
    content: ReadonlyMap<string, string>,
    node: StoreNode,
  ): string | undefined {
    const other = this.lasting(node);
    for (const key of new Set([...content.keys(), ...other.keys()])) {
      const [here, there] = [content.get(key), other.get(key)];
      if (here !== there && here !== RUNS_OUT && there !== RUNS_OUT)
        return `${first.name} shows ${here} of ${key}, and ${node.name} ${there}`;
    }
    return undefined;
  }

  /** The entries of a node, without those that may have expired on another node. */
  private lasting(node: StoreNode): Map<string, string> {
    const content = this.fleet.content(node, 0);
    for (const key of content.keys()) if (this.fleet.hasExpired(node, key)) content.set(key, RUNS_OUT);
    return content;
  }
}
