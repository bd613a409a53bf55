/**
 * Entries that were written with a condition. The leader decides every write to them, also those without one (K1 to K3). A key has
 * either such an entry or an ordinary one. Reads without `read()` show this node's copy.
 */
import { Inject, Injectable } from '@nestjs/common';
import { STORE_DEFAULTS, type Condition, type Register, storedBytes } from '@nest-cluster/protocol';
import { checkKey, StoreValue } from '../../planes/index.js';
import type {
  ApplicationChange,
  ApplicationValue,
  ConditionalStore,
  StoreRevision,
  StoreRevisionOf,
} from '../../ports/store-provider.js';
import { Decisions } from '../coordination/decisions.js';
import { HeldLease } from '../coordination/held-lease.js';
import { conditionFailed } from './conditional-store.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { RESOLVED_OPTIONS, RUNTIME } from '../tokens.js';
import { NODE_RUNTIME, type Runtime } from '../../ports/runtime.js';
import { Subject } from 'rxjs';

const SPACE = 'store';
/** Time after which another node gets its turn if a node does not end its own, in milliseconds. */
const TURN_MS = 1_000;

@Injectable()
export class ConditionalEntries implements ConditionalStore {
  private readonly values = new Map<string, StoreValue>();
  /** Estimated memory of the entries. */
  bytes = 0;
  /** The changes that readers see. */
  readonly changes = new Subject<ApplicationChange>();

  constructor(
    @Inject(Decisions) readonly decisions: Decisions,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    decisions.registers.listeners.set(SPACE, ({ change: { key, register } }) =>
      this.follow(key.slice(SPACE.length + 1), register),
    );
  }

  /** Maximum size of an encoded value. */
  get valueBytesMax(): number {
    return this.options.store.maxValueBytes;
  }

  /** Whether the leader decides all writes to this key. */
  owns(key: string): boolean {
    const { conditional } = this.options.store;
    return this.values.has(key) || conditional.some((prefix) => key.startsWith(prefix));
  }

  get size(): number {
    return this.values.size;
  }

  read(key: string): ApplicationValue | undefined {
    return this.values.get(key);
  }

  entries(): IterableIterator<readonly [string, ApplicationValue]> {
    return this.values.entries();
  }

  async current<Value>(key: string): Promise<StoreRevisionOf<Value>> {
    const { register } = await this.decisions.execute({ type: 'read', key: this.nameOf(key) });
    const value = register && (new StoreValue(register.value).copy() as Value);
    return { value, revision: register?.revision ?? 'absent' };
  }

  /** Resolves with the new revision. */
  async write(key: string, value: unknown, ttlMs: number, expected?: StoreRevision): Promise<number> {
    const name = this.nameOf(key);
    const { text } = StoreValue.of(value, this.valueBytesMax);
    const condition = conditionOf(expected);
    const write = {
      type: 'write',
      key: name,
      value: text,
      ttlMs,
      condition,
      waitMs: 0,
      isUnique: false,
    } as const;
    const { type, register } = await this.decisions.execute(write);
    if (type === 'conflict') throw conditionFailed(key, register?.revision);
    return register?.revision ?? 0;
  }

  /** Resolves with true if the key existed. */
  async delete(key: string, expected?: StoreRevision): Promise<boolean> {
    const wasThere = this.values.has(key);
    const condition = conditionOf(expected);
    const { type, register } = await this.decisions.execute({
      type: 'delete',
      key: this.nameOf(key),
      condition,
    });
    if (type === 'conflict') throw conditionFailed(key, register?.revision);
    return wasThere || typeof expected === 'number';
  }

  async takeTurn(key: string, isNeeded: boolean): Promise<(() => void) | undefined> {
    const { decisions } = this;
    const name = `turn:${key}`;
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

  private nameOf(key: string): string {
    checkKey(key, STORE_DEFAULTS.keyBytesMax);
    return `${SPACE}:${key}`;
  }

  private follow(key: string, register: Register | undefined): void {
    const node = this.decisions.leaderName;
    this.bytes += bytesOf(key, register?.value) - bytesOf(key, this.values.get(key)?.text);
    if (register === undefined) {
      this.values.delete(key);
      this.changes.next({ type: 'deleted', key, node, local: false, expired: false });
    } else {
      const value = new StoreValue(register.value);
      this.values.set(key, value);
      this.changes.next({ type: 'written', key, value, node, local: false });
    }
  }
}

/** An entry is in two tables, which share only its value. */
function bytesOf(key: string, text: string | undefined): number {
  return text === undefined ? 0 : storedBytes(key, text.length) + storedBytes('', 0);
}

function conditionOf(expected: StoreRevision | undefined): Condition {
  if (expected === undefined) return { type: 'none' };
  return expected === 'absent' ? { type: 'absent' } : { type: 'revision', revision: expected };
}
