/**
 * A reserved entry that this node writes again after changes of the store, and that no node deletes. An engine loses only its latest
 * writes. If it still has the witness, it therefore has all earlier changes, however long ago they were (S13).
 */
import type { Runtime } from '../../support/runtime.js';
import type { StoreEngine, StoreEngineChange, StoreEngineEntry } from '../../backend/store-engine.js';
import type { ReservedEntries } from './reserved-entries.js';
import { RESERVED_PREFIX } from '../../backend/mirrored-store.js';

const PREFIX = `${RESERVED_PREFIX}witness:`;
/** Number of keys that all nodes share. A new node takes the one that was not written for the longest time. */
const KEYS = 256;

/** `key` is that in the engine. */
export function isWitness(key: string): boolean {
  return key.startsWith(PREFIX);
}

export class Witness {
  /** The copy has got a write since the last witness. An idle store needs no new one. */
  private isDue = false;
  private readonly id: Buffer;
  private last: { readonly key: string; readonly revision: number } | undefined;

  constructor(
    private readonly engine: StoreEngine,
    private readonly reserved: ReservedEntries,
    private readonly runtime: Runtime,
  ) {
    this.id = Buffer.from(runtime.id());
  }

  noteList(): void {
    this.isDue = true;
  }

  noteChange({ key, bytes }: StoreEngineChange): void {
    this.isDue ||= bytes !== null && !isWitness(key);
  }

  /** Such an entry proves that the engine has had the revision that the copy knows for its key, because each write names that one. */
  isOwn({ bytes }: StoreEngineEntry): boolean {
    return this.id.equals(bytes);
  }

  /** A failure is no problem of the store: the earlier witness stays, and the next call tries again. */
  async renew(signal: AbortSignal): Promise<void> {
    if (!this.isDue) return;
    this.isDue = false;
    const { revisions } = this.reserved;
    const { last } = this;
    const key = last && revisions.get(last.key) === last.revision ? last.key : this.chooseKey();
    const write = { key, bytes: this.id, expected: revisions.get(key) ?? ('absent' as const) };
    const result = await this.engine.write(write, signal).catch(() => undefined);
    if (result?.type === 'written') this.last = { key, revision: result.revision };
    else this.isDue = true;
  }

  /** Nodes that start together begin their search at different keys. */
  private chooseKey(): string {
    const first = Math.floor(this.runtime.random() * KEYS);
    const ageOf = (key: string): number => -(this.reserved.revisions.get(key) ?? 0);
    return Array.from({ length: KEYS }, (_, at) => PREFIX + ((first + at) % KEYS)).reduce((oldest, key) =>
      ageOf(key) > ageOf(oldest) ? key : oldest,
    );
  }
}
