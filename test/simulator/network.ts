/**
 * Links between processes, with the behaviour of a kernel and TCP. A crash closes links if the kernel still
 * runs; otherwise nothing answers. Frames are bytes.
 */
import type { CloseMode } from '@nest-cluster/core/internal';
import type { Address, Incarnation } from '@nest-cluster/protocol';
import type { Scheduler } from './scheduler.js';
import type { Conditions } from './conditions.js';
import { DIAL_TIMEOUT_MS, Dials } from './dials.js';
import type { Endpoint } from './endpoint.js';

/** One direction of a link, on the sender's side. */
interface Side {
  readonly peer: Endpoint;
  open: boolean;
  /** The link was closed, and the kernel still retransmits its frames. */
  isFlushing?: boolean;
  /** Arrival of the last frame. Later ones cannot overtake it, unless the network reorders them. */
  lastArrival: number;
  /** Latest arrival of all frames. The end of the link arrives after it. */
  emptyAt: number;
  /** Frames that wait for a retransmission, in order. */
  readonly held: Uint8Array[];
  /** The link seems to transfer nothing, so the next dial replaces it. */
  isSuspect?: boolean;
}

const RETRY_FIRST_MS = 200;
const RETRY_MAX_MS = 6_000;
const RETRIES_MAX = 8;
/** A frame that arrives later than this is late, in milliseconds. */
const LATE_MS = 1_000;

export class Network {
  frames = 0;
  bytes = 0;
  /** `reached` is called once after this number of frames. */
  limit = { frames: Number.POSITIVE_INFINITY, reached: (): void => {} };
  private readonly sides = new Map<Incarnation, Map<Incarnation, Side>>();
  private readonly dials: Dials;

  constructor(
    private readonly scheduler: Scheduler,
    private readonly conditions: Conditions,
    /** An open link delivers all frames once and in order, as TCP does. */
    private readonly isOrdered = false,
  ) {
    this.dials = new Dials(scheduler, conditions, (from, peer) => this.open(from, peer));
  }

  listen(endpoint: Endpoint): void {
    this.dials.listen(endpoint);
    this.sides.set(endpoint.info.incarnation, new Map());
  }

  /** The process has ended. Its kernel closes all links, unless the host is gone. */
  end(endpoint: Endpoint): void {
    this.dials.end(endpoint);
    const sides = this.sides.get(endpoint.info.incarnation);
    this.sides.delete(endpoint.info.incarnation);
    for (const side of sides?.values() ?? []) if (side.open) this.notifyClosed(endpoint, side);
  }

  dial(from: Endpoint, address: Address): void {
    this.dials.dial(from, address);
  }

  send(from: Endpoint, to: Incarnation, bytes: Uint8Array): void {
    this.frames++;
    this.bytes += bytes.length;
    if (this.frames === this.limit.frames) this.limit.reached();
    const side = this.sides.get(from.info.incarnation)?.get(to);
    if (!side?.open) return;
    if (this.isOrdered) return this.carry(from, side, bytes);
    if (this.conditions.loses()) return;
    this.carry(from, side, bytes);
    if (this.conditions.duplicates()) this.carry(from, side, bytes);
  }

  closeLink(from: Endpoint, to: Incarnation, mode: CloseMode): void {
    const side = this.sides.get(from.info.incarnation)?.get(to);
    if (!side?.open) return;
    side.open = false;
    side.isFlushing = mode === 'flush';
    if (mode === 'abort') side.held.length = 0;
    this.notifyClosed(from, side);
    this.scheduler.in(0, () => from.closed(to));
  }

  markSuspect(from: Endpoint, to: Incarnation): void {
    const side = this.sides.get(from.info.incarnation)?.get(to);
    if (side) side.isSuspect = true;
  }

  isOpen(from: Endpoint, peer: Incarnation): boolean {
    return this.sides.get(from.info.incarnation)?.get(peer)?.open === true;
  }

  /** Breaks the link between two running processes, like a middlebox that drops its state. */
  reset(one: Endpoint, other: Endpoint): void {
    this.closeLink(one, other.info.incarnation, 'abort');
    this.closeLink(other, one.info.incarnation, 'abort');
  }

  /** Whether an open link still carries frames that a fault delays. They may arrive long after its end. */
  get isLate(): boolean {
    const lateFrom = this.scheduler.now + LATE_MS;
    return [...this.sides.values()].some((sides) =>
      [...sides.values()].some(
        ({ open, held, lastArrival }) => open && (held.length > 0 || lastArrival > lateFrom),
      ),
    );
  }

  private carry(from: Endpoint, side: Side, bytes: Uint8Array): void {
    let arrival = this.scheduler.now + this.conditions.delay(from.host.index, side.peer.host.index);
    if (this.isOrdered || !this.conditions.reorders())
      arrival = side.lastArrival = Math.max(arrival, side.lastArrival);
    side.emptyAt = Math.max(side.emptyAt, arrival);
    this.scheduler.at(arrival, () => this.arrive(from, side, bytes));
  }

  private arrive(from: Endpoint, side: Side, bytes: Uint8Array): void {
    if (side.held.length > 0) side.held.push(bytes);
    else if (this.conditions.passes(from.host, side.peer.host)) this.deliver(from, side, bytes);
    else if ((this.isOrdered || this.conditions.quality.retransmits) && side.open) {
      side.held.push(bytes);
      this.retransmit(from, side, 0);
    }
  }

  /** TCP keeps the order of a link: later frames wait for the first one that got lost. */
  private retransmit(from: Endpoint, side: Side, retries: number): void {
    this.scheduler.in(Math.min(RETRY_FIRST_MS * 2 ** retries, RETRY_MAX_MS), () => {
      const passes = this.conditions.passes(from.host, side.peer.host);
      const isSending = side.open || side.isFlushing === true;
      if (!passes && isSending && retries + 1 < RETRIES_MAX) return this.retransmit(from, side, retries + 1);
      const held = side.held.splice(0);
      // Frames of a closed link do not arrive on the one that replaced it.
      const current = this.sides.get(from.info.incarnation)?.get(side.peer.info.incarnation) ?? side;
      if (passes && current === side) for (const bytes of held) this.deliver(from, side, bytes);
    });
  }

  private deliver(from: Endpoint, { peer }: Side, bytes: Uint8Array): void {
    const back = this.sides.get(peer.info.incarnation)?.get(from.info.incarnation);
    if (back?.open) {
      back.isSuspect = false;
      return peer.frame(from.info.incarnation, bytes);
    }
    // The reset arrives after earlier data of the peer.
    this.notifyClosed(peer, back ?? { peer: from, emptyAt: 0 });
  }

  /** The kernel of `endpoint` informs the peer that the link is closed. */
  private notifyClosed(endpoint: Endpoint, side: Pick<Side, 'peer' | 'emptyAt'>): void {
    const { peer } = side;
    if (endpoint.host.isUnreachable) return;
    const delay = this.conditions.delay(endpoint.host.index, peer.host.index);
    this.scheduler.at(Math.max(this.scheduler.now + delay, side.emptyAt), () => {
      const back = this.sides.get(peer.info.incarnation)?.get(endpoint.info.incarnation);
      if (!back?.open || peer.ended || !this.conditions.passes(endpoint.host, peer.host)) return;
      // Ignored if the link was reopened in the meantime.
      if (this.sides.get(endpoint.info.incarnation)?.get(peer.info.incarnation)?.open) return;
      back.open = false;
      peer.closed(endpoint.info.incarnation);
    });
  }

  private open(from: Endpoint, peer: Endpoint): void {
    this.dropSuspect(from, peer);
    const proved = this.conditions.delay(from.host.index, peer.host.index);
    this.scheduler.in(proved, () => {
      if (peer.ended || from.ended) return;
      if (this.conditions.passes(from.host, peer.host)) this.openSide(peer, from);
      else if (!this.isOpen(peer, from.info.incarnation)) this.closeLate(from, peer);
    });
    this.openSide(from, peer, this.scheduler.now + proved);
  }

  /** The handshake failed after one side had completed it. That side learns it when its kernel gives up. */
  private closeLate(from: Endpoint, peer: Endpoint): void {
    this.scheduler.in(DIAL_TIMEOUT_MS, () => {
      const side = this.sides.get(from.info.incarnation)?.get(peer.info.incarnation);
      if (!side?.open || from.ended || this.isOpen(peer, from.info.incarnation)) return;
      side.open = false;
      from.closed(peer.info.incarnation);
    });
  }

  private dropSuspect(one: Endpoint, other: Endpoint): void {
    const sides = [
      [one, other],
      [other, one],
    ] as const;
    const sideOf = ([from, to]: (typeof sides)[number]): Side | undefined =>
      this.sides.get(from.info.incarnation)?.get(to.info.incarnation);
    if (!sides.some((ends) => sideOf(ends)?.isSuspect)) return;
    for (const ends of sides) {
      const side = sideOf(ends);
      if (!side?.open) continue;
      side.open = false;
      ends[0].closed(ends[1].info.incarnation);
    }
  }

  /** `provedAt`: end of the handshake. Frames arrive after it. */
  private openSide(from: Endpoint, peer: Endpoint, provedAt = 0): void {
    const sides = this.sides.get(from.info.incarnation);
    const known = sides?.get(peer.info.incarnation);
    if (!sides || known?.open) return;
    sides.set(peer.info.incarnation, {
      peer,
      open: true,
      lastArrival: Math.max(provedAt, known?.lastArrival ?? 0),
      emptyAt: 0,
      held: [],
    });
    from.opened(peer.info);
  }
}
