/** What the node and the adapters need of the store, beyond the calls of an application. */
import { Inject, Injectable } from '@nestjs/common';
import { ModuleRef } from '@nestjs/core';
import type { ApplicationValue } from '../backend/store-provider.js';
import { NODE_RUNTIME, type Runtime } from '../support/runtime.js';
import { STORE_RUNTIME } from '../node/tokens.js';
import { LoopBudget } from '../support/loop-budget.js';
import { ConditionalEntries } from './registers/conditional-entries.js';
import { KeySpace } from './key-space.js';
import { ChosenWrites } from './chosen-writes.js';
import { StoreAccess } from './store-access.js';
import { KeyIndexes } from './key-indexes.js';
import { StoreBudget } from './store-budget.js';
import type { ConditionalStore, CurrentEntry } from '../backend/store-provider.js';
import type { CallKind } from '../coordination/call-budget.js';
import { taken } from './ephemeral-store-entries.js';
import { RequestCounts } from './records/request-counts.js';
import { SessionRecords } from './records/session-records.js';
import { isOwnEntry, isRequestCount } from './own-entries.js';
import { UNCHANGED, Updates } from './updates.js';

/** The entries of `ClusterLockStore`. */
const LOCK_PREFIX = 'nestjs-lock:';

@Injectable()
export class StoreInternals {
  readonly turn: LoopBudget;
  readonly indexes: KeyIndexes;
  readonly updates: Updates;

  constructor(
    @Inject(KeySpace) readonly keySpace: KeySpace,
    @Inject(ChosenWrites) readonly writes: ChosenWrites,
    @Inject(StoreAccess) readonly access: StoreAccess,
    @Inject(ConditionalEntries) readonly conditional: ConditionalEntries,
    @Inject(StoreBudget) readonly budget: StoreBudget,
    @Inject(SessionRecords) readonly sessionRecords: SessionRecords,
    @Inject(RequestCounts) readonly requestCounts: RequestCounts,
    /** For adapters that are given only the store. */
    @Inject(ModuleRef) readonly providers: ModuleRef,
    @Inject(STORE_RUNTIME) readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    this.turn = new LoopBudget(runtime);
    this.indexes = new KeyIndexes(() => this.all(), runtime);
    this.updates = new Updates(
      () => this.conditions,
      this.budget,
      {
        wall: () => this.runtime.wall(),
        mono: () => this.runtime.mono(),
        soon: (act) => this.runtime.soon(act),
      },
      (key) => this.guessEntry(key),
    );
  }

  all(prefix?: string): IterableIterator<readonly [string, ApplicationValue]> {
    this.access.readable();
    return this.keySpace.entries(prefix);
  }

  /** Like `ClusterStore.update`, but `change` returns undefined to leave the entry as it is. Resolves with true if it was written. */
  async changeEntry<Value>(
    key: string,
    change: (value: unknown) => Value | undefined,
    ttlOf: (value: Value) => number,
  ): Promise<boolean> {
    const result = this.admit(this.budget.kindOf(key), key, 0, () =>
      this.decide(key, () =>
        this.updates.execute<unknown>(
          key,
          (value) => change(value) ?? UNCHANGED,
          { ttlMs: 0, keepsTtl: false },
          (value) => ttlOf(value as Value),
        ),
      ),
    );
    return (await this.turn.spend(result)) !== UNCHANGED;
  }

  /** True if this entry has a revision. */
  isConditional(key: string): boolean {
    return this.writes.current.isConditional(key);
  }

  get conditions(): ConditionalStore {
    return this.writes.current.conditions;
  }

  /** Of the calls for a lock of `@nestjs/locks`, only the first can be refused: the others renew or release it. */
  admit<Result>(
    kind: CallKind,
    key: string,
    valueBytes: number,
    call: () => Promise<Result>,
    creates = false,
  ): Promise<Result> {
    // The call refuses a key that is no text.
    if (typeof key !== 'string') return call();
    const { budget } = this.conditional.decisions;
    if (!key.startsWith(LOCK_PREFIX)) return budget.admit(kind, key.length + valueBytes, call);
    return creates ? budget.admit('lock', valueBytes, call) : call();
  }

  /** Without a kind, it is that of the key. */
  checkRoom(kind: CallKind | undefined, key: string): void {
    const { budget } = this.conditional.decisions;
    if (budget.hasRefused && typeof key === 'string' && !key.startsWith(LOCK_PREFIX))
      budget.checkRoom(kind ?? this.budget.kindOf(key));
  }

  decide<Result>(key: string, call: () => Promise<Result>): Promise<Result> {
    this.checkOrdinary(key);
    return this.conditional.decisions.track(call);
  }

  checkOrdinary(key: string): void {
    if (this.keySpace.isEphemeral(key)) throw taken(key, 'it belongs to a node; delete it there first');
  }

  private guessEntry(key: string): CurrentEntry<unknown> | undefined {
    if (!this.access.isReady) return undefined;
    // In a mesh, only these entries are certain to have a revision in the copy.
    if (!(this.conditions.copyHasRevisions || isOwnEntry(key) || isRequestCount(key))) return undefined;
    const write = this.keySpace.lastWrite(key);
    if (write === undefined) return { value: undefined, revision: 'absent' };
    const value = this.keySpace.read(key);
    return value && { value: value.copy(), revision: write.time, expiresAt: write.expiresAt || undefined };
  }
}
