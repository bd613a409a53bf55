/** What this node knows about the entries of one other live node. */
import type { Incarnation, NodeInfo } from '../node.js';
import type { EphemeralChange, EphemeralOptions, EphemeralValue } from './machine.js';
import type { EphemeralMessageOf } from './message.js';
import { OriginState, sizeOf } from './origin-state.js';

/** A snapshot of which some parts are missing. */
interface Incoming {
  readonly from: Incarnation;
  readonly version: number;
  readonly relays: ReadonlySet<Incarnation>;
  readonly entries: Map<string, EphemeralValue>;
  bytes: number;
  /** Monotonic time of the last received part. */
  at: number;
}

export class Remote {
  readonly state: OriginState;
  /** Nodes that relayed some of the entries; empty if all came from the origin. */
  relays: ReadonlySet<Incarnation> = new Set();
  /** Monotonic time since which the origin does not keep these entries up to date; Infinity while it does. */
  private unservedSince: number;
  private askedAt = -Infinity;
  private incoming: Incoming | undefined;

  constructor(
    readonly node: NodeInfo,
    private readonly options: EphemeralOptions,
    now: number,
    private readonly report: (change: EphemeralChange) => void,
  ) {
    this.state = new OriginState(options.bytesMax, options.logMax);
    this.unservedSince = now;
  }

  /** The origin itself keeps these entries up to date, so relayed ones are ignored. */
  isServed(now: number): boolean {
    return now < this.unservedSince + this.options.silentMs;
  }

  get isUnserved(): boolean {
    return this.unservedSince < Infinity;
  }

  /** Monotonic time from which other peers are asked. */
  get askOthersAt(): number {
    return Math.max(this.unservedSince, this.incoming?.at ?? -Infinity) + this.options.silentMs;
  }

  /** Nothing arrives from the origin any more, or something is missing. */
  unserved(now: number): void {
    this.unservedSince = Math.min(this.unservedSince, now);
  }

  /** Version after which this node should send its changes. The origin replaces relayed entries. */
  versionFor(node: Incarnation): number {
    return node === this.node.incarnation && this.relays.size > 0 ? 0 : this.state.version;
  }

  /** Returns false if the origin was asked recently. */
  mayAskOrigin(now: number): boolean {
    if (now - this.askedAt < this.options.silentMs) return false;
    this.askedAt = now;
    return true;
  }

  /** Returns true if the sender has changes that are missing here. */
  takeChanges(message: EphemeralMessageOf<'changes'>, from: Incarnation): boolean {
    const { after, changes } = message;
    const { state } = this;
    const isOrigin = from === this.node.incarnation;
    if (state.version === 0 || after > state.version || (isOrigin && this.relays.size > 0)) return true;
    const fresh = changes.slice(state.version - after);
    if (!isOrigin && fresh.length > 0) this.relays = new Set([...this.relays, ...message.relays, from]);
    for (const { key, value } of fresh) {
      if (value !== undefined && !state.fits(key, value)) return true;
      this.reportChange(key, state.apply({ key, value }), value);
    }
    if (isOrigin) this.served();
    return false;
  }

  takePart(message: EphemeralMessageOf<'snapshot'>, from: Incarnation, now: number): void {
    const isOrigin = from === this.node.incarnation;
    if (message.version <= this.state.version && !(isOrigin && this.relays.size > 0)) return;
    const incoming = this.incomingOf(message, from, now);
    if (incoming === undefined) return;
    this.incoming = incoming;
    incoming.at = now;
    for (const { key, value } of message.entries) {
      if (!incoming.entries.has(key)) incoming.bytes += sizeOf(key, value);
      incoming.entries.set(key, value);
    }
    if (incoming.bytes > this.options.bytesMax) this.incoming = undefined;
    else if (incoming.entries.size >= message.total) this.adopt(incoming);
    // The origin does not repeat a part. This node asks again if the snapshot stays incomplete.
    if (isOrigin && this.incoming === undefined) this.served();
  }

  /** A relaying node is down. Its entries may be outdated, so they are requested again. */
  withdraw(incarnation: Incarnation): void {
    if (this.relays.has(incarnation)) this.state.invalidate();
    if (this.incoming?.from === incarnation || this.incoming?.relays.has(incarnation))
      this.incoming = undefined;
  }

  /** The origin is down. */
  forget(): void {
    for (const [key, value] of this.state.entries) this.reportChange(key, value, undefined);
  }

  private served(): void {
    this.unservedSince = Infinity;
    if (this.incoming === undefined) this.askedAt = -Infinity;
  }

  /**
   * The snapshot of this part. While one is being received, others are ignored, except those from the origin.
   */
  private incomingOf(
    message: EphemeralMessageOf<'snapshot'>,
    from: Incarnation,
    now: number,
  ): Incoming | undefined {
    const { incoming } = this;
    const { version } = message;
    if (incoming?.from === from && incoming.version === version) return incoming;
    const isOrigin = from === this.node.incarnation;
    // Only a later snapshot of the origin replaces one that still makes progress.
    const isPreferred = isOrigin && (incoming?.from !== from || version > incoming.version);
    if (incoming !== undefined && now - incoming.at <= this.options.silentMs && !isPreferred)
      return undefined;
    const relays = new Set(isOrigin ? [] : [...message.relays, from]);
    return { from, version, relays, entries: new Map(), bytes: 0, at: now };
  }

  private adopt({ version, relays, entries, bytes }: Incoming): void {
    const before = this.state.entries;
    this.incoming = undefined;
    this.relays = relays;
    this.state.replace(version, entries, bytes);
    for (const [key, value] of before) if (!entries.has(key)) this.reportChange(key, value, undefined);
    for (const [key, value] of entries) {
      const previous = before.get(key);
      if (previous === undefined || !value.equals(previous)) this.reportChange(key, previous, value);
    }
  }

  private reportChange(
    key: string,
    previous: EphemeralValue | undefined,
    value: EphemeralValue | undefined,
  ): void {
    const { node } = this;
    if (value !== undefined) this.report({ type: 'written', node, key, value, previous });
    else if (previous !== undefined) this.report({ type: 'deleted', node, key, previous });
  }
}
