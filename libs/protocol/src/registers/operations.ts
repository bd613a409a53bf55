/**
 * Executes operations at the leader, one after the other. Each answer waits until a quorum has the state that it is based on (K1).
 */
import { invariant } from '../error.js';
import { Fifo } from '../fifo.js';
import { hashText } from '../hash.js';
import { outlasting } from '../instant.js';
import type { Incarnation } from '../node.js';
import type { RegisterContext } from './context.js';
import { Expiries } from './expiries.js';
import type { Register, RegisterChange, RegisterOutcome } from './message.js';
import { showQueue } from './queue-view.js';
import { sizeOf } from './register-table.js';
import { Waiters, type Asked, type WriteOperation } from './waiters.js';
import { isCrowded, kindOf } from './room.js';
import {
  ALL_KEYS,
  ALL_LOCKS_BAR,
  BAR_VALUE,
  barOf,
  ELECTIONS_BAR,
  ENTRY_PREFIX,
  isBar,
  isElection,
  measureSessions,
  isEntry,
  isLock,
} from './keys.js';

interface Answer {
  readonly from: Incarnation;
  readonly id: number;
  readonly outcome: RegisterOutcome;
  /** The version of the state that a quorum must have before the answer is sent. */
  readonly version: number;
}

export const NO_LEADER: RegisterOutcome = { type: 'refused', reason: 'noLeader' };
const FULL: RegisterOutcome = { type: 'refused', reason: 'full' };
const UNKNOWN: RegisterOutcome = { type: 'unknown' };

const DELETION_BUCKETS = 1_024;

export class Operations {
  readonly waiters = new Waiters();
  private readonly expiries = new Expiries();
  private readonly answers = new Fifo<Answer>();
  /** By the hash of a key: no entry was deleted after this version. */
  private readonly deletions = new Float64Array(DELETION_BUCKETS);
  /** The version on which the last answer relied, or that at which the term began. */
  private answered: number;

  constructor(
    private readonly context: RegisterContext,
    private readonly append: (change: RegisterChange) => void,
    private readonly answer: (to: Incarnation, id: number, outcome: RegisterOutcome) => void,
  ) {
    this.answered = context.table.current.version;
    this.deletions.fill(context.table.current.version);
    for (const [key, register] of context.table.all)
      this.expiries.add(key, register, context.now.mono - context.table.ageOf(key));
  }

  get nextDeadline(): number {
    return Math.min(this.expiries.next, this.waiters.next);
  }

  /** The next answer. */
  get first(): Answer | undefined {
    return this.answers.first;
  }

  execute(asked: Asked): void {
    const { operation } = asked;
    const { now, config } = this.context;
    const register = this.unexpired(operation.key);
    if (isCrowded(operation.key, this.answers.size, config.options.callsMax))
      return this.answer(asked.from, asked.id, FULL);
    if (this.answersAttempt(asked)) return;
    switch (operation.type) {
      case 'read':
        return this.conclude(asked, 'done', register ?? this.readQueue(asked));
      case 'renew': {
        if (register?.revision !== operation.revision) return this.conclude(asked, 'conflict', register);
        this.expiries.renew(operation.key, register, now.mono);
        // The next leader continues the time to live of a lock, so a quorum must know of each renewal (X7).
        if (isLock(operation.key)) this.append({ key: operation.key, register });
        return this.conclude(asked, 'done', undefined);
      }
      case 'delete':
        if (!this.isMet(operation, register)) return this.conclude(asked, 'conflict', register);
        // The delete of an absent entry counts for `since`, so it stops a move that is under way (K6).
        if (register !== undefined || (isEntry(operation.key) && operation.condition.type === 'absent'))
          this.delete(operation.key, asked);
        return this.conclude(asked, 'done', undefined);
      case 'write': {
        const isRepeated = operation.isUnique && register?.value === operation.value;
        // A merge can keep a lock that was never granted, while a holder from the other state still has it (V5).
        if (isRepeated && !this.isBarred(operation.key)) return this.conclude(asked, 'done', register);
        if (this.isMet(operation, register) && !this.isBarred(operation.key))
          return this.write(asked as Asked<WriteOperation>, register);
        const waits = operation.condition.type === 'absent' && operation.waitMs > 0;
        if (!waits) return this.conclude(asked, 'conflict', register);
        if (isCrowded(operation.key, this.waiters.size, config.options.callsMax))
          return this.answer(asked.from, asked.id, FULL);
        const { from, id, attempt } = asked;
        this.waiters.add({ from, id, operation, attempt, at: now.mono + operation.waitMs });
      }
    }
  }

  /** Grants no lock for this time, because unknown ones may be held (V7). */
  barLocks(ttlMs: number): void {
    this.bar(ALL_LOCKS_BAR, ttlMs);
  }

  /** The same for elections by name. All sessions have the same time to live, and a new election waits by itself. */
  barElections(): void {
    const longestMs = measureSessions(this.context.table.all);
    if (longestMs > 0) this.bar(ELECTIONS_BAR, longestMs);
  }

  private bar(key: string, ttlMs: number): void {
    const { table, now } = this.context;
    const register: Register = { value: BAR_VALUE, ttlMs, revision: table.current.version + 1 };
    this.append({ key, register });
    this.expiries.add(key, register, now.mono);
  }

  /** Sends answers in order while `acknowledged` has their version: the version that a quorum has, for this caller. */
  release(acknowledged: (caller: Incarnation) => number): void {
    const { answers } = this;
    let caller: Incarnation | undefined;
    let version = 0;
    for (let { first } = answers; first !== undefined; { first } = answers) {
      if (first.from !== caller) version = acknowledged(first.from);
      caller = first.from;
      if (first.version > version) return;
      answers.shift();
      this.answered = Math.max(this.answered, first.version);
      this.answer(first.from, first.id, first.outcome);
    }
  }

  tick(): void {
    const { table, now } = this.context;
    for (const key of this.expiries.take(table.all, now.mono)) this.delete(key);
    for (const waiter of this.waiters.late(now.mono))
      this.conclude(waiter, 'conflict', table.all.get(waiter.operation.key));
  }

  /** The term has ended. Operations that were executed may have been acknowledged or not. */
  end(): void {
    const { answered, context } = this;
    const end = context.table.current;
    if (this.answers.size > 0 && answered < end.version) context.table.tail = { answered, end };
    for (let next = this.answers.shift(); next !== undefined; next = this.answers.shift())
      this.answer(next.from, next.id, UNKNOWN);
    for (const { from, id } of this.waiters.clear()) this.answer(from, id, NO_LEADER);
  }

  private readQueue({ from, operation }: Asked): Register | undefined {
    const value = showQueue(operation.key, from, this.waiters);
    return value === undefined
      ? undefined
      : { value, ttlMs: 0, revision: this.context.table.current.version };
  }

  /** After a stop, more entries may have expired than the first ticks delete (R7). */
  private unexpired(key: string): Register | undefined {
    const { table } = this.context;
    const register = table.all.get(key);
    if (!register?.ttlMs || table.ageOf(key) <= outlasting(register.ttlMs)) return register;
    this.delete(key);
    return table.all.get(key);
  }

  /** Answers an attempt that must not be executed (K5). */
  private answersAttempt({ from, id, operation, attempt }: Asked): boolean {
    if (attempt === undefined) return false;
    const { receipts, current } = this.context.table;
    const found = attempt.call === id ? 'never' : receipts.find(from, attempt.call, attempt.since);
    if (attempt.term !== current.term) this.answer(from, id, NO_LEADER);
    else if (found === 'never') return false;
    else if (found === 'forgotten') this.answer(from, id, UNKNOWN);
    else {
      const register =
        operation.type === 'write'
          ? { value: operation.value, ttlMs: operation.ttlMs, revision: found }
          : undefined;
      this.answers.push({
        from,
        id,
        outcome: { type: 'done', register, version: found },
        version: current.version,
      });
    }
    return true;
  }

  private isMet(
    { key, condition }: Pick<WriteOperation, 'key' | 'condition'>,
    register: Register | undefined,
  ): boolean {
    if (condition.type === 'none') return true;
    if (condition.type === 'present') return register !== undefined;
    if (condition.type === 'revision') return register?.revision === condition.revision;
    const { since } = condition;
    return (
      register === undefined && (since === undefined || since >= (this.deletions[bucketOf(key)] as number))
    );
  }

  private change(key: string, register: Register | undefined, asked: Asked | undefined): void {
    if (asked?.attempt === undefined) return this.append({ key, register });
    const version = this.context.table.current.version + 1;
    this.append({ key, register, receipt: { caller: asked.from, call: asked.attempt.call, version } });
  }

  private write(asked: Asked<WriteOperation>, previous?: Register): void {
    const { table, config } = this.context;
    const { key, value, ttlMs } = asked.operation;
    const { registersMax, bytesMax } = config.options;
    const isNew = previous === undefined;
    const revision = table.current.version + 1;
    const writer = isEntry(key) ? (asked.operation.writer ?? this.context.nameOf(asked.from)) : undefined;
    const { time } = asked.operation;
    const movedTime = asked.operation.writer === undefined ? previous?.movedTime : time;
    const register: { -readonly [Field in keyof Register]: Register[Field] } = { value, ttlMs, revision };
    if (writer !== undefined) register.writer = writer;
    if (time !== undefined) register.time = time;
    if (movedTime !== undefined) register.movedTime = movedTime;
    const growth = sizeOf(key, register) - sizeOf(key, previous);
    const kind = kindOf(key);
    if ((isNew && table.counts[kind] >= registersMax) || !table.fill.hasRoomFor(key, growth, bytesMax, isNew))
      return this.answer(asked.from, asked.id, FULL);
    invariant(isNew || asked.operation.condition.type !== 'absent', 'a register has one holder');
    this.change(key, register, asked);
    this.expiries.add(key, register, this.context.now.mono);
    this.expiries.sweep(table.all);
    this.conclude(asked, 'done', register);
  }

  private delete(key: string, asked?: Asked): void {
    this.change(key, undefined, asked);
    if (key === ENTRY_PREFIX + ALL_KEYS) this.deletions.fill(this.context.table.current.version);
    else if (isEntry(key)) this.deletions[bucketOf(key)] = this.context.table.current.version;
    this.expiries.deleted(key);
    for (const freed of isBar(key) ? this.waiters.counts().keys() : [key]) {
      if (this.context.table.all.has(freed) || this.isBarred(freed)) continue;
      const next = this.waiters.shift(freed);
      if (next !== undefined) this.write(next);
    }
  }

  private isBarred(key: string): boolean {
    const { all } = this.context.table;
    if (isElection(key)) return all.has(ELECTIONS_BAR);
    return isLock(key) && (all.has(ALL_LOCKS_BAR) || all.has(barOf(key)));
  }

  private conclude({ from, id }: Asked, type: 'done' | 'conflict', register: Register | undefined): void {
    const { version } = this.context.table.current;
    this.answers.push({ from, id, outcome: { type, register, version }, version });
  }
}

function bucketOf(key: string): number {
  return hashText(key) & (DELETION_BUCKETS - 1);
}
