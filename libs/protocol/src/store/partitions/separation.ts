/**
 * Tracks the nodes on this node's side, and the nodes that it is separated from (P1).
 */
import type { Incarnation, NodeName } from '../../node.js';
import type { Core } from '../core.js';
import { isLinked, isPresent, isTogether, type Peer } from '../replication/peers.js';
import { compareReplicas, type Replica } from '../state/entry.js';

/** Maximum number of inherited replicas. The oldest are forgotten first. */
const INHERITED_MAX = 1_024;

export class Separation {
  private readonly nodes = new Set<Incarnation>();
  /** The replicas that this node's source was separated from. This node may never have met them. */
  private readonly inherited = new Map<Incarnation, Replica>();

  constructor(private readonly core: Core) {}

  has(incarnation: Incarnation): boolean {
    return this.nodes.has(incarnation) || this.inherited.has(incarnation);
  }

  add(incarnation: Incarnation): void {
    this.nodes.add(incarnation);
  }

  delete(incarnation: Incarnation): void {
    this.nodes.delete(incarnation);
    this.inherited.delete(incarnation);
  }

  /** A joining node is separated from the same nodes as its source. */
  inherit(replicas: readonly Replica[]): void {
    const { inherited } = this;
    const here = this.namesHere();
    for (const replica of replicas)
      if (!here.includes(replica.name)) inherited.set(replica.incarnation, replica);
    for (const oldest of inherited.keys()) if (inherited.size > INHERITED_MAX) inherited.delete(oldest);
  }

  /** The side of this peer is known, so earlier processes with its name do not matter any more. */
  forgetFormer({ node }: Peer): void {
    for (const [incarnation, { name }] of this.inherited)
      if (name === node.name && incarnation !== node.incarnation) this.inherited.delete(incarnation);
  }

  /**
   * Whether a peer that is apart from `others` is on another side, even if both nodes started during the partition and have never
   * met. The peer must name a node of this side, and must not name all nodes that this side is apart from. The second condition
   * excludes a node that has just crashed. Names are compared, because each node of a side may have restarted.
   */
  isOpposite(others: readonly Replica[]): boolean {
    const named = new Set(others.map(({ name }) => name));
    return (
      this.namesHere().some((name) => named.has(name)) && this.apart().some(({ name }) => !named.has(name))
    );
  }

  /** This node, and all present nodes that are not from another side. */
  here(): Replica[] {
    const { self, peers } = this.core;
    const peersHere = peers.where(
      (peer) => isPresent(peer) && peer.relation !== 'apart' && !this.has(peer.node.incarnation),
    );
    return [self, ...peersHere.flatMap(({ replica }) => replica ?? [])].sort(compareReplicas);
  }

  /** The replicas that this node is separated from. */
  apart(): Replica[] {
    const { peers } = this.core;
    const others = peers.where((peer) => peer.relation === 'apart' || this.has(peer.node.incarnation));
    const unmet = [...this.inherited.values()].filter(
      ({ incarnation }) => peers.get(incarnation)?.replica === undefined,
    );
    return [...others.flatMap(({ replica }) => replica ?? []), ...unmet];
  }

  /** Peers that are apart and hold the same as this node. They need no choice. */
  equal(): Peer[] {
    const { peers, state } = this.core;
    const { origins, knowledge } = state;
    if (knowledge.isPartial) return [];
    return peers.where(
      (peer) =>
        peer.relation === 'apart' &&
        isLinked(peer) &&
        peer.ahead === 0 &&
        origins.covers(peer.clock) &&
        origins.coveredBy(peer.clock),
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

  private namesHere(): NodeName[] {
    const { self, peers } = this.core;
    return [self.name, ...peers.where(isTogether).map(({ node }) => node.name)];
  }
}
