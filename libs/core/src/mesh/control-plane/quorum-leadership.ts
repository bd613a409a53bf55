/** Adapts the embedded quorum lease of the control plane to the `LeadershipProvider` port (L1 to L6). */
import type { Eagerness, Guarantee, Leader, NodeEvent } from '@nest-cluster/protocol';
import type { ControlPlane } from '../../backend/control-plane.js';
import type {
  LeaderView,
  LeadershipListener,
  LeadershipProvider,
  LeadershipSelf,
} from '../../backend/leadership-provider.js';

/** Leadership by quorum lease. Fed with the events of the control plane. */
export interface QuorumLeadership extends LeadershipProvider {
  /** Takes all events of the control plane, in order. Ignores unrelated ones. */
  event(event: NodeEvent): void;
}

/** Creates the provider for this control plane. `assumptions`: what its guarantee depends on. */
export function createQuorumLeadership(
  plane: ControlPlane,
  assumptions: readonly string[] = [],
): QuorumLeadership {
  return new QuorumLease(plane, assumptions);
}

/** Name of the election by the nodes themselves. */
export const QUORUM_LEASE = 'quorum-lease';

const UNKNOWN_SIZE =
  'Nodes that have never met may each have a leader, because neither CLUSTER_SIZE nor the voters are set.';

class QuorumLease implements QuorumLeadership {
  readonly name = QUORUM_LEASE;
  readonly honours = ['priority', 'candidate', 'leaseMs', 'renewMs', 'stallMs', 'stableViewMs'] as const;
  private listener: LeadershipListener | undefined;
  /** This node's current term, also while no listener is registered; 0 for none. */
  private term = 0;
  /** The last term that this node gave up. The control loop may not have ended it yet. */
  private givenUp = 0;

  constructor(
    private readonly plane: ControlPlane,
    private readonly assumptions: readonly string[],
  ) {}

  /** Without voter names or a size, a partition may lead to two leaders (L5). */
  get guarantee(): Guarantee {
    return this.plane.view().guarantee;
  }

  get limits(): readonly string[] {
    return this.guarantee === 'best-effort' ? [UNKNOWN_SIZE] : this.assumptions;
  }

  /**
   * A term that began before this call has no listener, but would be renewed forever and block other
   * candidates (L6). End it, so a new term with a new token begins.
   */
  async start(_self: LeadershipSelf, listener: LeadershipListener): Promise<void> {
    this.listener = listener;
    if (this.term !== 0) this.stepDown();
  }

  leadsUntil(token?: number): number {
    return this.plane.token() === this.givenUp ? 0 : this.plane.leadsUntil(token);
  }

  token(): number {
    return this.plane.token();
  }

  leader(): LeaderView | null {
    return named(this.plane.view().leader);
  }

  stepDown(): void {
    this.givenUp = this.plane.token();
    this.plane.stepDown();
  }

  setEagerness(eagerness: Eagerness): void {
    this.plane.setEagerness?.(eagerness);
  }

  workEnded(token: number): void {
    this.plane.workEnded(token);
  }

  async stop(): Promise<void> {
    this.listener = undefined;
  }

  event(event: NodeEvent): void {
    switch (event.type) {
      case 'leadershipAcquired':
        this.term = event.token;
        return this.listener?.acquired(event.token);
      case 'leadershipLost':
        this.term = 0;
        return this.listener?.lost(event.token, event.reason);
      case 'leaderChanged':
        return this.listener?.leaderChanged(named(event.leader));
    }
  }
}

function named(leader: Leader | null): LeaderView | null {
  return leader && { name: leader.node.name, incarnation: leader.node.incarnation, token: leader.token };
}
