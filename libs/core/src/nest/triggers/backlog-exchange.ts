/**
 * Keeps the backlogs of one listener on all nodes in step (L11). The leader publishes _receipts_. A node _offers_ the events that get
 * none, because the leader may have started after them, and a node that stops offers all its events to all others.
 */
import type { Cancel, Runtime } from '../../ports/runtime.js';
import type { ClusterBus } from '../bus/cluster-bus.js';
import type { LeaderOffers } from '../elections/leader-offers.js';
import type { ClusterEvent } from '../events/cluster-event.js';
import type { Backlog, Change } from '../leadership/backlog.js';
import type { LocalNode } from '../node/local-node.js';
import type { SentEvent, Subjects } from './subjects.js';

/** Receipts are gathered for so long, in milliseconds. A crash repeats their events. */
const GATHER_MS = 20;
/** Most receipts or offers in one message. */
const PAGE = 128;
/** Longest wait for the answer of a node, in milliseconds. */
const ANSWER_MS = 1_000;
/** Two nodes see a change within this time of each other, unless one is cut off. In milliseconds. */
const LAG_MS = 10_000;
/** An event that the leader has too is offered again after this time, in case its receipt is lost. In milliseconds. */
const AGAIN_MS = 30_000;

export interface Entry extends Change<ClusterEvent> {
  /** The monotonic time at which this node got it, or the node that has offered it. */
  readonly seenAt: number;
  /** The monotonic time from which it is offered. */
  offerAt: number;
}

interface Receipts {
  readonly token: number;
  readonly changes: readonly (readonly [subject: string, version: string])[];
}

interface Offer extends Change<SentEvent> {
  /** The version that the subject has on the sender. */
  readonly current: string;
  readonly ageMs: number;
}

/** `unsure`: one of the two nodes lags. */
type Verdict = 'kept' | 'finished' | 'unsure';

export interface ExchangeParts {
  readonly bus: ClusterBus;
  readonly subjects: Subjects;
  readonly offers: LeaderOffers;
  readonly node: LocalNode;
  readonly runtime: Runtime;
  /** The monotonic time since which this node has seen all changes. Undefined while it copies the store. */
  readonly findWatchStart: () => number | undefined;
}

export class BacklogExchange {
  /** The latest term that this node knows. The receipts of an earlier one may contradict what has been handled since. */
  token = 0;
  private readonly topics: { readonly receipts: string; readonly offers: string };
  private readonly ends: (() => void)[];
  private unsent: Receipts['changes'][number][] = [];
  private hasPublished = false;
  private gathering: Cancel | undefined;

  constructor(
    name: string,
    private readonly backlog: Backlog<Entry>,
    private readonly election: { readonly holdsWork: boolean },
    private readonly parts: ExchangeParts,
    private readonly adopt: (change: Change<ClusterEvent>, seenAt: number) => boolean,
  ) {
    const { bus } = parts;
    this.topics = { receipts: `nest-cluster:receipts:${name}`, offers: `nest-cluster:offers:${name}` };
    this.ends = [
      bus.handle(this.topics.receipts, ({ body }) => this.takeReceipts(body as Receipts)),
      bus.handle(this.topics.offers, ({ body }) => (body as Offer[]).map((offer) => this.judgeOffer(offer))),
    ];
  }

  /** Another node has this listener. */
  get hasPeers(): boolean {
    return this.listPeers().length > 0;
  }

  isPeer(name: string): boolean {
    return this.listPeers().includes(name);
  }

  addReceipt({ subject, version }: Entry): void {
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
    await this.sendOffers(leader, due, Infinity, (entry, verdict) => {
      if (verdict === 'finished') backlog.finish(entry);
      if (verdict === 'kept') entry.offerAt = now + AGAIN_MS;
    });
  }

  async offerToAll(timeoutMs: number): Promise<void> {
    const deadline = this.parts.runtime.mono() + Math.max(timeoutMs, ANSWER_MS);
    const entries = [...this.backlog.listLatest()];
    await Promise.all(this.listPeers().map((peer) => this.sendOffers(peer, entries, deadline)));
  }

  close(): void {
    this.gathering?.();
    for (const end of this.ends) end();
  }

  private listPeers(): readonly string[] {
    const { bus, node } = this.parts;
    if (!node.running?.data.isMember) return [];
    const self = node.running.plane.view().self.name;
    return bus.handlersOf(this.topics.offers).filter((name) => name !== self);
  }

  private takeUnsent(): Receipts {
    this.gathering?.();
    this.gathering = undefined;
    return { token: this.token, changes: this.unsent.splice(0) };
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

  private takeReceipts({ token, changes }: Receipts): void {
    if (token < this.token) return;
    this.token = token;
    for (const [subject, version] of changes)
      this.backlog.takeReceipt(subject, version, this.parts.subjects.readVersion(subject) === version);
  }

  /** Ends at the first page without an answer. The events stay in the backlog then. */
  private async sendOffers(
    peer: string,
    entries: readonly Entry[],
    deadline: number,
    judged?: (entry: Entry, verdict: Verdict | undefined) => void,
  ): Promise<void> {
    const { bus, runtime } = this.parts;
    for (let start = 0; start < entries.length && runtime.mono() < deadline; start += PAGE) {
      const page = entries.slice(start, start + PAGE).flatMap((entry) => {
        const offer = this.backlog.includes(entry) && this.describe(entry, peer);
        return offer ? [{ entry, offer }] : [];
      });
      if (page.length === 0) continue;
      const verdicts: unknown = await bus
        .request(
          peer,
          this.topics.offers,
          page.map(({ offer }) => offer),
          { timeoutMs: ANSWER_MS },
        )
        .catch(() => undefined);
      if (!Array.isArray(verdicts)) return;
      page.forEach(({ entry }, at) => judged?.(entry, verdicts[at] as Verdict | undefined));
    }
  }

  private describe({ subject, version, event, seenAt }: Entry, peer: string): Offer | undefined {
    const { subjects, offers, runtime } = this.parts;
    const sent = subjects.pack(event);
    // After a cut, this node gets old changes together with the news of a node that has started meanwhile.
    const isOld = [...offers.listOfferers()].some(
      ({ node, metAt }) => node.name === peer && seenAt < metAt + LAG_MS && subject.startsWith('k'),
    );
    const ageMs = isOld ? Infinity : runtime.mono() - seenAt;
    return sent && { subject, version, event: sent, current: subjects.readVersion(subject), ageMs };
  }

  private judgeOffer({ subject, version, event, current, ageMs }: Offer): Verdict {
    const { subjects, runtime, findWatchStart } = this.parts;
    const [watchStart, seenAt] = [findWatchStart(), runtime.mono() - ageMs];
    if (this.backlog.has(subject)) return 'kept';
    if (watchStart === undefined || subjects.readVersion(subject) !== current) return 'unsure';
    const wasWatching = seenAt > watchStart + LAG_MS && !subjects.isUnseenEnd(subject, version);
    // A node that holds its work drops the changes that it sees, so it has finished none.
    if (!this.election.holdsWork && (wasWatching || this.backlog.hasFollowed(subject))) return 'finished';
    const built = subjects.unpack(event);
    return built && this.adopt({ subject, version, event: built }, seenAt) ? 'kept' : 'finished';
  }
}
