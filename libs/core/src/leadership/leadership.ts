/** What an application can do with one election. */
import type { Guarantee } from '@nest-cluster/protocol';
import type { LeaderView } from '../backend/leadership-provider.js';
import type { NodeLeadership } from './node-leadership.js';

/**
 * The leader of one election, and work that this node does as leader. At most one node leads at a time;
 * `guarantee` says how that is enforced. `isLeader()` compares the lease with the clock and sends nothing.
 */
export class Leadership {
  constructor(private readonly own: NodeLeadership) {
    own.offerAs(this);
  }

  /**
   * True while this node holds the lease. False before the start, and with the option `holdWork`. Inside a method that this node runs for
   * a leader which lacks it, the answer is about that term.
   */
  isLeader(): boolean {
    return this.own.isLeader();
  }

  /** The leader, as far as this node knows; null if there is none. */
  get leader(): LeaderView | null {
    return this.own.leader;
  }

  /**
   * Fencing token. Pass it to the resources that the work changes, so they can reject a smaller one.
   * Inside leader work it is the token of the term in which the work began. Elsewhere it is the token of the
   * current term, or 0 if this node does not lead.
   */
  get token(): number {
    return this.own.token;
  }

  /**
   * Aborts when the work should stop. Inside leader work, also after `await`, it is the signal of that
   * work. Elsewhere it is the signal of the current term, already aborted if this node does not lead.
   */
  get signal(): AbortSignal {
    return this.own.signal;
  }

  /**
   * Says what rules out a second leader: a `quorum` of the nodes, or an `engine`. With `best-effort`, two nodes may lead during a
   * failure. It is also `best-effort` before the start.
   */
  get guarantee(): Guarantee {
    return this.own.guarantee;
  }

  /**
   * Sentences for operators that say what the guarantee assumes, and what can still go wrong. An engine may add some once it is
   * connected. The list is empty before the start.
   */
  get limits(): readonly string[] {
    return this.own.limits;
  }

  /**
   * Name of the leadership provider, such as `quorum-lease` or `kubernetes-lease`; empty before the start.
   */
  get providerName(): string {
    return this.own.provider?.name ?? '';
  }

  /**
   * Runs the function if this node leads; otherwise rejects with `CLUSTER_NOT_LEADER`. The lease is not
   * released before the function's promise settles, so it should stop soon after the signal aborts.
   */
  runAsLeader<Result>(
    work: (signal: AbortSignal, token: number) => Promise<Result> | Result,
  ): Promise<Awaited<Result>> {
    return this.own.runAsLeader(work);
  }

  /** Stops leading. Another node may take over as soon as running work has ended. */
  stepDown(): void {
    this.own.stepDown();
  }
}
