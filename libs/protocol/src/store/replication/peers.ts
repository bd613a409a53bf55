/**
 * The other nodes: their state in membership, their links, and their last messages.
 */
import { hasVote, type Incarnation, type NodeInfo } from '../../node.js';
import type { Mark, ReplicaPhase } from '../message.js';
import type { KnownDecree } from '../protocol-5.js';
import type { Replica } from '../state/entry.js';
import { StreamInbox } from './inbox.js';

/**
 * `congested`: the send buffer is full, and nothing is sent until it has drained. `shut`: membership declared the node down, and
 * the link is still open.
 */
export type LinkState = 'none' | 'shut' | 'open' | 'congested';

/** `failed`: membership declared the node down. It may return from the other side of a partition (P1). */
export type Presence = 'unknown' | 'up' | 'failed';

/**
 * `unknown`: no clock has arrived on this link. `together`: the replicas exchange entries. `apart`: they are separated and wait
 * for a choice.
 */
export type Relation = 'unknown' | 'together' | 'apart';

export interface Peer {
  /** As its last link reported it. */
  node: NodeInfo;
  /** The peer is a voter (L5). */
  readonly votes: boolean;
  presence: Presence;
  link: LinkState;
  relation: Relation;
  /** The replica in its last clock. Undefined before the first clock. */
  replica: Replica | undefined;
  /** Origin index of its replica. -1 before the first clock. */
  origin: number;
  phase: ReplicaPhase;
  /** Its clock, as last received. */
  readonly clock: number[];
  /** Digest of the dots that its buckets know beyond its clock. */
  ahead: number;
  /** The value of `ahead` at the last complete transfer. */
  aheadTaken: number;
  /** The smallest replica of its side. */
  side: Replica | undefined;
  marks: readonly Mark[];
  /** Hybrid time at which its mode of recovery was chosen. */
  recoveryTime: number;
  /** Voters that are not ready and linked to the peer (S7). */
  linkedJoiners: ReadonlySet<Incarnation>;
  /** The list that this node repeats to a peer of protocol 5. Undefined before its first clock. */
  decrees: readonly KnownDecree[] | undefined;
  /** Its received writes that are not applied yet. */
  readonly inbox: StreamInbox;
  /** The peer receives all new writes of this node. */
  isStreaming: boolean;
  /** The peer has acknowledged this node's dots up to this counter. */
  ackedCounter: number;
  /** This node's counter when the peer came up. Earlier writes do not wait for the peer. */
  since: number;
  /** This node owes the peer an acknowledgement. */
  needsAck: boolean;
  /** Reported to the application as connected. */
  connected: boolean;
  /** Session number of its last request for a transfer. */
  served: number;
  /** Monotonic time of the last failed transfer from the peer. */
  pullFailedAt: number;
  /** Monotonic time of a merge with the peer's side. Reset when the peer's clock shows that it knows of the merge, or when it fails. */
  mergedAt: number;
  /** Monotonic time at which missing writes in its clock become late. Undefined if none are missing. */
  lateAt: number | undefined;
}

export class Peers {
  private readonly byIncarnation = new Map<Incarnation, Peer>();
  /** The same peers. Each step reads them several times. */
  private list: readonly Peer[] = [];
  private cached: readonly Incarnation[] | undefined;

  /** @param voters names or addresses of the voters; default: all nodes */
  constructor(private readonly voters: ReadonlySet<string> | undefined) {}

  get(incarnation: Incarnation): Peer | undefined {
    return this.byIncarnation.get(incarnation);
  }

  of(node: NodeInfo, counter: number): Peer {
    let peer = this.byIncarnation.get(node.incarnation);
    if (peer === undefined) {
      peer = newPeer(node, hasVote(this.voters, node), counter);
      this.byIncarnation.set(node.incarnation, peer);
      this.list = [...this.byIncarnation.values()];
    }
    return peer;
  }

  forget(peer: Peer): void {
    this.byIncarnation.delete(peer.node.incarnation);
    this.list = [...this.byIncarnation.values()];
    this.changed();
  }

  /** Later changes do not affect the result. */
  all(): readonly Peer[] {
    return this.list;
  }

  where(holds: (peer: Peer) => boolean): Peer[] {
    return this.list.filter(holds);
  }

  /** Peers that receive all new writes of this node. */
  targets(): readonly Incarnation[] {
    this.cached ??= this.where((peer) => peer.isStreaming).map(({ node }) => node.incarnation);
    return this.cached;
  }

  changed(): void {
    this.cached = undefined;
  }
}

export function isLinked(peer: Peer): boolean {
  return peer.link === 'open' || peer.link === 'congested';
}

/** Whether this node and the peer exchange entries. */
export function isTogether(peer: Peer): boolean {
  return peer.relation === 'together' && isLinked(peer);
}

export function isPresent(peer: Peer): boolean {
  return peer.presence === 'up' || isLinked(peer);
}

/** Resets everything that the peer sent as an earlier replica. */
export function forgetReplica(peer: Peer): void {
  peer.replica = undefined;
  peer.origin = -1;
  peer.clock.length = 0;
  peer.ahead = 0;
  peer.aheadTaken = 0;
  peer.ackedCounter = 0;
  peer.lateAt = undefined;
  peer.inbox.reset();
}

/** The peer to fetch from next. Recent failures come last, because a peer with a blocked main thread stays up and linked. */
export function bestSource(peers: readonly Peer[]): Peer | undefined {
  let [best] = peers;
  for (const peer of peers) if (best === undefined || peer.pullFailedAt < best.pullFailedAt) best = peer;
  return best;
}

function newPeer(node: NodeInfo, votes: boolean, since: number): Peer {
  return {
    node,
    votes,
    presence: 'unknown',
    link: 'none',
    relation: 'unknown',
    replica: undefined,
    origin: -1,
    phase: 'joining',
    clock: [],
    ahead: 0,
    aheadTaken: 0,
    side: undefined,
    marks: [],
    recoveryTime: 0,
    linkedJoiners: new Set(),
    decrees: undefined,
    inbox: new StreamInbox(),
    isStreaming: false,
    ackedCounter: 0,
    since,
    needsAck: false,
    connected: false,
    served: 0,
    pullFailedAt: -Infinity,
    mergedAt: -Infinity,
    lateAt: undefined,
  };
}
