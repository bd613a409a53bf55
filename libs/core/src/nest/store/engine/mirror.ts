/**
 * This node's copy of the entries in another system. Reports each visible change once (S6): also after an
 * interruption, by comparing the new list with the copy.
 */
import type { ApplicationChange } from '../../../ports/store-provider.js';
import type { StoreEngineChange } from '../../../ports/store-engine.js';
import { entryOf, UnreadableValue, type MirroredEntry } from './entry-record.js';

/**
 * A deletion this long before the expiry of an entry counts as its expiry, because the node that deleted it may have
 * a clock that is ahead, in milliseconds.
 */
const AHEAD_MS = 5_000;
/**
 * The writer of an expired entry deletes it from the system. If it is still there after this time, the other nodes
 * do, in milliseconds.
 */
const PATIENCE_MS = 10_000;

export class Mirror {
  /** All changes up to this revision are in the copy. */
  revision = 0;
  private readonly entries = new Map<string, MirroredEntry>();
  private readonly expiring = new Map<string, number>();
  /** Expired entries that the system still has, with the time from which this node deletes them. */
  private readonly overdue = new Map<string, { readonly revision: number; readonly from: number }>();

  constructor(
    /** Name of this node. */
    private readonly self: string,
    /** Name of the system. It does not report which node deleted an entry. */
    private readonly system: string,
    private readonly report: (change: ApplicationChange) => void,
    private readonly unreadable: (value: UnreadableValue) => void,
  ) {}

  get size(): number {
    return this.entries.size;
  }

  get(key: string): MirroredEntry | undefined {
    return this.entries.get(key);
  }

  all(): IterableIterator<[string, MirroredEntry]> {
    return this.entries.entries();
  }

  /** Takes one change. */
  change({ key, bytes, revision }: StoreEngineChange, now: number): void {
    this.revision = Math.max(this.revision, revision);
    // The list of all entries may already have contained a later change.
    if ((this.entries.get(key)?.revision ?? 0) > revision) return;
    this.overdue.delete(key);
    if (bytes === null) this.remove(key, now);
    else this.put(key, entryOf({ key, bytes, revision }), now);
  }

  /** Takes a complete list of the entries. */
  replace(listed: ReadonlyMap<string, MirroredEntry>, revision: number, now: number): void {
    this.overdue.clear();
    for (const key of this.entries.keys()) if (!listed.has(key)) this.remove(key, now);
    for (const [key, entry] of listed) this.put(key, entry, now);
    this.revision = revision;
  }

  /** Removes the expired entries from the copy (S5). Returns those that this node should delete from the system. */
  expire(now: number): (readonly [key: string, revision: number])[] {
    for (const [key, at] of this.expiring) {
      const entry = this.entries.get(key);
      if (at <= now && entry !== undefined) this.put(key, entry, now);
    }
    return [...this.overdue].flatMap(([key, { revision, from }]) => (from <= now ? [[key, revision]] : []));
  }

  /** The system no longer has this expired entry. */
  deleted(key: string): void {
    this.overdue.delete(key);
  }

  private put(key: string, entry: MirroredEntry, now: number): void {
    const { value, node, expiresAt, revision } = entry;
    if (expiresAt !== 0 && expiresAt <= now) {
      this.overdue.set(key, { revision, from: now + (node === this.self ? 0 : PATIENCE_MS) });
      return this.remove(key, now);
    }
    const known = this.entries.get(key);
    // A restored system may use a revision again.
    if (known?.revision === revision && isSame(known.value, value)) return;
    this.entries.set(key, entry);
    if (expiresAt === 0) this.expiring.delete(key);
    else this.expiring.set(key, expiresAt);
    if (value instanceof UnreadableValue) this.unreadable(value);
    else this.report({ type: 'written', key, value, node, local: node === this.self });
  }

  private remove(key: string, now: number): void {
    const entry = this.entries.get(key);
    if (entry === undefined) return;
    this.entries.delete(key);
    this.expiring.delete(key);
    const expired = entry.expiresAt !== 0 && entry.expiresAt <= now + AHEAD_MS;
    this.report({ type: 'deleted', key, node: this.system, local: false, expired });
  }
}

function isSame(one: MirroredEntry['value'], other: MirroredEntry['value']): boolean {
  return !(one instanceof UnreadableValue) && !(other instanceof UnreadableValue) && one.equals(other);
}
