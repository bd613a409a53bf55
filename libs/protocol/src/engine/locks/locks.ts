/** The locks of one node in an engine (G2, G3, G8, G9). It executes the operations of holders, as the leader of a mesh does. */
import { invariant } from '../../error.js';
import type { Instant } from '../../instant.js';
import { TransientMap } from '../../transient-map.js';
import type { RegisterOperation } from '../../registers/index.js';
import type { Versioned } from '../entry.js';
import { Gate } from './gate.js';
import { KeyLock } from './key-lock.js';
import type { LockRecord } from './lock-record.js';
import type { EngineLocksConfig, EngineLocksEffect, EngineLocksInput, LockContext } from './machine.js';
import { RequestWindow } from './request-window.js';
import { Sweeper } from './sweeper.js';

/** A tick visits all locks, so ticks are one millisecond apart for each so many of them. */
const LOCKS_PER_MS = 100;
/** So long after a node has joined, the sweeper has removed the locks that were abandoned before, and the gate is open. In milliseconds. */
const NEW_MS = 30_000;

/** The locks of one incarnation. The ids of its calls must grow. */
export class EngineLocks {
  private readonly locks = new TransientMap<string, KeyLock>();
  private readonly context: LockContext;
  private readonly sweeper: Sweeper;
  /** No lock has an earlier deadline. */
  private dueAt = Infinity;

  constructor(config: EngineLocksConfig) {
    const effects: EngineLocksEffect[] = [];
    const gate = new Gate((request) => effects.push(request));
    this.context = {
      ...config,
      gate,
      window: new RequestWindow(),
      effects,
      now: { mono: 0, wall: 0 },
      isAdmitted: false,
      newUntil: Infinity,
      stamps: 0,
      lastId: 0,
      known: 0,
    };
    this.sweeper = new Sweeper(this.context);
  }

  /** No lock is granted, because the engine may have lost some. */
  get isGateClosed(): boolean {
    return this.context.gate.isClosed;
  }

  /** The entry of a lock that this node holds or waits for. */
  peek(key: string): Versioned<LockRecord> | undefined {
    return this.locks.get(key)?.entry;
  }

  /** True if this call waits for a lock, and no write can have given it the lock. */
  isUnclaimed(key: string, id: number): boolean {
    return this.locks.get(key)?.waiters.get(id)?.claims === 0;
  }

  /** The locks that this node holds or waits for. */
  *entries(): IterableIterator<Versioned<LockRecord>> {
    for (const [, { entry, waiters }] of this.locks)
      if (entry && (waiters.size > 0 || entry.content.owner?.node === this.context.self)) yield entry;
  }

  /** Returns the monotonic time at which the machine needs a tick. */
  nextDeadline(): number {
    const { gate, isAdmitted } = this.context;
    return Math.min(this.dueAt, isAdmitted ? gate.surveyAt : Infinity, this.sweeper.listAt);
  }

  /** Takes one input, and returns the effects that the driver must carry out. */
  step(input: EngineLocksInput, now: Instant): EngineLocksEffect[] {
    this.context.now = now;
    this.handleInput(input, now);
    return this.context.effects.splice(0);
  }

  private handleInput(input: EngineLocksInput, now: Instant): void {
    const { context, locks } = this;
    switch (input.type) {
      case 'call':
        return this.beginCall(input.id, input.operation, input.timeoutMs);
      case 'blocked':
        return context.window.noteBlock(input.ms, now.mono);
      case 'cancel':
        locks.get(input.key)?.removeCall(input.id);
        return this.advanceLock(input.key);
      case 'woken':
        if (input.wish) this.openLock(input.key).addGuest(input.from, input.wish);
        // Without a call, this node still has a ticket to remove.
        else this.openLock(input.key).wake();
        return this.advanceLock(input.key);
      case 'answered':
        context.window.endRequest(input.answer.type !== 'failed', now.mono);
        this.openLock(input.key).takeAnswer(input.answer);
        for (let key; (key = context.window.takeNext()) !== undefined;) this.advanceLock(key);
        return this.advanceLock(input.key);
      case 'listed':
        return this.sweeper.takeListing(input.listing);
      case 'surveyed':
        context.known = input.survey?.head.revision ?? context.known;
        context.gate.takeSurvey(input.survey, now);
        return this.advanceAll();
      case 'admit':
        context.isAdmitted = input.isAdmitted;
        if (input.isAdmitted) context.newUntil = Math.min(context.newUntil, now.mono + NEW_MS);
        return this.advanceAll();
      case 'flush':
      case 'tick':
        // Tokens begin at the time at which the gate opens, so it must not open while a mesh still grants locks.
        if (context.isAdmitted) context.gate.tick(now);
        this.sweeper.tick();
        if (now.mono >= this.dueAt) this.advanceAll(now.mono);
    }
  }

  private beginCall(id: number, operation: RegisterOperation, timeoutMs: number): void {
    const { context } = this;
    invariant(id > context.lastId, 'the ids of the calls for locks grow');
    context.lastId = id;
    const isClaim = operation.type === 'write' && operation.condition.type === 'absent';
    if (isClaim && context.window.isOverloaded(operation.waitMs, context.now.mono))
      return void context.effects.push({ type: 'settle', id, outcome: { type: 'refused', reason: 'full' } });
    this.openLock(operation.key).addCall(id, operation, timeoutMs);
    this.advanceLock(operation.key);
  }

  private openLock(key: string): KeyLock {
    const lock = this.locks.get(key) ?? new KeyLock(key, this.context);
    this.locks.set(key, lock);
    return lock;
  }

  private advanceAll(dueBy = Infinity): void {
    this.dueAt = Infinity;
    for (const [key, { dueAt }] of this.locks)
      if (dueAt <= dueBy) this.advanceLock(key);
      else this.dueAt = Math.min(this.dueAt, dueAt);
    this.dueAt = Math.max(this.dueAt, this.context.now.mono + this.locks.size / LOCKS_PER_MS);
  }

  private advanceLock(key: string): void {
    const lock = this.locks.get(key);
    if (lock === undefined) return;
    lock.advance();
    if (lock.isIdle) {
      this.locks.delete(key);
      this.context.window.removeWaiting(key);
    } else {
      lock.dueAt = lock.nextDeadline;
      this.dueAt = Math.min(this.dueAt, lock.dueAt);
    }
  }
}
