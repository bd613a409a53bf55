/** A node that has just joined knows no other node, so its requests wait within their timeout until it has met them (N15). */
import { ClusterError } from '@nest-cluster/protocol';
import { isHousekeeping } from '../channels/bus/own-topics.js';
import type { Runtime } from '../support/runtime.js';
import type { LocalNode } from '../node/local-node.js';
import type { RequestLimits } from './arguments.js';
import { WAITING_MAX } from './leader-wait.js';

export interface PeerGoal {
  /** The call needs no further node. */
  readonly isKnown?: () => boolean;
  /** The part of the timeout after which the call is made among the known nodes. Without it, the call fails at its timeout. */
  readonly share?: number;
}

export class PeerWait {
  private waiting = 0;

  constructor(
    private readonly node: LocalNode,
    private readonly runtime: Runtime,
    private readonly refused: () => void,
  ) {}

  get isEmpty(): boolean {
    return this.waiting === 0;
  }

  /** A call also takes its turn behind those that still wait. */
  isDue(topic: string): boolean {
    const { gate, state, shutdown } = this.node;
    if (this.isEmpty && gate.has('peers')) return false;
    return state === 'member' && !shutdown.hasBegun && !isHousekeeping(topic) && gate.canWait;
  }

  /** Resolves with what is left of the limits. */
  async wait(
    topic: string,
    { timeoutMs, signal }: RequestLimits,
    goal: PeerGoal = {},
  ): Promise<RequestLimits> {
    const { node, runtime } = this;
    if (this.waiting >= WAITING_MAX) {
      this.refused();
      throw new ClusterError(
        'CLUSTER_BUSY',
        `${WAITING_MAX} requests wait for the start already; it did not run`,
      );
    }
    const deadline = runtime.mono() + timeoutMs;
    this.waiting++;
    const isReached = await node.gate.until(() => node.gate.has('peers') || goal.isKnown?.() === true, {
      ms: timeoutMs * (goal.share ?? 1),
      signal,
      isHidden: true,
    });
    this.waiting--;
    signal?.throwIfAborted();
    if (isReached || goal.share !== undefined)
      return { timeoutMs: Math.max(1, Math.ceil(deadline - runtime.mono())), signal };
    if (node.shutdown.hasBegun)
      throw new ClusterError(
        'CLUSTER_STOPPED',
        `${topic} did not run: the application closed before it had met its cluster`,
      );
    throw new ClusterError(
      'CLUSTER_QUORUM_UNAVAILABLE',
      `${topic} did not run: this node has just started, and has not met its cluster within ${timeoutMs} ms`,
    );
  }
}
