/**
 * Ephemeral entries of all live nodes. Each node sends its changes to all peers at once, and repeats its version
 * until they have acknowledged it. A node that detects a missed change requests it from the origin. If nothing
 * arrives from the origin, it asks all peers in turn, which bridges the missing link.
 *
 * After van Renesse et al., Efficient Reconciliation and Flow Control for Anti-Entropy Protocols, 2008
 * (Scuttlebutt): one version for all writes of a node, and an exchange of later changes.
 */
import { invariant } from '../error.js';
import type { Instant } from '../instant.js';
import type { Incarnation } from '../node.js';
import { LinkStates, type LinkEvent } from './links.js';
import type {
  EphemeralConfig,
  EphemeralEffect,
  EphemeralInput,
  EphemeralMachine,
  EphemeralValue,
} from './machine.js';
import type { KeyChange, EphemeralMessage, MessageAbout, Want } from './message.js';
import { OriginState } from './origin-state.js';
import { OwnChanges } from './own-changes.js';
import { Remote } from './remote.js';
import { Transfers } from './transfers.js';

const NOTHING: ReadonlyMap<string, EphemeralValue> = new Map();

/** Creates the state machine for ephemeral entries of one node. */
export function createEphemeral(config: EphemeralConfig): EphemeralMachine {
  return new Ephemeral(config);
}

class Ephemeral implements EphemeralMachine {
  private readonly own: OriginState;
  private readonly links = new LinkStates();
  private readonly remotes = new Map<Incarnation, Remote>();
  private readonly transfers: Transfers;
  private readonly ownChanges: OwnChanges;
  private effects: EphemeralEffect[] = [];
  private now = 0;
  private askAt = Infinity;
  private asked = 0;

  constructor(private readonly config: EphemeralConfig) {
    const { bytesMax, logMax, partBytes } = config.options;
    this.own = new OriginState(bytesMax, logMax);
    // Version 0 means unknown, but an empty set of entries is known.
    this.own.replace(1, new Map(), 0);
    const send = (to: readonly Incarnation[], message: EphemeralMessage): void => this.send(to, message);
    this.transfers = new Transfers(this.links, partBytes, send);
    this.ownChanges = new OwnChanges(config, this.own, this.links, this.transfers, send);
  }

  step(input: EphemeralInput, { mono }: Instant): EphemeralEffect[] {
    this.now = mono;
    this.handle(input);
    const { effects } = this;
    if (effects.length > 0) this.effects = [];
    return effects;
  }

  nextDeadline(): number {
    if (this.ownChanges.isWaiting) return -Infinity;
    if (this.transfers.isWaiting) return this.now;
    if (this.links.open.length === 0) return Infinity;
    return Math.min(this.ownChanges.nextDeadline, this.askAt);
  }

  fits(key: string, value: EphemeralValue): boolean {
    return this.own.fits(key, value);
  }

  versionOf(incarnation: Incarnation): number {
    return (incarnation === this.self ? this.own : this.remotes.get(incarnation)?.state)?.version ?? 0;
  }

  entriesOf(incarnation: Incarnation): ReadonlyMap<string, EphemeralValue> {
    if (incarnation === this.self) return this.own.entries;
    return this.remotes.get(incarnation)?.state.entries ?? NOTHING;
  }

  private get self(): Incarnation {
    return this.config.self.incarnation;
  }

  private handle(input: EphemeralInput): void {
    switch (input.type) {
      case 'write':
        invariant(this.own.fits(input.key, input.value), 'an ephemeral entry is written only where it fits');
        return this.change(input);
      case 'delete':
        return this.own.entries.has(input.key)
          ? this.change({ key: input.key, value: undefined })
          : undefined;
      case 'peerUp': {
        const { incarnation } = input.node;
        if (incarnation === this.self || this.remotes.has(incarnation)) return;
        const report = (change: Extract<EphemeralEffect, { readonly type: 'change' }>['change']): void =>
          void this.effects.push({ type: 'change', change });
        const remote = new Remote(input.node, this.config.options, this.now, report);
        this.remotes.set(incarnation, remote);
        this.unserved(remote);
        return this.askOrigin(remote);
      }
      case 'peerSeen': {
        const remote = this.remotes.get(input.incarnation);
        if (remote === undefined) return;
        if (!input.seen) return this.unserved(remote);
        return remote.isUnserved ? this.askOrigin(remote) : undefined;
      }
      case 'peerDown': {
        const { incarnation } = input.node;
        this.remotes.get(incarnation)?.forget();
        this.remotes.delete(incarnation);
        for (const remote of this.remotes.values()) remote.withdraw(incarnation);
        return;
      }
      case 'linkClosed':
        this.transfers.end(input.incarnation);
        return this.changeLink(input.incarnation, input.type);
      case 'linkOpened':
        return this.changeLink(input.peer.incarnation, input.type);
      case 'congested':
      case 'drained':
        return this.changeLink(input.incarnation, input.type);
      case 'message':
        return this.receive(input.from, input.message);
      case 'flush':
        return this.ownChanges.flush(this.now);
      case 'tick':
        return this.tick();
    }
  }

  private changeLink(peer: Incarnation, input: LinkEvent): void {
    // The peer detects missed changes by the version.
    if (this.links.change(peer, input)) this.ownChanges.announce([peer], this.now);
    if (!this.links.isOpen(peer)) this.ownChanges.interrupted(peer);
    const remote = this.remotes.get(peer);
    if (remote !== undefined && input === 'linkClosed') this.unserved(remote);
  }

  private change({ key, value }: KeyChange): void {
    const { self: node } = this.config;
    const previous = this.own.apply({ key, value });
    if (value !== undefined)
      this.effects.push({ type: 'change', change: { type: 'written', node, key, value, previous } });
    else if (previous !== undefined)
      this.effects.push({ type: 'change', change: { type: 'deleted', node, key, previous } });
  }

  private receive(from: Incarnation, message: EphemeralMessage): void {
    if (message.type === 'ask') this.answer(from, message.wants);
    else if (message.type === 'unreached') this.pass(from, message.nodes);
    else if (message.type !== 'ack') this.take(from, message);
    else this.ownChanges.acked(from, message.version);
  }

  private take(from: Incarnation, message: MessageAbout): void {
    const remote = this.remotes.get(message.origin);
    if (remote === undefined) return;
    const isOrigin = from === message.origin;
    if (!isOrigin && remote.isServed(this.now)) return this.compare(remote, message);
    if (!isOrigin && ![from, ...message.relays].every((node) => this.isUp(node))) return;
    if (message.type === 'snapshot') return remote.takePart(message, from, this.now);
    const isMissing = remote.takeChanges(message, from);
    if (!isOrigin) return;
    if (isMissing) {
      this.unserved(remote);
      this.askOrigin(remote);
    } else if (message.changes.length === 0)
      this.send([from], { type: 'ack', version: remote.state.version });
  }

  /** Another node knows a later version. The origin is asked first, because only it is trusted while it answers. */
  private compare(remote: Remote, message: MessageAbout): void {
    if (message.type !== 'changes' || message.after <= remote.state.version) return;
    this.unserved(remote);
    this.askOrigin(remote);
  }

  /** Sends these nodes the version of the origin, which they do not get from it. */
  private pass(origin: Incarnation, nodes: readonly Incarnation[]): void {
    const remote = this.remotes.get(origin);
    if (remote === undefined) return;
    const to = nodes.filter((node) => this.links.isOpen(node));
    const { version } = remote.state;
    this.send(to, { type: 'changes', origin, relays: [...remote.relays], after: version, changes: [] });
  }

  private answer(to: Incarnation, wants: readonly Want[]): void {
    if (!this.links.isOpen(to)) return;
    for (const { origin, version } of wants) {
      const remote = this.remotes.get(origin);
      const state = origin === this.self ? this.own : remote?.state;
      if (state === this.own && version === state.version) this.ownChanges.announce([to], this.now);
      if (state === undefined || state.version === 0 || version === state.version) continue;
      const relays = [...(remote?.relays ?? [])];
      const changes = state.since(version);
      if (changes !== undefined)
        this.transfers.sendChanges([to], { origin, relays, after: version, changes });
      else if (version < state.version) this.transfers.begin(to, origin, relays, state);
    }
  }

  private tick(): void {
    const { askMs } = this.config.options;
    this.ownChanges.flush(this.now);
    this.transfers.work();
    this.ownChanges.tick(this.now);
    if (this.now < this.askAt) return;
    this.askNext();
    this.askAt = this.now + askMs;
    let next = Infinity;
    for (const remote of this.remotes.values()) next = Math.min(next, remote.askOthersAt);
    this.askAt = Math.max(this.askAt, next);
  }

  /** The origin does not keep its entries up to date here, so other peers are asked after a while. */
  private unserved(remote: Remote): void {
    remote.unserved(this.now);
    this.askAt = Math.min(this.askAt, remote.askOthersAt);
  }

  private askOrigin(remote: Remote): void {
    const origin = remote.node.incarnation;
    if (!this.links.isOpen(origin) || !remote.mayAskOrigin(this.now)) return;
    this.send([origin], { type: 'ask', wants: [{ origin, version: remote.versionFor(origin) }] });
  }

  /** Asks the next peer about all origins that do not keep this node up to date themselves. */
  private askNext(): void {
    const { open } = this.links;
    const peer = open[this.asked++ % open.length];
    if (peer === undefined) return;
    const wants: Want[] = [];
    for (const [origin, remote] of this.remotes)
      if (this.now >= remote.askOthersAt) wants.push({ origin, version: remote.versionFor(peer) });
    if (wants.length > 0) this.send([peer], { type: 'ask', wants });
  }

  private isUp(incarnation: Incarnation): boolean {
    return incarnation === this.self || this.remotes.has(incarnation);
  }

  private send(to: readonly Incarnation[], message: EphemeralMessage): void {
    if (to.length > 0) this.effects.push({ type: 'send', to, message });
  }
}
