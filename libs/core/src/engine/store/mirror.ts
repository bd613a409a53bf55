/**
 * This node's copy of the entries in another system. Reports each visible change once (S6): also after an
 * interruption, by comparing the new list with the copy.
 */
import type { ApplicationChange } from '../../backend/store-provider.js';
import type { StoreEngineChange } from '../../backend/store-engine.js';
import { entryOf, UnreadableValue, type MirroredEntry } from '../../codecs/entry-record.js';
import { Expiry, PrefixMap, storedBytes } from '@nest-cluster/protocol';

/**
 * A deletion this long before the expiry of an entry counts as its expiry, because the node that deleted it may have
 * a clock that is ahead, in milliseconds.
 */
const AHEAD_MS = 5_000;
/**
 * The writer of an expired entry deletes it from the system. If it is still there after this time, another node
 * does, in milliseconds.
 */
const PATIENCE_MS = 10_000;
const EXPIRED_PER_TURN = 2_048;

interface Overdue {
  readonly revision: number;
  readonly from: number;
  readonly isOwn: boolean;
}

export class Mirror {
  /** All changes up to this revision are in the copy. */
  revision = 0;
  /** Grows with each list from a server that may have lost writes since the list before. */
  history = 0;
  /** Estimated memory of the entries. */
  bytes = 0;
  private readonly entries = new PrefixMap<MirroredEntry>();
  private readonly expiring = new Expiry((key, at) => this.entries.get(key)?.expiresAt === at);
  /** Expired entries that the system still has, with the time from which this node deletes them. */
  private readonly overdue = new Map<string, Overdue>();
  private readonly deleting = new Expiry((key, at) => this.overdue.get(key)?.from === at);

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

  all(prefix?: string): IterableIterator<[string, MirroredEntry]> {
    return this.entries.entries(prefix);
  }

  /** Takes one change. */
  change({ key, bytes, revision }: StoreEngineChange, now: number): void {
    this.revision = Math.max(this.revision, revision);
    // The list of all entries may already have contained a later change.
    if ((this.entries.get(key)?.revision ?? 0) > revision) return;
    this.deleted(key);
    if (bytes === null) this.remove(key, now);
    else this.put(key, entryOf({ key, bytes, revision }), now);
  }

  /** Takes a complete list of the entries, one key in each step. */
  *replace(
    listed: ReadonlyMap<string, MirroredEntry>,
    revision: number,
    now: number,
  ): IterableIterator<void> {
    for (const key of this.overdue.keys()) yield this.deleted(key);
    for (const key of this.entries.keys()) yield listed.has(key) ? undefined : this.remove(key, now);
    for (const [key, entry] of listed) yield this.put(key, entry, now);
    this.revision = revision;
  }

  /** Wall clock time from which `expire` may have work. */
  get nextExpiry(): number {
    return Math.min(this.expiring.next, this.deleting.next);
  }

  /**
   * Removes the next expired entries from the copy (S5). Returns up to `limit` that this node should delete from the system: its own,
   * and those of other nodes if it is the cleaner.
   */
  expire(
    now: number,
    limit = Infinity,
    isCleaner = (): boolean => true,
  ): (readonly [key: string, revision: number])[] {
    for (let count = 0; count < EXPIRED_PER_TURN; count++) {
      const key = this.expiring.take(now);
      if (key === undefined) break;
      this.put(key, this.entries.get(key) as MirroredEntry, now);
    }
    const due = new Map<string, Overdue>();
    let cleans: boolean | undefined;
    for (let count = 0; count < EXPIRED_PER_TURN && due.size < limit; count++) {
      const key = this.deleting.take(now);
      if (key === undefined) break;
      const overdue = this.overdue.get(key) as Overdue;
      if (overdue.isOwn || (cleans ??= isCleaner())) due.set(key, overdue);
      else this.deleteLater(key, { ...overdue, from: now + PATIENCE_MS });
    }
    // They stay due until the system has deleted them.
    for (const [key, overdue] of due) this.deleteLater(key, overdue);
    return Array.from(due, ([key, { revision }]) => [key, revision]);
  }

  /** The system no longer has this expired entry, or this revision of it. */
  deleted(key: string, revision?: number): void {
    if (revision !== undefined && this.overdue.get(key)?.revision !== revision) return;
    this.deleting.change(key, this.overdue.get(key)?.from ?? 0, 0);
    this.overdue.delete(key);
  }

  private deleteLater(key: string, overdue: Overdue): void {
    this.deleted(key);
    this.overdue.set(key, overdue);
    this.deleting.change(key, 0, overdue.from);
  }

  private put(key: string, entry: MirroredEntry, now: number): void {
    const { value, node, expiresAt, revision } = entry;
    if (expiresAt !== 0 && expiresAt <= now) {
      const isOwn = node === this.self;
      this.deleteLater(key, {
        revision,
        from: isOwn ? now : now + PATIENCE_MS,
        isOwn,
      });
      return this.remove(key, now);
    }
    const known = this.entries.get(key);
    // A restored system may use a revision again.
    if (known?.revision === revision && isSame(known.value, value)) return;
    this.entries.set(key, entry);
    this.bytes += bytesOf(key, entry) - bytesOf(key, known);
    this.expiring.change(key, known?.expiresAt ?? 0, expiresAt);
    if (value instanceof UnreadableValue) this.unreadable(value);
    else this.report({ type: 'written', key, value, node, local: node === this.self, time: revision });
  }

  private remove(key: string, now: number): void {
    const entry = this.entries.get(key);
    if (entry === undefined) return;
    this.entries.delete(key);
    this.bytes -= bytesOf(key, entry);
    this.expiring.change(key, entry.expiresAt, 0);
    const expired = mayHaveExpired(entry, now);
    this.report({ type: 'deleted', key, node: this.system, local: false, time: entry.revision, expired });
  }
}

export function mayHaveExpired({ expiresAt }: MirroredEntry, now: number): boolean {
  return expiresAt !== 0 && expiresAt <= now + AHEAD_MS;
}

export function isSame(one: MirroredEntry['value'], other: MirroredEntry['value']): boolean {
  return !(one instanceof UnreadableValue) && !(other instanceof UnreadableValue) && one.equals(other);
}

function bytesOf(key: string, entry: MirroredEntry | undefined): number {
  return entry === undefined ? 0 : storedBytes(key, entry.value.byteLength);
}
