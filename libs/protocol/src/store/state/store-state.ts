/**
 * One copy of the store: origins, known dots, and entries.
 *
 * Invariants. The simulator checks I1 in every step, I2 by what clients see, and I3 after each recovery:
 *   I1  The dot of each sibling is known in its bucket.
 *   I2  A known dot without a sibling was replaced or deleted, permanently.
 *   I3  Two replicas that know the same dots have the same entries, except for expired ones.
 */
import { invariant } from '../../error.js';
import type { ReplicaConfig, StoreEffect } from '../machine.js';
import type { StoreOptions } from '../options.js';
import { Entries } from './entries.js';
import { replicaId, siblingsOf, type Replica } from './entry.js';
import { bucketOf } from './key-map.js';
import { Knowledge } from './knowledge.js';
import { Origins } from './origins.js';

/** By index of origin: its dots up to `counter` have become those of `into` after `offset`. */
export interface Renaming {
  readonly into: number;
  readonly ranges: ReadonlyMap<number, { readonly offset: number; readonly counter: number }>;
}

export class StoreState {
  readonly origins: Origins;
  readonly knowledge: Knowledge;
  readonly entries: Entries;

  constructor(
    self: Replica,
    options: StoreOptions,
    { resolver, isObserved = () => true }: Pick<ReplicaConfig, 'resolver' | 'isObserved'>,
    emit: (effect: StoreEffect) => void,
  ) {
    this.origins = new Origins(self, options.logMax);
    this.knowledge = new Knowledge(this.origins);
    this.entries = new Entries(
      this.origins,
      this.knowledge,
      emit,
      isObserved,
      resolver,
      options.siblingsMax,
      options.skewMaxMs,
    );
  }

  /** Whether this copy has never known a dot. */
  get isBlank(): boolean {
    return this.origins.list.every(({ counter }) => counter === 0) && !this.knowledge.isPartial;
  }

  /** Renames these dots to consecutive ones of `into`, and removes the origins that have no others from the clock (S10). */
  retire(
    listed: readonly { readonly replica: Replica; readonly counter: number }[],
    into: Replica,
  ): Renaming {
    const { origins, knowledge, entries } = this;
    const highest = knowledge.highest();
    const ranges = new Map<number, { readonly offset: number; readonly counter: number }>();
    let offset = 0;
    for (const { replica, counter } of listed) {
      ranges.set(origins.of(replica).index, { offset, counter });
      offset += counter;
    }
    const target = origins.of(into);
    origins.raise(target, offset);
    entries.rename(target, (origin, counter) => {
      const range = ranges.get(origin);
      return range !== undefined && counter <= range.counter ? range.offset + counter : 0;
    });
    const isSpent = (index: number): boolean =>
      index !== origins.self.index && ranges.get(index)?.counter === highest[index];
    knowledge.erase(new Set([...ranges.keys()].filter(isSpent)));
    return { into: target.index, ranges };
  }

  /** For tests: throws if I1 is violated. Reads the whole store. */
  check(): void {
    const clock = this.origins.vector();
    if (this.entries.table.isWithin(clock)) return;
    for (const [key, entry] of this.entries.table.beyond(clock)) {
      for (const { origin, counter } of entry.siblings ?? [entry]) {
        if (this.origins.has(origin, counter) || this.knowledge.has(bucketOf(key), origin, counter)) continue;
        const { name } = this.origins.at(origin).replica;
        invariant(false, `I1: ${key} has a sibling whose dot ${counter} of ${name} is not known`);
      }
    }
  }

  /** For tests of I3. Reads the whole store. */
  dots(): { readonly known: string; readonly held: string } {
    const dotOf = (origin: number, counter: number): string =>
      `${replicaId(this.origins.at(origin).replica)}:${counter}`;
    const known = this.origins.list.flatMap(({ index, counter }) =>
      counter > 0 ? dotOf(index, counter) : [],
    );
    const held = [...this.entries.table].flatMap(([key, entry]) =>
      siblingsOf(entry).flatMap(({ origin, counter, expiresAt }) =>
        expiresAt === 0 ? `${key}=${dotOf(origin, counter)}` : [],
      ),
    );
    return { known: [...known.sort(), this.knowledge.digest].join(' '), held: held.sort().join(' ') };
  }
}
