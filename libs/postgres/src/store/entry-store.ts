/** The store of a cluster in PostgreSQL. */
import { randomBytes } from 'node:crypto';
import type {
  StoreEngine,
  StoreEngineChange,
  StoreEngineEntry,
  StoreEngineResult,
  StoreEngineWrite,
} from '@nest-cluster/core';
import {
  BACKGROUND_RUNTIME,
  ChangeFollower,
  type ChangePage,
  monotonicMs,
  pause,
  withOwnSignal,
  WriteBatches,
} from '@nest-cluster/core/engine';
import { openDatabase, type Database } from '../client/database.js';
import { isConnectionError, StandbyError } from '../client/errors.js';
import { ServerFacts } from '../client/server-facts.js';
import type { PostgresSettings } from '../settings.js';
import { EntryTable, STORE_CHANNEL } from './entry-table.js';

/**
 * Time for which the row of a deleted entry stays, in milliseconds. A node that was disconnected for longer may have
 * to list all entries.
 */
const DELETED_MS = 300_000;
/** Interval of reads, in milliseconds, by what is known about notifications. */
const POLL_MS = { connecting: 20, missing: 250, listening: 2_000 };
/** Delay before notifications are requested again, in milliseconds. */
const LISTEN_RETRY_MS = 1_000;

const LIMITS = {
  failOver: 'If a standby of PostgreSQL takes over, the last writes to the store may be lost.',
  power:
    'If the power of the PostgreSQL server fails, entries of the store may be lost or damaged, because fsync is off.',
};

/** Does not connect yet. */
export async function entryStore(
  { access, schema }: PostgresSettings,
  cluster: string,
  deletedMs = DELETED_MS,
): Promise<StoreEngine> {
  return new EntryStore(await openDatabase(access), schema, cluster, deletedMs);
}

interface BatchResult {
  /** Undefined after a conflict. */
  readonly revision: number | undefined;
  readonly latest: number;
}

class EntryStore implements StoreEngine {
  readonly close: (() => void) | undefined;
  private readonly table: EntryTable;
  private readonly facts: ServerFacts;
  private readonly batches = new WriteBatches<BatchResult>((writes) => this.execute(writes));
  /** Of the entries that were listed. */
  private identity: string | undefined;
  private follower: ChangeFollower | undefined;
  /** Marks notifications of this node. */
  private readonly writer = randomBytes(8).toString('hex');
  private trimmedAt = -Infinity;
  /** Whether the server reports changes of other nodes. */
  private notifications: keyof typeof POLL_MS = 'connecting';

  constructor(
    private readonly database: Database,
    schema: string,
    private readonly cluster: string,
    private readonly deletedMs: number,
  ) {
    this.table = new EntryTable(database, schema, cluster);
    this.close = database.close;
    this.facts = new ServerFacts(database);
  }

  get guarantee(): 'engine' | 'best-effort' {
    return this.facts.hasLaggingStandby ? 'best-effort' : 'engine';
  }

  get limits(): readonly string[] {
    const { hasLaggingStandby, isFsyncOff } = this.facts;
    return [...(hasLaggingStandby ? [LIMITS.failOver] : []), ...(isFsyncOff ? [LIMITS.power] : [])];
  }

  /** In the order of revisions. An entry that is written in the meantime is listed again. */
  async list(listed: (entry: StoreEngineEntry) => void, signal: AbortSignal): Promise<number> {
    const first = await this.table.changes(0);
    for (let page = first; !signal.aborted;) {
      for (const { bytes, ...entry } of page.changes) if (bytes !== null) listed({ ...entry, bytes });
      const last = page.changes.at(-1)?.revision ?? page.latest;
      if (last >= page.latest) break;
      page = await this.table.changes(last);
    }
    this.identity = first.identity;
    await this.facts.refresh();
    return first.latest;
  }

  async follow(
    after: number,
    changed: (change: StoreEngineChange) => void,
    signal: AbortSignal,
  ): Promise<'incomplete' | void> {
    const follower = new ChangeFollower(after, changed, () => POLL_MS[this.notifications]);
    this.notifications = 'connecting';
    this.follower = follower;
    try {
      return await withOwnSignal(signal, (ended) => {
        void this.listen(follower, ended);
        return follower.follow((revision) => this.changes(revision), ended);
      });
    } finally {
      this.follower = undefined;
    }
  }

  async read(key: string): Promise<StoreEngineEntry | undefined> {
    const entry = await this.table.read(key);
    await this.facts.refresh();
    return entry;
  }

  async write(write: StoreEngineWrite, signal: AbortSignal): Promise<StoreEngineResult> {
    const { revision: written, latest } = await this.batches.write(write, signal);
    if (written !== undefined) return { type: 'written', revision: written };
    const revision = (await this.table.read(write.key))?.revision;
    const wasDeleted = revision === undefined && write.expected === 'absent';
    return { type: 'conflict', revision, ...(wasDeleted && { latest }) };
  }

  isRefusal(error: unknown): boolean {
    return error instanceof StandbyError || !isConnectionError(error);
  }

  private async execute(writes: readonly StoreEngineWrite[]): Promise<readonly BatchResult[]> {
    try {
      const written = await this.table.write(writes, this.writer);
      const changes = writes.flatMap(({ key, bytes }) => {
        const revision = written.revisions.get(key);
        return revision === undefined ? [] : [{ key, bytes, revision }];
      });
      const { identity, previous, latest } = written;
      if (identity === this.identity) this.follower?.written(changes, previous, latest);
      else this.follower?.wake();
      return writes.map(({ key }) => ({ revision: written.revisions.get(key), latest }));
    } catch (error) {
      // The server may have written them.
      this.follower?.wake();
      throw error;
    } finally {
      this.trim();
    }
  }

  /** Undefined if changes are missing. */
  private async changes(after: number): Promise<ChangePage | undefined> {
    const { identity, latest, trimmed, changes } = await this.table.changes(after);
    // There was no change before 0, so none of them can be missing.
    const isKept = after === 0 || trimmed <= after;
    if (identity !== this.identity || !isKept || after > latest) return undefined;
    return { changes, last: changes.at(-1)?.revision ?? latest, latest };
  }

  /** Only a node that writes has something to remove. */
  private trim(): void {
    if (monotonicMs() - this.trimmedAt < this.deletedMs / 5) return;
    this.trimmedAt = monotonicMs();
    // Repeated later.
    this.table.trim(this.deletedMs).catch(() => undefined);
  }

  /** Without notifications, changes are read more often. Reads also show whether the server can be reached. */
  private async listen(follower: ChangeFollower, signal: AbortSignal): Promise<void> {
    const { channel } = this.database;
    while (channel !== undefined && !signal.aborted) {
      try {
        if ((await channel.isPooled(signal)) === true) break;
        await channel.listen(STORE_CHANNEL, (payload) => this.heard(payload, follower), signal);
      } catch {
        // The connection was lost or refused.
      }
      this.notifications = 'missing';
      follower.wake();
      await pause(LISTEN_RETRY_MS, signal, BACKGROUND_RUNTIME);
    }
    this.notifications = 'missing';
  }

  private heard(payload: string, follower: ChangeFollower): void {
    if (payload === '') this.notifications = 'listening';
    const isOwn = payload.startsWith(this.writer);
    if (payload === '' || (!isOwn && payload.slice(this.writer.length) === this.cluster)) follower.wake();
  }
}
