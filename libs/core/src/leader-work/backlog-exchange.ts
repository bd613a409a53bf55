/**
 * Keeps the backlogs of one listener on all nodes in step (L11). The leader publishes _receipts_. A node _offers_ the events that get
 * none, because the leader may have started after them.
 */
import type { Cancel, Runtime } from '../support/runtime.js';
import type { ClusterBus } from '../messages/cluster-bus.js';
import type { LeaderOffers, OfferedMethod } from '../elections/leader-offers.js';
import type { Backlog, Change } from '../leadership/backlog.js';
import type { LocalNode } from '../node/local-node.js';
import { includesCall, type Call } from './attempt-record.js';
import { keyOfSubject, type EventChange, type SentEvent, type Subjects } from './subjects.js';

/** Receipts are gathered for so long, in milliseconds. A crash repeats their events. */
const GATHER_MS = 20;
/** Most receipts or offers in one message. */
const PAGE = 128;
/** A page of offers ends when its values have this size. */
const PAGE_BYTES = 262_144;
/** So many of the latest receipts are kept. A leader names fewer calls at once. */
const KEPT_RECEIPTS = 1_024;
/** Longest wait for the answer of a node, in milliseconds. */
export const ANSWER_MS = 1_000;
/** Two nodes see a change within this time of each other, unless one is cut off. In milliseconds. */
const LAG_MS = 10_000;
/** An event that the leader has too is offered again after this time, in case its receipt is lost. In milliseconds. */
const AGAIN_MS = 30_000;
const RECEIPTS = 'nest-cluster:receipts:';

export interface Entry extends EventChange {
  /** The monotonic time at which this node got it. */
  readonly addedAt: number;
  /** The monotonic time at which this node got it, or the node that has offered it. */
  readonly seenAt: number;
  /** The monotonic time from which it is offered. */
  offerAt: number;
}

interface Receipts {
  readonly token: number;
  readonly changes: readonly Call[];
  /** Those of subjects with further events. A node of 0.9.0 must not get them, because it would take those for finished too. */
  readonly steps?: readonly Call[];
}

interface Offer extends Omit<Change<SentEvent>, 'value'> {
  /** The version that the subject has on the sender. */
  readonly current: string;
  readonly ageMs: number;
}

/** `unsure`: one of the two nodes lags. */
export type Verdict = 'kept' | 'finished' | 'unsure';

export interface ExchangeParts {
  readonly bus: ClusterBus;
  readonly subjects: Subjects;
  readonly offers: LeaderOffers;
  readonly node: LocalNode;
  readonly runtime: Runtime;
  readonly bodyBytesMax: number;
}

export interface ExchangeOwner {
  readonly election: { readonly holdsWork: boolean };
  /** The monotonic time since which this node has seen all changes. Undefined while it copies the store. */
  findWatchStart(): number | undefined;
  /** Returns false if no decorator selects the event. */
  adopt(change: EventChange, seenAt: number): boolean;
  /** An offered write has come without a value, and its key is gone. */
  noteLoss(): void;
}

/** The name of a listener in topics and records. */
export function nameListener({ label, election }: OfferedMethod): string {
  return (election === undefined ? label : `${label}:${election}`).replaceAll('*', '_');
}

export class BacklogExchange {
  /** The latest term that this node knows. The receipts of an earlier one may contradict what has been handled since. */
  token = 0;
  readonly latestReceipts: Call[] = [];
  private readonly topics: Readonly<Record<'receipts' | 'offers' | 'position', string>>;
  private readonly ends: (() => void)[];
  private endOffers: (() => void) | undefined;
  private unsent: Call[] = [];
  private hasPublished = false;
  private gathering: Cancel | undefined;
  private enteredAt = -Infinity;

  constructor(
    name: string,
    private readonly backlog: Backlog<Entry>,
    private readonly parts: ExchangeParts,
    private readonly owner: ExchangeOwner,
  ) {
    const { bus } = parts;
    this.topics = {
      receipts: RECEIPTS + name,
      offers: `nest-cluster:offers:${name}`,
      position: `nest-cluster:position:${name}`,
    };
    this.ends = [
      // It only says that this node keeps the position.
      bus.handle(this.topics.position, () => undefined),
      bus.handle(this.topics.receipts, ({ body }) => this.takeReceipts(body as Receipts)),
    ];
    this.takeOffers();
  }

  /** Another node has this listener. */
  get hasPeers(): boolean {
    return this.listPeers().length > 0;
  }

  isPeer(name: string): boolean {
    return this.listPeers().includes(name);
  }

  /** Whether that node has a listener with this name. */
  hasListener(node: string, name: string): boolean {
    const { bus, node: self } = this.parts;
    return self.running?.data.isMember === true && bus.handlersOf(RECEIPTS + name).includes(node);
  }

  /** A node of 0.9.0 has this listener, and finishes events without moving the position. */
  get hasFormerPeer(): boolean {
    return this.listPeers().some((name) => !this.parts.bus.handlersOf(this.topics.position).includes(name));
  }

  listPeers(): readonly string[] {
    const { bus, node } = this.parts;
    if (!node.running?.data.isMember) return [];
    const self = node.running.plane.view().self.name;
    return bus.handlersOf(this.topics.offers).filter((name) => name !== self);
  }

  /** This node has been outside of the cluster, so it has followed no subject. */
  enterAgain(): void {
    this.enteredAt = this.parts.runtime.mono();
    this.backlog.age();
    this.backlog.age();
    this.takeOffers();
  }

  /** A node that hands its own events over could not pass on further ones. */
  refuseOffers(): void {
    this.endOffers?.();
    this.endOffers = undefined;
  }

  /** Whether this change is among the latest that a leader has finished. */
  hasReceipt(call: Call): boolean {
    return includesCall(this.latestReceipts, call) && !this.backlog.find(...call);
  }

  addReceipt({ subject, version }: Entry): void {
    this.keepReceipt([subject, version]);
    if (this.unsent.push([subject, version]) >= PAGE) this.publishReceipts();
    else this.gathering ??= this.parts.runtime.background(GATHER_MS, () => this.publishReceipts());
  }

  /** Resolves when the other nodes have all receipts, so that the next leader repeats nothing. */
  async confirmReceipts(): Promise<void> {
    if (!this.hasPublished && this.unsent.length === 0) return;
    const receipts = this.takeUnsent();
    this.hasPublished = false;
    const { bus } = this.parts;
    await Promise.allSettled(
      this.listPeers().map((peer) =>
        bus.request(peer, this.topics.receipts, receipts, { timeoutMs: ANSWER_MS }),
      ),
    );
  }

  /** Offers the events that are due for it. Those that the leader has finished end here too. */
  async offerToLeader(leader: string, offersAll: boolean): Promise<void> {
    const { backlog } = this;
    const now = this.parts.runtime.mono();
    const due = [...backlog.listLatest()].filter(({ offerAt }) => offersAll || offerAt <= now);
    for (const entry of due) entry.offerAt = now;
    await this.sendOffers(leader, due, undefined, (entry, verdict) => {
      if (verdict === 'finished') backlog.finish(entry);
      if (verdict === 'kept') entry.offerAt = now + AGAIN_MS;
    });
  }

  /**
   * Ends at the first page without an answer. The events stay in the backlog then. A node that stops has a `deadline`, and waits until
   * then for each answer.
   */
  async sendOffers(
    peer: string,
    entries: readonly Entry[],
    deadline: number | undefined,
    judged: (entry: Entry, verdict: Verdict | undefined) => void,
  ): Promise<void> {
    const { bus, runtime } = this.parts;
    for (const page of this.listPages(entries, peer, deadline !== undefined)) {
      const timeoutMs = deadline === undefined ? ANSWER_MS : Math.ceil(deadline - runtime.mono());
      if (timeoutMs <= 0) return;
      const verdicts: unknown = await bus
        .request(peer, this.topics.offers, [...page.values()], { timeoutMs })
        .catch(() => undefined);
      if (!Array.isArray(verdicts)) return;
      [...page.keys()].forEach((entry, at) => judged(entry, verdicts[at] as Verdict | undefined));
    }
  }

  close(): void {
    this.gathering?.();
    this.refuseOffers();
    for (const end of this.ends) end();
  }

  private takeOffers(): void {
    this.endOffers ??= this.parts.bus.handle(this.topics.offers, ({ body }) =>
      (body as Offer[]).map((offer) => this.judgeOffer(offer)),
    );
  }

  private keepReceipt(call: Call): void {
    if (this.latestReceipts.push(call) > 2 * KEPT_RECEIPTS) this.latestReceipts.splice(0, KEPT_RECEIPTS);
  }

  private takeUnsent(): Receipts {
    this.gathering?.();
    this.gathering = undefined;
    const receipts = { token: this.token, changes: [] as Call[], steps: [] as Call[] };
    for (const call of this.unsent.splice(0))
      receipts[this.backlog.has(call[0]) ? 'steps' : 'changes'].push(call);
    return receipts;
  }

  private publishReceipts(): void {
    const receipts = this.takeUnsent();
    if (!this.hasPeers) return;
    this.hasPublished = true;
    try {
      this.parts.bus.publish(this.topics.receipts, receipts, { self: false });
    } catch {
      // The other nodes will offer these events, and learn that they are finished.
    }
  }

  private takeReceipts({ token, changes, steps = [] }: Receipts): void {
    if (token < this.token) return;
    this.token = token;
    this.takeFinished([...steps, ...changes]);
  }

  takeFinished(calls: readonly Call[]): void {
    // What a node has while it copies the store may change without an event.
    const isWatching = this.owner.findWatchStart() !== undefined;
    for (const call of calls) {
      const [subject, version] = call;
      const isCurrent = isWatching && this.parts.subjects.readVersion(subject) === version;
      this.backlog.takeReceipt(subject, version, isCurrent);
      this.keepReceipt(call);
    }
  }

  /** Each page is made when it is needed, because events finish meanwhile. */
  private *listPages(entries: readonly Entry[], peer: string, isLast: boolean): Generator<Map<Entry, Offer>> {
    const bytesMax = Math.min(PAGE_BYTES, this.parts.bodyBytesMax / 4);
    let [page, bytes] = [new Map<Entry, Offer>(), 0];
    for (const entry of entries) {
      const offer = this.backlog.includes(entry) && this.describe(entry, peer, isLast);
      if (!offer) continue;
      page.set(entry, offer);
      bytes += 'value' in offer.event ? (offer.event.value?.length ?? 0) : 0;
      if (page.size < PAGE && bytes < bytesMax) continue;
      yield page;
      [page, bytes] = [new Map<Entry, Offer>(), 0];
    }
    if (page.size > 0) yield page;
  }

  private describe(entry: Entry, peer: string, isLast: boolean): Offer | undefined {
    const { subject, version, event, value, seenAt } = entry;
    const { subjects, offers, runtime, bodyBytesMax } = this.parts;
    const sent = subjects.pack(event, value && value.byteLength <= bodyBytesMax / 2 ? value : undefined);
    // After a cut, this node gets old changes together with the news of a node that has started meanwhile.
    const isOld =
      keyOfSubject(subject) !== undefined &&
      [...offers.listOfferers()].some(({ node, metAt }) => node.name === peer && seenAt < metAt + LAG_MS);
    // This node may have seen the change late, and no further offer would mend a wrong guess.
    const ageMs = isOld || isLast ? Infinity : runtime.mono() - seenAt;
    return sent && { subject, version, event: sent, current: subjects.readVersion(subject), ageMs };
  }

  private judgeOffer({ subject, version, event, current, ageMs }: Offer): Verdict {
    const { backlog, owner } = this;
    const { subjects, runtime } = this.parts;
    const [watchStart, seenAt] = [owner.findWatchStart(), runtime.mono() - ageMs];
    const latest = backlog.findLatest(subject);
    if (latest && (latest.addedAt >= this.enteredAt || latest.version === version)) return 'kept';
    if (watchStart === undefined || subjects.readVersion(subject) !== current) return 'unsure';
    const wasWatching = seenAt > watchStart + LAG_MS && !subjects.isUnseenEnd(subject, version);
    // A node that holds its work drops the changes that it sees, so it has finished none.
    if (!owner.election.holdsWork && (wasWatching || backlog.hasFollowed(subject, version)))
      return 'finished';
    const built = subjects.unpack(event);
    if (built === undefined) owner.noteLoss();
    return built && owner.adopt({ subject, version, ...built }, seenAt) ? 'kept' : 'finished';
  }
}
