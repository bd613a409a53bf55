/**
 * Gossip of one incarnation, from `start` to `stop`: queries for other nodes, answers their queries, and
 * remembers contact points.
 *
 * A query contains the address of its sender, so every node that receives it can dial the sender.
 * Only new nodes get answers; the others hear the regular queries. A node answers to the whole group after a random delay, and not at all if
 * three others have answered by then. A query to two hundred nodes thus causes only a few answers.
 */
import type { ContactPoint, StrategyContext } from '../../backend/cluster-strategy.js';
import { contactPoint, isLoopback, isWildcard } from '../../support/contact-point.js';
import { runtimeOf, type Cancel } from '../../support/runtime.js';
import { GossipSockets } from './sockets.js';
import type { GossipMessage } from './datagram.js';
import { DatagramSeal } from './datagram.js';
import { addressTowards } from './interfaces.js';
import { ReplayGuard } from './replay-guard.js';
import type { GossipSettings } from './settings.js';

/**
 * Times of the first queries after the start, in milliseconds, each with a jitter of up to a half. Datagrams
 * may get lost.
 */
const FIRST_ASKS_MS = [100, 300, 800, 2_000];
const ANSWER_AFTER_MS = { min: 20, max: 200 };
/** A node does not answer if this many others have. */
const ANSWERS_ENOUGH = 3;
/** Time for which a node counts as new, in milliseconds. It covers the first queries. */
const NEW_MS = 4_000;
/** Time that a contact point is kept after its last datagram, in milliseconds. */
const CONTACT_MS = 600_000;
const CONTACTS_MAX = 4_096;

interface Contact {
  readonly at: ContactPoint;
  readonly loopback: boolean;
  readonly receivedAt: number;
  /** Monotonic time of its first datagram. */
  readonly metAt: number;
}

export class GossipSession {
  private readonly seal: DatagramSeal;
  private readonly replays = new ReplayGuard();
  private readonly sockets: GossipSockets;
  private readonly contacts = new Map<string, Contact>();
  /** Addresses of this machine in the networks of the other nodes. */
  private readonly ownHosts = new Set<string>();
  private readonly timers = new Set<Cancel>();
  private counter = 0;
  /** Number of answers from others while this node's answer is pending; undefined if none is pending. */
  private answersReceived: number | undefined;

  constructor(
    settings: GossipSettings,
    private readonly context: StrategyContext,
  ) {
    this.seal = new DatagramSeal(context.cluster, context.secrets);
    this.sockets = new GossipSockets(settings, context.loopbackOnly, (datagram, source) =>
      this.receive(datagram, source),
    );
  }

  async open(): Promise<void> {
    await this.ask();
    for (const afterMs of FIRST_ASKS_MS)
      this.later(afterMs * (0.5 + runtimeOf(this.context).random()), () => this.send('ask'));
  }

  /**
   * Sends another query. Returns the known contact points; answers arrive through `found`. Includes this node's
   * own address if others reach it at another one than it advertises: the first address of a virtual machine
   * often belongs to a NAT.
   */
  async discover(): Promise<readonly ContactPoint[]> {
    await this.ask();
    const oldest = runtimeOf(this.context).wall() - CONTACT_MS;
    for (const [incarnation, { receivedAt }] of this.contacts)
      if (receivedAt < oldest) this.contacts.delete(incarnation);
    const { host, port } = this.context.self;
    const own = this.ownHosts.has(host) ? [] : [...this.ownHosts].map((each) => contactPoint(each, port));
    return [...own, ...[...this.contacts.values()].map(({ at }) => at)];
  }

  /** Stops sending and answering (D4). */
  close(): void {
    for (const timer of this.timers) timer();
    this.timers.clear();
    this.sockets.close();
  }

  private async ask(): Promise<void> {
    const problem = await this.sockets.refresh();
    if (problem) this.context.note?.(`skipped network interfaces: ${problem}`);
    this.send('ask');
  }

  private later(afterMs: number, act: () => void): void {
    const timer = runtimeOf(this.context).after(afterMs, () => {
      this.timers.delete(timer);
      act();
    });
    this.timers.add(timer);
  }

  private send(kind: GossipMessage['kind']): void {
    const { cluster, self } = this.context;
    const { incarnation, name, host, port } = self;
    this.sockets.send(() => {
      const counter = ++this.counter;
      return this.seal.seal({
        kind,
        cluster,
        incarnation,
        name,
        host,
        port,
        sent: runtimeOf(this.context).wall(),
        counter,
      });
    });
  }

  private receive(datagram: Buffer, source: string): void {
    const opened = this.seal.open(datagram);
    if ('reason' in opened) return this.context.rejected(opened.reason, `${opened.detail} (from ${source})`);
    const { kind, incarnation, name, host, counter, sent } = opened.message;
    if (incarnation === this.context.self.incarnation) return;
    // Otherwise everyone who can send a datagram could make all nodes dial any host.
    if (this.context.loopbackOnly && !isWildcard(host) && !isLoopback(host))
      return this.context.rejected(
        'gossipForged',
        `${name} claims to be on another machine (from ${source})`,
      );
    const replay = this.replays.check(incarnation, counter, sent, runtimeOf(this.context).wall());
    if (replay) return this.context.rejected('gossipReplayed', `${replay} (${name}, from ${source})`);
    const before = this.contacts.get(incarnation)?.at;
    const { at, metAt } = this.remember(opened.message, source);
    const isNew = runtimeOf(this.context).mono() - metAt < NEW_MS;
    // It takes long to read the interfaces, and a new node repeats its datagrams quickly.
    if (at !== before || !isNew) {
      const ownHost = addressTowards(source);
      if (ownHost !== undefined) this.ownHosts.add(ownHost);
    }
    if (kind === 'ask' || at !== before) this.context.found([at]);
    if (kind === 'ask' && isNew) this.answerSoon();
    if (kind === 'here' && this.answersReceived !== undefined) this.answersReceived++;
  }

  /**
   * Stores the sender's address. An address from a network takes precedence over loopback, because other
   * nodes can reach it. Virtual machines behind a NAT may all have the same first address.
   */
  private remember({ incarnation, host, port }: GossipMessage, source: string): Contact {
    const isAmbiguous = isWildcard(host) || host === this.context.self.host;
    const from = isAmbiguous ? source : host;
    const known = this.contacts.get(incarnation);
    const received = {
      metAt: known?.metAt ?? runtimeOf(this.context).mono(),
      at: contactPoint(from, port),
      loopback: from.startsWith('127.'),
      receivedAt: runtimeOf(this.context).wall(),
    };
    const contact =
      known && received.loopback && !known.loopback
        ? { ...known, receivedAt: received.receivedAt }
        : received;
    this.contacts.delete(incarnation);
    this.contacts.set(incarnation, contact);
    if (this.contacts.size > CONTACTS_MAX) {
      const [oldest] = this.contacts.keys();
      if (oldest !== undefined) this.contacts.delete(oldest);
    }
    return contact;
  }

  private answerSoon(): void {
    if (this.answersReceived !== undefined) return;
    this.answersReceived = 0;
    // The new node may be the one that dials first, and few nodes need little time to hear each other's answers.
    const { min } = ANSWER_AFTER_MS;
    const max = Math.min(ANSWER_AFTER_MS.max, min * this.contacts.size);
    this.later(min + runtimeOf(this.context).random() * (max - min), () => {
      if ((this.answersReceived ?? 0) < ANSWERS_ENOUGH) this.send('here');
      this.answersReceived = undefined;
    });
  }
}
