/**
 * Tracks the nodes on this node's side, and the nodes that it is separated from (P1).
 */
import type { Incarnation, NodeName } from '../../node.js';
import type { Core } from '../core.js';
import type { Absence } from '../message.js';
import { isLinked, isPresent, isTogether, type Peer } from '../replication/peers.js';
import { compareReplicas, type Replica } from '../state/entry.js';
import { wholeAge } from './decrees.js';

interface Lost {
  /** Undefined if the node never sent a clock. */
  readonly replica: Replica | undefined;
  /** Monotonic time of the separation. */
  readonly at: number;
}

/** Maximum number of separations. The oldest ones of processes that are no peers are forgotten first. */
const LOST_MAX = 2_048;

export class Separation {
  /** Includes processes that have ended, and those that only the source of this node's store has met. */
  private readonly lost = new Map<Incarnation, Lost>();

  constructor(private readonly core: Core) {}

  has(incarnation: Incarnation): boolean {
    return this.lost.has(incarnation);
  }

  add({ node, replica }: Peer): void {
    this.set(node.incarnation, { replica, at: this.core.now.mono });
  }

  delete(incarnation: Incarnation): void {
    this.lost.delete(incarnation);
  }

  /** A joining node is separated from the same nodes as its source. */
  inherit(absences: readonly Absence[]): void {
    const here = this.namesTogether();
    for (const { ageMs, ...replica } of absences)
      if (!here.includes(replica.name))
        this.set(replica.incarnation, { replica, at: this.core.now.mono - ageMs });
  }

  /** The side of this peer is known, so earlier processes with its name do not matter any more. */
  forgetFormer({ node }: Peer): void {
    for (const [incarnation, { replica }] of this.lost)
      if (replica?.name === node.name && this.core.peers.get(incarnation) === undefined)
        this.lost.delete(incarnation);
  }

  /**
   * Whether a peer that is apart from `others` is on another side, even if one of the nodes started during the partition. Either both
   * have lost an earlier process of the other, or the peer has lost a node of this side. That node may just have crashed, so this
   * side must also have lost a node that the peer has not.
   */
  isOpposite(peer: Peer, others: readonly Replica[]): boolean {
    const { self, peers } = this.core;
    // A joining node is together with both sides until it has chosen one.
    const settled = peers.where((one) => one !== peer && isTogether(one) && one.phase !== 'joining');
    const here = [self, ...settled.flatMap(({ replica }) => replica ?? [])];
    const isHere = ({ incarnation }: Replica): boolean => here.some((one) => one.incarnation === incarnation);
    const sides = [...here, ...settled.flatMap(({ side }) => side ?? [])];
    if (sides.some(({ incarnation }) => incarnation === peer.side?.incarnation)) return false;
    const returned = this.namesTogether();
    const mine = namesOf(this.apart()).filter((name) => !returned.includes(name));
    const theirs = namesOf(others);
    if (mine.includes(peer.node.name) && here.some(({ name }) => theirs.includes(name))) return true;
    return others.some(isHere) && mine.some((name) => !theirs.includes(name));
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
  apart(): Absence[] {
    const { peers, now } = this.core;
    return [...this.lost].flatMap(([incarnation, lost]) => {
      const replica = peers.get(incarnation)?.replica ?? lost.replica;
      return replica === undefined ? [] : { ...replica, ageMs: wholeAge(now.mono - lost.at) };
    });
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

  /** The names of this node, and of the peers that it exchanges entries with. */
  private namesTogether(): NodeName[] {
    const { self, peers } = this.core;
    return [self.name, ...peers.where(isTogether).map(({ node }) => node.name)];
  }

  private set(incarnation: Incarnation, { replica, at }: Lost): void {
    const { lost } = this;
    const before = lost.get(incarnation);
    lost.set(incarnation, { replica: replica ?? before?.replica, at: before?.at ?? at });
    if (lost.size <= LOST_MAX) return;
    const oldest = [...lost.keys()].find((each) => this.core.peers.get(each) === undefined);
    if (oldest !== undefined) lost.delete(oldest);
  }
}

function namesOf(replicas: readonly Replica[]): NodeName[] {
  return replicas.map(({ name }) => name);
}
