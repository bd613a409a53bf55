/**
 * Takes part in leadership with each incarnation of this node, and in what the leader decides: locks,
 * elections by name and jobs. Connects the store with the leader.
 */
import { Inject, Injectable } from '@nestjs/common';
import type { NodeInfo } from '@nest-cluster/protocol';
import type { ClusterView, ControlPlane } from '../../ports/control-plane.js';
import type { LeadershipProvider, LeaderView } from '../../ports/leadership-provider.js';
import { attempt } from '../lifecycle/attempt.js';
import { Coordination } from '../coordination/coordination.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { isCounted } from '../past-incarnations.js';
import { StoreLifecycle } from '../store/store-lifecycle.js';
import { OWN_LEADERSHIP, RESOLVED_OPTIONS } from '../tokens.js';
import type { ClusterLeadership } from './cluster-leadership.js';
import { VoterLifecycle } from '../voters/voter-lifecycle.js';

@Injectable()
export class LeadershipLifecycle {
  private attached:
    { readonly plane: Pick<ControlPlane, 'view'>; readonly provider: LeadershipProvider } | undefined;

  constructor(
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(OWN_LEADERSHIP) private readonly leadership: ClusterLeadership,
    @Inject(Coordination) private readonly coordination: Coordination,
    @Inject(StoreLifecycle) private readonly store: StoreLifecycle,
    @Inject(VoterLifecycle) private readonly voting: VoterLifecycle,
  ) {}

  get leader(): LeaderView | null {
    return this.leadership.leader;
  }

  /** Called when the control plane listens. */
  attach(plane: Pick<ControlPlane, 'view'>, provider: LeadershipProvider): void {
    this.attached = { plane, provider };
    this.leadership.leaderKnown = (leader) => this.store.leaderKnown(leader);
    this.store.checkLease((token) => this.leadership.holds(token));
  }

  /** Resolves when the provider has started. */
  async start({ name, incarnation }: NodeInfo): Promise<void> {
    if (this.attached === undefined) return;
    const { plane, provider } = this.attached;
    const { cluster, priority, leadership } = this.options;
    const candidate = {
      cluster,
      name,
      incarnation,
      priority,
      candidate: leadership.candidate,
      rank: (but?: string) => rankOf(plane.view(), priority, but),
    };
    const started = this.leadership.start(provider, candidate);
    this.coordination.start(candidate);
    await started;
  }

  /** Waits for the next leader before this node leaves, because its vote may be needed (L6). */
  async handOver(): Promise<void> {
    const { shutdownTimeoutMs } = this.options;
    // This node stays a candidate meanwhile: if all nodes shut down, one of them must lead to change the list (V2).
    const unseated = this.voting.giveUpSeat();
    if (unseated) await unseated;
    await Promise.all([
      this.coordination.release(shutdownTimeoutMs),
      this.leadership.endLeaderWork(shutdownTimeoutMs),
    ]);
    const members = this.attached?.plane.view().members ?? [];
    if (members.filter(isCounted).length > 1) await this.leadership.successorKnown();
  }

  async stop(): Promise<void> {
    await this.coordination.stop();
    await attempt('stop leadership', () => this.leadership.stop());
  }
}

/** Number of healthy members that precede a node of this priority (L7). */
function rankOf({ members }: ClusterView, priority: number, but?: string): number {
  return members.filter(
    ({ node, status }) => status === 'up' && node.priority > priority && node.incarnation !== but,
  ).length;
}
