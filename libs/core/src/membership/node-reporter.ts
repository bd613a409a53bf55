/** Reports changes that the control plane observed: one log line and one typed event per change. */
import { Inject, Injectable } from '@nestjs/common';
import {
  directoryOf,
  hasSeat,
  isObserver,
  isUp,
  majority,
  type ClusterState,
  type NodeEvent,
  type NodeInfo,
} from '@nest-cluster/protocol';
import type { ClusterView } from '../backend/control-plane.js';
import type { RejectReason } from '../backend/transport.js';
import {
  ClusterStateChangedEvent,
  NameFreedEvent,
  NodeChangedEvent,
  NodeDownEvent,
  NameTakenEvent,
  NodeUpEvent,
  QuorumRaisedEvent,
  type ClusterEvent,
} from '../node/events/cluster-event.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import { isCounted, incarnationsOf } from '../node/past-incarnations.js';
import type { Cluster } from './cluster.js';
import { OWN_CLUSTER, OWN_EVENTS, RUNTIME } from '../node/tokens.js';
import { ClusterWarnings, REJECTED_MS, UPDATE_PATH } from '../node/warnings/warnings.js';
import { NODE_RUNTIME, type Cancel, type Runtime } from '../support/runtime.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { LocalNode } from '../node/local-node.js';

/** Maximum number of listed nodes. */
const NAMED_MAX = 8;
/** A deploy may run more nodes than `size` for this long, in milliseconds. */
const SURGE_MS = 600_000;

const WHY: Readonly<Record<RejectReason, string>> = {
  unknownKey:
    'unknown key: give all nodes the same CLUSTER_SECRET and CLUSTER_NAME, or keep the nodes of another cluster out of discovery',
  plainText: 'a peer has no secret; give all nodes the same CLUSTER_SECRET',
  tls: 'the TLS handshake with a peer failed',
  certificate: 'the certificate of a peer is not trusted',
  handshakeTimeout: 'a peer connected, but did not send its handshake in time',
  handshakeInvalid: 'the handshake with a peer failed',
  otherCluster: 'a peer belongs to a cluster of another name',
  otherSettings: 'a peer has another setting that must be the same on all nodes',
  otherVersion: `a peer supports no protocol version of this node; if it is older, ${UPDATE_PATH}`,
  frameTooLarge: 'a peer exceeded the limit for pending data',
  frameInvalid: 'a peer sent invalid data',
  tooManyLinks: 'too many peers are connected',
  backlogFull: 'a peer does not read the data that this node sends',
  gossipForged: 'a datagram was not sealed with the secret; give all nodes the same CLUSTER_SECRET',
  gossipReplayed: 'a datagram was replayed',
  gossipInvalid: 'a datagram is invalid',
  gossipOtherCluster: 'a datagram belongs to a cluster of another name',
  registryInvalid: 'an address in the registry was not written by a node of this cluster',
};

@Injectable()
export class NodeReporter {
  private readonly logger = new TextLogger('Cluster');
  private reportedState: ClusterState = 'red';
  private isReporting = false;
  private cancelSizeWarning: Cancel | undefined;
  /** Configured number of nodes, once more of them were up. */
  private exceededSize: number | undefined;

  constructor(
    @Inject(OWN_EVENTS) private readonly events: EventDispatcher,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    node.register('reports', {
      bound: () => (this.isReporting = true),
      event: (event) => this.event(event),
      rejected: (reason, detail) => this.rejected(reason, detail),
      review: () => this.reviewState(),
      closed: () => events.close(),
    });
  }

  /** Stops reporting. When this node ends it loses all members, but they are not down. */
  stop(): void {
    this.isReporting = false;
    this.cancelSizeWarning?.();
  }

  /** Without a configured name, a conflict is not reported, because this node joins under another name. */
  event(event: NodeEvent): void {
    if (!this.isReporting || (event.type === 'nameTaken' && !this.node.started().keepsName)) return;
    const { self } = this.view();
    if (event.type === 'stateChanged') return this.reviewState();
    if ('node' in event && event.node.incarnation === self.incarnation) return;
    const reported = this.translate(event, this.runtime.wall());
    if (reported !== undefined) this.events.emit(reported);
    if (event.type === 'nodeChanged') this.reviewState();
  }

  /** Called when something changed that the state depends on. */
  reviewState(): void {
    if (!this.isReporting) return;
    const [state, previous] = [this.cluster.state, this.reportedState];
    if (state !== 'green')
      this.warnings.hold('CLUSTER_NOT_GREEN', () => this.whyNotGreen(), {
        holds: () => this.cluster.isStarted && this.cluster.state !== 'green',
      });
    if (state === previous) return;
    this.reportedState = state;
    this.stateChanged(state);
    this.events.emit(new ClusterStateChangedEvent(state, previous, this.runtime.wall()));
  }

  /** Logs the first rejection of each kind. `cluster_frames_rejected_total` counts all of them. */
  rejected(reason: RejectReason, detail: string): void {
    this.warnings.raise('CLUSTER_PEER_REJECTED', `${WHY[reason]}: ${detail}`, {
      about: reason,
      lastsMs: REJECTED_MS,
    });
  }

  isUp({ incarnation }: NodeInfo): boolean {
    const members = this.node.running?.plane.view().members ?? [];
    return members.some((member) => member.node.incarnation === incarnation && isUp(member));
  }

  private view(): ClusterView {
    return this.node.started().plane.view();
  }

  private translate(event: NodeEvent, at: number): ClusterEvent | undefined {
    switch (event.type) {
      case 'nodeUp':
        this.logger.log(`${event.node.name} is up (${placeOf(event.node.address)}); ${this.count()}`);
        return new NodeUpEvent(event.node, at);
      case 'nodeDown':
        this.logger.log(`${event.node.name} ${event.reason === 'left' ? 'left' : 'failed'}; ${this.count()}`);
        return new NodeDownEvent(event.node, event.reason, at);
      case 'nodeChanged':
        return new NodeChangedEvent(event.member, at);
      case 'nameTaken':
        this.nameTaken(event.holder);
        return new NameTakenEvent(event.holder, at);
      case 'nameFreed':
        this.warnings.clear(
          'CLUSTER_NAME_TAKEN',
          undefined,
          'this node is a member now, because its name has become free',
        );
        return new NameFreedEvent(at);
      case 'quorumRaised':
        this.exceededSize = event.size;
        this.watchSize(event.size);
        return new QuorumRaisedEvent(event.quorum, event.nodes, event.size, at);
      default:
        // `ClusterLeadership` reports leadership, and the store reports partitions.
        return undefined;
    }
  }

  /** A list of voters follows a surge by itself, so only a lasting excess needs an operator. */
  private watchSize(size: number): void {
    const holds = (): boolean => this.cluster.size.expected > size;
    const warn = (): void => {
      if (!holds()) return;
      const { expected, quorum } = this.view();
      this.warnings.raise(
        'CLUSTER_SIZE_EXCEEDED',
        `${expected} nodes are up, but size is ${size}; the quorum is ${quorum} votes now. ` +
          'Unless a deploy is under way, set CLUSTER_SIZE to the number of nodes, on all of them',
        { holds },
      );
    };
    this.cancelSizeWarning?.();
    if (this.view().voting?.list) this.cancelSizeWarning = this.runtime.background(SURGE_MS, warn);
    else warn();
  }

  private stateChanged(state: ClusterState): void {
    if (state === 'red') this.logger.warn(this.whyNotGreen());
    else this.logger.log(`the cluster is ${state}: ${this.count()}${this.lag(state)}`);
  }

  private whyNotGreen(): string {
    const { self, members, quorum } = this.view();
    const state = this.cluster.state;
    if (members.some(({ node, status }) => node.incarnation === self.incarnation && status === 'left'))
      return 'this node has left the cluster';
    if (this.node.has('otherVersion')) return 'this node cannot join nodes of another release';
    if (state !== 'red') return `${this.count()}${this.lag(state)}`;
    const cause = this.node.started().plane.explainState?.();
    if (cause !== undefined) return cause;
    const missing = this.view().voting?.missing ?? [];
    if (missing.length > 0 && directoryOf(self.incarnation) !== undefined)
      return `no quorum: the directories of ${[...new Set(missing)].join(', ')} are missing`;
    const voters = this.view().voting?.list?.voters ?? [];
    const seated = members.filter((member) => isCounted(member) && hasSeat(voters, member.node.incarnation));
    if (voters.length > 0 && members.filter(isCounted).length > seated.length)
      return `no quorum: ${seated.length} of ${voters.length} voters are up, and a new or restarted node has no vote yet`;
    return quorum === Infinity
      ? `${this.count()}; without a size this node waits for a stable view before it relies on a quorum`
      : `no quorum: ${this.count()}, ${quorum} are needed${this.remedy(quorum)}`;
  }

  /** Additional nodes that crashed count until a majority has removed them, so the others may be too few (L5). */
  private remedy(quorum: number): string {
    const size = this.exceededSize;
    if (size === undefined || quorum <= majority(size)) return '';
    const hasCrashed = this.view().members.some(({ status }) => status === 'down');
    const outlook = hasCrashed
      ? 'If it lasts, CLUSTER_MAJORITY_LOST names the remedy'
      : 'Those that left stop counting within seconds';
    return `, because more than ${size} nodes were up. ${outlook}`;
  }

  private nameTaken(holder: NodeInfo): void {
    this.warnings.raise(
      'CLUSTER_NAME_TAKEN',
      `the name ${holder.name} belongs to a running process at ${holder.address}. This node is not a member ` +
        'and keeps retrying; give it a unique name by CLUSTER_NODE_NAME',
    );
  }

  /** Explains why the cluster is not green although all nodes are up (N7). */
  private lag(state: ClusterState): string {
    if (state !== 'yellow') return '';
    const cause = this.node.started().plane.explainState?.();
    if (cause !== undefined) return `, ${cause}`;
    if (this.node.has('diskFailed')) return `, the disk of this node has failed${this.missing()}`;
    const { state: ofNodes, members, abstainingVoters } = this.view();
    if (ofNodes === 'green')
      return this.cluster.internals.isLed
        ? ', the store is not in sync yet'
        : ', this node waits for a leader and its state';
    const abstaining = members.filter(({ node }) => abstainingVoters.includes(node.incarnation));
    // A voter counts as abstaining until it has been heard, which would mislead in the short log of a script.
    if (abstaining.length === 0 || isObserver(this.view().self)) return this.missing();
    return `; ${abstaining.map(({ node }) => node.name).join(', ')} will vote one lease after starting`;
  }

  private missing(): string {
    const down = incarnationsOf(this.view().members).latest.filter(
      ({ node, status }) => status === 'down' && !isObserver(node),
    );
    const names = down.slice(0, NAMED_MAX).map(({ node }) => node.name);
    return names.length === 0
      ? ''
      : `; down: ${names.join(', ')}${down.length > NAMED_MAX ? ' and more' : ''}`;
  }

  private count(): string {
    const { members, expected } = this.view();
    const up = members.filter(isCounted).length;
    return `${up} of ${Math.max(up, expected)} nodes`;
  }
}

/** A node that talks only to its engine has no port. */
function placeOf(address: string): string {
  return address.replace(/:0$/, '');
}
