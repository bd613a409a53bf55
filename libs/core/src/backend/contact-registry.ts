/**
 * Discovery by a system that other services use as well: a database, a key-value store. It only has to store
 * one small text for each node, which expires. Everything else is the same for all of them: renewals,
 * encryption, retries. `registryStrategy()` makes a strategy of it.
 */

/** The entries of one cluster. A call that fails must reject; it is repeated after a delay. */
export interface ContactRegistry {
  /** Creates or replaces the entry with this id. It must disappear `ttlMs` milliseconds after the last call. */
  put(id: string, entry: string, ttlMs: number, signal: AbortSignal): Promise<void>;
  /** The texts of all entries that have not expired. */
  list(signal: AbortSignal): Promise<readonly string[]>;
  /** Deletes the entry with this id, if there is one. */
  delete(id: string, signal: AbortSignal): Promise<void>;
  /**
   * Optional. Makes new nodes known at once, instead of at the next discovery. Calls `changed` when an entry may
   * have changed. Resolves when the signal aborts. If it ends earlier, it is called again after a delay.
   */
  watch?(changed: () => void, signal: AbortSignal): Promise<void>;
  /** Closes the connection. Leave it out if the application owns it. */
  close?(): Promise<void> | void;
}
