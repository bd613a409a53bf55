/** All settings of the protocol, each with unit, default and trade-off. */

/** Settings of membership. They trade the speed of failure detection against its cost. */
export interface MembershipOptions {
  /**
   * Interval at which this node probes a member, in milliseconds. A shorter one detects failures sooner and
   * causes more traffic. Default 500.
   */
  readonly probeIntervalMs: number;
  /**
   * Time without an answer to a probe after which other members are asked to probe, in milliseconds. Grows if
   * this node is slow. Default 300.
   */
  readonly probeTimeoutMs: number;
  /** Number of other members that are asked to probe a member without an answer. Default 3. */
  readonly indirectProbes: number;
  /**
   * Minimum time from suspicion to declaring a member dead, in milliseconds. Grows with log10 of the number
   * of members. Default 2000.
   */
  readonly suspicionMs: number;
  /** Factor for the duration of a suspicion that no other member confirms. Default 3. */
  readonly suspicionStretch: number;
  /** Interval at which pending claims are sent to other members, in milliseconds. Default 200. */
  readonly gossipIntervalMs: number;
  /** Number of members that receive the claims in each interval. Default 4. */
  readonly gossipFanout: number;
  /** Minimum time between two push/pulls that this node starts, in milliseconds. Default 2000. */
  readonly pushPullIntervalMs: number;
  /** Time without progress of the application after which this node is `degraded`, in milliseconds. Default 1000. */
  readonly degradedAfterMs: number;
  /** First delay before a failed member is dialled again, in milliseconds. Default 500. */
  readonly redialMinMs: number;
  /** Maximum delay before a failed member is dialled again, in milliseconds. Default 15000. */
  readonly redialMaxMs: number;
  /** Time for which members that are down are remembered and dialled, in milliseconds. Default 86400000. */
  readonly rememberMs: number;
  /** Maximum number of members, current and past. Default 4096. */
  readonly membersMax: number;
}

/** Defaults of membership. */
export const MEMBERSHIP_DEFAULTS: MembershipOptions = {
  probeIntervalMs: 500,
  probeTimeoutMs: 300,
  indirectProbes: 3,
  suspicionMs: 2_000,
  suspicionStretch: 3,
  gossipIntervalMs: 200,
  gossipFanout: 4,
  pushPullIntervalMs: 2_000,
  degradedAfterMs: 1_000,
  redialMinMs: 500,
  redialMaxMs: 15_000,
  rememberMs: 24 * 3_600_000,
  membersMax: 4_096,
};

/** Settings of leadership by quorum. */
export interface LeadershipOptions {
  /**
   * Duration of a lease, in milliseconds. A shorter one fails over sooner and tolerates shorter pauses. Default 1500.
   */
  readonly leaseMs: number;
  /** Interval at which the leader renews its lease, in milliseconds; by default a quarter of the lease. */
  readonly renewMs: number;
  /** Time without progress of the application after which the leader stops renewing, in milliseconds. Default 1200. */
  readonly stallMs: number;
  /** A node that is not a candidate votes but never leads. Default true. */
  readonly candidate: boolean;
  /**
   * Time without changes after which a view is stable, in milliseconds. Used only if neither voters nor
   * `size` are known. Default 3000.
   */
  readonly stableViewMs: number;
}

/** Defaults of leadership. */
export const LEADERSHIP_DEFAULTS: LeadershipOptions = {
  leaseMs: 1_500,
  renewMs: 375,
  stallMs: 1_200,
  candidate: true,
  stableViewMs: 3_000,
};

/** How a new node looks for a running cluster (V4). */
export interface SearchOptions {
  /** Time after the first answer of discovery in which further nodes may announce themselves, in milliseconds. */
  readonly listenMs: number;
  /** Only discovery can tell whether a cluster runs, so none is founded without its answer (V6). */
  readonly needsAnswer: boolean;
  /** Each answer of discovery has all nodes that run, also those that are cut off (V8). Default: false. */
  readonly listsAll?: boolean;
  /** All nodes run on this host, and discovery lists each until its process has ended (V8). Default: false. */
  readonly isSingleHost?: boolean;
  /** Fewer nodes found no cluster, because the others could be a running one. */
  readonly nodesMin: number;
}

/** Who declares that a lost majority of the voters has ended (V8). */
export type LostMajority = 'operator' | 'discovery' | 'size';
