/**
 * Collects the parts of a transfer and merges complete buckets, with the clock that the sender had when it read the bucket.
 */
import type { Core } from '../core.js';
import type { BucketPart, KeyState, WireSibling } from '../message-parts.js';
import type { Comparison } from '../state/comparison.js';
import type { Sibling } from '../state/entry.js';
import { bucketOf } from '../state/key-map.js';
import type { Origins } from '../state/origins.js';
import { readPairs } from '../state/replica-list.js';
import type { StoreState } from '../state/store-state.js';
import { contextOf, raise, type DotContext, type VersionVector } from '../state/version-vector.js';
import type { Peer } from './peers.js';

interface Staged {
  readonly states: readonly KeyState[];
  /** This node's origin indexes for the replicas of the message. */
  readonly numbers: readonly number[];
}

export class Staging {
  private staged: Staged[] = [];
  /** Parts of the current bucket. */
  private dots: { readonly all: readonly number[] | null; readonly beyond: readonly number[] } | undefined;

  constructor(
    private readonly core: Core,
    private readonly target: StoreState,
    private readonly sender: Peer,
    /** Gets the keys in place of the store (P4). */
    private readonly comparison: Comparison | undefined,
  ) {}

  push(states: readonly KeyState[], numbers: readonly number[]): void {
    this.staged.push({ states, numbers });
  }

  /** `vector`: the sender's clock when it read the bucket. */
  takeBucket(part: BucketPart, numbers: readonly number[], vector: VersionVector): void {
    this.push(part.states, numbers);
    this.dots ??= {
      all: part.dots && readPairs(part.dots, numbers),
      beyond: readPairs(part.beyond ?? [], numbers),
    };
    if (!part.isLast) return;
    const { target, dots, sender, core } = this;
    const known = dots.beyond.length === 0 ? vector : withPairs(target.origins, vector, dots.beyond);
    const context = contextOf(known);
    const had = target.entries.table.bucketSize(part.bucket) > 0;
    const theirs = had ? dotsOf(dots.all, this.staged) : undefined;
    this.merge(context, part.bucket);
    this.dots = undefined;
    if (this.comparison) return this.comparison.takeBucket(part.bucket, theirs, known, core.expiredUpTo);
    if (theirs !== undefined && sender.replica !== undefined)
      target.entries.prune(part.bucket, theirs, context, sender.replica, core.expiredUpTo);
    target.knowledge.raiseBucket(part.bucket, known);
  }

  /** Ignores siblings that the sender does not know, and keys of other buckets (I1). */
  merge(context: DotContext, bucket?: number): void {
    for (const { states, numbers } of this.staged) {
      for (const state of states) {
        const home = bucketOf(state.key);
        if (bucket === undefined || home === bucket) this.mergeKey(home, state, numbers, context);
      }
    }
    this.staged = [];
  }

  private mergeKey(
    bucket: number,
    { key, siblings }: KeyState,
    numbers: readonly number[],
    context: DotContext,
  ): void {
    const { core, sender } = this;
    const { entries } = this.target;
    const {
      now: { wall },
      expiredUpTo,
    } = core;
    const only = siblings[0];
    if (
      siblings.length === 1 &&
      only !== undefined &&
      !this.comparison &&
      !entries.table.hasIn(bucket, key)
    ) {
      const origin = numbers[only.origin] ?? 0;
      if (!context.has(origin, only.counter)) return;
      core.time.see(only.time, wall);
      return entries.mergeNew(key, bucket, only, origin, expiredUpTo);
    }
    const theirs = siblings
      .map((sibling) => siblingOf(sibling, numbers))
      .filter(({ origin, counter }) => context.has(origin, counter));
    if (this.comparison) return this.comparison.takeKey(key, bucket, theirs, context, expiredUpTo);
    for (const { time } of theirs) core.time.see(time, wall);
    entries.mergeKey(key, bucket, theirs, context, sender.replica ?? core.self, expiredUpTo);
  }
}

function siblingOf(
  { origin, counter, value, time, expiresAt }: WireSibling,
  numbers: readonly number[],
): Sibling {
  return { origin: numbers[origin] ?? 0, counter, value, time, expiresAt };
}

function withPairs(origins: Origins, vector: VersionVector, pairs: readonly number[]): VersionVector {
  const all = [...vector];
  for (let at = 0; at < pairs.length; at += 2) {
    const [origin, counter] = [pairs[at] as number, pairs[at + 1] as number];
    raise(all, origin, origins.credible(origin, counter));
  }
  return all;
}

/** The dots of all siblings of the sender in a bucket, from its list or from its states. */
function dotsOf(pairs: readonly number[] | null, staged: readonly Staged[]): DotContext {
  const counters = new Map<number, Set<number>>();
  const add = (origin: number, counter: number): void => {
    const known = counters.get(origin);
    if (known === undefined) counters.set(origin, new Set([counter]));
    else known.add(counter);
  };
  if (pairs !== null)
    for (let at = 0; at < pairs.length; at += 2) add(pairs[at] as number, pairs[at + 1] as number);
  else
    for (const { states, numbers } of staged)
      for (const { siblings } of states)
        for (const { origin, counter } of siblings) add(numbers[origin] ?? 0, counter);
  return { has: (origin, counter) => counters.get(origin)?.has(counter) === true };
}
