/**
 * Dials the live members. The address is the host of their control plane and the data port that they
 * advertise. The younger node dials first, because the older one is sure to listen already.
 */
import {
  growingDelay,
  secondDialAt,
  type Address,
  type Incarnation,
  type NodeInfo,
} from '@nest-cluster/protocol';
import { contactPoint, parseContactPoint } from '../support/contact-point.js';
import type { Cancel, Runtime } from '../support/runtime.js';
import type { DialFailure } from '../backend/transport.js';

/** First and longest delay before a member is dialled again, in milliseconds. */
const REDIAL_MIN_MS = 50;
const REDIAL_MAX_MS = 2_000;
/** Repeats a dial that reported no result after this time, in milliseconds. */
const SILENCE_MS = 5_000;
/** Reports a live member that cannot be dialled for this long, in milliseconds. */
const UNREACHABLE_MS = 8_000;

interface Wanted {
  readonly node: NodeInfo;
  readonly address: Address;
  isLinked: boolean;
  /** The number of dials that have failed since its last link. */
  failures: number;
  dialAt: number;
  /** It is the member's turn to dial. */
  isSecond: boolean;
  /** Monotonic time since which the link is missing; Infinity once it was reported. */
  missedAt: number;
}

export class PeerDialer {
  private readonly wanted = new Map<Incarnation, Wanted>();
  private timer: Cancel | undefined;
  private linkedAt = -Infinity;
  private readonly startedAt: number;

  constructor(
    private readonly dial: (address: Address) => void,
    private readonly runtime: Runtime,
    /** Called once per missing link. */
    private readonly unreachable: (node: NodeInfo, address: Address, failure: DialFailure) => void,
  ) {
    this.startedAt = runtime.mono();
  }

  /** Ignores nodes without a data plane. */
  want(node: NodeInfo, isLinked: boolean, isSecond = false): void {
    const host = parseContactPoint(node.address)?.host;
    if (node.dataPort === 0 || host === undefined) return;
    const address = contactPoint(host, node.dataPort) as Address;
    const missedAt = this.runtime.mono();
    this.wanted.set(node.incarnation, {
      node,
      address,
      isLinked,
      failures: 0,
      dialAt: 0,
      isSecond,
      missedAt,
    });
    this.check();
  }

  wants(incarnation: Incarnation): boolean {
    return this.wanted.has(incarnation);
  }

  /** Dials again if the node's address has changed. */
  moved(node: NodeInfo): void {
    const peer = this.wanted.get(node.incarnation);
    if (peer !== undefined && peer.node.address !== node.address) this.want(node, peer.isLinked);
  }

  forget(incarnation: Incarnation): void {
    this.wanted.delete(incarnation);
  }

  /** Replaces a link that seems to be dead. */
  redial(incarnation: Incarnation): void {
    const peer = this.wanted.get(incarnation);
    if (peer !== undefined) this.dial(peer.address);
  }

  opened(incarnation: Incarnation): void {
    this.linkedAt = this.runtime.mono();
    const peer = this.wanted.get(incarnation);
    if (peer === undefined) return;
    peer.isLinked = true;
    peer.failures = 0;
  }

  closed(incarnation: Incarnation): void {
    const peer = this.wanted.get(incarnation);
    if (peer === undefined) return;
    peer.isLinked = peer.isSecond = false;
    peer.missedAt = this.runtime.mono();
    peer.dialAt =
      this.runtime.mono() + growingDelay(REDIAL_MIN_MS, peer.failures, REDIAL_MAX_MS) * this.runtime.random();
    this.check();
  }

  failed(address: Address, failure: DialFailure): void {
    for (const peer of this.wanted.values()) {
      if (peer.address !== address || peer.isLinked || peer.isSecond) continue;
      // A single dial also fails if the main thread of this node was blocked during the handshake.
      const isRepeated = peer.failures > 0;
      if (isRepeated && this.runtime.mono() - peer.missedAt >= UNREACHABLE_MS) {
        peer.missedAt = Infinity;
        this.unreachable(peer.node, address, failure);
      }
      peer.dialAt =
        this.runtime.mono() +
        growingDelay(REDIAL_MIN_MS, peer.failures, REDIAL_MAX_MS) * (0.5 + this.runtime.random() / 2);
      peer.failures++;
    }
    this.check();
  }

  end(): void {
    this.wanted.clear();
    this.timer?.();
  }

  private check(): void {
    const now = this.runtime.mono();
    let next = Infinity;
    for (const peer of this.wanted.values()) {
      if (peer.isLinked) continue;
      if (peer.isSecond) peer.dialAt = secondDialAt(peer.missedAt, this.linkedAt, this.startedAt);
      if (peer.dialAt <= now) {
        peer.isSecond = false;
        peer.dialAt = now + SILENCE_MS;
        this.dial(peer.address);
      }
      next = Math.min(next, peer.dialAt);
    }
    this.timer?.();
    if (next < Infinity) this.timer = this.runtime.after(Math.ceil(next - now), () => this.check());
  }
}
