/** V9: a clean stop of any nodes that leaves a quorum fails no call on the others, and the nodes that stop do not take the lease. */
import type { World } from '../world.js';

interface WatchedNode {
  readonly name: string;
  readonly isStopping: boolean;
  readonly eagerness: string;
}

/** Longest duration of an attempt to get the lease, in milliseconds. */
const ATTEMPT_MS = 1_000;

export class Availability {
  /** The nodes that stay during a clean stop; empty at all other times. */
  staying: readonly WatchedNode[] = [];

  constructor(private readonly world: World) {}

  /** Called when a call begins. Returns the function that reports its failure. */
  watchCall(node: WatchedNode): (how: string) => void {
    const isPromised = this.staying.includes(node);
    return (how) => {
      if (isPromised && !node.isStopping)
        this.world.violate('V9', `a call on ${node.name} fails while other nodes shut down: ${how}`);
    };
  }

  /** `stoppingMs`: the time since the node has begun to shut down. An attempt from before may still succeed. */
  checkNewLeader(node: WatchedNode, stoppingMs: number): void {
    // Lost votes can use up the head start of the others.
    const isLastResort = node.eagerness === 'last' && this.world.conditions.quality.loss > 0;
    if (this.staying.length > 0 && stoppingMs > ATTEMPT_MS && !isLastResort)
      this.world.violate(
        'V9',
        `${node.name} takes the lease during its shutdown, although a candidate stays`,
      );
  }
}
