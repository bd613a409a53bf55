/**
 * The linked peers, one link each. Of two nodes, the one with the smaller incarnation decides which
 * connection becomes the link, so both always keep the same one:
 *
 * - The other side offers its connections one at a time, each with the number of the link that it has now.
 * - If the decider has that same link, the new connection is redundant. Otherwise its own link is dead at the
 *   far end, or there is none, and the new connection takes its place.
 *
 * So a working link is never replaced, a half-open one always is, and `opened` and `closed` alternate for
 * every peer.
 */
import type { Address, Incarnation, NodeInfo } from '@nest-cluster/protocol';
import { contactPoint, parseContactPoint } from '../../support/contact-point.js';
import type { TransportListener } from '../../backend/transport.js';
import type { Link, LinkFault } from './link.js';
import { LINKS_MAX } from '../../codecs/limits.js';

interface LivePeer {
  readonly node: NodeInfo;
  /** Assigned by the decider; never 0. */
  readonly number: number;
  readonly link: Link;
  /** The link seems to be dead. The next connection replaces it. */
  isSuspect: boolean;
}

/** Reports of the table. None after the transport has closed. */
export type PeerReports = Pick<TransportListener, 'opened' | 'closed' | 'frame' | 'drained' | 'rejected'>;

export class LinkTable {
  private readonly peers = new Map<Incarnation, LivePeer>();
  /** Connections waiting to be offered to a deciding peer. The first of each list is on offer. */
  private readonly offers = new Map<Incarnation, (() => void)[]>();
  /** Incarnations and addresses of the last peers, oldest first. */
  private readonly met = new Set<string>();
  private lastNumber = 0;

  constructor(
    private readonly reports: PeerReports,
    private readonly linksMax: number = LINKS_MAX,
  ) {}

  /** No room for another peer. */
  isFullFor(incarnation: Incarnation): boolean {
    return this.peers.size >= this.linksMax && !this.peers.has(incarnation);
  }

  /** Only the first link to a peer may take long. A dead one must be replaced quickly (W7). */
  wasLinked(peer: Incarnation | Address): boolean {
    return this.met.has(peer);
  }

  get(incarnation: Incarnation): Link | undefined {
    return this.peers.get(incarnation)?.link;
  }

  *links(): IterableIterator<readonly [Incarnation, Link]> {
    for (const [incarnation, { link }] of this.peers) yield [incarnation, link];
  }

  /** Number of the link with this peer; 0 when there is no usable one. */
  numberWith(incarnation: Incarnation): number {
    const peer = this.peers.get(incarnation);
    return peer && !peer.link.isEnding && !peer.isSuspect ? peer.number : 0;
  }

  /** Marks the link as suspect until a frame arrives. */
  markSuspect(incarnation: Incarnation): void {
    const peer = this.peers.get(incarnation);
    if (peer) peer.isSuspect = true;
  }

  nextNumber(): number {
    this.lastNumber = (this.lastNumber % 0xffff_ffff) + 1;
    return this.lastNumber;
  }

  /**
   * Calls `offer` once no other connection is on offer to this peer. Returns a function that ends the offer.
   */
  offer(incarnation: Incarnation, offer: () => void): () => void {
    const waiting = this.offers.getOrInsert(incarnation, []);
    waiting.push(offer);
    if (waiting.length === 1) offer();
    return () => {
      const place = waiting.indexOf(offer);
      if (place < 0) return;
      waiting.splice(place, 1);
      if (waiting.length === 0) this.offers.delete(incarnation);
      else if (place === 0) waiting[0]?.();
    };
  }

  /** Makes this connection the link with the peer. A previous link is dead, and is closed. */
  keep(node: NodeInfo, number: number, link: Link): void {
    const { incarnation } = node;
    const before = this.peers.get(incarnation);
    if (before) {
      before.link.destroy();
      this.remove(before, undefined);
    }
    const peer: LivePeer = { node, number, link, isSuspect: false };
    this.peers.set(incarnation, peer);
    this.remember(node);
    link.open();
    link.serve({
      frame: (frame) => {
        peer.isSuspect = false;
        this.reports.frame(incarnation, frame);
      },
      closed: (fault) => this.remove(peer, fault),
      drained: () => this.reports.drained?.(incarnation),
    });
    this.reports.opened(node);
  }

  /** Closes all links without a report. */
  closeAll(): void {
    for (const { link } of this.peers.values()) {
      link.serve({ frame: () => undefined, closed: () => undefined });
      link.end();
    }
    this.peers.clear();
  }

  private remember({ incarnation, address, dataPort }: NodeInfo): void {
    const host = parseContactPoint(address)?.host;
    const keys = [incarnation, address, ...(host === undefined ? [] : [contactPoint(host, dataPort)])];
    for (const key of keys) this.met.add(key);
    for (const oldest of this.met) {
      if (this.met.size <= keys.length * this.linksMax) return;
      this.met.delete(oldest);
    }
  }

  private remove(peer: LivePeer, fault: LinkFault | undefined): void {
    const { node } = peer;
    if (this.peers.get(node.incarnation) !== peer) return;
    this.peers.delete(node.incarnation);
    if (fault) this.reports.rejected(fault.reason, `${node.name}: ${fault.detail}`);
    this.reports.closed(node.incarnation);
  }
}
