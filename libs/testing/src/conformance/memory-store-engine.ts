/** A `StoreEngine` in the memory of one process, which can fail like a real one. For tests, and as an example. */
import type {
  StoreEngine,
  StoreEngineChange,
  StoreEngineEntry,
  StoreEngineResult,
  StoreEngineSource,
  StoreEngineWrite,
} from '@nest-cluster/core';

/** Keeps the entries of a store in the memory of one process. Pass it as `store` to all nodes of a test. */
export class MemoryStoreEngine implements StoreEngine, StoreEngineSource {
  /** For logs and status. */
  readonly name = 'memory';
  /** While false, all calls fail. */
  isAvailable = true;
  private readonly entries = new Map<string, StoreEngineEntry>();
  private readonly followers = new Set<(change: StoreEngineChange) => void>();
  /** The latest changes. */
  private history: StoreEngineChange[] = [];
  private revision = 0;

  /** @param historyMax number of changes that are kept for nodes that were not connected; default 1,000 */
  constructor(private readonly historyMax = 1_000) {}

  /** Returns this engine: all nodes share the entries. */
  connectStore(): StoreEngine {
    return this;
  }

  /** Lists all entries. */
  async list(listed: (entry: StoreEngineEntry) => void): Promise<number> {
    this.check();
    for (const entry of this.entries.values()) listed(entry);
    return this.revision;
  }

  /** Reports later changes until the signal aborts. */
  async follow(
    after: number,
    changed: (change: StoreEngineChange) => void,
    signal: AbortSignal,
  ): Promise<'incomplete' | void> {
    this.check();
    const missed = this.history.filter(({ revision }) => revision > after);
    if (missed.length < this.revision - after) return 'incomplete';
    for (const change of missed) changed(change);
    this.followers.add(changed);
    await new Promise((resolve) => {
      signal.addEventListener('abort', resolve, { once: true });
      if (signal.aborted) resolve(undefined);
    });
    this.followers.delete(changed);
    return undefined;
  }

  /** Returns one entry. */
  async read(key: string): Promise<StoreEngineEntry | undefined> {
    this.check();
    return this.entries.get(key);
  }

  /** Changes one entry if the condition holds. */
  async write({ key, bytes, expected, known = Infinity }: StoreEngineWrite): Promise<StoreEngineResult> {
    this.check();
    const current = this.entries.get(key)?.revision;
    if ((current ?? 'absent') !== expected) return { type: 'conflict', revision: current };
    const wasDeleted = (change: StoreEngineChange): boolean => change.key === key && change.revision > known;
    if (current === undefined && this.history.some(wasDeleted))
      return { type: 'conflict', revision: undefined, latest: this.revision };
    const revision = ++this.revision;
    if (bytes === null) this.entries.delete(key);
    else this.entries.set(key, { key, bytes, revision });
    const change = { key, bytes, revision };
    this.history = [...this.history, change].slice(-this.historyMax);
    for (const changed of this.followers) changed(change);
    return { type: 'written', revision };
  }

  private check(): void {
    if (!this.isAvailable) throw new Error('the store in memory is not available');
  }
}
