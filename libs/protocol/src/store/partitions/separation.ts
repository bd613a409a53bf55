/**
 * Tracks the nodes on this node's side, and the nodes that it is separated from (P1).
 */
import type { Incarnation, NodeInfo, NodeName } from '../../node.js';
import type { Core } from '../core.js';
import { isPresent, isTogether, type Peer } from '../replication/peers.js';
import { compareReplicas, type Replica } from '../state/entry.js';
import type { SideMarks } from './side-marks.js';

/** Maximum number of separations. The oldest ones of processes that are no peers are forgotten first. */
const LOST_MAX = 2_048;

export class Separation {
  /** Includes processes that only the source of this node's store has met. Undefined if the node never sent a clock. */
  private readonly lost = new Map<Incarnation, Replica | undefined>();

  constructor(
    private readonly core: Core,
    private readonly marks: SideMarks,
  ) {}

  has(incarnation: Incarnation): boolean {
    return this.lost.has(incarnation);
  }

  add({ node, replica }: Peer): void {
    this.set(node.incarnation, replica);
    this.marks.raise('separated');
  }

  delete(incarnation: Incarnation): void {
    this.lost.delete(incarnation);
  }

  clear(): void {
    this.lost.clear();
  }

  /** A joining node is separated from the same nodes as its source. */
  inherit(replicas: readonly Replica[]): void {
    const here = this.namesTogether();
    for (const replica of replicas) if (!here.includes(replica.name)) this.set(replica.incarnation, replica);
  }

  /** Earlier processes with the name of this peer have ended. */
  forgetFormer({ node }: Peer): void {
    for (const [incarnation, replica] of this.lost)
      if (replica?.name === node.name && this.core.peers.get(incarnation) === undefined)
        this.lost.delete(incarnation);
  }

  /** This node, and all present nodes that are not from another side. */
  here(): Replica[] {
    const { self, peers } = this.core;
    const peersHere = peers.where(
      (peer) => isPresent(peer) && peer.state !== 'apart' && !this.has(peer.node.incarnation),
    );
    return [self, ...peersHere.flatMap(({ replica }) => replica ?? [])].sort(compareReplicas);
  }

  /** The replicas that this node is separated from. */
  apart(): Replica[] {
    const { peers } = this.core;
    return [...this.lost].flatMap(
      ([incarnation, replica]) => peers.get(incarnation)?.replica ?? replica ?? [],
    );
  }

  /** Peers that are apart and hold the same as this node. They need no choice. */
  equal(): Peer[] {
    const { peers, state } = this.core;
    const { origins, knowledge } = state;
    if (knowledge.isPartial) return [];
    return peers.where(
      (peer) =>
        peer.state === 'apart' &&
        peer.report.ahead === 0 &&
        origins.covers(peer.clock) &&
        origins.coveredBy(peer.clock),
    );
  }

  /**
   * Peers that are apart, although other nodes replicate with both. That happens if only some nodes noticed a cut. There are no two
   * sides to choose from, and a `keep` could drop writes that nodes of both sides have acknowledged together (P4, S2).
   */
  bridged(): Peer[] {
    const { peers, phase, config } = this.core;
    if (!hasMark(config.self, phase)) return [];
    return peers.where(
      (peer) =>
        peer.state === 'apart' &&
        hasMark(peer.node, peer.report.phase) &&
        this.marks.isBridged(peer.report.marks),
    );
  }

  /**
   * The nodes on this node's side, seen from a peer that was apart from `others`. After a pause, this node may not have noticed
   * yet that some nodes are on the peer's side. The peer was not apart from those.
   */
  hereWithout(replica: Replica, others: readonly Replica[] = []): Replica[] {
    const me = this.core.self.incarnation;
    const apart = new Set(others.map(({ incarnation }) => incarnation));
    const isMine = ({ incarnation }: Replica): boolean =>
      incarnation === me || !apart.has(me) || apart.has(incarnation);
    return this.here().filter((member) => member.incarnation !== replica.incarnation && isMine(member));
  }

  /** The names of this node, and of the peers that it exchanges entries with. */
  private namesTogether(): NodeName[] {
    const { self, peers } = this.core;
    return [self.name, ...peers.where(isTogether).map(({ node }) => node.name)];
  }

  private set(incarnation: Incarnation, replica: Replica | undefined): void {
    const { lost } = this;
    lost.set(incarnation, replica ?? lost.get(incarnation));
    if (lost.size <= LOST_MAX) return;
    const oldest = [...lost.keys()].find((each) => this.core.peers.get(each) === undefined);
    if (oldest !== undefined) lost.delete(oldest);
  }
}

/** Whether the node raises its mark when it is separated. Both nodes must, or only one of them would merge. */
function hasMark({ role }: NodeInfo, phase: Peer['report']['phase']): boolean {
  return phase === 'ready' && role !== 'observer';
}
