/** This node's copy of the conditional entries, and the operations on their registers (K1 to K3). */
import { Inject, Injectable } from '@nestjs/common';
import {
  PrefixMap,
  STORE_DEFAULTS,
  type Condition,
  type Register,
  type RegisterChange,
  storedBytes,
  timeBefore,
  wallOf,
} from '@nest-cluster/protocol';
import { checkKey } from '../../codecs/store-key.js';
import { Samples } from '../../support/samples.js';
import { StoreValue } from '../../codecs/store-value.js';
import type { WriteCounter } from '../../channels/bus/awaited-writes.js';
import type { ApplicationChange, LastWrite } from '../../backend/store-provider.js';
import { Decisions, type Decided } from '../../coordination/decisions.js';
import { HeldLease } from '../../coordination/held-lease.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import { RESOLVED_OPTIONS, STORE_RUNTIME } from '../../node/tokens.js';
import { inBackground, NODE_RUNTIME, type Runtime } from '../../support/runtime.js';
import { WaitClock } from '../../support/wait-clock.js';
import { Subject } from 'rxjs';
import { SharedLimits } from '../../node/warnings/shared-limits.js';
import { EntryCalls } from './entry-calls.js';
import { isOwnEntry } from '../own-entries.js';

const SPACE = 'store';
/** Time after which another node gets its turn if a node does not end its own, in milliseconds. */
const TURN_MS = 1_000;
/** A larger difference between the sending and the arrival of a write comes from the clocks, in milliseconds. */
const SKEW_MS = 1_000;

/** `replaced`: the register before, if a call has changed it. A copy of the state may instead undo a write that no quorum had. */
export type ConditionalChange = ApplicationChange & { readonly replaced: Register | undefined };

@Injectable()
export class ConditionalEntries {
  private readonly values = new PrefixMap<StoreValue>();
  /** Estimated memory of the entries. */
  bytes = 0;
  /** How long the writes and deletes of this node took. */
  readonly durations = new Samples();
  /** The changes that readers see. */
  readonly changes = new Subject<ConditionalChange>();
  private readonly calls: EntryCalls;
  /** The changes of the leader arrive before its answer, so the version of this node's copy covers a write that has resolved. */
  private writtenVersion = 0;
  readonly counter: WriteCounter = {
    own: () => this.writtenVersion,
    reached: () => this.decisions.embedded.version,
  };

  constructor(
    @Inject(Decisions) readonly decisions: Decisions,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(SharedLimits) limits: SharedLimits,
    @Inject(STORE_RUNTIME) readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    this.calls = new EntryCalls(
      decisions,
      limits,
      options.store.writeTimeoutMs,
      new WaitClock(inBackground(runtime)),
    );
    decisions.registers.listeners.set(SPACE, ({ change, previous }) => this.follow(change, previous));
  }

  /** Maximum size of an encoded value. */
  get valueBytesMax(): number {
    return this.options.store.maxValueBytes;
  }

  /** Whether this key is never plain: it is one of ours, or the option `store.conditional` covers it. */
  isDeclared(key: string): boolean {
    for (const prefix of this.options.store.conditional) if (key.startsWith(prefix)) return true;
    return isOwnEntry(key);
  }

  get size(): number {
    return this.values.size;
  }

  read(key: string): StoreValue | undefined {
    return this.values.get(key);
  }

  entries(prefix?: string): IterableIterator<readonly [string, StoreValue]> {
    return this.values.entries(prefix);
  }

  /** `at`: the time of the write by this node's wall clock, or a later one. `time` is the revision. */
  lastWrite(key: string): (LastWrite & { readonly at: number; readonly register: Register }) | undefined {
    const { registers, leaderName } = this.decisions;
    const register = registers.peek(`${SPACE}:${key}`);
    const writtenAt = registers.writtenAt(`${SPACE}:${key}`);
    if (register === undefined || writtenAt === undefined) return undefined;
    const { mono, wall } = this.runtime.clocks();
    const at = wall - (mono - writtenAt);
    return {
      node: register.writer ?? leaderName,
      time: register.revision,
      at,
      register,
      expiresAt: register.ttlMs && at + register.ttlMs,
    };
  }

  /**
   * When the register expires by the wall clock. The time of its arrival would add a delay with each write that keeps it, so a busy
   * counter would never expire. The time of its writer counts instead, unless the clocks disagree.
   */
  expiryOf(key: string, { ttlMs, revision, time, movedTime }: Register): number | undefined {
    if (!ttlMs) return undefined;
    const known = this.lastWrite(key);
    const arrivedAt = known?.time === revision ? known.at : this.runtime.wall();
    const sentAt = time === undefined || time === movedTime ? arrivedAt : wallOf(time + 1);
    return Math.floor(Math.abs(arrivedAt - sentAt) < SKEW_MS ? sentAt : arrivedAt) + ttlMs;
  }

  /** The register at the leader. */
  async current(key: string): Promise<Register | undefined> {
    return (
      await this.calls.execute(
        { type: 'read', key: this.nameOf(key) },
        this.values.get(key)?.text.length ?? 0,
      )
    ).register;
  }

  /** `plain`: the write of the value as a plain entry. */
  write(
    key: string,
    value: unknown,
    ttlMs: number,
    condition: Condition,
    plain?: LastWrite,
  ): Promise<Decided> {
    const { text } = StoreValue.of(value, this.valueBytesMax);
    const write = {
      type: 'write',
      key: this.nameOf(key),
      value: text,
      ttlMs,
      condition,
      waitMs: 0,
      isUnique: false,
      time: plain?.time ?? timeBefore(this.runtime.wall()),
    } as const;
    // A plain entry that moves into its register was counted when it was written.
    return plain === undefined
      ? this.measureWrite(this.calls.execute(write, text.length))
      : this.calls.execute({ ...write, writer: plain.node }, text.length);
  }

  delete(key: string, condition: Condition): Promise<Decided> {
    return this.measureWrite(this.calls.execute({ type: 'delete', key: this.nameOf(key), condition }, 0));
  }

  /** Stops the moves of plain entries that are under way for this key, or for `ALL_KEYS`. Resolves with the register if there is one. */
  async fence(key: string): Promise<Register | undefined> {
    const condition: Condition = { type: 'absent' };
    return (await this.calls.execute({ type: 'delete', key: `${SPACE}:${key}`, condition }, 0)).register;
  }

  async takeTurn(key: string, isNeeded: boolean): Promise<(() => void) | undefined> {
    const { decisions } = this;
    const name = `turn:${key}`;
    // A turn is a lease. Without one, a write only takes more attempts.
    if (!decisions.hasGuarantee) return undefined;
    if (!isNeeded && decisions.registers.peek(name) === undefined) return undefined;
    const value = StoreValue.of(this.runtime.id(), STORE_DEFAULTS.valueBytesMax).text;
    const turn = new HeldLease(
      { key: name, value, ttlMs: TURN_MS, waitMs: this.options.store.writeTimeoutMs },
      decisions,
    );
    if ((await turn.acquired) === undefined) return undefined;
    turn.feed({ type: 'limit', forMs: TURN_MS });
    return () => turn.feed({ type: 'release', keepMs: 0 });
  }

  /** Returns the same promise, so callers keep their order. They also handle its rejection. */
  private measureWrite(decided: Promise<Decided>): Promise<Decided> {
    const since = this.runtime.mono();
    decided.then(
      ({ type }) => {
        if (type !== 'done') return;
        this.writtenVersion = this.decisions.embedded.version;
        this.durations.add(this.runtime.mono() - since);
      },
      () => undefined,
    );
    return decided;
  }

  private nameOf(key: string): string {
    checkKey(key, STORE_DEFAULTS.keyBytesMax);
    return `${SPACE}:${key}`;
  }

  private follow({ key: name, register, receipt }: RegisterChange, previous: Register | undefined): void {
    const { decisions } = this;
    const key = name.slice(SPACE.length + 1);
    const replaced = receipt && previous;
    // As for plain entries, an expiry names the writer.
    const actor = receipt
      ? decisions.embedded.nameOf(receipt.caller)
      : previous?.ttlMs
        ? previous.writer
        : undefined;
    const node = (register === undefined ? actor : register.writer) ?? decisions.leaderName;
    this.bytes += bytesOf(key, register?.value) - bytesOf(key, previous?.value);
    if (register === undefined) {
      this.values.delete(key);
      const time = previous?.revision ?? 0;
      this.changes.next({ type: 'deleted', key, node, local: false, time, expired: false, replaced });
    } else {
      const value = new StoreValue(register.value);
      this.values.set(key, value);
      this.changes.next({
        type: 'written',
        key,
        value,
        node,
        local: false,
        time: register.revision,
        replaced,
      });
    }
  }
}

/** An entry is in two tables, which share only its value. */
function bytesOf(key: string, text: string | undefined): number {
  return text === undefined ? 0 : storedBytes(key, text.length) + storedBytes('', 0);
}
