/**
 * Tells a node of a mesh that it has missed messages, when it can get them again after a gap (B1). No node knows what was on its way when
 * a link broke, or what a sender has published that has stopped since. So each return is reported, with a count of at least 1.
 */
import type { Incarnation, NodeEvent, NodeInfo } from '@nest-cluster/protocol';
import { isHousekeeping } from './own-topics.js';

/** Most failed nodes never return, so the oldest are forgotten. */
const NODES_MAX = 1_024;
/** Nodes meet within this time after the start of the later one, unless the network parts them, in milliseconds. */
const MEETING_MS = 10_000;

interface Peer {
  isUp: boolean;
  isLinked: boolean;
  hasGap: boolean;
  /** The number of published messages when it last counted as up. */
  published: number;
  missed: number;
}

export class ReturningNodes {
  private readonly peers = new Map<Incarnation, Peer>();
  private published = 0;

  constructor(
    private readonly self: NodeInfo,
    private readonly report: (to: Incarnation, count: number) => void,
    private readonly wall: () => number,
  ) {}

  countMessage(topic: string): void {
    if (!isHousekeeping(topic)) this.published++;
  }

  takeEvent(event: Extract<NodeEvent, { type: 'nodeUp' | 'nodeDown' }>): void {
    const { node } = event;
    if (event.type === 'nodeDown' && event.reason === 'left') return void this.peers.delete(node.incarnation);
    const peer = this.peerOf(node);
    peer.isUp = event.type === 'nodeUp';
    if (peer.isUp) peer.missed += this.published - peer.published;
    else peer.hasGap = true;
    peer.published = this.published;
    this.review(node.incarnation, peer);
  }

  linked(node: NodeInfo): void {
    const peer = this.peerOf(node);
    peer.isLinked = true;
    this.review(node.incarnation, peer);
  }

  unlinked(incarnation: Incarnation): void {
    const peer = this.peers.get(incarnation);
    if (peer === undefined) return;
    peer.isLinked = false;
    peer.hasGap = true;
  }

  private review(incarnation: Incarnation, peer: Peer): void {
    if (!peer.isUp || !peer.isLinked) return;
    if (peer.hasGap) this.report(incarnation, Math.max(1, peer.missed));
    peer.hasGap = false;
    peer.missed = 0;
  }

  private peerOf({ incarnation, startedAt }: NodeInfo): Peer {
    const { peers, published } = this;
    const known = peers.get(incarnation);
    if (known !== undefined) return known;
    const hasGap = published > 0 && this.wall() - Math.max(startedAt, this.self.startedAt) > MEETING_MS;
    const peer = { isUp: false, isLinked: false, hasGap, published, missed: 0 };
    for (const [other, { isUp, isLinked }] of peers) {
      if (peers.size < NODES_MAX) break;
      if (!isUp && !isLinked) peers.delete(other);
    }
    peers.set(incarnation, peer);
    return peer;
  }
}
