/**
 * The packets of one other node, at most once and in the order in which it sent them (B1, B2). A packet waits a moment for earlier
 * ones, and for the entries of its sender. If earlier ones are still missing then, they count as lost.
 */
import { addTo, takeEarliest } from '../../heap.js';
import type { Incarnation } from '../../node.js';
import type { Inquiry } from './inquiry.js';
import { ALL_NODES, isFramePart, packetBytes, type AddressedPacket, type Packet } from './machine.js';

/** Longest wait of a packet, in milliseconds. */
const REORDER_MS = 2_000;
/** The same if its sender is not up. The packet is then dropped. */
const STRANGER_MS = 5_000;
/** No packet waits while so many bytes do. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;
/** More than the largest frame of the bus. */
const FRAME_CHARS_MAX = 32 * 1024 * 1024;

interface Waiting extends AddressedPacket {
  /** The serial number, by which the heap sorts. */
  readonly at: number;
  readonly heardAt: number;
}

export interface StreamListener {
  frame(from: Incarnation, frame: string): void;
  control(packet: AddressedPacket): void;
  ask(from: Incarnation, inquiry: Inquiry): void;
  gap(from: Incarnation, missed: number): void;
}

export class SenderStream {
  state: 'new' | 'up' | 'down' = 'new';
  /** The version up to which this node has the ephemeral entries of the sender. */
  version = -1;
  /** A packet was dropped while the sender was not up. */
  hasDropped = false;
  private readonly waiting: Waiting[] = [];
  private bytes = 0;
  private serial = 0;
  /** Numbers of parts that were delivered or lost. Undefined until a packet shows where they begin. */
  private shared: number | undefined;
  private direct: number | undefined;
  /** Where this node took the parts for all to begin, until the sender has said where they did. */
  private assumedStart: Pick<Packet, 'shared' | 'news'> | undefined;
  private partial: string | undefined;
  /** The question about the parts that are missing before the next packet. That packet waits for the answer from the time `at`. */
  private inquiry: (Inquiry & { readonly at: number }) | undefined;
  /** The last question got no answer, so the next one extends no wait. */
  private isSilent = false;

  constructor(
    private readonly self: Incarnation,
    private readonly listener: StreamListener,
  ) {}

  get nextDeadline(): number {
    const since = Math.max(this.waiting[0]?.heardAt ?? Infinity, this.inquiry?.at ?? -Infinity);
    return since + (this.state === 'up' ? REORDER_MS : STRANGER_MS);
  }

  addPacket({ channel, packet }: AddressedPacket, mono: number): void {
    addTo(this.waiting, { channel, packet, at: packet.serial, heardAt: mono });
    this.bytes += packetBytes(packet);
  }

  /** Returns false if it is not the answer to the open question. */
  takeAnswer(answer: Inquiry): boolean {
    this.isSilent = false;
    if (!isSameGap(answer, this.inquiry)) return false;
    this.inquiry = { ...answer, at: -Infinity };
    return true;
  }

  /** Only a tick ends a wait. The sockets have been read by then, and a missing packet may be there after a pause (T3). */
  deliverPackets(mono: number, isTick: boolean): void {
    for (let [next] = this.waiting; next !== undefined; [next] = this.waiting) {
      const { packet } = next;
      const isRepeated = packet.serial <= this.serial;
      const missed = this.countMissing(next);
      if (!isRepeated) this.inquire(packet, mono);
      const isAsking = this.inquiry !== undefined && this.inquiry.hadMessages === undefined;
      const isReady = this.state === 'up' && missed === 0 && !isAsking && packet.version <= this.version;
      const isOverdue = (isTick && mono >= this.nextDeadline) || this.bytes > WAITING_BYTES_MAX;
      if (!isRepeated && !isReady && !isOverdue) return;
      this.isSilent ||= isAsking && !isRepeated;
      takeEarliest(this.waiting);
      this.bytes -= packetBytes(packet);
      if (isRepeated) {
        // These have no count, so later packets do not wait for them. A repetition does no harm.
        if (packet.kind === 'poll' || packet.kind === 'reset') this.listener.control(next);
      } else if (this.state === 'up') this.acceptPacket(next, missed);
      else {
        this.hasDropped = true;
        this.shared ??= packet.start?.[0] ?? packet.shared;
      }
    }
  }

  private countMissing({ packet }: AddressedPacket): number {
    const { shared, start } = packet;
    const direct = packet.direct.find(([node]) => node === this.self)?.[1];
    const ofShared = shared - (this.shared ?? start?.[0] ?? shared);
    if (direct === undefined) return ofShared;
    // A packet to all names this node only if there was at least one part for it.
    const had = start ? Math.max(this.direct ?? 0, start[1]) : (this.direct ?? direct - 1);
    return ofShared + direct - had;
  }

  private inquire(packet: Packet, mono: number): void {
    const gap = this.state === 'up' ? this.findSharedGap(packet) : undefined;
    if (gap !== undefined && isSameGap(gap, this.inquiry)) return;
    this.inquiry = gap && { ...gap, at: this.isSilent ? -Infinity : mono };
    if (gap !== undefined) this.listener.ask(packet.from, gap);
  }

  /** The parts for all that are missing before this packet, if any of them had messages. */
  private findSharedGap({ shared, start, news: [ofShared = 0] = [] }: Packet): Inquiry | undefined {
    const { assumedStart } = this;
    const after = this.shared ?? start?.[0] ?? shared;
    if (start !== null && assumedStart !== undefined && (assumedStart.news?.[0] ?? 0) > start[0])
      return { after: start[0], last: ofShared > after ? shared : assumedStart.shared };
    return ofShared > after ? { after, last: shared } : undefined;
  }

  private lacksMessages({ direct, news }: Packet): boolean {
    if (news === undefined) return true;
    const at = direct.findIndex(([node]) => node === this.self);
    const ofDirect = at < 0 ? 0 : (news[at + 1] ?? 0);
    const lacksShared = this.inquiry !== undefined && this.inquiry.hadMessages !== false;
    return lacksShared || ofDirect > (this.direct ?? 0);
  }

  private acceptPacket(addressed: AddressedPacket, missing: number): void {
    const { kind, from, body, serial, shared, direct, start, news } = addressed.packet;
    const early = start ? Math.max(0, (this.assumedStart?.shared ?? 0) - start[0]) : 0;
    const missed = missing + early;
    const hadMessages = missed !== 0 && this.lacksMessages(addressed.packet);
    const count = direct.find(([node]) => node === this.self)?.[1];
    if (start) this.assumedStart = undefined;
    else if (this.shared === undefined) this.assumedStart = { shared, news };
    this.inquiry = undefined;
    this.serial = serial;
    this.shared = shared;
    this.direct = count ?? this.direct;
    if (missed > 0) {
      this.partial = undefined;
      this.listener.gap(from, hadMessages ? missed : 0);
    }
    if (!isFramePart(kind)) return this.listener.control(addressed);
    if (addressed.channel === ALL_NODES) this.shared++;
    else this.direct = (this.direct ?? 0) + 1;
    const text = kind === 'whole' || kind === 'first' ? body : this.partial && this.partial + body;
    const isComplete = kind === 'whole' || kind === 'last';
    this.partial = isComplete || (text?.length ?? 0) > FRAME_CHARS_MAX ? undefined : text;
    if (isComplete && text !== undefined) this.listener.frame(from, text);
  }
}

function isSameGap(one: Inquiry, other: Inquiry | undefined): boolean {
  return one.after === other?.after && one.last === other.last;
}
