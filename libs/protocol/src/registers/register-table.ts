/**
 * The registers of one replica, and the position of this state.
 */
import type { Lineage, Position, Register, RegisterChange } from './message.js';
import type { RegisterEffect } from './machine.js';
import { kindOf, RegisterFill, type RegisterKind } from './room.js';
import { ALL_LOCKS_BAR, isBar, isEntry, isLock, isRenewable } from './keys.js';
import { LockAges } from './lock-ages.js';
import { Receipts } from './receipts.js';
import { invariant } from '../error.js';

/** Memory of an entry in addition to its key and value, in bytes. */
const ENTRY_BYTES = 128;

/** A register in a copy of the state. */
export interface Copied extends RegisterChange {
  readonly register: Register;
}

export class RegisterTable {
  /** Undefined: this replica has no state since it started. */
  position: Position | undefined;
  /** Undefined without a state. A state that 0.1 has stored may lack it. */
  lineage: Lineage | undefined;
  /**
   * This replica has restarted, and has copied the state of a node that did not lead. The last changes may be missing, so it does not
   * count for a quorum. It prevents that everything is lost if the other nodes restart as well (K3).
   */
  isSpare = false;
  /** The state is from the disk, and this replica has followed no leader since. */
  isLoaded = false;
  readonly fill = new RegisterFill();
  /** The longest time to live of a lock that this replica has seen, in milliseconds. */
  lockMs = 0;
  readonly counts: Record<RegisterKind, number> = {
    webSessions: 0,
    rateLimits: 0,
    rates: 0,
    entries: 0,
    schedules: 0,
    locks: 0,
    records: 0,
  };
  private registers = new Map<string, Register>();
  receipts = new Receipts({ after: 0, all: [] });
  /** Monotonic times since which entries, and registers that expire, have had their content. Not earlier than their writes. */
  readonly writtenAt = new Map<string, number>();
  readonly lockAges = new LockAges(() => this.mono());
  /** Grows whenever a lock may have ended without a `changed` effect. */
  gaps = 0;
  /** This node stopped deciding at the position `end`, and none of its answers relied on a change after the version `answered`. */
  tail: { readonly answered: number; readonly end: Position } | undefined;

  constructor(
    private readonly emit: (effect: Extract<RegisterEffect, { readonly type: 'changed' }>) => void,
    private readonly mono: () => number,
  ) {}

  get all(): ReadonlyMap<string, Register> {
    return this.registers;
  }

  /** The position of a replica that decides or follows. */
  get current(): Position {
    invariant(this.position !== undefined, 'a replica that decides or follows has a state');
    return this.position;
  }

  /** The last changes of this state are this node's own, and it has told their callers that the outcome is unknown. */
  get hasUnansweredChanges(): boolean {
    return this.answeredPosition !== this.position;
  }

  /** The position without those changes. */
  get answeredPosition(): Position | undefined {
    const { position, tail } = this;
    return tail && isSame(tail.end, position) ? { term: tail.end.term, version: tail.answered } : position;
  }

  /** The part of the time to live that has certainly passed, in milliseconds. */
  ageOf(key: string): number {
    if (isLock(key)) return this.lockAges.readAge(key);
    const register = this.registers.get(key);
    return register === undefined || isRenewable(key, register) ? 0 : this.sinceWrite(key);
  }

  /** Continues this state in a term. Without a state, that is an empty one. */
  begin(position: Position): void {
    this.gaps++;
    if (this.position === undefined)
      for (const key of this.registers.keys()) this.apply({ key, register: undefined });
    this.position = position;
  }

  /**
   * Applies a register of the first copy on arrival, so that its last part does not block the node. Records wait for the whole copy: an
   * election without its session would look vacant.
   */
  preload(copy: Copied, bytesMax: number): void {
    if (this.position !== undefined || this.fill.bytes > bytesMax || kindOf(copy.key) === 'records') return;
    if (!isEqual(this.registers.get(copy.key), copy.register)) this.apply(copy);
  }

  *copies(): IterableIterator<Copied> {
    for (const [key, register] of this.registers) {
      const ageMs = this.sinceWrite(key);
      const unrenewedMs = this.lockAges.readAge(key);
      const copy = ageMs > 0 ? { key, register, ageMs } : { key, register };
      yield unrenewedMs > 0 ? { ...copy, unrenewedMs } : copy;
    }
  }

  apply(change: RegisterChange): void {
    const { key, register, receipt } = change;
    if (receipt !== undefined) this.receipts.add(receipt);
    const previous = this.registers.get(key);
    if (previous === undefined && register === undefined) return;
    if (isLock(key)) {
      if (register === undefined) this.lockAges.removeLock(key);
      else this.lockAges.setAge(key, 0);
      // A renewal repeats the register, and changes only its age.
      if (register !== undefined && isEqual(previous, register)) return;
    } else if (isBar(key)) this.gaps++;
    this.fill.addBytes(key, sizeOf(key, register) - sizeOf(key, previous));
    if (previous === undefined || register === undefined)
      this.counts[kindOf(key)] += previous === undefined ? 1 : -1;
    if (register === undefined) this.registers.delete(key);
    else this.registers.set(key, register);
    if (register !== undefined && register.ttlMs > this.lockMs && (isLock(key) || key === ALL_LOCKS_BAR))
      this.lockMs = register.ttlMs;
    if (register !== undefined && (register.ttlMs > 0 || isEntry(key)))
      this.writtenAt.set(key, this.mono() - (change.ageMs ?? 0));
    else this.writtenAt.delete(key);
    this.emit({ type: 'changed', change, previous });
  }

  /** Takes over the state of another replica. Reports the differences. */
  replaceBy(registers: ReadonlyMap<string, Copied>, position: Position, lineage = this.lineage): void {
    this.lineage = lineage;
    this.isSpare ||= this.position === undefined;
    this.position = position;
    for (const key of this.registers.keys())
      if (!registers.has(key)) this.apply({ key, register: undefined });
    this.gaps++;
    this.lockAges.startCounting();
    for (const [key, copy] of registers) {
      if (!isEqual(this.registers.get(key), copy.register)) this.apply(copy);
      if (isLock(key)) this.lockAges.setAge(key, copy.unrenewedMs ?? 0);
    }
    const counted = Object.values(this.counts).reduce((sum, count) => sum + count);
    invariant(counted === registers.size, 'a replica counts exactly the registers of its copy');
  }

  private sinceWrite(key: string): number {
    const at = this.writtenAt.get(key);
    return at === undefined ? 0 : Math.floor(this.mono() - at);
  }
}

/** Compares the values, too: a malicious node may have changed one without its revision (W7). */
function isEqual(one: Register | undefined, other: Register): boolean {
  return one?.revision === other.revision && one.value === other.value && one.ttlMs === other.ttlMs;
}

/** What a register counts against `bytesMax`. */
export function sizeOf(key: string, register: Register | undefined): number {
  return register === undefined ? 0 : ENTRY_BYTES + key.length + register.value.length;
}

/** Whether the first state is older than the second one. */
export function isBefore(one: Position | undefined, other: Position | undefined): boolean {
  if (one === undefined || other === undefined) return one === undefined && other !== undefined;
  return one.term === other.term ? one.version < other.version : one.term < other.term;
}

export function isSame(one: Position | null | undefined, other: Position | null | undefined): boolean {
  return (one?.term ?? 0) === (other?.term ?? 0) && (one?.version ?? 0) === (other?.version ?? 0);
}
