/** One leader-only method with all its decorators for events. Each node fills its backlog, and the leader empties it as a task (L11). */
import { inCleanContext } from '../support/clean-context.js';
import { inBackground, onGrid, type Cancel } from '../support/runtime.js';
import { endOf, isAbortOf } from '../methods/application-call.js';
import type { ClusterClock } from '../coordination/cluster-clock.js';
import type { Offerer } from '../elections/leader-offers.js';
import type { ClusterEvent } from '../node/events/cluster-event.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import type { EventHandler } from '../node/events/handler.explorer.js';
import { Backlog } from '../leadership/backlog.js';
import { watchSignalUse } from '../leadership/current-work.js';
import { electionNameOf, mayWork } from '../leadership/leader-only.rules.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';
import type { TermEvent } from '../leadership/task.js';
import { LoopBudget } from '../support/loop-budget.js';
import type { StoreAccess } from '../store/store-access.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { holdsWithin, settlesWithin } from '../support/with-timeout.js';
import { Attempts } from './attempts.js';
import {
  ANSWER_MS,
  BacklogExchange,
  nameListener,
  type Entry,
  type ExchangeParts,
} from './backlog-exchange.js';
import { BacklogHandover } from './backlog-handover.js';
import { BacklogLimit } from './backlog-limit.js';
import { BacklogLosses } from './backlog-losses.js';
import { ListenerTerm } from './listener-term.js';
import { Position } from './position.js';
import type { Positions } from './positions.js';
import { isOwnEvent } from './refusals.js';
import { LOCAL, THERE, type EventChange, type SharedChange } from './subjects.js';

/** An event without a receipt is offered to the leader after about this time, in milliseconds. */
const OFFER_MS = 1_000;
/** A backlog remembers a subject for at least so long, in milliseconds. */
const AGE_MS = 30_000;
/** A leader that does not catch up reports what it has skipped at this interval, in milliseconds. */
const REPORT_MS = 60_000;

export interface ListenerParts extends ExchangeParts {
  readonly events: EventDispatcher;
  readonly positions: Positions;
  readonly clock: ClusterClock;
  readonly store: StoreAccess;
  readonly listDeputies: () => readonly string[];
}

export class Listener {
  readonly handlers: EventHandler[] = [];
  private readonly backlog = new Backlog<Entry>();
  private readonly exchange: BacklogExchange;
  private readonly limit: BacklogLimit;
  private readonly losses: BacklogLosses;
  private readonly position: Position;
  private readonly attempts: Attempts;
  private readonly turn: LoopBudget;
  /** The subjects of the events that describe only the view of this node. */
  private readonly views = new Set<string>();
  private term: ListenerTerm | undefined;
  private handover: BacklogHandover | undefined;
  private reviews: Cancel | undefined;
  private creating: Promise<void> | undefined;
  /** The monotonic time since which this listener has got each change of the store. */
  private copiedAt: number | undefined;
  private agedAt = 0;
  private offeredToken = 0;
  private isOffering = false;
  /** The monotonic time of the last report of an overflow. Undefined once the backlog has been empty. */
  private overflowedAt: number | undefined;
  /** A leader has had this method under this name, so no other method has its events. */
  private wasServed = false;
  private hasMetFormer = false;

  constructor(
    name: string,
    private readonly label: string,
    readonly election: NodeLeadership,
    private readonly parts: ListenerParts,
  ) {
    const { backlog } = this;
    const { runtime, subjects, positions, clock, store } = parts;
    this.turn = new LoopBudget(runtime);
    this.limit = new BacklogLimit(backlog, subjects);
    this.losses = new BacklogLosses(label);
    this.position = new Position(name, backlog, positions, subjects);
    this.exchange = new BacklogExchange(name, backlog, parts, {
      election,
      findWatchStart: () => (store.isReady ? this.copiedAt : undefined),
      adopt: (change, seenAt) => this.add(change, seenAt),
      noteLoss: () => {
        this.losses.add('gone', 1);
        this.beginReviews();
      },
    });
    this.attempts = new Attempts(name, positions.records, runtime, {
      hasReceipt: (call) => this.exchange.hasReceipt(call),
      readClock: () => clock.now(),
      takeFinished: (calls) => {
        const entries = calls.flatMap((call) => backlog.find(...call) ?? []);
        this.exchange.takeFinished(calls);
        for (const entry of entries) this.exchange.addReceipt(entry);
      },
      review: () => this.term?.wake(),
    });
  }

  addHandler(handler: EventHandler): void {
    this.handlers.push(handler);
    if (handler.type === 'storeWritten' || handler.type === '*') this.position.patterns.push(handler.pattern);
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
    this.hasMetFormer ||= this.exchange.hasFormerPeer;
    if (!this.hasOtherLeader) return;
    this.dropViews();
    void this.review();
  }

  /** This node has the store, and its listeners get each further change. */
  noteCopy(): void {
    this.copiedAt = this.parts.runtime.mono();
    this.hasMetFormer ||= this.exchange.hasFormerPeer;
    this.position.noteCopy();
    this.term?.keepPosition();
    this.beginReviews();
  }

  enterAgain(): void {
    this.handover = undefined;
    this.exchange.enterAgain();
  }

  /** Empties the backlog until the term ends. */
  async lead(term: TermEvent): Promise<void> {
    const { backlog, exchange, attempts, position, election } = this;
    const { clock, runtime, events, subjects } = this.parts;
    exchange.token = term.token;
    this.wasServed = true;
    this.term = new ListenerTerm(
      {
        backlog,
        exchange,
        attempts,
        position,
        election,
        clock,
        runtime,
        openPosition: (signal) => this.openPosition(signal),
        handle: ({ event }, signal) => this.turn.spend(this.handle(event, signal)),
        reportFailure: (error, { event }) => events.reportFailure(this.label, error, event),
        subjects,
        restore: (change) => this.add(change),
      },
      term,
    );
    await this.term.run();
    this.term = undefined;
    this.losses.report();
  }

  /** The last node has no successor, so it empties its backlog before it stops. */
  async drain(timeoutMs: number): Promise<void> {
    const isDone = (): boolean =>
      this.backlog.size === 0 || !mayWork(this.election) || this.exchange.hasPeers;
    const { runtime } = this.parts;
    const created = this.createPosition();
    await Promise.all([
      holdsWithin(timeoutMs, isDone, runtime),
      created && settlesWithin(Math.min(timeoutMs, 2 * ANSWER_MS), created, runtime),
    ]);
  }

  /** The offers begin while the work of this node ends, which may take all the time. */
  beginHandover(timeoutMs: number): void {
    const { runtime, store } = this.parts;
    this.handover = new BacklogHandover(this.backlog, this.exchange, runtime);
    if (this.exchange.hasPeers && store.isReady && store.isFollowed) this.handover.catchUp(store);
    void this.handover.offerUntil(runtime.mono() + timeoutMs);
  }

  async endHandover(timeoutMs: number): Promise<void> {
    const { handover, exchange, losses } = this;
    const { runtime } = this.parts;
    if (handover === undefined) return;
    const deadline = runtime.mono() + Math.max(timeoutMs, ANSWER_MS);
    const discarded = this.isSuperseded && settlesWithin(ANSWER_MS, this.position.discard(), runtime);
    exchange.refuseOffers();
    await holdsWithin(timeoutMs - ANSWER_MS, () => !handover.isBehind || !exchange.hasPeers, runtime);
    this.dropViews();
    const lost = await handover.offerUntil(deadline);
    losses.add(exchange.hasPeers ? 'unanswered' : 'alone', lost);
    if (!this.term) losses.forget('overflow');
    losses.report();
    await discarded;
  }

  close(): void {
    this.handlers.length = 0;
    this.reviews?.();
    this.exchange.close();
    this.attempts.close();
  }

  private get hasOtherLeader(): boolean {
    return this.election.leader !== null && !this.election.isLastLeader;
  }

  /** Another name or release goes on without this position, so a later term must not replay what lies behind it. */
  private get isSuperseded(): boolean {
    const others = [...this.parts.offers.listOfferers()];
    return this.exchange.hasFormerPeer || others.some((other) => this.isRenamedOn(other));
  }

  private get needsPosition(): boolean {
    const { position, election, copiedAt, hasMetFormer } = this;
    return position.mayBeMissing && copiedAt !== undefined && !hasMetFormer && !election.holdsWork;
  }

  /** A leader without the listener yields only after a while, and all nodes that have it may end before that. */
  private createPosition(): Promise<void> | undefined {
    if (!this.needsPosition || !this.parts.node.running?.data.isMember || this.isSuperseded) return undefined;
    return (this.creating ??= this.position
      .create()
      .catch(() => undefined)
      .finally(() => (this.creating = undefined)));
  }

  private dropViews(): void {
    for (const subject of this.views) this.backlog.drop(subject);
  }

  private async openPosition(term: AbortSignal): Promise<void> {
    const { backlog } = this;
    if (this.copiedAt === undefined || !this.parts.store.isReady) return;
    this.hasMetFormer ||= this.exchange.hasFormerPeer;
    const replayed = new Set<string>();
    await this.position.open(term, !this.hasMetFormer, (change) => {
      const { subject, version } = change;
      const isKnown = backlog.find(subject, version) !== undefined || backlog.hasFollowed(subject, version);
      if (!isKnown && !this.attempts.hasFinished([subject, version]) && this.add(change))
        replayed.add(subject);
    });
    // The position cannot pass these entries while they wait, and lists only so many finished ones behind them.
    if (replayed.size > 0) backlog.putFirst(replayed);
  }

  /** A leader or a deputy that has this method under another name sends no receipts for this name. Its own departure must still reach the next leader. */
  private isLeftToLeader({ event }: EventChange): boolean {
    const { leader } = this.election;
    if (leader === null) return false;
    // Deputies matter only if the leader of the cluster lacks this listener.
    const isServed = this.exchange.isPeer(leader.name) || this.election.isLastLeader;
    const deputies =
      isServed || electionNameOf(this.handlers[0]?.method ?? {}) ? [] : this.parts.listDeputies();
    return [leader.incarnation, ...deputies].some((incarnation) => {
      const runner = this.parts.offers.findOfferer(incarnation);
      if (runner === undefined) return false;
      return (
        !(event.type === 'nodeDown' && event.node.incarnation === incarnation) && this.isRenamedOn(runner)
      );
    });
  }

  /** Many methods share a name such as `handle`, so only another listener can be this one under a new name. */
  private isRenamedOn(other: Offerer): boolean {
    return this.parts.offers
      .listRenames(other, this.label, electionNameOf(this.handlers[0]?.method ?? {}))
      .some((method) => this.exchange.hasListener(other.node.name, nameListener(method)));
  }

  private selects(event: ClusterEvent): boolean {
    return this.handlers.some(({ type, matches }) => (type === event.type || type === '*') && matches(event));
  }

  /** Returns false if no decorator selects the event. */
  private add({ subject, version, event, value }: EventChange, seenAt?: number): boolean {
    if (!this.selects(event)) return false;
    Object.freeze(event);
    const now = this.parts.runtime.mono();
    this.ageBacklog(now);
    const fits = this.backlog.add({
      subject,
      version,
      event,
      value,
      addedAt: now,
      seenAt: seenAt ?? now,
      offerAt: now + OFFER_MS,
    });
    this.position.noteChange(subject);
    const shed = this.limit.shed();
    this.losses.add('overflow', shed + Number(!fits));
    if (this.overflowedAt === undefined && (shed > 0 || (!fits && mayWork(this.election)))) {
      this.overflowedAt = now;
      new TextLogger('ClusterEvents').error(
        `${this.label} is too slow: ${this.backlog.size} events wait, so it gets only the latest event of each key until it catches up`,
      );
    }
    this.beginReviews();
    this.term?.wake();
    return true;
  }

  private ageBacklog(now: number): void {
    if (now < this.agedAt + AGE_MS) return;
    if (now >= this.agedAt + 2 * AGE_MS) this.backlog.age();
    this.backlog.age();
    this.agedAt = now;
  }

  private beginReviews(): void {
    this.reviews ??= onGrid(OFFER_MS, () => void this.review(), inBackground(this.parts.runtime));
  }

  private async review(): Promise<void> {
    const { backlog, election } = this;
    const { leader } = election;
    this.reviewLosses();
    // The listeners of the other nodes may arrive after the store.
    if (this.parts.runtime.mono() >= (this.copiedAt ?? Infinity) + OFFER_MS) void this.createPosition();
    if (backlog.size === 0) {
      if (this.needsPosition) return;
      this.reviews?.();
      return void (this.reviews = undefined);
    }
    if (leader === null || election.isLastLeader || this.isOffering) return;
    if (!this.exchange.isPeer(leader.name)) return this.dropRenamed();
    const isNew = leader.token !== this.offeredToken;
    this.offeredToken = leader.token;
    this.wasServed = this.isOffering = true;
    await this.exchange.offerToLeader(leader.name, isNew).finally(() => (this.isOffering = false));
  }

  /** What a follower has skipped is lost only if it leads before its backlog is empty. */
  private reviewLosses(): void {
    const { losses, overflowedAt } = this;
    const [now, isEmpty] = [this.parts.runtime.mono(), this.backlog.size === 0];
    if (isEmpty && !this.term) losses.forget('overflow');
    const isDue = this.term !== undefined && (isEmpty || now >= (overflowedAt ?? 0) + REPORT_MS);
    if (isDue && losses.has('overflow')) this.overflowedAt = now;
    losses.report(isDue ? undefined : 'overflow');
    if (isEmpty) this.overflowedAt = undefined;
  }

  private dropRenamed(): void {
    const { backlog } = this;
    const { size } = backlog;
    for (const entry of backlog.listLatest()) if (this.isLeftToLeader(entry)) backlog.finish(entry);
    if (this.wasServed) this.losses.add('renamed', size - backlog.size);
    this.losses.report('overflow');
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
      if (!isAbortOf(term, error)) this.parts.events.reportFailure(this.label, error, event);
      return !term.aborted;
    }
  }
}
