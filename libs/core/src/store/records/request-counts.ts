/**
 * This node's access to the counts of the throttler that only the engine holds (Z11). It uses them while all live nodes do, and keeps
 * them within the throttler's share of the budget (S12).
 */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError, invariant } from '@nest-cluster/protocol';
import { RequestTimeouts } from '../../support/request-timeouts.js';
import type { CountStep, EngineCounts } from '../../backend/engine-counts.js';
import { inBackground, type Cancel, type Runtime } from '../../support/runtime.js';
import { messageOf } from '../../support/unknown-value.js';
import { LocalNode } from '../../node/local-node.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import { RESOLVED_OPTIONS, STORE_RUNTIME } from '../../node/tokens.js';
import { renewMark } from '../marks.js';
import { StoreBudget } from '../store-budget.js';
import type { MirroredStore } from '../../backend/mirrored-store.js';

/** Each `clear()` renews this mark. A message could be lost, and a node would then keep refusing the clients whose blocks it knows. */
const CLEAR_MARK = 'counts-cleared';
/** Interval of sweeps and measurements while there are counts, in milliseconds. The shorter one applies while they lack room. */
const REVIEW_MS = { calm: 60_000, tight: 2_000 };
/** Parts of the room: known clients are still counted, and all nodes together may add so much between two measurements. */
const SHARES = { growth: 1.25, unmeasured: 1 / 32 };

@Injectable()
export class RequestCounts {
  /** Changes with each `clear()` of any node. */
  lastClear = 0;
  private opened:
    | { readonly engine: EngineCounts; readonly store: MirroredStore; readonly timeouts: RequestTimeouts }
    | undefined;
  private isForbidden = false;
  /** The last measurement, and what all nodes may have added since. A flood reaches all of them alike. */
  private measuredBytes = 0;
  private addedBytes = 0;
  private roomBytes = Infinity;
  private isReviewing = false;
  private cancelReview: Cancel | undefined;

  constructor(
    @Inject(StoreBudget) private readonly budget: StoreBudget,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(STORE_RUNTIME) private readonly runtime: Runtime,
  ) {
    node.register('request counts', { closed: () => this.close() });
  }

  /** False while some node would not see these counts. */
  get isUsable(): boolean {
    return this.mayWrite && this.budget.limits.allCountInEngine;
  }

  private get mayWrite(): boolean {
    return this.opened !== undefined && !this.isForbidden && this.options.role !== 'observer';
  }

  open(engine: EngineCounts, store: MirroredStore): void {
    const { writeTimeoutMs } = this.options.store;
    const timeouts = new RequestTimeouts(writeTimeoutMs, store.name, inBackground(this.runtime));
    this.opened = { engine, store, timeouts };
    store.reserved.subscribe((key, entry) => {
      if (key === CLEAR_MARK && entry) this.lastClear = entry.revision;
    });
    this.budget.limits.announceCounts(true);
  }

  /** `isKnown`: the client already has a count. */
  hasRoom(isKnown: boolean): boolean {
    return this.measuredBytes + this.addedBytes <= this.roomBytes * (isKnown ? SHARES.growth : 1);
  }

  /** Resolves with undefined if a permission is missing, and `isUsable` is false from then on. */
  add(steps: readonly CountStep[]): Promise<readonly string[] | undefined> {
    return this.ask((engine, signal) => engine.add(steps, signal));
  }

  /** Resolves with undefined like `add`. */
  read(keys: readonly string[]): Promise<readonly (string | undefined)[] | undefined> {
    return this.ask((engine, signal) => engine.read(keys, signal));
  }

  /** The counts take so many more bytes since the last call. */
  noteGrowth(bytes: number): void {
    this.addedBytes += bytes * this.budget.limits.nodeCount;
    this.roomBytes = this.budget.roomOf('throttler');
    if (this.cancelReview === undefined || this.addedBytes > SHARES.unmeasured * this.roomBytes)
      void this.review();
  }

  /** `awaitsCopies`: it resolves only when all nodes have forgotten the blocks that they knew. */
  async clear(awaitsCopies: boolean): Promise<void> {
    const store = this.opened?.store;
    if (store === undefined || !this.mayWrite) return;
    try {
      while (await this.ask((engine, signal) => engine.clear(signal)));
    } catch (cause) {
      const text = `the counts of the throttler may not have been deleted: ${messageOf(cause)}`;
      throw new ClusterError('CLUSTER_STORE_UNAVAILABLE', text, { cause });
    }
    this.measuredBytes = this.addedBytes = 0;
    await renewMark(store, CLEAR_MARK, this.lastClear || undefined);
    if (awaitsCopies) await store.awaitCopies();
  }

  private async ask<Answer>(
    request: (engine: EngineCounts, signal: AbortSignal) => Promise<Answer>,
  ): Promise<Answer | undefined> {
    invariant(this.opened !== undefined, 'counts are used only after isUsable');
    const { engine, timeouts } = this.opened;
    try {
      return await timeouts.within((signal) => request(engine, signal));
    } catch (error) {
      if (!engine.isForbidden(error)) throw error;
      this.isForbidden = true;
      this.budget.limits.announceCounts(false);
      return undefined;
    }
  }

  /** The reviews end with the last count, so an idle node sends nothing. */
  private async review(): Promise<void> {
    if (this.isReviewing) return;
    this.isReviewing = true;
    this.cancelReview?.();
    this.cancelReview = undefined;
    try {
      while (await this.ask((engine, signal) => engine.sweep(signal, this.runtime.wall())));
      const { addedBytes } = this;
      this.measuredBytes = (await this.ask((engine, signal) => engine.measure(signal))) ?? 0;
      this.addedBytes = Math.max(0, this.addedBytes - addedBytes);
      this.roomBytes = this.budget.roomOf('throttler');
    } catch {
      // The next review repeats it, and the counts report the same failure.
    }
    this.isReviewing = false;
    if (this.mayWrite && this.measuredBytes + this.addedBytes > 0)
      this.cancelReview = this.runtime.background(
        REVIEW_MS[this.hasRoom(false) ? 'calm' : 'tight'],
        () => void this.review(),
      );
  }

  private close(): void {
    this.cancelReview?.();
    this.opened?.timeouts.close(new Error('the application has stopped'));
    this.opened = undefined;
  }
}
