/** The locks of the whole cluster, as operators see them. */
import { Inject, Injectable } from '@nestjs/common';
import { ALL_LOCKS_BAR, barOf } from '@nest-cluster/protocol';
import { StoreValue } from '../codecs/store-value.js';
import type { ListedRegister } from '../backend/membership-and-registers.js';
import { type Runtime } from '../support/runtime.js';
import { isRecord } from '../support/unknown-value.js';
import { Decisions } from '../coordination/decisions.js';
import { RUNTIME } from '../node/tokens.js';
import { nameOf } from './lock-names.js';
import { CombinedRequests } from '../support/combined-requests.js';

/** A lock as the status shows it. */
export interface LockStatus {
  /** The locked key. */
  readonly key: string;
  /** Name of the node that holds it. */
  readonly holder: string;
  /** Its fencing token. */
  readonly token: number;
  /** Time since it was granted, in milliseconds. */
  readonly ageMs: number;
  /** Number of calls in its queue, if `listAll()` has asked an engine. Beyond 64, it counts one call of each node. */
  readonly waiting?: number;
}

@Injectable()
export class LockListings {
  /** Simultaneous calls share a listing. */
  private readonly listings = new CombinedRequests<void, readonly ListedRegister[]>(async () => [
    ...(await this.decisions.registers.listAll('lock')),
  ]);

  constructor(
    @Inject(Decisions) private readonly decisions: Decisions,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {}

  /** Like `ClusterLocks.listAll`, for a walk over several turns of the event loop. */
  async fetchAll(): Promise<Iterable<LockStatus>> {
    return statusesOf(await this.listings.request());
  }

  /** For how many more milliseconds this lock, or without a key each lock, is withheld, because a lost node may hold it. */
  measureWithholding(key?: string): number {
    const { registers } = this.decisions;
    const name = key === undefined ? ALL_LOCKS_BAR : barOf(nameOf(key));
    const now = this.runtime.mono();
    const bar = registers.peek(name);
    return bar === undefined
      ? 0
      : Math.max(1, Math.ceil((registers.writtenAt(name) ?? now) + bar.ttlMs - now));
  }

  /** The single locks that are withheld. */
  listWithheld(): string[] {
    return Array.from(this.decisions.registers.entries(barOf('lock')), ([key]) => key);
  }

  /** Number of calls that wait at this node as the leader, by key. */
  waiting(): ReadonlyMap<string, number> {
    const prefix = nameOf('');
    const counts = [...this.decisions.registers.waiting()].filter(([name]) => name.startsWith(prefix));
    return new Map(counts.map(([name, count]) => [name.slice(prefix.length), count]));
  }
}

export function* statusesOf(locks: Iterable<ListedRegister>): IterableIterator<LockStatus> {
  for (const { key, register, ...rest } of locks)
    yield { key, holder: holderIn(register.value), token: register.revision, ...rest };
}

export function holderIn(value: string): string {
  const content = new StoreValue(value).copy();
  const holder = isRecord(content) ? content['holder'] : undefined;
  return typeof holder === 'string' ? holder : '';
}
