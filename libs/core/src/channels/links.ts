/**
 * The links of the data plane, one with each live member. They carry several channels – the store, the bus,
 * ephemeral entries –, which share the link when a peer reads slowly.
 */
import type { Address, DownReason, Incarnation, NodeEvent, NodeInfo } from '@nest-cluster/protocol';
import { bySeniority } from '@nest-cluster/protocol';
import type { Runtime } from '../support/runtime.js';
import {
  DRAINED_BYTES,
  type DialFailure,
  type RejectReason,
  type Transport,
  type TransportListener,
} from '../backend/transport.js';
import { channelOf, LINK_FRAMES, type ChannelName } from '../codecs/channels.js';
import { linkVersion, VERSIONS } from '../codecs/versions.js';
import { FairQueue } from './fair-queue.js';
import { LinkWatch, type WatchedLink } from './link-watch.js';
import { PeerDialer } from './peer-dialer.js';

/** Bytes handed to the transport for one peer before further frames wait for its `drained`. */
export const WINDOW_BYTES = 4 * DRAINED_BYTES;
/** Closes a link when more than this is queued for one channel, in bytes. Channels stop before, also the bus with large bodies. */
const WAITING_BYTES_MAX = 128 * 1024 * 1024;

/** One channel over all links. */
export interface Channel {
  /** Queues a frame. Its first byte names the channel. Dropped when there is no link. */
  send(to: Incarnation, frame: Uint8Array): void;
  /** Unsent bytes for this peer: those of the channel, and those in the transport. */
  backlog(to: Incarnation): number;
  /** Version of the wire protocol on the link with this peer; the lowest one without a link. */
  protocol(peer: Incarnation): number;
}

/** Callbacks of a channel. `opened` and `closed` alternate for each peer. */
export interface ChannelListener {
  opened(peer: NodeInfo): void;
  closed(incarnation: Incarnation): void;
  /**
   * Returns false for an invalid frame. `frame` is a view into the received chunk; keeping it keeps the chunk
   * in memory.
   */
  frame(from: Incarnation, frame: Uint8Array): boolean;
  /** The queue of this channel is empty again. */
  drained(incarnation: Incarnation): void;
}

export interface LinksOwner {
  rejected(reason: RejectReason, detail: string): void;
  /** A live member cannot be dialled. */
  unreachable(node: NodeInfo, address: Address, failure: DialFailure): void;
}

interface Linked {
  readonly node: NodeInfo;
  readonly protocol: number;
  readonly waiting: FairQueue;
  readonly watched: WatchedLink;
}

const ASK = Uint8Array.of(LINK_FRAMES.ask);
const ANSWER = Uint8Array.of(LINK_FRAMES.answer);

/** The links of the data plane. */
export class Links {
  private readonly dialer: PeerDialer;
  private readonly watch: LinkWatch;
  private readonly linked = new Map<Incarnation, Linked>();
  private readonly listeners = new Map<ChannelName, ChannelListener>();
  private self: NodeInfo | undefined;

  /** `transport` is already listening. */
  constructor(
    private readonly transport: Transport,
    private readonly owner: LinksOwner,
    runtime: Runtime,
    /** Called when a channel has taken a frame. */
    private readonly received?: () => void,
  ) {
    this.dialer = new PeerDialer(
      (address) => transport.dial(address),
      runtime,
      (node, address, failure) => this.owner.unreachable(node, address, failure),
    );
    this.watch = new LinkWatch(runtime, {
      traffic: () => transport.counters().links,
      ask: (incarnation) => transport.send(incarnation, ASK),
      isDead: (incarnation) => {
        // A node that counts as down can still open a link. If its host then fails, neither an event nor a new link ends that one.
        if (!this.dialer.wants(incarnation)) return transport.closeLink(incarnation, 'abort');
        transport.markSuspect?.(incarnation);
        this.dialer.redial(incarnation);
      },
    });
  }

  /** Must be called before `start`. Channels are notified of links in the order of these calls. */
  channel(name: ChannelName, listener: ChannelListener): Channel {
    this.listeners.set(name, listener);
    return {
      send: (to, frame) => this.send(name, to, frame),
      backlog: (to) => (this.linked.get(to)?.waiting.bytes(name) ?? 0) + this.transport.backlog(to),
      protocol: (peer) => this.linked.get(peer)?.protocol ?? VERSIONS.min,
    };
  }

  /** Accepts peers from now on, and introduces itself to them as `self`. */
  start(self: NodeInfo): void {
    this.self = self;
    this.transport.start(self, this.transportListener(self));
  }

  /** Takes the events of the control plane, in order. Dials members that are up. */
  event(event: NodeEvent): void {
    if (event.type === 'nodeUp') this.connect(event.node);
    else if (event.type === 'nodeDown') this.disconnect(event.node.incarnation, event.reason);
    else if (event.type === 'nodeChanged') {
      const { node, status } = event.member;
      this.dialer.moved(node);
      this.watch.setBlocked(node.incarnation, status === 'degraded');
    }
  }

  /** Bytes for all peers that the kernel has not taken yet. */
  get backlog(): number {
    let bytes = 0;
    for (const [incarnation, { waiting }] of this.linked) {
      bytes += this.transport.backlog(incarnation);
      for (const channel of this.listeners.keys()) bytes += waiting.bytes(channel);
    }
    return bytes;
  }

  /** Closes all links without notifying the channels. Returns the linked peers. */
  end(): readonly NodeInfo[] {
    const peers = [...this.linked.values()].map(({ node }) => node);
    this.dialer.end();
    this.watch.stop();
    this.listeners.clear();
    for (const { incarnation } of peers) this.transport.closeLink(incarnation);
    this.linked.clear();
    return peers;
  }

  private connect(node: NodeInfo): void {
    const isOlder = this.self !== undefined && bySeniority(this.self, node) < 0;
    this.dialer.want(node, this.linked.has(node.incarnation), isOlder);
  }

  /** Closes the link and stops dialling the peer. Frames for a failed peer must not reach it after a partition (P4). */
  private disconnect(incarnation: Incarnation, reason: DownReason): void {
    this.dialer.forget(incarnation);
    this.watch.setBlocked(incarnation, false);
    this.transport.closeLink(incarnation, reason === 'failed' ? 'abort' : 'flush');
  }

  private send(channel: ChannelName, to: Incarnation, frame: Uint8Array): void {
    const peer = this.linked.get(to);
    if (peer === undefined) return;
    const { waiting, node, watched } = peer;
    this.watch.sent(watched);
    if (waiting.isEmpty && this.transport.backlog(to) < WINDOW_BYTES) return this.transport.send(to, frame);
    if (waiting.bytes(channel) <= WAITING_BYTES_MAX) return waiting.add(channel, frame);
    this.owner.rejected('backlogFull', `${node.name} reads too slowly: the queue of the ${channel} is full`);
    this.transport.closeLink(to, 'abort');
  }

  private transportListener(self: NodeInfo): TransportListener {
    return {
      opened: (node) => {
        if (this.listeners.size === 0) return;
        const { incarnation } = node;
        const watched = this.watch.opened(incarnation);
        this.linked.set(incarnation, {
          node,
          protocol: linkVersion(self, node),
          waiting: new FairQueue(),
          watched,
        });
        this.dialer.opened(incarnation);
        for (const listener of this.listeners.values()) listener.opened(node);
      },
      closed: (incarnation) => {
        this.linked.delete(incarnation);
        this.dialer.closed(incarnation);
        this.watch.closed(incarnation);
        for (const listener of this.listeners.values()) listener.closed(incarnation);
      },
      dialFailed: (address, failure) => this.dialer.failed(address, failure),
      frame: (from, frame) => this.receive(from, frame),
      drained: (incarnation) => this.drained(incarnation),
      rejected: (reason, detail) => this.owner.rejected(reason, detail),
    };
  }

  private receive(from: Incarnation, frame: Uint8Array): void {
    // This node leaves, and the peer must not wait for it. If the link closed at once, the peer would dial again without a pause.
    if (this.listeners.size === 0) {
      if (frame[0] === LINK_FRAMES.ask) this.transport.closeLink(from);
      return;
    }
    const peer = this.linked.get(from);
    if (peer !== undefined) this.watch.received(peer.watched);
    if (frame.length === 1 && this.isAboutLink(from, frame)) return;
    const name = channelOf(frame);
    const isValid = name !== undefined && this.listeners.get(name)?.frame(from, frame);
    if (isValid !== true)
      this.owner.rejected('frameInvalid', `from the ${name ?? 'data plane'} of ${peer?.node.name ?? from}`);
    this.received?.();
  }

  private isAboutLink(from: Incarnation, [type]: Uint8Array): boolean {
    if (type === LINK_FRAMES.ask) this.transport.send(from, ANSWER);
    return type === LINK_FRAMES.ask || type === LINK_FRAMES.answer;
  }

  private drained(incarnation: Incarnation): void {
    const peer = this.linked.get(incarnation);
    if (peer === undefined) return;
    while (this.transport.backlog(incarnation) < WINDOW_BYTES) {
      const frame = peer.waiting.take();
      if (frame === undefined) break;
      this.transport.send(incarnation, frame);
    }
    for (const [channel, listener] of this.listeners)
      if (peer.waiting.bytes(channel) === 0) listener.drained(incarnation);
  }
}
