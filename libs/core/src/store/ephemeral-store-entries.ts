/**
 * Entries that end with the node that set them (`lifetime: 'node'`). Only the node itself can change its entries.
 */
import { bySeniority, ClusterError, PrefixMap, STORE_DEFAULTS } from '@nest-cluster/protocol';
import { checkKey } from '../codecs/store-key.js';
import type { EphemeralEntries, EphemeralSpace, SeenEntry } from '../channels/ephemeral/ephemeral-entries.js';
import type { ApplicationChange, ApplicationValue, LastWrite } from '../backend/store-provider.js';
import type { StoreSetOptions } from './store-options.js';
import { choiceOf } from '../support/typed-value.js';
import { Subject } from 'rxjs';
import { noteUnknown } from '../options/call-options.js';
import type { WithDurations } from '../support/duration-options.js';
import { maskKey } from '../support/secret-keys.js';

export class EphemeralStoreEntries {
  /**
   * Entries by key, sorted by the uptime of their nodes, longest first. There are several only if nodes set a
   * key at the same time, or without a connection. Readers see the first, and the others are withdrawn by their nodes (K6).
   */
  private readonly byKey = new PrefixMap<readonly SeenEntry[]>();
  private readonly space: EphemeralSpace;
  /** The changes that readers see. */
  readonly changes = new Subject<ApplicationChange>();
  /** Keys of this node that an older node has set, too. */
  readonly outranked = new Subject<string>();

  constructor(entries: EphemeralEntries) {
    this.space = entries.space('store', {
      written: (entry) => this.replace(entry, [entry]),
      deleted: (entry) => this.replace(entry, []),
    });
  }

  get size(): number {
    return this.byKey.size;
  }

  read(key: string): ApplicationValue | undefined {
    return this.byKey.get(key)?.[0]?.value;
  }

  *entries(prefix?: string): IterableIterator<readonly [string, ApplicationValue]> {
    for (const [key, [first]] of this.byKey.entries(prefix))
      if (first !== undefined) yield [key, first.value];
  }

  lastWrite(key: string): LastWrite | undefined {
    const holder = this.byKey.get(key)?.[0];
    return holder && { node: holder.node.name, time: 0, expiresAt: 0 };
  }

  /** Deletes the entry of this node. Returns true if it had one. */
  withdraw(key: string): boolean {
    return this.byKey.get(key)?.some(({ isOwn }) => isOwn) === true && this.space.delete(key);
  }

  /** Throws `CLUSTER_KEY_TAKEN` if another node has the key, or if it `isStored` without a lifetime. */
  set(
    key: string,
    value: unknown,
    isStored: boolean,
    { ttl, ttlMs, ack, lifetime }: WithDurations<StoreSetOptions> = {},
  ): void {
    noteUnknown('a write with a lifetime', { ttlMs }, []);
    if (choiceOf(lifetime, ['node']) === undefined || ttl !== undefined || ack !== undefined)
      throw new ClusterError(
        'CLUSTER_OPTIONS_INVALID',
        "lifetime must be 'node' or left out, and does not allow ttl or ack",
      );
    if (isStored) throw taken(key, 'it exists without a lifetime; delete it first');
    checkKey(key, STORE_DEFAULTS.keyBytesMax);
    const holder = this.byKey.get(key)?.[0];
    if (holder !== undefined && !holder.isOwn) throw taken(key, `${holder.node.name} holds it`);
    this.space.write(key, value);
  }

  /** Returns true if this node had the key. Throws `CLUSTER_KEY_TAKEN` if another one has it. */
  delete(key: string): boolean {
    const holder = this.byKey.get(key)?.[0];
    if (holder !== undefined && !holder.isOwn) throw taken(key, `${holder.node.name} holds it`);
    return this.space.delete(key);
  }

  private replace(entry: SeenEntry, by: readonly SeenEntry[]): void {
    const { key, node } = entry;
    const before = this.byKey.get(key) ?? [];
    const others = before.filter((other) => other.node.incarnation !== node.incarnation);
    const after = [...others, ...by].sort((one, other) => bySeniority(one.node, other.node));
    const [first] = after;
    if (first === undefined) this.byKey.delete(key);
    else this.byKey.set(key, after);
    if (first !== before[0]) this.announce(entry, first);
    if (after.findIndex(({ isOwn }) => isOwn) > 0) this.outranked.next(key);
  }

  private announce({ key, node, isOwn }: SeenEntry, first: SeenEntry | undefined): void {
    if (first === undefined)
      this.changes.next({ type: 'deleted', key, node: node.name, local: isOwn, time: 0, expired: false });
    else
      this.changes.next({
        type: 'written',
        key,
        value: first.value,
        node: first.node.name,
        local: first.isOwn,
        time: 0,
      });
  }
}

export function taken(key: string, why: string): ClusterError {
  return new ClusterError('CLUSTER_KEY_TAKEN', `${maskKey(key)} cannot be set or deleted here: ${why}`);
}
