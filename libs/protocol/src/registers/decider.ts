/**
 * What a leader does while it has the last state: executes operations, sends their changes to the followers, and answers when a
 * quorum has them (K1). Before each answer it checks its lease again, because another node may lead by now.
 */
import { invariant } from '../error.js';
import type { Incarnation } from '../node.js';
import type { RegisterContext } from './context.js';
import { Followers } from './followers.js';
import { Burst } from './held-changes.js';
import type { Position, RegisterChange, RegisterMessageOf, RegisterOutcome } from './message.js';
import { Operations } from './operations.js';
import { startOf } from './replica.js';
import type { Asked } from './waiters.js';
import { Seating } from './seating.js';
import { isLock, isUnwatchedLock, ROSTER } from './keys.js';
import { CommitMark } from './commit-mark.js';

/** `needsCopy`: the quorum includes the caller, which has not acknowledged the version of the outcome yet. */
export type AnswerCall = (to: Incarnation, id: number, outcome: RegisterOutcome, needsCopy?: boolean) => void;

/** Interval of repeated messages to peers that have not answered, in milliseconds. */
export const REPEAT_MS = 50;

/** Locks from before the monotonic time `since` may have unknown holders. */
interface Doubt {
  readonly since: number;
  /** A list has the longest time to live. A state may have missed it, so those that callers ask for count as well. */
  readonly knowsLongest: boolean;
  barMs: number;
}

export class Decider {
  private readonly doubt: Doubt | undefined;
  private readonly followers: Followers;
  private readonly operations: Operations;
  private readonly mark = new CommitMark();
  private readonly burst = new Burst();
  private readonly seating: Seating | undefined;
  /** The state that the followers copy, unless they have it. */
  private base: Position | null;
  /** Changes of this turn. */
  private outbox: RegisterChange[] = [];
  /** The version of the last sent change. */
  private sent: number;
  /** The version that a quorum had acknowledged when answers were last released. */
  private committed = -1;
  /** Monotonic time of the next message to peers that have not followed yet. */
  private repeatAt = Infinity;

  /** `late`: the lease is late, and an answer is due. `isDoubtful`: locks and elections may have unknown holders. */
  constructor(
    private readonly context: RegisterContext,
    private readonly token: number,
    private term: number,
    answer: AnswerCall,
    private readonly late: () => void,
    isDoubtful: boolean,
  ) {
    const { table } = context;
    this.base = table.position ?? null;
    table.begin({ term, version: startOf(term, this.base?.version) });
    table.isSpare = false;
    table.isLoaded = false;
    table.lockAges.startCounting();
    this.sent = this.version;
    const followers = new Followers(context);
    this.followers = followers;
    this.operations = new Operations(
      context,
      (change) => {
        this.append(change);
        if (context.disk) this.mark.noteChange(this.version);
      },
      (to, id, outcome) =>
        answer(to, id, outcome, 'version' in outcome && followers.needs(to, outcome.version, this.committed)),
    );
    this.inviteFollowers([...context.peers.keys()]);
    const { list } = context.seats;
    // Without a state and a list, a restart of a majority looks like the first start, which must not wait.
    if (isDoubtful && (list !== undefined || this.base !== null))
      this.doubt = { since: context.now.mono, knowsLongest: list !== undefined, barMs: 0 };
    this.barLocks(list?.lockMs ?? table.lockMs);
    if (isDoubtful) this.operations.barElections();
    const append = (change: RegisterChange): void => this.append(change);
    if (table.all.has(ROSTER) && (isDoubtful || !context.config.list))
      append({ key: ROSTER, register: undefined });
    this.seating = context.config.list && new Seating(context, context.config.list, token, followers, append);
    this.seating?.review();
  }

  get waits(): boolean {
    return this.outbox.length > 0;
  }

  get nextDeadline(): number {
    return Math.min(
      this.operations.nextDeadline,
      this.repeatAt,
      this.mark.nextDeadline,
      this.seating?.nextDeadline ?? Infinity,
    );
  }

  /** Number of waiting operations by key. */
  waiting(): ReadonlyMap<string, number> {
    return this.operations.waiters.counts();
  }

  execute(asked: Asked): void {
    const { operation } = asked;
    if (operation.type === 'write' && isLock(operation.key)) {
      this.seating?.coverLockTime(operation.ttlMs);
      if (this.doubt?.knowsLongest === false) this.barLocks(operation.ttlMs);
    }
    // Answers are sent in order, and the earlier ones wait for an acknowledgement.
    const isFirst = this.operations.first === undefined;
    this.operations.execute(asked);
    if (isFirst) this.releaseAnswers();
    this.releaseNeededChanges();
  }

  cancel(from: Incarnation, id: number): void {
    this.operations.waiters.cancel(from, id);
  }

  /** Asks these peers to follow. */
  inviteFollowers(to: readonly Incarnation[]): void {
    const { context, term, base } = this;
    this.flush();
    this.repeatAt = context.now.mono + REPEAT_MS;
    context.seats.sendList(to);
    if (context.config.leads(this.token))
      return context.send(to, {
        type: 'lead',
        term,
        base,
        version: this.version,
        lineage: context.table.lineage,
      });
    // The lease may only be late. Until then, these peers get no answer.
    for (const peer of to) this.followers.unfollow(peer);
  }

  /**
   * Continues in a later term. A quorum has followed this leader, so its state is the last one. Followers may have followed another
   * node meanwhile. The version is one higher than a new leader's, so all of them fetch the state.
   */
  raiseTerm(term: number): void {
    const { context } = this;
    invariant(term > this.term, 'the terms of a leader grow');
    context.table.position = { term, version: startOf(term, this.version) + 1 };
    this.term = term;
    this.base = null;
    this.outbox = [];
    this.sent = this.version;
    this.followers.clear();
    this.inviteFollowers([...context.peers.keys()]);
  }

  /** This peer does not count until it follows again. */
  onFollowerLeft(peer: Incarnation): void {
    this.followers.unfollow(peer);
    this.repeatAt = Math.min(this.repeatAt, this.context.now.mono + REPEAT_MS);
  }

  onLinkClosed(peer: Incarnation): void {
    this.followers.forget(peer);
    this.operations.waiters.removeFrom(peer);
    this.review();
  }

  onLinkCongested(peer: Incarnation): void {
    this.followers.congest(peer);
  }

  onLinkDrained(peer: Incarnation): void {
    if (!this.followers.isCongested(peer)) return;
    // It has missed changes.
    this.followers.forget(peer);
    this.inviteFollowers([peer]);
  }

  takeAck(from: Incarnation, { version }: RegisterMessageOf<'ack'>): void {
    const isNew = this.followers.versionOf(from) < 0;
    this.followers.ack(from, Math.min(version, this.version));
    if (isNew) this.context.seats.sendList([from]);
    if (isNew || this.seating?.awaitsAcks) this.seating?.review();
    this.releaseAnswers();
  }

  /** The quorum, the list or the wish of a node has changed. */
  review(): void {
    this.seating?.review();
    this.releaseAnswers();
  }

  tick(): void {
    const { operations, context } = this;
    if (operations.nextDeadline <= context.now.mono) {
      // Without the lease, another leader may have renewed what would expire here (L1).
      if (!context.config.leads(this.token)) return this.late();
      operations.tick();
    }
    if (this.repeatAt <= context.now.mono) this.repeatInvitations();
    const mark = this.mark.takeChange(this.version + 1, context.now.mono);
    if (mark) this.append(mark);
    this.review();
  }

  /** Sends the changes of this turn. */
  flush(): void {
    if (!this.waits) return;
    this.sendChanges(this.findSufficientCaller());
    this.releaseAnswers();
    this.releaseNeededChanges();
  }

  /** With `first`, only that follower gets the changes at once. */
  sendChanges(first?: Incarnation): void {
    const { outbox, context, term, version, sent: after } = this;
    if (outbox.length === 0) return;
    this.outbox = [];
    this.sent = version;
    const { reading } = this.followers;
    const message = { type: 'changes', term, after, version, changes: outbox } as const;
    if (first === undefined || !reading.includes(first)) return context.send(reading, message);
    context.send([first], message);
    const others = reading.filter((peer) => peer !== first);
    context.held.hold(others, message, context.now.mono);
  }

  /** Answers operations whose changes a quorum has. */
  releaseAnswers(): void {
    if (this.seating?.isSettled === false) return;
    const { operations, followers } = this;
    const { first } = operations;
    const acknowledged = (caller: Incarnation): number => followers.acknowledged(caller, this.sent);
    if (first === undefined || first.version > acknowledged(first.from)) return;
    this.committed = followers.acknowledged(undefined, 0);
    this.mark.noteCommit(this.committed);
    if (this.context.config.leads(this.token)) operations.release(acknowledged);
    else this.late();
  }

  /** Pending answers are unknown. */
  end(): void {
    this.outbox = [];
    this.context.held.release();
    this.operations.end();
  }

  private get version(): number {
    return this.context.table.current.version;
  }

  /**
   * The caller of a burst that is a quorum with this node. Only changes of locks may reach the others late, because applications read
   * entries from their own copy. A leader that steps down holds nothing back, or a follower would copy the state of the next one (K7).
   */
  private findSufficientCaller(): Incarnation | undefined {
    const { context, version } = this;
    const caller = this.operations.first?.from;
    if (caller === undefined || caller === context.self || context.leader !== context.self) return undefined;
    if (!this.outbox.every(({ key }) => isUnwatchedLock(key, context.table.all))) return undefined;
    if (!this.burst.add(context.now.mono)) return undefined;
    return this.followers.acknowledged(caller, version) >= version ? caller : undefined;
  }

  /** An answer that waits for acknowledgements must not wait for the timer of the held changes. */
  private releaseNeededChanges(): void {
    if (!this.waits && this.operations.first !== undefined) this.context.held.release();
  }

  /** Grants no lock until an unknown one with this time to live has ended (X1). */
  private barLocks(ttlMs: number): void {
    const { doubt, context } = this;
    if (doubt === undefined || ttlMs <= doubt.barMs) return;
    doubt.barMs = ttlMs;
    const leftMs = Math.ceil(ttlMs - (context.now.mono - doubt.since));
    if (leftMs > 0) this.operations.barLocks(leftMs);
  }

  /** Followers ignore a leader until membership has reported it. */
  private repeatInvitations(): void {
    const { silent } = this.followers;
    this.repeatAt = Infinity;
    if (silent.length > 0) this.inviteFollowers(silent);
  }

  private append(change: RegisterChange): void {
    const { table } = this.context;
    invariant(table.current.term === this.term, 'a leader changes only the state of its own term');
    const version = this.version + 1;
    invariant(
      (change.register?.revision ?? version) === version || change.register === table.all.get(change.key),
      'a revision is the version of its write',
    );
    table.position = { term: this.term, version };
    table.apply(change);
    this.outbox.push(change);
  }
}
