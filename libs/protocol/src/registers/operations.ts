/**
 * Executes operations at the leader, one after the other. Each answer waits until a quorum has the state that it is based on (K1).
 */
import { Fifo } from '../fifo.js';
import type { Incarnation } from '../node.js';
import type { RegisterContext } from './context.js';
import { Expiries } from './expiries.js';
import type { Condition, Register, RegisterChange, RegisterOutcome } from './message.js';
import { sizeOf } from './register-table.js';
import { Waiters, type Asked, type WriteOperation } from './waiters.js';
import { FILL_MAX, isCrowded, kindOf } from './room.js';
import { ALL_LOCKS_BAR, BAR_VALUE, barOf, isBar, isLock } from './keys.js';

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

export class Operations {
  readonly waiters = new Waiters();
  private readonly expiries = new Expiries();
  private readonly answers = new Fifo<Answer>();

  constructor(
    private readonly context: RegisterContext,
    private readonly append: (change: RegisterChange) => void,
    private readonly answer: (to: Incarnation, id: number, outcome: RegisterOutcome) => void,
  ) {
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
    const { table, now, config } = this.context;
    const register = table.all.get(operation.key);
    if (isCrowded(operation.key, this.answers.size, config.options.callsMax))
      return this.answer(asked.from, asked.id, FULL);
    switch (operation.type) {
      case 'read':
        return this.conclude(asked, 'done', register);
      case 'renew': {
        if (register?.revision !== operation.revision) return this.conclude(asked, 'conflict', register);
        this.expiries.renew(operation.key, register, now.mono);
        return this.conclude(asked, 'done', undefined);
      }
      case 'delete':
        if (!isMet(operation.condition, register)) return this.conclude(asked, 'conflict', register);
        if (register !== undefined) this.delete(operation.key);
        return this.conclude(asked, 'done', undefined);
      case 'write': {
        const isRepeated = operation.isUnique && register?.value === operation.value;
        if (isRepeated) return this.conclude(asked, 'done', register);
        if (isMet(operation.condition, register) && !this.isBarred(operation.key))
          return this.write(asked as Asked<WriteOperation>);
        const waits = operation.condition.type === 'absent' && operation.waitMs > 0;
        if (!waits) return this.conclude(asked, 'conflict', register);
        if (isCrowded(operation.key, this.waiters.size, config.options.callsMax))
          return this.answer(asked.from, asked.id, FULL);
        const { from, id } = asked;
        this.waiters.add({ from, id, operation, at: now.mono + operation.waitMs });
      }
    }
  }

  /** Grants no lock for this time, because unknown ones may be held (V7). */
  barLocks(ttlMs: number): void {
    const { table, now } = this.context;
    const register: Register = { value: BAR_VALUE, ttlMs, revision: (table.position?.version ?? 0) + 1 };
    this.append({ key: ALL_LOCKS_BAR, register });
    this.expiries.add(ALL_LOCKS_BAR, register, now.mono);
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
    for (let next = this.answers.shift(); next !== undefined; next = this.answers.shift())
      this.answer(next.from, next.id, UNKNOWN);
    for (const { from, id } of this.waiters.clear()) this.answer(from, id, NO_LEADER);
  }

  private write(asked: Asked<WriteOperation>): void {
    const { table, config } = this.context;
    const { key, value, ttlMs } = asked.operation;
    const { registersMax, bytesMax } = config.options;
    const isNew = !table.all.has(key);
    const register: Register = { value, ttlMs, revision: (table.position?.version ?? 0) + 1 };
    const bytes = table.bytes + sizeOf(key, register) - sizeOf(key, table.all.get(key));
    const kind = kindOf(key);
    if (
      (isNew && table.counts[kind] >= registersMax) ||
      bytes > Math.max(table.bytes, bytesMax * FILL_MAX[kind])
    )
      return this.answer(asked.from, asked.id, FULL);
    this.append({ key, register });
    this.expiries.add(key, register, this.context.now.mono);
    this.expiries.sweep(table.all);
    this.conclude(asked, 'done', register);
  }

  private delete(key: string): void {
    this.append({ key, register: undefined });
    this.expiries.deleted(key);
    for (const freed of isBar(key) ? this.waiters.counts().keys() : [key]) {
      if (this.context.table.all.has(freed) || this.isBarred(freed)) continue;
      const next = this.waiters.shift(freed);
      if (next !== undefined) this.write(next);
    }
  }

  private isBarred(key: string): boolean {
    const { all } = this.context.table;
    return isLock(key) && (all.has(ALL_LOCKS_BAR) || all.has(barOf(key)));
  }

  private conclude({ from, id }: Asked, type: 'done' | 'conflict', register: Register | undefined): void {
    const version = this.context.table.position?.version ?? 0;
    this.answers.push({ from, id, outcome: { type, register, version }, version });
  }
}

function isMet(condition: Condition, register: Register | undefined): boolean {
  if (condition.type === 'none') return true;
  return condition.type === 'absent' ? register === undefined : register?.revision === condition.revision;
}
