/**
 * Leadership of the cluster, and the elections by name.
 */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError, type LossReason } from '@nest-cluster/protocol';
import { checkKey } from '../../planes/index.js';
import type { LeaderView, LeadershipProvider, LeadershipSelf } from '../../ports/leadership-provider.js';
import { LeaderChangedEvent, LeadershipAcquiredEvent, LeadershipLostEvent } from './leadership-event.js';
import type { ClusterEvents } from '../events/cluster-events.js';
import { OWN_EVENTS, RUNTIME } from '../tokens.js';
import { NODE_RUNTIME, type Runtime } from '../../ports/runtime.js';
import { NamedLeadership } from './elections/named-leadership.js';
import { leaderAnnounced } from './handover.js';
import { Leadership } from './leadership.js';

/** An election by name. */
export interface ElectionStatus {
  /** Name of the election. */
  readonly name: string;
  /** Its leader, as far as this node knows; null if there is none. */
  readonly leader: LeaderView | null;
  /** True while this node leads it. */
  readonly isLeader: boolean;
}

/** Longest name of an election, in bytes of UTF-8. */
const NAME_BYTES_MAX = 256;
/** Maximum number of elections in which one node is a candidate. */
const ELECTIONS_MAX = 1_000;

/**
 * The leader, and work that this node does as leader. Inject it anywhere. At most one node leads at a time;
 * `guarantee` says how that is enforced. `isLeader()` compares the lease (`leadership.leaseMs`, 1,500 ms)
 * with the clock and sends nothing. `@LeaderOnly()` and `runAsLeader()` run work on the leader only. On other
 * nodes they fail with `CLUSTER_NOT_LEADER`. `election(name)` has a leader of its own.
 */
@Injectable()
export class ClusterLeadership extends Leadership {
  /** @internal The elections in which this node is a candidate, by name. */
  readonly entered = new Map<string, NamedLeadership>();
  /** @internal Called for each new election. */
  electionAdded: (election: NamedLeadership) => void = () => undefined;
  /** @internal The leaders of all elections by name in the cluster. */
  electionLeaders: () => ReadonlyMap<string, LeaderView | null> = () => new Map();
  /** @internal Called before the event is emitted. The store needs the leader to decide choices (P4). */
  leaderKnown: (leader: LeaderView | null) => void = () => undefined;
  /** This node was the leader when its shutdown began. */
  private handsOver = false;
  /** @internal The shutdown of this node began without a known leader, so nothing waits for one (N6). */
  isLeavingWithoutLeader = false;

  constructor(
    @Inject(OWN_EVENTS) private readonly events: ClusterEvents,
    @Inject(RUNTIME) runtime: Runtime = NODE_RUNTIME,
  ) {
    super(runtime);
  }

  /** @deprecated Use `providerName`. */
  get engine(): string {
    return this.providerName;
  }

  /**
   * The election with this name. From the first call on, this node is a candidate in it. Each election has its own
   * leader, and elections are spread over the nodes. Names have at most 256 bytes, and a node is a candidate in at
   * most 1,000 elections. Needs the guarantee `quorum` or `engine`: otherwise no node leads, and leader work
   * fails with `CLUSTER_NO_GUARANTEE`.
   */
  election(name: string): Leadership {
    const known = this.entered.get(name);
    if (known !== undefined) return known;
    checkKey(name, NAME_BYTES_MAX);
    if (this.entered.size >= ELECTIONS_MAX)
      throw new ClusterError(
        'CLUSTER_BUSY',
        `this node is a candidate in ${ELECTIONS_MAX} elections already`,
      );
    const election = new NamedLeadership(name, this.events, this.runtime);
    this.entered.set(name, election);
    this.electionAdded(election);
    return election;
  }

  /**
   * All elections by name that have a candidate, sorted by name. If another system holds them, such as
   * Kubernetes, only those in which this node is a candidate. Sends no message.
   */
  elections(): ElectionStatus[] {
    const leaders = [...this.electionLeaders()].sort(([one], [other]) => (one < other ? -1 : 1));
    return leaders.map(([name, leader]) => ({
      name,
      leader,
      isLeader: this.entered.get(name)?.isLeader() ?? false,
    }));
  }

  /** @internal */
  override start(provider: LeadershipProvider, self: LeadershipSelf): Promise<void> {
    this.handsOver = false;
    this.isLeavingWithoutLeader = false;
    return super.start(provider, self);
  }

  /** @internal */
  override endLeaderWork(timeoutMs: number): Promise<void> {
    this.handsOver = this.isLeader();
    this.isLeavingWithoutLeader = this.leader === null;
    return super.endLeaderWork(timeoutMs);
  }

  /** @internal Resolves when another node is known to lead, or after a short timeout (L6). */
  async successorKnown(): Promise<void> {
    if (!this.handsOver || this.leader !== null) return;
    await leaderAnnounced(this.events, this.runtime);
  }

  protected override reportAcquired(token: number, signal: AbortSignal): void {
    this.logger.log(`this node leads (token ${token})`);
    this.events.emit(new LeadershipAcquiredEvent(token, signal, this.runtime.wall()));
  }

  protected override reportLost(token: number, reason: LossReason): void {
    this.logger.log(`this node no longer leads (token ${token}): ${reason}`);
    this.events.emit(new LeadershipLostEvent(token, reason, this.runtime.wall()));
  }

  protected override reportLeader(leader: LeaderView | null, previous: LeaderView | null): void {
    this.leaderKnown(leader);
    // `reportAcquired` has logged that this node leads.
    if (!this.isEndingWork && !this.isLeader()) {
      this.logger.log(
        leader === null ? 'there is no leader' : `${leader.name} leads (token ${leader.token})`,
      );
    }
    this.events.emit(new LeaderChangedEvent(leader, previous, this.runtime.wall()));
  }
}
