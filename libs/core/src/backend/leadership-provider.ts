/**
 * Leadership providers. The embedded quorum lease implements this interface, and so does a Kubernetes Lease.
 * One conformance suite covers them all. Runs on the application's main thread.
 *
 * Within the limits of `guarantee`: at most one node's `leadsUntil()` lies in the future (L1); tokens grow
 * strictly over terms (L3); the lease is released only after `workEnded` (L4).
 */
import type {
  Eagerness,
  Guarantee,
  KeptList,
  LeadershipOptions,
  LossReason,
  VoterList,
} from '@nest-cluster/protocol';

/** Leadership options of the application, by name. */
export type LeadershipOption = 'priority' | keyof LeadershipOptions;

/** The leader, as this node knows it. */
export interface LeaderView {
  /** Name of the leader. */
  readonly name: string;
  /** Incarnation of the leader. */
  readonly incarnation: string;
  /** Fencing token of the term. */
  readonly token: number;
}

/**
 * Elects the leader. Implement it for a system of your own that can hold a lease, and pass it as
 * `leadership.provider`. Check it with `leadershipConformance()` of the testing package.
 */
export interface LeadershipProvider {
  /** Short name for logs and status: `quorum-lease`, `kubernetes-lease`, … */
  readonly name: string;
  /** How strong the guarantee is that two nodes never lead at the same time. */
  readonly guarantee: Guarantee;
  /** What may still happen in spite of the guarantee: one short sentence each, for operators. Default: none. */
  readonly limits?: readonly string[];
  /**
   * Leadership options that this provider supports. Core implements `candidate` itself: it releases at once a
   * lease that is granted to such a node. Options that are set but not listed here are reported at start.
   */
  readonly honours?: readonly LeadershipOption[];
  /**
   * Optional. A provider for the election with this name, with a lease of its own. Without this method, the
   * nodes hold elections by name themselves, which needs a quorum.
   */
  forElection?(name: string): LeadershipProvider;
  /** Joins the election. May be called again after `stop`. */
  start(self: LeadershipSelf, listener: LeadershipListener): Promise<void>;
  /**
   * End of this node's lease in `monotonicMs()`; 0 when it does not lead. Costs a few loads. Also checks
   * the wall clock, because the monotonic clock stands still while the machine is suspended. With a
   * token, 0 also for any other term, even one that this thread has not been notified of.
   */
  leadsUntil(token?: number): number;
  /** Token of the current term; 0 when there is none. */
  token(): number;
  /** The leader, as far as this node knows; null when none is known. */
  leader(): LeaderView | null;
  /** Stops leading at once. The lease is released after `workEnded`. No-op on a node that does not lead. */
  stepDown(): void;
  /**
   * Optional. Called with `last` when the shutdown begins, and during a slow start: let the other nodes try first. Called with `never` while this node would
   * give a lease up at once: do not acquire it. Neither ends a current term, and `start` resets it. Without this method, a provider
   * that wins during a shutdown is started again with `candidate: false`.
   */
  setEagerness?(eagerness: Eagerness): void;
  /** Reports that no leader work of this term is running any more. */
  workEnded(token: number): void;
  /** Leaves the election and ends this node's term, if it has one. */
  stop(): Promise<void>;
}

/** Facts about this node for a leadership provider. */
export interface LeadershipSelf {
  /** Name of the cluster. Each cluster has its own election. */
  readonly cluster: string;
  /** Stable name of the node. */
  readonly name: string;
  /** Incarnation of this node. A new incarnation of the same name is another candidate. */
  readonly incarnation: string;
  /** False when this node must not lead. It may still follow the leader. */
  readonly candidate: boolean;
  /** Higher wins. */
  readonly priority: number;
  /**
   * Number of turns that this node leaves to other live nodes, without `but`. Started nodes run first, and among them those with a
   * higher priority. Pass `isHandover` if the last leader has released the lease, so that the youngest node goes first.
   */
  rank(but?: string, isHandover?: boolean): number;
  /** Whether the node with this incarnation shuts down, or has left. The expiry of its lease is then a handover. */
  isStopping?(incarnation: string): boolean;
}

/** Callbacks of a leadership provider. */
export interface LeadershipListener {
  /** This node leads, with this fencing token. Tokens are whole numbers that grow from term to term. */
  acquired(token: number): void;
  /** This node's term with this token has ended. */
  lost(token: number, reason: LossReason): void;
  /** The leader changed, as far as this node knows. */
  leaderChanged(leader: LeaderView | null): void;
}

/** What only the providers of nest-cluster add. */
export interface OwnLeadershipProvider extends LeadershipProvider {
  /** Like `forElection`, for a name that no node can have led within a lease, unless the system has lost writes (L21). */
  forNewElection?(name: string): LeadershipProvider;
  /** Prepares the proof that `forNewElection` needs. */
  expectNewElections?(): void;
  /** Set by `registerLease()`. Without it, the nodes are counted. */
  readonly listKeeper?: ListKeeper;
  /** Whether the current term has followed an earlier one of this node, with no other leader in between. */
  followsItself?(): boolean;
}

/** What the node adds for these providers. */
export interface OwnLeadershipListener extends LeadershipListener {
  /** Receives the list of voters. Without it, the provider keeps none. */
  readonly listed?: ((kept: KeptList) => void) | undefined;
}

/** Keeps the list of voters with a lease in another system (V7). */
export interface ListKeeper {
  /** Stores the list with the lease of this term. */
  keep(token: number, list: VoterList): void;
  /** Duration of the lease, in milliseconds. */
  readonly leaseMs: () => number;
}
