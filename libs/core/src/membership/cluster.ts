/**
 * The cluster as this node sees it now (M7). Everything is read from the latest view and costs no message.
 */
import { Inject, Injectable } from '@nestjs/common';
import {
  ClusterError,
  isUp,
  type ClusterState,
  type Incarnation,
  type Member,
  type NodeInfo,
  type NodeRole,
  type NodeStatus,
} from '@nest-cluster/protocol';
import type { Observable } from 'rxjs';
import { contactPoint, parseContactPoint } from '../support/contact-point.js';
import type { LeaderView } from '../backend/leadership-provider.js';
import type { ClusterView, ControlPlaneCounters } from '../backend/control-plane.js';
import { NODE_RUNTIME, type Runtime } from '../support/runtime.js';
import type { ClusterEvent } from '../node/events/cluster-event.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import type { MainLeadership } from '../leadership/main-leadership.js';
import { isCounted, incarnationsOf } from '../node/past-incarnations.js';
import { OWN_EVENTS, OWN_LEADERSHIP, RUNTIME, STANDING } from '../node/tokens.js';
import { ClusterWarnings, type ClusterWarning } from '../node/warnings/warnings.js';
import type { DecisionsLostEvent } from '../coordination/decisions-lost-event.js';
import { NO_VOTERS, type ClusterVoters, type Standing } from '../coordination/standing.js';
import { isRecord } from '../support/unknown-value.js';
import { LocalNode, notStarted } from '../node/local-node.js';
import type { Membership } from '../backend/membership-and-registers.js';
import { ClusterInternals } from '../node/cluster-internals.js';

/** A node as this one sees it. Times are wall clock in milliseconds. */
export interface ClusterNode {
  /** Stable name. A restart keeps it. */
  readonly name: string;
  /** Identifies one run of the process. A restart changes it. */
  readonly incarnation: string;
  /** `host:port` of its control plane. */
  readonly address: string;
  /** Status, as far as this node knows. */
  readonly status: NodeStatus;
  /** False for a node that is `down` or has `left`. */
  readonly up: boolean;
  /** An observer sees members and events, but does not vote or count. A client appears as one, too. */
  readonly role: NodeRole;
  /** True for this node. */
  readonly self: boolean;
  /** True for the leader, as far as this node knows. */
  readonly leader: boolean;
  /** Start time by the node's own clock. */
  readonly startedAt: number;
  /** When the node last came up, by this node's clock. It equals `startedAt` if the node went down before this one met it. */
  readonly upSince: number;
  /** This node has a direct link to it. */
  readonly seen: boolean;
  /**
   * It restarted less than one lease ago and does not vote yet. Until then, the loss of another node may
   * prevent an election.
   */
  readonly abstaining: boolean;
  /** Highest version of the wire protocol that it speaks; undefined until this node has had a link with it. */
  readonly protocol?: number;
}

/** Number of expected and of live nodes. */
export interface ClusterSize {
  /** The voters, `size`, or the last stable view. */
  readonly expected: number;
  /** Live members including this node, without observers. */
  readonly current: number;
}

/**
 * The cluster as this node sees it now: nodes, state, leader. Inject it anywhere. Everything is read from the
 * latest view and costs no message. Before the application has started there are no nodes, the state is
 * `red`, and `self` throws `CLUSTER_NOT_STARTED`.
 */
@Injectable()
export class Cluster {
  /** @internal */
  readonly internals: ClusterInternals;

  constructor(
    @Inject(OWN_EVENTS) private readonly clusterEvents: EventDispatcher,
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(ClusterWarnings) private readonly known: ClusterWarnings,
    @Inject(RUNTIME) runtime: Runtime = NODE_RUNTIME,
    @Inject(LocalNode) private readonly local?: LocalNode,
    @Inject(STANDING) private readonly voting?: Standing,
  ) {
    this.internals = new ClusterInternals(runtime, local, voting);
  }

  /** False before the start and after the shutdown. */
  get isStarted(): boolean {
    return this.local?.running !== undefined;
  }

  /** True while this node is a member: it has started, has not left, and is not shutting down. */
  get isMember(): boolean {
    const { local } = this;
    return local?.state === 'member' && !local.has('nameTaken') && !local.has('otherVersion');
  }

  /** This node. Throws `CLUSTER_NOT_STARTED` before the application has started. */
  get self(): ClusterNode {
    const { self, members } = this.view();
    const member = members.find(({ node }) => node.incarnation === self.incarnation);
    return this.describe(member ?? { node: self, status: 'up', upSince: self.startedAt, seen: true });
  }

  /** One node per name, sorted by name: its current incarnation, or the last one if it is down. */
  get nodes(): readonly ClusterNode[] {
    return !this.isStarted ? [] : this.describeAll(incarnationsOf(this.view().members).latest);
  }

  /**
   * Earlier incarnations of the names in `nodes`, sorted by name and start. Each is kept for
   * `membership.rememberMs`. `membership.membersMax` limits them together with the live nodes.
   */
  get pastNodes(): readonly ClusterNode[] {
    return !this.isStarted ? [] : this.describeAll(incarnationsOf(this.view().members).past);
  }

  /** The node with this name, as listed in `nodes`; undefined if there is none. */
  node(name: string): ClusterNode | undefined {
    if (!this.isStarted) return undefined;
    const [member] = incarnationsOf(this.view().members.filter(({ node }) => node.name === name)).latest;
    return member && this.describe(member);
  }

  /**
   * `green` means that all expected nodes are up, one leads, and the store is in sync. `yellow` means that some of this is missing,
   * and `warnings` says what. `red` means that this node has no quorum, has not reached its engine yet, or has not started.
   */
  get state(): ClusterState {
    if (!this.isStarted || this.local?.has('otherVersion')) return 'red';
    const { state } = this.view();
    if (state !== 'green') return state;
    return this.local?.has('storeLags') || this.local?.has('diskFailed') || !this.internals.isLed
      ? 'yellow'
      : state;
  }

  /**
   * True once this node has copied the conditional entries, the locks and the records of jobs, and votes if it is needed as a voter.
   * A deploy must wait for this and for `ClusterStore.ready` before it stops the next node.
   */
  get hasJoined(): boolean {
    return this.voting?.hasJoined ?? false;
  }

  /** Name of the engine that decides everything, such as `postgres`; null in a mesh. */
  get engine(): string | null {
    return this.voting?.engine ?? null;
  }

  /** The voters, and how many more of them may fail. With `engine` there are none. */
  get voters(): ClusterVoters {
    return this.voting?.voters ?? NO_VOTERS;
  }

  /** The last 32 reports that conditional writes, locks or records of jobs may be lost, oldest first. */
  get losses(): readonly DecisionsLostEvent[] {
    return this.voting?.losses.reports ?? [];
  }

  /** Number of expected and of live nodes. Zeros before the start. */
  get size(): ClusterSize {
    if (!this.isStarted) return { expected: 0, current: 0 };
    const { expected, members } = this.view();
    return { expected, current: members.filter(isCounted).length };
  }

  /** Number of nodes that make a quorum. */
  get quorum(): number {
    return !this.isStarted ? 0 : this.view().quorum;
  }

  /** Highest version of the wire protocol that all live nodes speak; undefined while that of one is unknown. */
  get protocol(): number | undefined {
    const versions = this.nodes.filter(({ up }) => up).map(({ protocol }) => protocol);
    return versions.length > 0 && versions.every((version) => version !== undefined)
      ? Math.min(...versions)
      : undefined;
  }

  /** Current problems that this node knows, oldest first. Each was logged when it began. */
  get warnings(): readonly ClusterWarning[] {
    return this.known.list();
  }

  /** The leader, as far as this node knows. */
  get leader(): LeaderView | null {
    return this.leadership.leader;
  }

  /** All events. Same as `ClusterEvents.events$`. */
  get events$(): Observable<ClusterEvent> {
    return this.clusterEvents.events$;
  }

  /** Reads the counters, for metrics. Rejects with `CLUSTER_NOT_STARTED` before the start. */
  async counters(): Promise<ControlPlaneCounters> {
    return this.plane().counters();
  }

  /**
   * Dials this address (`host:port`) now, as if discovery had found it. Throws `CLUSTER_OPTIONS_INVALID` for
   * another format, and `CLUSTER_NOT_STARTED` before the start.
   */
  dial(address: string): void {
    const point = parseContactPoint(address);
    if (point === undefined)
      throw new ClusterError('CLUSTER_OPTIONS_INVALID', `address is ${address}; it must be host:port`);
    // `contactPoint` has just formatted it, so it is a valid address.
    this.plane().contacts([contactPoint(point.host, point.port) as NodeInfo['address']]);
  }

  /**
   * Leaves the cluster. The process keeps running and may `rejoin`. Waits for leader work to end, at most
   * `shutdownTimeoutMs` (10,000 ms). Rejects with `CLUSTER_NOT_STARTED` before the start.
   */
  async leave(): Promise<void> {
    if (!this.isStarted) throw notStarted();
    await this.local?.leave();
  }

  /**
   * Rejoins the cluster after `leave`, as a new incarnation. Rejects with `CLUSTER_NOT_STARTED` before the
   * start.
   */
  async rejoin(): Promise<void> {
    if (!this.isStarted) throw notStarted();
    await this.local?.rejoin();
  }

  /**
   * Lets a mesh continue after it has lost its majority. Pass the names in `voters.missing` as `ended`. Call it on one node, and
   * only if those processes have really ended, because two nodes may lead otherwise. Resolves when this node has a quorum. Rejects
   * with `CLUSTER_RECOVERY_REFUSED` if the names are wrong, or if no recovery is needed or possible.
   */
  async recover(recovery: { readonly ended: readonly string[] }): Promise<void> {
    if (!this.isStarted) throw notStarted();
    const ended: unknown = isRecord(recovery) ? recovery.ended : undefined;
    if (!Array.isArray(ended) || !ended.every((name) => typeof name === 'string'))
      throw new ClusterError(
        'CLUSTER_OPTIONS_INVALID',
        'recover() needs { ended: [names of the voters that have ended] }',
      );
    await this.voting?.recover(ended);
  }

  private plane(): Membership {
    if (this.local === undefined) throw notStarted();
    return this.local.started().plane;
  }

  private view(): ClusterView {
    return this.plane().view();
  }

  private describeAll(members: readonly Member[]): readonly ClusterNode[] {
    return members.map((member) => this.describe(member));
  }

  private describe({ node, status, upSince, seen }: Member): ClusterNode {
    const { name, incarnation, address, startedAt, protocol, role = 'member' } = node;
    const described: ClusterNode & { protocol?: number } = {
      name,
      incarnation,
      address,
      status,
      up: isUp({ status }),
      role,
      self: this.isSelf(incarnation),
      leader: this.leader?.incarnation === incarnation,
      startedAt,
      upSince: upSince || startedAt,
      seen,
      abstaining: this.view().abstainingVoters.includes(incarnation),
    };
    if (protocol !== undefined) described.protocol = protocol;
    return described;
  }

  private isSelf(incarnation: Incarnation): boolean {
    return this.view().self.incarnation === incarnation;
  }
}
