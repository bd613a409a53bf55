/**
 * All calls of this node for one lock. It has one request under way at a time, and one write serves all its calls. It writes on
 * the basis of the entry that it saw last, and first assumes that there is none, so a free lock and its release take one write each.
 *
 * A call succeeds only by a write that the engine has acknowledged. After a conflict or a failure, the entry is read, and the next
 * write is planned from the start. A call is denied only by the answer to a request that was sent after the call began.
 */
import { invariant } from '../../error.js';
import { growingDelay } from '../../growing-delay.js';
import { elapsedMs, type Instant } from '../../instant.js';
import type { Incarnation } from '../../node.js';
import type { Register, RegisterOperation, RegisterOutcome } from '../../registers/index.js';
import { ENGINE_RETRY_MS, type EntryAnswer, type Era, type Versioned } from '../entry.js';
import {
  contentOf,
  countEdit,
  hasPlace,
  isLeftToKeeper,
  keeperOf,
  LOCK_TRUST_MS,
  lockRegisterOf,
  observeBlocker,
  POLL_MS,
  removeBlocker,
  seemsAbandoned,
  type Blocker,
  type LockOwner,
  type LockRecord,
} from './lock-record.js';
import type { LockContext, QueueWish } from './machine.js';
import { callsOf, Tickets } from './tickets.js';

/** Longest pause of a waiter after a conflict, in milliseconds. Holders never pause, so they win against waiters. */
const BACKOFF_MAX_MS = 200;
/** After so many conflicts in a row, a waiter asks another node for a place in the queue. */
const CONFLICTS_MAX = 3;

/** A lock is remembered for this time after a denial, so that a caller who tries again knows its age, in milliseconds. */
const REMEMBER_MS = 2_000;

interface Command {
  readonly id: number;
  readonly operation: RegisterOperation;
  readonly timeoutAt: number;
}

interface Waiter {
  readonly id: number;
  readonly value: string;
  readonly ttlMs: number;
  readonly waitsUntil: number;
  /** Time that it grants the engine after its wait, in milliseconds. */
  readonly answerMs: number;
  timeoutAt: number;
  /** It has outlasted its wait, because this node could not tell whether the lock was taken. */
  isWatching: boolean;
  /** Number of its claims that the engine may have executed. */
  claims: number;
}

/** The next record, and the calls that succeed if it is written. */
interface Plan {
  readonly record: LockRecord;
  readonly command: Command | undefined;
  readonly grant: { readonly waiter: Waiter; readonly era: Era } | undefined;
  readonly guests: Tickets['guests'];
  /** It only adds and removes tickets. */
  readonly isEdit: boolean;
}

export class KeyLock {
  entry: Versioned<LockRecord> | undefined;
  /** The lock that this node has, and the clocks before the write that last confirmed it. */
  hold: { readonly register: Register; readonly since: Instant } | undefined;
  /** `nextDeadline` after the last `advance`. */
  dueAt = Infinity;
  readonly waiters = new Map<number, Waiter>();
  private readonly commands = new Map<number, Command>();
  private pending:
    { readonly plan: Plan | undefined; readonly lastId: number; readonly sent: Instant } | undefined;
  private readonly tickets: Tickets;
  private blocker: Blocker | undefined;
  /** The value of a claim that may be in the entry, although no call has got the lock by it. */
  private claimed: string | undefined;
  private lastId = 0;
  /** `entry` is current for the calls up to this id. */
  private seenId = 0;
  /** The calls up to this id have found the lock taken. */
  private takenId = 0;
  private mustRead = false;
  /** Another node waits for what this one does next. */
  private isWoken = false;
  private conflicts = 0;
  /** Monotonic times. No wait ends before `denyAt`, and no call before `timeoutAt`. */
  private denyAt = Infinity;
  private timeoutAt = Infinity;
  private forgetAt = 0;
  private retryAt = 0;
  private backoffUntil = 0;
  private pollAt = Infinity;

  constructor(
    private readonly key: string,
    private readonly context: LockContext,
  ) {
    this.tickets = new Tickets(key, this.waiters, context);
  }

  /** The node that wrote a lock stays to remove it in time, also after a release with `holdMinMs`. */
  get isIdle(): boolean {
    if (this.pending !== undefined || this.waiters.size + this.commands.size > 0) return false;
    const { self, now } = this.context;
    if (this.entry?.content.owner?.node === self && now.mono < (this.blocker?.until ?? 0)) return false;
    return now.mono >= Math.max(this.backoffUntil, this.forgetAt);
  }

  /** A time that has passed waits for an answer or for the gate, and needs no timer. */
  get nextDeadline(): number {
    const { denyAt, timeoutAt, retryAt, backoffUntil, pollAt, forgetAt, blocker, context } = this;
    let next = Infinity;
    for (const at of [denyAt, timeoutAt, retryAt, backoffUntil, pollAt, forgetAt, blocker?.until ?? 0])
      if (at > context.now.mono && at < next) next = at;
    return next;
  }

  private get isUrgent(): boolean {
    return this.hold !== undefined || this.isWoken;
  }

  /**
   * A node that has just started cannot know for how long a lock or a closed gate has been unchanged. If it refused the call, processes
   * that each run for a few seconds would never get the lock (G1).
   */
  private get isInDoubt(): boolean {
    const { gate, isUp, now, newUntil } = this.context;
    if (now.mono >= newUntil) return false;
    if (this.entry === undefined) return gate.isClosedInDoubt;
    return !this.blocker?.isWitnessed && seemsAbandoned(this.entry.content, isUp, now.wall);
  }

  addCall(id: number, operation: RegisterOperation, timeoutMs: number): void {
    const { mono } = this.context.now;
    const timeoutAt = mono + timeoutMs;
    this.lastId = id;
    this.timeoutAt = Math.min(this.timeoutAt, timeoutAt);
    if (operation.type === 'write' && operation.condition.type === 'absent') {
      const { value, ttlMs, waitMs } = operation;
      const [waitsUntil, answerMs] = [mono + waitMs, timeoutMs - waitMs];
      this.waiters.set(id, {
        id,
        value,
        ttlMs,
        waitsUntil,
        answerMs,
        timeoutAt,
        isWatching: false,
        claims: 0,
      });
      this.denyAt = Math.min(this.denyAt, waitsUntil);
    } else this.commands.set(id, { id, operation, timeoutAt });
  }

  /** Returns false if the call had ended. */
  removeCall(id: number): boolean {
    return this.waiters.delete(id) || this.commands.delete(id);
  }

  wake(): void {
    this.mustRead = true;
    this.isWoken = true;
    this.backoffUntil = 0;
    this.tickets.forgetWish();
  }

  addGuest(node: Incarnation, wish: QueueWish): void {
    this.tickets.addGuest(node, wish);
    if (this.hold === undefined) this.mustRead = this.isWoken = true;
  }

  takeAnswer(answer: EntryAnswer<LockRecord>): void {
    const { pending, context } = this;
    this.pending = undefined;
    invariant(pending !== undefined, 'a lock has one request at a time, and one answer to each');
    if (answer.type === 'failed') {
      this.mustRead = true;
      this.retryAt = context.now.mono + ENGINE_RETRY_MS;
    } else if (answer.type === 'conflict') {
      if (pending.plan?.grant) pending.plan.grant.waiter.claims--;
      this.takeConflict(answer, context.now.mono - pending.sent.mono);
    } else {
      if (answer.type === 'read') this.observeEntry(answer.entry);
      else if (pending.plan) this.completePlan(pending.plan, pending.sent, answer);
      this.seenId = pending.lastId;
      this.answerCommands();
      if (this.conflicts >= CONFLICTS_MAX) this.askForPlace();
    }
  }

  /** Ends the calls whose time is over, and sends the next request. */
  advance(): void {
    const { mono } = this.context.now;
    if (mono >= this.timeoutAt) this.timeOutCalls();
    if (this.pending !== undefined || mono < this.retryAt) return;
    if (!this.isUrgent && this.context.window.isWaiting(this.key)) return;
    if (mono < this.backoffUntil && this.commands.size === 0) return;
    if (this.mustRead) return this.sendRequest(undefined);
    if (mono >= this.denyAt) this.denyWaiters();
    const plan = this.planWrite();
    const keeper = plan && this.findKeeper(plan);
    if (plan === undefined) this.tickets.dropGuests(this.tickets.guests);
    else if (keeper === undefined) return this.sendRequest(plan);
    else this.askKeeper(keeper, plan);
    this.tickets.withdrawEnded();
    this.isWoken = false;
    const isUnseen = this.lastId > this.seenId;
    const isDue = mono >= this.pollAt || (isUnseen && (mono >= this.denyAt || keeper !== undefined));
    if ((this.commands.size > 0 && isUnseen) || (this.waiters.size > 0 && isDue)) this.sendRequest(undefined);
  }

  private sendRequest(plan: Plan | undefined): void {
    const { key, entry, context } = this;
    if (!context.window.beginRequest(key, this.isUrgent, context.now.mono)) return;
    this.pending = { plan, lastId: this.lastId, sent: context.now };
    this.mustRead = false;
    if (plan === undefined) return void context.effects.push({ type: 'read', key });
    if (plan.grant) {
      this.claimed = plan.grant.waiter.value;
      plan.grant.waiter.claims++;
    }
    invariant(
      plan.command === undefined || plan.grant === undefined || plan.command.operation.type === 'delete',
      'only a release shares its write with a grant',
    );
    const content = contentOf(plan.record);
    // After a loss of data, another record may have the same revision.
    const condition = entry
      ? { expected: entry.revision, era: entry.era }
      : { expected: 'absent' as const, known: context.known };
    context.effects.push({ type: 'write', key, content, ...condition });
  }

  /** Undefined if the entry needs no change. */
  private planWrite(): Plan | undefined {
    const { self, gate, now, isAdmitted, isUp } = this.context;
    const stored = this.entry?.content ?? { name: this.key, owner: null, queue: [] };
    const token = lockRegisterOf(this.entry)?.revision ?? 0;
    const command = stored.owner ? this.findCommand(token) : undefined;
    const isOver = command === undefined && now.mono >= (this.blocker?.until ?? Infinity);
    const base = isOver ? removeBlocker(stored, (node) => isUp(node) === true) : stored;
    let { owner } = base;
    let queue = this.tickets.updateQueue(base);
    let waiter: Waiter | undefined;
    if (owner && command) owner = this.applyCommand({ ...owner, token }, command.operation);
    else if (owner?.node === self && this.hold === undefined) {
      const { value } = owner;
      waiter = [...this.waiters.values()].find((each) => each.value === value);
      if (waiter !== undefined || value === this.claimed) owner = null;
    }
    const [first] = queue;
    if (owner === null && first?.[0] === self) waiter ??= this.waiters.get(first[1]);
    let grant: Plan['grant'];
    if (waiter !== undefined && isAdmitted && gate.state.type === 'open') {
      const { id, value, ttlMs } = waiter;
      const { era, offset } = gate.state;
      grant = { waiter, era };
      owner = {
        node: self,
        value,
        ttlMs,
        stamp: ++this.context.stamps,
        token: { offset },
        grantedAt: now.wall,
        renewedAt: now.wall,
        isReleased: false,
      };
      queue = queue.filter(([node, call]) => node !== self || call !== id);
    }
    const isEdit = owner === stored.owner && !isOver;
    if (owner === stored.owner) {
      if (queue.length === stored.queue.length && queue.every((ticket, at) => ticket === stored.queue[at]))
        return undefined;
      owner &&= { ...owner, token };
    }
    const record = countEdit(stored, { name: this.key, owner, queue }, self);
    return { record, command, grant, guests: this.tickets.guests, isEdit };
  }

  private findCommand(token: number): Command | undefined {
    for (const command of this.commands.values())
      if (
        this.matchesOwner(command.operation, token) &&
        (this.context.isAdmitted || command.operation.type !== 'renew')
      )
        return command;
    return undefined;
  }

  private matchesOwner(operation: RegisterOperation, token: number | undefined): boolean {
    if (operation.type === 'read') return false;
    if (operation.type === 'renew') return operation.revision === token && this.hold !== undefined;
    return operation.condition.type === 'revision' && operation.condition.revision === token;
  }

  private applyCommand(owner: LockOwner, operation: RegisterOperation): LockOwner | null {
    if (operation.type === 'delete') return null;
    const isReleased = operation.type === 'write';
    const { ttlMs } = isReleased ? operation : owner;
    return { ...owner, ttlMs, stamp: ++this.context.stamps, renewedAt: this.context.now.wall, isReleased };
  }

  /** The keeper, if this node must not make that change itself (G8). A keeper that is not up would answer no wish. */
  private findKeeper({ record, isEdit }: Plan): Incarnation | undefined {
    const { self, isUp } = this.context;
    const stored = this.entry?.content ?? record;
    const keeper = isEdit && isLeftToKeeper(stored) ? keeperOf(stored) : undefined;
    return keeper === undefined || keeper === self || isUp(keeper) !== true ? undefined : keeper;
  }

  private askKeeper(keeper: Incarnation, { record }: Plan): void {
    const { tickets, entry, waiters, context } = this;
    const calls = callsOf(record.queue, context.self);
    if (calls.join() !== callsOf(entry?.content.queue ?? [], context.self).join())
      tickets.sendWish(keeper, calls);
    // A waiter serves its guests when it becomes the keeper.
    if (waiters.size === 0) tickets.dismissGuests();
  }

  /** Nodes that are nearer to the engine may change a busy lock faster than this one can read and write it (G3). */
  private askForPlace(): void {
    const { tickets, context } = this;
    const record = this.entry?.content;
    const node = record?.queue.at(-1)?.[0] ?? record?.owner?.node;
    if (record && node !== undefined && !hasPlace(record, context.self)) {
      const calls = callsOf(tickets.updateQueue(record), context.self);
      if (calls.length > 0) tickets.sendWish(node, calls);
    }
  }

  private takeConflict(
    { revision, latest }: Extract<EntryAnswer<LockRecord>, { type: 'conflict' }>,
    roundTripMs: number,
  ): void {
    const { context } = this;
    if (revision !== undefined) this.takenId = this.lastId;
    context.known = latest ?? context.known;
    this.mustRead ||= revision !== undefined || this.entry !== undefined || latest === undefined;
    const isNext = this.entry?.content.queue[0]?.[0] === context.self;
    if (++this.conflicts > 1 && !isNext)
      this.backoffUntil =
        context.now.mono +
        context.random() * growingDelay(roundTripMs, Math.min(this.conflicts, 16), BACKOFF_MAX_MS);
  }

  private completePlan(
    { record, command, grant, guests }: Plan,
    sent: Instant,
    { revision, era }: Omit<Versioned<LockRecord>, 'content'>,
  ): void {
    const { context, hold, key, takenId } = this;
    const before = this.entry?.content.owner;
    this.conflicts = 0;
    this.tickets.dropGuests(guests);
    this.tickets.forgetWish();
    context.known = revision;
    context.gate.observeEra(era, context.now);
    if (command) this.hold = undefined;
    this.observeEntry(contentOf(record) ? { content: record, revision, era } : undefined);
    const register = lockRegisterOf(this.entry);
    if (command?.operation.type === 'renew') {
      // After a lapse, the engine may have lost the grant to another node, and restored this one.
      const hasLapsed =
        hold === undefined ||
        elapsedMs(hold.since, context.now) >= Math.min(hold.register.ttlMs, LOCK_TRUST_MS);
      if (register && !hasLapsed) this.hold = { register, since: sent };
      this.settleCall(command.id, outcomeOf(hasLapsed ? 'conflict' : 'done', undefined));
    } else if (command) {
      this.settleCall(command.id, outcomeOf('done', undefined));
      if (hold) context.effects.push({ type: 'gone', key, previous: hold.register });
      else if (before && before.node !== context.self)
        context.effects.push({ type: 'wake', node: before.node, key });
    }
    if (register && grant && grant.era === era && this.waiters.has(grant.waiter.id)) {
      this.claimed = undefined;
      this.hold = { register, since: sent };
      const wasTaken = grant.waiter.id <= takenId;
      this.settleCall(grant.waiter.id, { ...outcomeOf('done', register), ...(wasTaken && { wasTaken }) });
    }
    const next = record.owner ? undefined : record.queue[0]?.[0];
    if (next !== undefined && next !== context.self) context.effects.push({ type: 'wake', node: next, key });
  }

  private observeEntry(entry: Versioned<LockRecord> | undefined): void {
    const { gate, now, effects } = this.context;
    this.entry = entry;
    if (entry) this.takenId = this.lastId;
    this.blocker = entry && observeBlocker(entry.content, this.blocker, now);
    this.pollAt = now.mono + POLL_MS;
    if (entry) gate.observeEra(entry.era, now);
    if (this.hold === undefined || this.hold.register.value === entry?.content.owner?.value) return;
    effects.push({ type: 'gone', key: this.key, previous: this.hold.register });
    this.hold = undefined;
  }

  private answerCommands(): void {
    const register = lockRegisterOf(this.entry);
    for (const { id, operation } of this.commands.values())
      if (id <= this.seenId && !this.matchesOwner(operation, register?.revision))
        this.settleCall(id, outcomeOf(operation.type === 'read' ? 'done' : 'conflict', register));
  }

  private denyWaiters(): void {
    const { now, gate, isAdmitted } = this.context;
    if (!isAdmitted || gate.state.type === 'checking') return;
    const next = this.planWrite()?.grant?.waiter;
    this.denyAt = Infinity;
    if (this.entry) this.forgetAt = now.mono + REMEMBER_MS;
    // Only one call can get the lock, so the others need not outlast their wait.
    const [watcher] = this.isInDoubt ? this.waiters.values() : [];
    for (const waiter of this.waiters.values()) {
      const isDue = now.mono >= waiter.waitsUntil && waiter.id <= this.seenId && waiter !== next;
      if (isDue && waiter !== watcher) {
        this.settleCall(waiter.id, outcomeOf('conflict', lockRegisterOf(this.entry)));
        continue;
      }
      this.denyAt = Math.min(this.denyAt, waiter.waitsUntil);
      if (!isDue) continue;
      waiter.isWatching = true;
      waiter.timeoutAt = this.pollAt + waiter.answerMs;
    }
  }

  private timeOutCalls(): void {
    const { now, isAdmitted } = this.context;
    this.timeoutAt = Infinity;
    for (const { id, timeoutAt } of [...this.commands.values(), ...this.waiters.values()])
      if (now.mono < timeoutAt) this.timeoutAt = Math.min(this.timeoutAt, timeoutAt);
      else this.settleCall(id, isAdmitted ? { type: 'unknown' } : { type: 'refused', reason: 'noLeader' });
  }

  private settleCall(id: number, outcome: RegisterOutcome): void {
    if (this.removeCall(id)) this.context.effects.push({ type: 'settle', id, outcome });
  }
}

function outcomeOf(type: 'done' | 'conflict', register: Register | undefined): RegisterOutcome {
  return { type, register, version: 0 };
}
