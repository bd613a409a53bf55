/** The fencing token with which this node claims the ticks of one method. */
import { isUp } from '@nest-cluster/protocol';
import type { JobParts } from './job-parts.js';

export class RunTokens {
  /** The token of the last known leader. A job for any node also runs while there is none. */
  private token: number | undefined;
  /** The highest token of any leader. A term may pass without a claim of this node, and neither a record nor the clock need show it. */
  private seenToken = 0;
  /** When this node last became a runner, by the wall clock. A node may join long after its start. */
  private runnerSince = 0;

  constructor(private readonly parts: Pick<JobParts, 'cluster' | 'leadership' | 'runtime'>) {}

  noteLeader(): void {
    this.seenToken = Math.max(this.seenToken, this.parts.leadership.leader?.token ?? 0);
  }

  noteRunnerRole(): void {
    this.runnerSince = this.parts.runtime.wall();
  }

  /**
   * A restored lease names a leader of long ago, and a lost one names none. Tokens follow the clock, so until this node meets a leader,
   * the time at which it became a runner lies between the last token and the next one.
   */
  readToken(isRunner: boolean): number {
    const { cluster } = this.parts;
    const { leader } = this.parts.leadership;
    const meetsLeader = (): boolean =>
      cluster.nodes.some((node) => node.incarnation === leader?.incarnation && isUp(node));
    if (leader && (this.token !== undefined || meetsLeader()))
      this.token = Math.max(leader.token, this.token ?? 0);
    const since = isRunner ? this.runnerSince : this.parts.runtime.wall();
    return Math.max(this.seenToken, this.token ?? Math.max(leader?.token ?? 0, Math.floor(since)));
  }
}
