/**
 * The registers of a node in an engine. Only those that a holder renews are stored here. Conditional entries, elections and job records
 * have their own places in the engine, so their registers are always absent.
 */
import {
  ALL_LOCKS_BAR,
  ClusterError,
  LOCK_TRUST_MS,
  lockRegisterOf,
  REGISTER_DEFAULTS,
  seemsAbandoned,
  TransientMap,
  type Incarnation,
  type LockRecord,
  type Register,
  type RegisterOperation,
  type Versioned,
} from '@nest-cluster/protocol';
import type { Runtime } from '../../support/runtime.js';
import type {
  Call,
  ListedRegister,
  RegisterListener,
  RegisterTable,
  SlotQuestion,
  SlotSurvey,
} from '../../backend/membership-and-registers.js';
import type { LocksDriver, LocksNews } from './locks-driver.js';

const STORED = /^(lock|turn):/;
/** Begins the key in a packet that announces a free slot. */
const FREE_SLOT = 'free ';
const BAR: Register = { value: '', revision: 0, ttlMs: LOCK_TRUST_MS };

/** What the table needs from the current incarnation. */
export interface LockLife {
  readonly locks: LocksDriver;
  /** The engine can have two primaries. */
  readonly isBestEffort: boolean;
  readonly incarnation: Incarnation;
  explainLocks(): string;
  isUp(node: Incarnation): boolean | undefined;
  wakeNode(node: Incarnation, key: string): void;
}

export class EngineLockTable implements RegisterTable {
  readonly listeners = new Map<string, RegisterListener>();
  readonly trustMs = LOCK_TRUST_MS;
  readonly bestEffortAdvice =
    "To accept that two calls may hold a lock during a fail-over, set locks: 'best-effort' (CLUSTER_LOCKS).";
  readonly overloadCause =
    'this node asks for more locks than the engine can serve, and the lock was not taken; make fewer calls at once, or give them a longer waitMs';
  /** No node follows the locks of others. */
  readonly gaps = undefined;
  life: LockLife | undefined;
  private isStoreCurrent: (() => boolean) | undefined;
  private readonly calls = new TransientMap<
    number,
    { readonly key: string; readonly value: string | undefined; readonly call: Call }
  >();
  private lastId = 0;

  constructor(
    readonly acceptsBestEffort: boolean,
    private readonly runtime: Runtime,
  ) {}

  /** The store opens after this table exists. `isCurrent` says whether its copy has all writes from before the last lock. */
  registerStore(isCurrent: () => boolean): void {
    this.isStoreCurrent = isCurrent;
  }

  hasEarlierWrites(): boolean {
    return this.isStoreCurrent?.() ?? false;
  }

  get isRunning(): boolean {
    return this.life !== undefined;
  }

  begin(operation: RegisterOperation, timeoutMs: number, call: Call): number {
    const { locks } = this.running();
    const { key } = operation;
    const id = ++this.lastId;
    if (!STORED.test(key))
      call.settle(
        operation.type === 'read'
          ? { type: 'done', register: undefined, version: 0 }
          : { type: 'refused', reason: 'noLeader' },
      );
    else if (operation.type === 'write' && this.calls.size >= REGISTER_DEFAULTS.callsMax)
      call.settle({ type: 'refused', reason: 'full' });
    else {
      this.calls.set(id, { key, value: operation.type === 'write' ? operation.value : undefined, call });
      locks.reportBlocks();
      locks.driver.feed({ type: 'call', id, operation, timeoutMs });
    }
    return id;
  }

  cancel(id: number): void {
    const key = this.calls.get(id)?.key;
    if (key === undefined) return;
    this.calls.delete(id);
    this.life?.locks.driver.feed({ type: 'cancel', id, key });
  }

  isUnexecuted(id: number): boolean {
    const key = this.calls.get(id)?.key;
    return key !== undefined && this.life?.locks.machine.isUnclaimed(key, id) === true;
  }

  async surveySlots({ queue, slots, claimed, tickets, wakes }: SlotQuestion): Promise<SlotSurvey> {
    const { life } = this;
    const records = await life?.locks.readLocks([queue, ...slots]);
    const open = [...slots.keys()].filter((slot) => !claimed.has(slot));
    // The claims then wait for the engine, and say why they fail.
    if (life === undefined || records === undefined || life.locks.machine.isGateClosed)
      return { free: [], doubtful: open.length > 0 ? open : [...slots.keys()], ahead: [] };
    const [waiting, ...held] = records;
    const free = open.filter((slot) => held[slot] === undefined);
    const doubtful = open.filter((slot) => {
      const record = held[slot];
      return record !== undefined && seemsAbandoned(record, (node) => life.isUp(node), this.runtime.wall());
    });
    const others: Incarnation[] = [];
    const places = new Map<string | undefined, number>();
    const addCall = (node: Incarnation, value: string | undefined): void => {
      if (node !== life.incarnation) {
        if (life.isUp(node) !== false) others.push(node);
      } else if (value !== undefined) places.set(value, others.length);
    };
    if (waiting?.owner) addCall(waiting.owner.node, waiting.owner.value);
    for (const [node, id] of waiting?.queue ?? []) addCall(node, this.calls.get(id)?.value);
    const ahead = tickets.map((ticket) => places.get(ticket) ?? others.length);
    const own = ahead.filter((count, at) => at + count < free.length).length;
    if (wakes)
      for (const node of new Set(others.slice(0, free.length - own)))
        life.wakeNode(node, FREE_SLOT + slots[0]);
    return { free, doubtful, ahead };
  }

  /** Returns false if the packet of another node is about an ordinary lock. */
  takeFreeSlot(woken: string): boolean {
    if (!woken.startsWith(FREE_SLOT)) return false;
    const change = { key: woken.slice(FREE_SLOT.length), register: undefined };
    this.listeners.get('lock')?.({ change, previous: undefined });
    return true;
  }

  abandon(why: string): void {
    const error = new ClusterError('CLUSTER_STOPPED', `${why}; the operation may have been executed`);
    for (const [id, { call }] of this.calls) {
      this.cancel(id);
      call.stop(error);
    }
  }

  peek(key: string): Register | undefined {
    const machine = this.life?.locks.machine;
    return key === ALL_LOCKS_BAR && machine?.isGateClosed ? BAR : lockRegisterOf(machine?.peek(key));
  }

  *entries(space: string): IterableIterator<readonly [string, Register]> {
    for (const { key, register } of this.describeAll(space, this.life?.locks.machine.entries() ?? []))
      yield [key, register];
  }

  async listAll(space: string): Promise<readonly ListedRegister[]> {
    const listing = await this.running().locks.listLocks();
    if (listing === undefined) throw new ClusterError('CLUSTER_QUORUM_UNAVAILABLE', this.explainFailure());
    return [...this.describeAll(space, listing)];
  }

  /** The nodes keep no copy of the registers. */
  hasCopied(): boolean {
    return true;
  }

  writtenAt(key: string): number | undefined {
    const owner = this.life?.locks.machine.peek(key)?.content.owner ?? undefined;
    return owner && this.runtime.mono() - Math.max(0, this.runtime.wall() - owner.grantedAt);
  }

  waiting(): ReadonlyMap<string, number> {
    return new Map(
      Array.from(this.life?.locks.machine.entries() ?? [], ({ content }) => [
        content.name,
        content.queue.length,
      ]),
    );
  }

  explainFailure(): string {
    return this.life?.explainLocks() ?? 'this node has left the cluster';
  }

  takeNews(news: Exclude<LocksNews, { type: 'wake' }>): void {
    if (news.type === 'gone') {
      const { key, previous } = news;
      return this.listeners.get(key.slice(0, key.indexOf(':')))?.({
        change: { key, register: undefined },
        previous,
      });
    }
    const call = this.calls.get(news.id)?.call;
    this.calls.delete(news.id);
    // A call can begin before the first answer of the engine shows what it guarantees.
    if (this.life?.isBestEffort && !this.acceptsBestEffort)
      call?.stop(
        new ClusterError(
          'CLUSTER_NO_GUARANTEE',
          `locks are refused, because the engine can have two primaries. ${this.bestEffortAdvice}`,
        ),
      );
    else call?.settle(news.outcome);
  }

  private *describeAll(
    space: string,
    entries: Iterable<Versioned<LockRecord>>,
  ): IterableIterator<ListedRegister> {
    for (const entry of entries) {
      const { name, owner, queue } = entry.content;
      const register = lockRegisterOf(entry);
      if (!owner || !register || !name.startsWith(`${space}:`)) continue;
      const ageMs = Math.max(0, Math.round(this.runtime.wall() - owner.grantedAt));
      yield { key: name.slice(space.length + 1), register, ageMs, waiting: queue.length };
    }
  }

  private running(): LockLife {
    if (this.life === undefined)
      throw new ClusterError('CLUSTER_NOT_STARTED', 'this node is not in the cluster');
    return this.life;
  }
}
