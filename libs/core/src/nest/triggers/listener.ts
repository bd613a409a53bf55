/** One leader-only method with all its decorators for events. Each node fills its backlog, and the leader empties it as a task (L11). */
import { inCleanContext } from '../../ports/clean-context.js';
import { untilAborted } from '../../ports/abort.js';
import { inBackground, onGrid, type Cancel } from '../../ports/runtime.js';
import { endOf, isAbortOf } from '../application-call.js';
import type { ClusterEvent } from '../events/cluster-event.js';
import type { ClusterEvents } from '../events/cluster-events.js';
import type { EventHandler } from '../events/handler.explorer.js';
import { Overflow, type Standing } from '../events/overflow.js';
import { Backlog, type Change } from '../leadership/backlog.js';
import { watchSignalUse } from '../leadership/current-work.js';
import { electionNameOf, mayWork } from '../leadership/leader-only.rules.js';
import type { Leadership } from '../leadership/leadership.js';
import type { TermEvent } from '../leadership/task.js';
import { LoopBudget } from '../loop-budget.js';
import { TextLogger } from '../text-logger.js';
import { BacklogExchange, type Entry, type ExchangeParts } from './backlog-exchange.js';
import { isOwnEvent } from './refusals.js';
import { holdsWithin } from '../with-timeout.js';
import { GONE, THERE, type SharedChange } from './subjects.js';

/** An event without a receipt is offered to the leader after about this time, in milliseconds. */
const OFFER_MS = 1_000;
/** A backlog remembers a subject for at least so long, in milliseconds. */
const AGE_MS = 30_000;
/** The version of an event that describes the view of one node, and gets no receipt. */
const LOCAL = '';

export class Listener {
  readonly handlers: EventHandler[] = [];
  private readonly backlog = new Backlog<Entry>();
  private readonly exchange: BacklogExchange;
  private readonly overflow = new Overflow();
  private readonly turn: LoopBudget;
  /** The subjects of the events that describe only the view of this node. */
  private readonly views = new Set<string>();
  private wake: (() => void) | undefined;
  private reviews: Cancel | undefined;
  private agedAt = 0;
  private offeredToken = 0;
  private isOffering = false;
  private hasOverflowed = false;

  constructor(
    name: string,
    private readonly label: string,
    readonly election: Leadership,
    private readonly events: ClusterEvents,
    private readonly parts: ExchangeParts,
  ) {
    this.turn = new LoopBudget(parts.runtime);
    this.exchange = new BacklogExchange(name, this.backlog, election, parts, (change, seenAt) =>
      this.add(change, seenAt),
    );
  }

  takeChange(change: SharedChange): void {
    const { election } = this;
    if (!mayWork(election)) {
      // A node that was cut off has seen all others go. It must not report that once they are back.
      if (change.version === THERE) this.backlog.drop(change.subject);
      if (change.isReplay || election.holdsWork || this.isLeftToLeader(change)) return;
    }
    this.add(change);
  }

  /** Another leader has a view of its own, so such an event waits only while this node may be the next leader. */
  takeView(event: ClusterEvent): void {
    const subject = `v${event.type}`;
    if (!mayWork(this.election)) {
      if (this.hasOtherLeader || this.election.holdsWork || isOwnEvent(event.type)) return;
      this.backlog.drop(subject);
      // The event about the next leader follows the start of its term.
      if ('leader' in event && event.leader === null) return;
    }
    if (this.add({ subject, version: LOCAL, event })) this.views.add(subject);
  }

  noteLeader(): void {
    if (!this.hasOtherLeader) return;
    for (const subject of this.views) this.backlog.drop(subject);
    void this.review();
  }

  /** Empties the backlog until the term ends. */
  async lead({ signal, token }: TermEvent): Promise<void> {
    const { backlog, exchange } = this;
    exchange.token = token;
    signal.addEventListener('abort', () => this.wake?.(), { once: true });
    while (!signal.aborted) {
      const entry = backlog.take();
      if (entry === undefined) {
        this.hasOverflowed = false;
        await new Promise<void>((resolve) => (this.wake = resolve));
      } else if (await this.turn.spend(this.handle(entry.event, signal))) {
        backlog.finish(entry);
        if (entry.version !== LOCAL) exchange.addReceipt(entry);
      } else await untilAborted(new Promise(() => undefined), signal);
    }
    backlog.release();
    await exchange.confirmReceipts();
  }

  /** A leader of 0.8.0 has handled this departure. */
  noteDeparture(incarnation: string): void {
    this.backlog.takeReceipt(`n${incarnation}`, GONE, false);
  }

  /** The last node has no successor, so it empties its backlog before it stops. */
  async drain(timeoutMs: number): Promise<void> {
    const isDone = (): boolean =>
      this.backlog.size === 0 || !mayWork(this.election) || this.exchange.hasPeers;
    await holdsWithin(timeoutMs, isDone, this.parts.runtime);
  }

  async handOver(timeoutMs: number): Promise<void> {
    const { size } = this.backlog;
    if (size > 0 && !this.exchange.hasPeers)
      new TextLogger('ClusterEvents').warn(
        `${this.label} loses ${size} unfinished events, because no other node has that method; start the next node before you stop the last one, or raise shutdownTimeoutMs`,
      );
    await this.exchange.offerToAll(timeoutMs);
  }

  close(): void {
    this.handlers.length = 0;
    this.reviews?.();
    this.exchange.close();
  }

  private get hasOtherLeader(): boolean {
    return this.election.leader !== null && !this.election.isLastLeader;
  }

  /**
   * A leader of 0.8.0 handles its events without receipts, and one that has this method under another name sends none for this name. Its
   * own departure must still reach the next leader.
   */
  private isLeftToLeader({ event }: Change<ClusterEvent>): boolean {
    const { offers } = this.parts;
    const leader = offers.findOfferer(this.election.leader?.incarnation);
    if (leader === undefined) return false;
    if (event.type === 'nodeDown' && (leader.isFormer || event.node.incarnation === leader.node.incarnation))
      return false;
    return (
      leader.isFormer || offers.hasRenamed(leader, this.label, electionNameOf(this.handlers[0]?.method ?? {}))
    );
  }

  private judge({ subject, version }: Entry): Standing {
    if (version.startsWith(GONE)) return 'end';
    return version !== LOCAL && this.parts.subjects.readVersion(subject) === GONE ? 'outdated' : 'current';
  }

  private selects(event: ClusterEvent): boolean {
    return this.handlers.some(({ type, matches }) => (type === event.type || type === '*') && matches(event));
  }

  /** Returns false if no decorator selects the event. */
  private add({ subject, version, event }: Change<ClusterEvent>, seenAt?: number): boolean {
    if (!this.selects(event)) return false;
    Object.freeze(event);
    const { runtime } = this.parts;
    const now = runtime.mono();
    this.ageBacklog(now);
    const fits = this.backlog.add({
      subject,
      version,
      event,
      seenAt: seenAt ?? now,
      offerAt: now + OFFER_MS,
    });
    const { backlog } = this;
    const surplus = this.overflow.findSurplus(
      backlog.size,
      () => backlog.listLatest(),
      (each) => this.judge(each),
    );
    for (const entry of surplus) backlog.finish(entry);
    if (!this.hasOverflowed && (surplus.length > 0 || (!fits && mayWork(this.election)))) {
      this.hasOverflowed = true;
      new TextLogger('ClusterEvents').error(
        `${this.label} is too slow: ${this.backlog.size} events wait, so it gets only the latest event of each key until it catches up`,
      );
    }
    this.reviews ??= onGrid(OFFER_MS, () => void this.review(), inBackground(runtime));
    this.wake?.();
    this.wake = undefined;
    return true;
  }

  private ageBacklog(now: number): void {
    if (now < this.agedAt + AGE_MS) return;
    if (now >= this.agedAt + 2 * AGE_MS) this.backlog.age();
    this.backlog.age();
    this.agedAt = now;
  }

  private async review(): Promise<void> {
    const { backlog, election } = this;
    const { leader } = election;
    if (backlog.size === 0) {
      this.reviews?.();
      return void (this.reviews = undefined);
    }
    if (leader === null || election.isLastLeader || this.isOffering) return;
    if (!this.exchange.isPeer(leader.name)) {
      for (const entry of backlog.listLatest()) if (this.isLeftToLeader(entry)) backlog.finish(entry);
      return;
    }
    const isNew = leader.token !== this.offeredToken;
    this.offeredToken = leader.token;
    this.isOffering = true;
    await this.exchange.offerToLeader(leader.name, isNew).finally(() => (this.isOffering = false));
  }

  /** Resolves with false if the term has refused or broken off the call. A call that fails by itself is finished. */
  private async handle(event: ClusterEvent, term: AbortSignal): Promise<boolean> {
    let mayStopEarly = false;
    const call = (): unknown => {
      watchSignalUse(() => (mayStopEarly = true));
      return endOf(this.handlers[0]?.call(event));
    };
    try {
      const attempt = inCleanContext(() => this.election.serve(call, 'event'));
      if (!attempt.isDone) return false;
      await attempt.result;
      return !(mayStopEarly && term.aborted);
    } catch (error) {
      if (!isAbortOf(term, error)) this.events.reportFailure(this.label, error, event);
      return !term.aborted;
    }
  }
}
