/**
 * One election in which this node is a candidate. A node takes it if no session holds it, with the condition that its register has not
 * changed since.
 *
 *   state      won       steps down, or its session ends   work ended   released
 *   idle       leading
 *   leading              ending
 *   ending                                                 releasing
 *   releasing                                                           idle
 */
import type { LossReason } from '../event.js';
import { outlasting, type Instant } from '../instant.js';
import { isHeld, NO_LEASE, type Lease } from '../machine.js';
import type { Candidates } from './candidates.js';
import type { ElectionContext } from './context.js';
import type { IntactTime } from './intact-time.js';
import {
  ELECTIONS,
  type ElectionContent,
  type ElectionOutcome,
  type ElectionRecord,
  type OpenRole,
} from './machine.js';
import type { Session } from './session.js';

/** Time that the preferred node has to take an election before others do, in milliseconds. */
const GRACE_MS = 250;
/** Time after which another node declares a new election free for its heir, in milliseconds. */
const VOUCH_MS = 25;
/** Time until the next attempt after a failure, in milliseconds. */
const RETRY_MS = 100;

/** What the elections of a node share. */
export interface ElectionNode {
  readonly context: ElectionContext;
  readonly session: Session;
  readonly candidates: Candidates;
  readonly intact: IntactTime;
  /** Whether this node takes elections. */
  readonly takesPart: () => boolean;
  /** Whether this node shuts down, and lets all others go first (V9). */
  readonly goesLast: () => boolean;
}

type State =
  | { readonly type: 'idle' }
  | { readonly type: 'leading'; readonly token: number; readonly session: string; readonly since: number }
  | { readonly type: 'ending' | 'releasing'; readonly token: number };

const IDLE: State = { type: 'idle' };

export class Election {
  /** While false, this node is no candidate, and only releases what it holds. */
  isEntered = false;
  /** Undefined unless this node has entered because the election is open. */
  role: OpenRole | undefined;
  private state: State = IDLE;
  /** The monotonic time until which a term that a merge has dropped may last. */
  private barredUntil = -Infinity;
  /** The write that waits for its answer, and the session that it names. */
  private writing: { readonly request: number; readonly session: string } | undefined;
  private retryAt = 0;
  /** Since when this node has seen this revision without a holder. */
  private vacancy: { readonly revision: number; readonly since: number } | undefined;

  constructor(
    private readonly name: string,
    private readonly node: ElectionNode,
    /** The last known revision of the register. Only a merge lowers it, which has then dropped a later term (V5). */
    private revision: number,
  ) {}

  /** A session may survive the loss of a register. No session lists an open election, so the next leader would not wait for this one (L21). */
  readLease(record: ElectionRecord<ElectionContent> | undefined): Lease {
    return this.role !== undefined && record === undefined ? NO_LEASE : this.lease;
  }

  private get lease(): Lease {
    const { state, node } = this;
    return state.type === 'leading' ? node.session.lease(state.session, state.token) : NO_LEASE;
  }

  /** This node has left, and has nothing to release. */
  get isOver(): boolean {
    return !this.isEntered && this.state.type === 'idle' && this.writing === undefined;
  }

  /** The session of a dropped term may go on, so its leader must stop, and all others must wait for that (L1). */
  noteRecord(record: ElectionRecord<ElectionContent> | undefined, now: Instant): void {
    if (record === undefined) return;
    const isDropped = record.revision < this.revision;
    this.revision = record.revision;
    if (!isDropped) return;
    this.barredUntil = now.mono + outlasting(this.node.context.config.ttlMs);
    this.lose('leaseTaken');
  }

  /** Does what is due, and returns the monotonic time of the next review. */
  review(record: ElectionRecord<ElectionContent> | undefined, now: Instant): number {
    // The answer causes the next review.
    if (this.writing !== undefined) return Infinity;
    // A write may take effect after its node has left, and the session would hold the election for ever.
    if (this.isOver && record !== undefined && record.content.session === this.node.session.id(now))
      this.state = { type: 'releasing', token: record.revision };
    if (now.mono < this.retryAt) return this.retryAt;
    const { state } = this;
    switch (state.type) {
      case 'idle':
        return this.take(record, now);
      case 'leading':
        if (!isHeld(this.readLease(record), now)) this.lose('expired');
        else if (record !== undefined && record.revision > state.token) this.lose('leaseTaken');
        else return this.rebalance(state.since, now.mono);
        return Infinity;
      case 'ending':
        return Infinity;
      case 'releasing':
        this.write('', { type: 'revision', revision: state.token });
        return Infinity;
    }
  }

  /** Returns false if the request was not made by this election. `record`: its register on this node. */
  answered(
    request: number,
    outcome: ElectionOutcome,
    record: ElectionRecord<ElectionContent> | undefined,
    now: Instant,
  ): boolean {
    const { writing, state } = this;
    if (writing?.request !== request) return false;
    this.writing = undefined;
    if (outcome.type !== 'done') this.retryAt = now.mono + RETRY_MS;
    if (state.type === 'releasing') {
      if (outcome.type !== 'failed') this.state = IDLE;
    } else if (outcome.type === 'done' && writing.session !== '')
      this.won(outcome.record?.revision ?? 0, writing.session, record?.revision ?? 0, now);
    return true;
  }

  /** After a late answer, the session may be over, and another node may lead. */
  private won(token: number, session: string, last: number, now: Instant): void {
    const { context, session: own } = this.node;
    if (now.mono < this.barredUntil) return;
    if (!this.isEntered || token < last || !isHeld(own.lease(session, token), now)) return;
    this.state = { type: 'leading', token, session, since: now.mono };
    context.effects.push({ type: 'acquired', election: this.name, token });
  }

  lose(reason: LossReason): void {
    const { state, name, node } = this;
    if (state.type !== 'leading') return;
    const { token } = state;
    this.state = { type: 'ending', token };
    node.context.effects.push({ type: 'lost', election: name, token, reason });
  }

  workEnded(token: number): void {
    if (this.state.type !== 'idle' && this.state.token === token) this.state = { type: 'releasing', token };
  }

  /** Takes the election if no session holds it, and returns the monotonic time of the next attempt. */
  private take(record: ElectionRecord<ElectionContent> | undefined, now: Instant): number {
    const { context, candidates, session, takesPart } = this.node;
    const id = session.id(now);
    if (id === undefined || !this.isEntered || this.role === 'follower' || !takesPart()) return Infinity;
    const holder = record?.content.session;
    if (holder !== undefined && holder !== id && candidates.get(holder) !== undefined) {
      this.vacancy = undefined;
      return Infinity;
    }
    const revision = record?.revision ?? 0;
    if (this.vacancy?.revision !== revision) this.vacancy = { revision, since: now.mono };
    const last = record?.content.node;
    let at = this.vacancy.since;
    // If a majority has restarted, the registers are lost, and the node that held the election may not know it yet (L1).
    if (last === '' && !context.config.isAlone())
      at = Math.max(at, this.findLastLoss(at) + outlasting(context.config.ttlMs));
    at = Math.max(at, this.barredUntil);
    const turns = this.countTurns(last);
    // A node that has just started cannot prove that a name is new. One that can releases it, and then the heir need not wait.
    if (last === '' && this.role !== undefined && turns > 0) {
      if (now.mono < at + VOUCH_MS) return at + VOUCH_MS;
      this.write('', { type: 'revision', revision });
      return Infinity;
    }
    at += turns * GRACE_MS;
    if (this.node.goesLast()) at += 3 * GRACE_MS;
    if (now.mono < at) return at;
    if (record === undefined) this.write('', { type: 'absent' });
    else this.write(id, { type: 'revision', revision });
    return Infinity;
  }

  /** The latest monotonic time at which a register that was missing at `missedAt` may have been lost. */
  private findLastLoss(missedAt: number): number {
    const { candidates, intact } = this.node;
    // A node that has entered by itself leads on without its register.
    if (this.role === undefined || candidates.isListed(this.name)) return missedAt;
    return Math.min(missedAt, intact.since);
  }

  private countTurns(last: string | undefined): number {
    const { candidates, context } = this.node;
    const { rank, findHeir, self } = context.config;
    const turns = rank?.(this.name, last ?? '');
    if (turns !== undefined) return Math.max(0, turns);
    return Number((findHeir?.(this.name, last ?? '') ?? candidates.preferred(this.name, last)) !== self.name);
  }

  /** Hands over to the preferred node if the candidates have not changed for some time. */
  private rebalance(since: number, now: number): number {
    const { candidates, context } = this.node;
    const { self, rebalanceAfterMs } = context.config;
    const preferred = candidates.preferred(this.name);
    if (this.role !== undefined || preferred === undefined || preferred === self.name)
      return this.lease.until;
    const at = Math.max(since, candidates.changedAt) + rebalanceAfterMs;
    if (now < at) return Math.min(at, this.lease.until);
    context.effects.push({ type: 'handOver', election: this.name });
    return this.lease.until;
  }

  /** Names this session as the holder, or none. */
  private write(
    session: string,
    condition: { readonly type: 'absent' } | { readonly type: 'revision'; readonly revision: number },
  ): void {
    const { context } = this.node;
    const node = condition.type === 'absent' ? '' : context.config.self.name;
    const content = { session, node, id: context.newId() };
    const operation = { type: 'write', content, ttlMs: 0, condition, isUnique: true } as const;
    const request = context.execute(`${ELECTIONS}:${this.name}`, operation, context.config.ttlMs);
    this.writing = { request, session };
  }
}
