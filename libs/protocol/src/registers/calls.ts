/**
 * The pending calls of this node. Each one is sent to the leader. If there is none, the call waits for it.
 */
import type { Incarnation } from '../node.js';
import { TransientMap } from '../transient-map.js';
import type { RegisterContext } from './context.js';
import type { RegisterOperation, RegisterOutcome } from './message.js';
import { NO_LEADER } from './operations.js';
import type { Asked } from './waiters.js';
import { isCrowded } from './room.js';

interface Call {
  readonly id: number;
  readonly operation: RegisterOperation;
  /** Monotonic time of the timeout. */
  readonly until: number;
  /** Monotonic time until which a write waits for a deleted register. */
  readonly waitsUntil: number;
  /** The leader that has the operation; undefined while none has it. */
  sentTo: Incarnation | undefined;
}

/** Interval of attempts at a leader that does not decide yet, in milliseconds. */
const RETRY_MS = 20;

const UNKNOWN: RegisterOutcome = { type: 'unknown' };

export class Calls {
  private readonly pending = new TransientMap<number, Call>();
  private leader: Incarnation | undefined;
  private retryAt = Infinity;
  /** Monotonic time of the first timeout, or earlier. */
  private timeoutAt = Infinity;

  constructor(
    private readonly context: RegisterContext,
    /** What this node does with its own calls if it leads. */
    private readonly own: { execute(asked: Asked): void; cancel(from: Incarnation, id: number): void },
  ) {}

  get nextDeadline(): number {
    return Math.min(this.retryAt, this.timeoutAt);
  }

  add(id: number, operation: RegisterOperation, timeoutMs: number): void {
    const { now, config } = this.context;
    if (isCrowded(operation.key, this.pending.size, config.options.callsMax))
      return this.context.emit({ type: 'answered', id, outcome: { type: 'refused', reason: 'full' } });
    const waitsUntil = now.mono + (operation.type === 'write' ? operation.waitMs : 0);
    const call: Call = { id, operation, until: now.mono + timeoutMs, waitsUntil, sentTo: undefined };
    this.pending.set(id, call);
    this.timeoutAt = Math.min(this.timeoutAt, call.until);
    this.send(call);
  }

  cancel(id: number): void {
    const call = this.pending.get(id);
    if (call === undefined) return;
    this.pending.delete(id);
    this.withdraw(call);
  }

  /** Sends all calls that no leader has. Repeats those at a former leader, which may be blocked and never answer (X5). */
  leads(leader: Incarnation | undefined): void {
    this.leader = leader;
    for (const [, call] of this.pending) {
      if (leader === undefined || call.sentTo === leader || !isRepeatable(call.operation)) continue;
      this.withdraw(call);
      call.sentTo = undefined;
    }
    this.sendAll();
  }

  opened(peer: Incarnation): void {
    if (peer === this.leader) this.sendAll();
  }

  closed(peer: Incarnation): void {
    for (const [, call] of this.pending) if (call.sentTo === peer) this.lost(call, UNKNOWN);
  }

  answered(from: Incarnation, id: number, outcome: RegisterOutcome): void {
    const call = this.pending.get(id);
    if (call?.sentTo !== from) return;
    const isRetried =
      outcome.type === 'unknown' || (outcome.type === 'refused' && outcome.reason === 'noLeader');
    if (isRetried) return this.lost(call, outcome);
    this.end(call, outcome);
  }

  tick(): void {
    const { mono } = this.context.now;
    if (this.timeoutAt <= mono) this.expire(mono);
    if (this.retryAt > mono) return;
    this.retryAt = Infinity;
    this.sendAll();
  }

  private expire(mono: number): void {
    this.timeoutAt = Infinity;
    for (const [, call] of this.pending) {
      const { sentTo, until } = call;
      if (until > mono) {
        this.timeoutAt = Math.min(this.timeoutAt, until);
        continue;
      }
      this.withdraw(call);
      this.end(call, sentTo === undefined ? NO_LEADER : UNKNOWN);
    }
  }

  /** The leader has not executed the operation, or may have. */
  private lost(call: Call, outcome: RegisterOutcome): void {
    if (outcome.type === 'unknown' && !isRepeatable(call.operation)) return this.end(call, outcome);
    call.sentTo = undefined;
    this.retryAt = Math.min(this.retryAt, this.context.now.mono + RETRY_MS);
  }

  /** Otherwise a write that waits would be executed later, and no call would get its result. */
  private withdraw({ id, sentTo }: Call): void {
    if (sentTo === undefined) return;
    if (sentTo === this.context.self) this.own.cancel(sentTo, id);
    else this.context.send([sentTo], { type: 'cancel', id });
  }

  private end({ id }: Call, outcome: RegisterOutcome): void {
    this.pending.delete(id);
    this.context.emit({ type: 'answered', id, outcome });
  }

  private sendAll(): void {
    for (const [, call] of this.pending) if (call.sentTo === undefined) this.send(call);
  }

  private send(call: Call): void {
    const { leader, context } = this;
    const { id, operation } = call;
    if (leader === undefined || (leader !== context.self && !context.peers.has(leader))) return;
    call.sentTo = leader;
    const sent =
      operation.type === 'write'
        ? { ...operation, waitMs: Math.max(0, call.waitsUntil - context.now.mono) }
        : operation;
    if (leader === context.self) this.own.execute({ from: leader, id, operation: sent });
    else context.send([leader], { type: 'ask', id, operation: sent });
  }
}

/** Whether a second execution of the operation is harmless. */
function isRepeatable(operation: RegisterOperation): boolean {
  return operation.type === 'write' ? operation.isUnique : operation.type !== 'delete';
}
