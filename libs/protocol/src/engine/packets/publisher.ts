/** Numbers the packets of this node, and publishes them in batches, one at a time. A batch that failed is repeated. */
import { invariant } from '../../error.js';
import { Fifo } from '../../fifo.js';
import type { Incarnation } from '../../node.js';
import { ENGINE_RETRY_MS } from '../entry.js';
import { encodeInquiry, type Inquiry } from './inquiry.js';
import {
  ALL_NODES,
  isFramePart,
  packetBytes,
  type AddressedPacket,
  type EnginePacketsConfig,
  type Packet,
  type PacketChannel,
} from './machine.js';

const BATCH_BYTES = 256 * 1024;
/** The header of a packet names at most so many nodes. */
const NAMED_MAX = 8;
/** After failures for this time, the queue is dropped, so that no request runs long after its caller gave up, in milliseconds. */
const GIVE_UP_MS = 10_000;

/** For each node, at least so many of the last parts for all that had messages for it are remembered. */
const ADDRESSED_MIN = 1_024;

/** Maximum number of nodes that are down, and whose counts are kept. */
export const PAST_MAX = 1_024;

interface Peer {
  readonly start: Packet['start'];
  count: number;
  /** The count after the last part with messages. */
  news: number;
  /** The values of `shared` after the parts with messages for this node. Of those up to `forgotten`, any may have had some. */
  readonly addressed: number[];
  forgotten: number;
}

export class Publisher {
  /** Size of all packets that the engine has not acknowledged. The bus stops sending when it is too large. */
  bytes = 0;
  readonly peers = new Map<Incarnation, Peer>();
  /** The engine has acknowledged the packets up to this serial number, unless they were dropped. */
  doneSerial = 0;
  serial = 0;
  private readonly queue = new Fifo<AddressedPacket>();
  /** Packets about locks have no order, so they need not wait for up to 16 MiB of messages (G9). */
  private readonly urgent = new Fifo<AddressedPacket>();
  /** The nodes that are down. If one returns, its counts go on, so it finds what it lost before the others noticed (B1). */
  private readonly past = new Map<Incarnation, Peer>();
  private batch: AddressedPacket[] = [];
  private sendAt = -Infinity;
  private failingSince = Infinity;
  private shared = 0;
  private directTotal = 0;
  /** The value of `shared` after the last part with messages. */
  private news = 0;
  /** The counts that the next packet to all must name. */
  private readonly unnamed = new Map<Incarnation, number>();

  constructor(private readonly config: EnginePacketsConfig) {}

  get nextDeadline(): number {
    return this.bytes > 0 ? this.sendAt : Infinity;
  }

  /** A node that was forgotten may remember an earlier count, so a new one begins above all of them. */
  addPeer(node: Incarnation): void {
    const { shared, directTotal, past } = this;
    const start = [shared, directTotal] as const;
    this.peers.set(
      node,
      past.get(node) ?? { start, count: directTotal, news: 0, addressed: [], forgotten: shared },
    );
    past.delete(node);
  }

  removePeer(node: Incarnation): void {
    const peer = this.peers.get(node);
    if (peer !== undefined) {
      forgetParts(peer, peer.addressed.length);
      this.past.set(node, peer);
    }
    const [oldest] = this.past.keys();
    if (oldest !== undefined && this.past.size > PAST_MAX) this.past.delete(oldest);
    this.peers.delete(node);
    this.unnamed.delete(node);
  }

  addFrame(channel: PacketChannel, frame: string, addressees: readonly Incarnation[]): void {
    const { bodyMax } = this.config;
    for (let at = 0; at < frame.length; at += bodyMax) {
      const isLast = at + bodyMax >= frame.length;
      const kind = at === 0 ? (isLast ? 'whole' : 'first') : isLast ? 'last' : 'middle';
      this.addPacket(channel, kind, frame.slice(at, at + bodyMax));
      for (const node of addressees) this.noteNews(channel, node);
    }
  }

  /** A node that is down gets an answer too. It is told by topic what was published meanwhile, when it is up again. */
  answerInquiry(node: Incarnation, { after, last }: Inquiry): void {
    const peer = this.peers.get(node) ?? this.past.get(node);
    if (peer === undefined) return;
    const hadMessages = peer.forgotten > after || peer.addressed.some((part) => part > after && part <= last);
    this.addPacket(node, 'probe', encodeInquiry({ after, last, hadMessages }));
  }

  addPacket(channel: PacketChannel, kind: Packet['kind'], body = ''): void {
    if (kind === 'wake' || kind === 'probe')
      return this.enqueue(channel, { kind, body, direct: [], start: null });
    if (channel === ALL_NODES) {
      const direct = [...this.unnamed];
      this.unnamed.clear();
      while (direct.length > NAMED_MAX)
        this.enqueue(channel, { kind: 'counts', body: '', direct: direct.splice(-NAMED_MAX), start: null });
      this.enqueue(channel, { kind, body, direct, start: null });
      if (isFramePart(kind)) this.shared++;
      return;
    }
    const peer = this.peers.get(channel);
    if (peer === undefined) return;
    this.enqueue(channel, { kind, body, direct: [[channel, peer.count]], start: peer.start });
    if (!isFramePart(kind)) return;
    this.directTotal++;
    this.unnamed.set(channel, ++peer.count);
  }

  /** Undefined if nothing is to be published now. */
  takeBatch(mono: number): readonly AddressedPacket[] | undefined {
    if (mono < this.nextDeadline) return undefined;
    this.sendAt = Infinity;
    if (this.batch.length > 0) return this.batch;
    for (let bytes = 0; bytes < BATCH_BYTES;) {
      const next = this.urgent.shift() ?? this.queue.shift();
      if (next === undefined) break;
      this.batch.push(next);
      bytes += packetBytes(next.packet);
    }
    return this.batch;
  }

  completeBatch(): void {
    invariant(this.sendAt === Infinity, 'only a batch that is under way is acknowledged');
    for (const { packet } of this.batch) {
      this.bytes -= packetBytes(packet);
      if (packet.kind !== 'wake') this.doneSerial = packet.serial;
    }
    this.batch = [];
    this.sendAt = -Infinity;
    this.failingSince = Infinity;
  }

  /** Returns true if all packets were dropped. */
  failBatch(mono: number): boolean {
    this.sendAt = mono + ENGINE_RETRY_MS;
    this.failingSince = Math.min(this.failingSince, mono);
    if (mono < this.failingSince + GIVE_UP_MS) return false;
    this.failingSince = mono;
    this.batch = [];
    this.queue.clear();
    this.urgent.clear();
    this.bytes = 0;
    return true;
  }

  private noteNews(channel: PacketChannel, node: Incarnation): void {
    if (channel === ALL_NODES) this.news = this.shared;
    const peer = this.peers.get(node);
    if (peer === undefined) return;
    if (channel !== ALL_NODES) peer.news = peer.count;
    else if (peer.addressed.push(this.shared) >= 2 * ADDRESSED_MIN) forgetParts(peer, ADDRESSED_MIN);
  }

  private enqueue(
    channel: PacketChannel,
    { kind, body, direct, start }: Pick<Packet, 'kind' | 'body' | 'direct' | 'start'>,
  ): void {
    const { self: from, version } = this.config;
    const packet: Packet = {
      kind,
      from,
      serial: ++this.serial,
      version: version(),
      shared: this.shared,
      direct,
      start,
      news: [this.news, ...direct.map(([node]) => this.peers.get(node)?.news ?? 0)],
      body,
    };
    (kind === 'wake' ? this.urgent : this.queue).push({ channel, packet });
    this.bytes += packetBytes(packet);
  }
}

function forgetParts(peer: Peer, count: number): void {
  peer.forgotten = peer.addressed.splice(0, count).at(-1) ?? peer.forgotten;
}
