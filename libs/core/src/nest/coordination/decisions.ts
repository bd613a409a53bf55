/**
 * Operations that the leader decides (K1, K2), with errors for applications. Used by conditional writes and locks.
 */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError, type RegisterOperation, type RegisterOutcome } from '@nest-cluster/protocol';
import { Registers } from '../../planes/index.js';
import type { ClusterLeadership } from '../leadership/cluster-leadership.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { OWN_LEADERSHIP, RESOLVED_OPTIONS, RUNTIME } from '../tokens.js';
import { ClusterWarnings } from '../warnings/warnings.js';
import { NODE_RUNTIME, type Runtime } from '../../ports/runtime.js';
import { TurnBudget } from '../turn-budget.js';
import { SharedLimits } from '../warnings/shared-limits.js';
import { LocalNode } from '../node/local-node.js';

/** An outcome that the leader has decided. */
export type Decided = Extract<RegisterOutcome, { readonly type: 'done' | 'conflict' }>;

@Injectable()
export class Decisions {
  private readonly turn: TurnBudget;

  constructor(
    @Inject(Registers) readonly registers: Registers,
    @Inject(OWN_LEADERSHIP) private readonly leadership: ClusterLeadership,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(SharedLimits) private readonly limits: SharedLimits,
    @Inject(ClusterWarnings) warnings: ClusterWarnings,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RUNTIME) readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    this.turn = new TurnBudget(runtime);
    node.register('decisions', {
      machine: registers,
      handOver: () => registers.prepareToLeave(),
      release: () => registers.endWaits(),
    });
    registers.subscribe((news) => {
      if (news.type !== 'blocked') return;
      if (news.isBlocked)
        warnings.raise(
          'CLUSTER_DECISIONS_BLOCKED',
          'conditional writes, locks, elections by name and scheduled jobs wait: a node that may have their latest state does not ' +
            'respond. Start the missing node again, or another one in its place',
        );
      else
        warnings.clear(
          'CLUSTER_DECISIONS_BLOCKED',
          undefined,
          'conditional writes, locks and elections continue',
        );
    });
  }

  /** Name of the leader, for events. */
  get leaderName(): string {
    return this.leadership.leader?.name ?? '';
  }

  /**
   * Rejects with `CLUSTER_NO_GUARANTEE`, `CLUSTER_NO_LEADER` and `CLUSTER_BUSY`, and nothing was written. Rejects with
   * `CLUSTER_QUORUM_UNAVAILABLE` if it may have been written.
   */
  execute(
    operation: RegisterOperation,
    signal?: AbortSignal,
    { allowsBestEffort = false } = {},
  ): Promise<Decided> {
    return this.turn.run(async () => {
      const { registers, options, leadership } = this;
      if (options.role === 'observer' && operation.type !== 'read')
        throw new ClusterError(
          'CLUSTER_OBSERVER',
          'an observer cannot write or take locks; use a member, or start this node as a member (CLUSTER_ROLE)',
        );
      if (leadership.isStarted && leadership.guarantee === 'best-effort' && !allowsBestEffort)
        throw new ClusterError(
          'CLUSTER_NO_GUARANTEE',
          `conditional writes and locks are refused, because the guarantee of leadership is best-effort. ${leadership.limits.join(' ')}`.trim(),
        );
      const waitMs = operation.type === 'write' ? operation.waitMs : 0;
      const timeoutMs = options.store.writeTimeoutMs + waitMs;
      const outcome = await registers.call(operation, timeoutMs, signal);
      if (outcome.type === 'done' || outcome.type === 'conflict') return outcome;
      if (outcome.type === 'unknown')
        throw new ClusterError(
          'CLUSTER_QUORUM_UNAVAILABLE',
          'the leader did not acknowledge the operation in time; it may have been executed: read the key to find out',
        );
      if (outcome.reason === 'noLeader')
        throw new ClusterError(
          'CLUSTER_NO_LEADER',
          `no leader was reachable for ${Math.round(timeoutMs)} ms; nothing was written`,
        );
      this.limits.refused('registers');
      throw new ClusterError(
        'CLUSTER_BUSY',
        'the leader has too many conditional keys and locks, or too many calls wait; nothing was written',
      );
    });
  }
}
