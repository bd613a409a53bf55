/**
 * Updates of entries (K1). Only one write to a revision can succeed. So the updates of one node to one key share their writes. If
 * other nodes are faster repeatedly, the nodes take turns.
 */
import { AsyncResource } from 'node:async_hooks';
import { ClusterError, REGISTER_DEFAULTS, TransientMap } from '@nest-cluster/protocol';
import { StoreValue } from '../codecs/store-value.js';
import { yieldToLoop } from '../support/in-slices.js';
import type { Runtime } from '../support/runtime.js';
import type { ConditionalStore, CurrentEntry } from '../backend/store-provider.js';
import { isObject, synchronous } from '../support/unknown-value.js';
import { isConditionFailure } from './conditional-store.js';
import type { StoreBudget } from './store-budget.js';
import { remainingTtl, type Expiry } from './kept-ttl.js';
import { maskKey } from '../support/secret-keys.js';

/** Maximum number of attempts of a write. */
const ATTEMPTS_MAX = 100;
/** Time after which a call gives up at its next conflict, in milliseconds. It is long, because a queue of many nodes still moves. */
const CONTENTION_MS = 60_000;
/** Number of attempts before a node asks for a turn. The node of the leader would always be faster than the others. */
const ATTEMPTS_WITHOUT_TURN = 3;
/** The functions run for so long in one turn of the event loop (S18), in milliseconds. */
const SLICE_MS = 20;
/** Those of one write may take so long, which is well within a node's turn. The other calls wait for the next write. In milliseconds. */
const WRITE_MS = 400;

/** A function returns this to leave the entry as it is. */
export const UNCHANGED = Symbol('unchanged');

/** A call that waits for its write. */
interface Update extends Expiry {
  readonly change: (value: unknown) => unknown;
  /** Monotonic time of the call. */
  readonly since: number;
  /** Replaces `ttlMs` if the time to live depends on the new value. */
  readonly ttlOf: ((value: unknown) => number) | undefined;
  /** The function runs in the asynchronous context of its caller. */
  readonly context: AsyncResource;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
}

interface Applied {
  readonly last: StoreValue | undefined;
  readonly ttlMs: number;
  /** Number of functions that have succeeded. */
  readonly changes: number;
  /** Functions that settle the first calls of the batch. */
  readonly settles: readonly (() => void)[];
}

export class Updates {
  /** Updates that wait for the current write to their key. */
  private readonly waiting = new TransientMap<string, Update[]>();
  /** Number of updates that took effect in the write of another one. */
  shared = 0;
  private pending = 0;

  constructor(
    private readonly store: () => Pick<ConditionalStore, 'current' | 'write' | 'takeTurn' | 'readCopy'>,
    private readonly budget: Pick<StoreBudget, 'admit' | 'limits'>,
    private readonly clocks: Pick<Runtime, 'wall' | 'mono' | 'soon'>,
    /** This node's copy of an entry, which may be outdated. It saves the read of the first attempt. */
    private readonly guess?: (key: string) => CurrentEntry<unknown> | undefined,
  ) {}

  /** Replaces a value by the result of the function. Resolves with the new value. */
  async execute<Value>(
    key: string,
    change: (value: Value | undefined) => Value,
    { ttlMs, keepsTtl }: Expiry,
    ttlOf?: (value: Value) => number,
  ): Promise<Value> {
    if (this.pending >= REGISTER_DEFAULTS.callsMax) {
      this.budget.limits.refused('registers');
      throw new ClusterError('CLUSTER_BUSY', 'too many updates wait; nothing was written');
    }
    this.pending++;
    try {
      return await new Promise<Value>((resolve, reject) => {
        const update = {
          ttlMs,
          keepsTtl,
          ttlOf,
          change,
          since: this.clocks.mono(),
          context: new AsyncResource('ClusterUpdate'),
          resolve,
          reject,
        } as Update;
        const others = this.waiting.get(key);
        if (others !== undefined) return void others.push(update);
        this.waiting.set(key, [update]);
        void this.work(key);
      });
    } finally {
      this.pending--;
    }
  }

  private async work(key: string): Promise<void> {
    for (let batch = this.waiting.get(key) ?? []; batch.length > 0; batch = this.waiting.get(key) ?? []) {
      this.waiting.set(key, []);
      try {
        const settles = await this.write(key, batch);
        for (const settle of settles) settle();
        if (settles.length === batch.length) continue;
        this.waiting.set(key, batch.slice(settles.length).concat(this.waiting.get(key) ?? []));
        await yieldToLoop(this.clocks);
      } catch (error) {
        for (const { reject } of batch) reject(error);
      }
    }
    this.waiting.delete(key);
  }

  /** Resolves with functions that settle the first calls of the batch. */
  private async write(key: string, batch: Update[]): Promise<readonly (() => void)[]> {
    const store = this.store();
    let endTurn: (() => void) | undefined;
    try {
      for (let attempt = 1; batch[0] !== undefined; attempt++) {
        const leftMs = batch[0].since + CONTENTION_MS - this.clocks.mono();
        const hadTurn = endTurn !== undefined;
        endTurn ??= await store.takeTurn?.(key, attempt > ATTEMPTS_WITHOUT_TURN, attempt, leftMs);
        const isNewTurn = endTurn !== undefined && !hadTurn;
        // Calls that came during the wait would otherwise wait for another turn of each node.
        if (isNewTurn) batch.push(...(this.waiting.get(key)?.splice(0) ?? []));
        const copy = isNewTurn ? store.readCopy?.(key) : undefined;
        const guessed = copy ?? (attempt === 1 ? this.guess?.(key) : undefined);
        let applied = guessed && (await this.apply(key, batch, guessed));
        // Only the condition of a write proves that the copy was current.
        const entry = guessed && applied?.last ? guessed : await store.current(key);
        if (applied === undefined || entry.revision !== guessed?.revision)
          applied = await this.apply(key, batch, entry);
        const { last, ttlMs, changes, settles } = applied;
        if (last === undefined) return settles;
        try {
          await store.write(key, last, ttlMs, entry.revision, true);
          this.shared += changes - 1;
          return settles;
        } catch (error) {
          if (!isConditionFailure(error)) throw error;
          this.rejectDefeated(key, batch, attempt);
        }
      }
      return [];
    } finally {
      endTurn?.();
    }
  }

  /** Removes the calls that give up from the batch, in which the oldest come first. */
  private rejectDefeated(key: string, batch: Update[], attempts: number): void {
    const now = this.clocks.mono();
    const defeated = batch.filter(({ since }) => attempts >= ATTEMPTS_MAX || now - since >= CONTENTION_MS);
    for (const { since, reject } of batch.splice(0, defeated.length))
      reject(
        new ClusterError(
          'CLUSTER_CONDITION_FAILED',
          `${maskKey(key)} was not updated, because other writers have changed it before each attempt for ${Math.round(now - since)} ms. ` +
            'Try again later, or spread these writes over several keys',
        ),
      );
  }

  /** Calls the functions one after the other, until their time is over. One that fails changes nothing. `last`: undefined if all failed. */
  private async apply(key: string, batch: readonly Update[], entry: CurrentEntry<unknown>): Promise<Applied> {
    let last: StoreValue | undefined;
    // Undefined while the key is missing.
    let ttlMs = remainingTtl(entry, this.clocks.wall());
    let changes = 0;
    let keepsExpiry = Boolean(ttlMs);
    // A function may change its argument and then throw, so the next one needs a copy of its own.
    const first =
      batch.length > 1 && isObject(entry.value) ? StoreValue.of(entry.value, Infinity) : undefined;
    let isTouched = false;
    const readFirst = (): unknown => {
      const value = isTouched && first !== undefined ? first.copy() : entry.value;
      isTouched = true;
      return value;
    };
    const run = (update: Update): (() => void) => {
      const { resolve, reject } = update;
      try {
        // The leader deletes an expired entry a moment later.
        const value = last ? last.copy() : update.keepsTtl && ttlMs === undefined ? undefined : readFirst();
        const next = synchronous(
          update.context.runInAsyncScope(update.change, undefined, value),
          'the function of update()',
        );
        if (next === undefined && ttlMs !== undefined) throw returnedNothing(key);
        if (next === UNCHANGED || next === undefined) return () => resolve(next);
        last = this.budget.admit(key, next);
        ttlMs = update.keepsTtl ? (ttlMs ?? update.ttlMs) : (update.ttlOf?.(next) ?? update.ttlMs);
        keepsExpiry &&= update.keepsTtl;
        changes++;
        return () => resolve(next);
      } catch (error) {
        return () => reject(error);
      }
    };
    const settles: (() => void)[] = [];
    const since = this.clocks.mono();
    let sliceAt = since;
    for (const update of batch) {
      const now = settles.length === 0 ? since : this.clocks.mono();
      if (now - since >= WRITE_MS) break;
      if (now - sliceAt >= SLICE_MS) {
        await yieldToLoop(this.clocks);
        sliceAt = this.clocks.mono();
      }
      settles.push(run(update));
    }
    if (keepsExpiry && sliceAt !== since) ttlMs = remainingTtl(entry, this.clocks.wall()) ?? 1;
    return { last, ttlMs: ttlMs ?? 0, changes, settles };
  }
}

function returnedNothing(key: string): ClusterError {
  return new ClusterError(
    'CLUSTER_VALUE_INVALID',
    `the function of update() returned nothing, so ${maskKey(key)} was not changed; return the new value, or call delete()`,
  );
}
