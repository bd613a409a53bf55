/** The store of a cluster in PostgreSQL. */
import { randomBytes } from 'node:crypto';
import type {
  EngineSpace,
  EngineSpaceName,
  StoreEngine,
  StoreEngineHead,
  StoreEngineChange,
  StoreEngineEntry,
  StoreEngineResult,
  StoreEngineWrite,
} from '@nest-cluster/core';
import {
  ChangeFollower,
  type ChangePage,
  CombinedRequests,
  monotonicMs,
  withOwnSignal,
  WriteBatches,
} from '@nest-cluster/core/engine';
import { openDatabase, type Database } from '../client/database.js';
import { isConnectionError, StandbyError } from '../client/errors.js';
import { Schema } from '../client/schema.js';
import { ServerFacts } from '../client/server-facts.js';
import type { PostgresSettings } from '../settings.js';
import { ChangeListener } from './change-listener.js';
import { EntryTable, isFull, type Found, type TableHead, type Written } from './entry-table.js';
import { LockCommits } from './lock-commits.js';
import { clock } from './write-statements.js';

/**
 * Time for which the row of a deleted entry stays, in milliseconds. A node that was disconnected for longer may have
 * to list all entries.
 */
const DELETED_MS = 300_000;
/** Maximum number of keys that one statement reads. */
const READS_MAX = 32;

const LIMITS = {
  failOver: 'If a standby of PostgreSQL takes over, the last writes to the store may be lost.',
  power:
    'If the power of the PostgreSQL server fails, entries of the store may be lost or damaged, because fsync is off.',
};

/** Does not connect yet. */
export async function entryStore(
  settings: PostgresSettings,
  cluster: string,
  deletedMs = DELETED_MS,
): Promise<StoreEngine> {
  const database = await openDatabase(settings.access);
  return new EntryStore(database, new Schema(database, settings, cluster), cluster, { deletedMs });
}

interface SpaceOptions {
  readonly space?: EngineSpaceName | 'packets';
  readonly deletedMs?: number;
  readonly facts?: ServerFacts;
  /** Only for the store: the members of its cluster, whose poll its probe replaces too. */
  readonly members?: EntryStore;
}

export class EntryStore implements EngineSpace {
  readonly close: (() => void) | undefined;
  /** Only for the locks: see `EngineConnection.storeHeadAtLock`. */
  storeHead: StoreEngineHead | undefined;
  private readonly table: EntryTable;
  private readonly commits: LockCommits | undefined;
  private readonly members: EntryStore | undefined;
  private readonly facts: ServerFacts;
  private readonly batches: WriteBatches<Written>;
  private readonly reads: CombinedRequests<string, Found>;
  /** The head when changes were last followed, and after the last list. */
  private followed: TableHead | undefined;
  private listed: TableHead | undefined;
  private listener: ChangeListener | undefined;
  /** Marks notifications of this node. */
  private readonly writer = randomBytes(8).toString('hex');
  private trimmedAt = -Infinity;
  private writtenAt = -Infinity;
  private readonly space: SpaceOptions['space'];
  /** The value of the column `cluster`. The name of a cluster has no space, so no other cluster has this one. */
  private readonly name: string;
  private readonly deletedMs: number;

  constructor(
    private readonly database: Database,
    schema: Schema,
    cluster: string,
    { space = 'store', deletedMs = DELETED_MS, facts = new ServerFacts(database), members }: SpaceOptions,
  ) {
    this.space = space;
    this.name = space === 'store' ? cluster : `${cluster} ${space}`;
    this.table = new EntryTable(database, schema, this.name);
    const { lane } = database;
    const direct = lane ? new EntryTable(lane.direct, schema, this.name) : this.table;
    this.commits = space === 'locks' ? new LockCommits(direct, database) : undefined;
    this.members = members;
    this.batches = new WriteBatches((writes) => this.execute(direct, writes), lane?.run);
    this.reads = new CombinedRequests<string, Found>((keys) => direct.read(keys), READS_MAX, lane?.run);
    this.close = database.close;
    this.deletedMs = deletedMs;
    this.facts = facts;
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
    const first = await this.table.changes(0, 'entries');
    for (let page = first; !signal.aborted;) {
      for (const { bytes, ...entry } of page.changes) if (bytes !== null) listed({ ...entry, bytes });
      if (!isFull(page)) break;
      page = await this.table.changes(page.changes.at(-1)?.revision ?? page.latest, 'entries');
    }
    this.listed = { identity: first.identity, secret: first.secret, latest: first.latest };
    this.trim();
    await this.facts.refresh();
    return first.latest;
  }

  /** The same server with the same head has lost nothing, although it has removed the rows of old deletions. */
  async findDeleted(keys: readonly string[], known: StoreEngineHead): Promise<readonly string[]> {
    const { followed, listed } = this;
    const isIntact = followed?.identity === listed?.identity && followed?.secret === listed?.secret;
    return isIntact ? keys : this.table.findDeleted(keys, known.revision);
  }

  async follow(
    after: number,
    changed: (change: StoreEngineChange, isBehind?: boolean) => void,
    signal: AbortSignal,
  ): Promise<'incomplete' | void> {
    const follower: ChangeFollower = new ChangeFollower(after, changed, () => listener.pollMs);
    const listener = new ChangeListener(follower, this.table, this.writer);
    listener.useSecret(this.listed?.secret ?? '');
    this.listener = listener;
    try {
      return await withOwnSignal(signal, (ended) => {
        void listener.listen(this.database.channel, ended);
        return follower.follow((revision) => this.changes(revision), ended);
      });
    } finally {
      if (this.listener === listener) this.listener = undefined;
    }
  }

  async read(key: string): Promise<StoreEngineEntry | undefined> {
    if (key === '') return this.probe();
    const found = await this.reads.request(key);
    await this.facts.refresh();
    const entry = found.entries.get(key);
    return entry && { ...entry, era: this.eraOf(found) };
  }

  async readMany(keys: readonly string[]): Promise<readonly StoreEngineEntry[]> {
    return [...(await this.table.read(keys)).entries.values()];
  }

  async readClock(): Promise<number> {
    return Number((await this.database.query(`select ${clock}::text as clock`))[0]?.[0]);
  }

  async head(): Promise<StoreEngineHead> {
    const since = monotonicMs();
    let head: TableHead = await this.reads.request('');
    this.commits?.noteStatement(since);
    // Otherwise the first lock would begin a new era.
    if (this.space === 'locks' && head.secret === '') head = await this.table.write([], undefined);
    this.listener?.follower.reach(head.latest);
    return { revision: head.latest, era: this.eraOf(head) };
  }

  async write(write: StoreEngineWrite, signal: AbortSignal): Promise<StoreEngineResult> {
    const batch = await this.batches.write(write, signal);
    const written = batch.revisions.get(write.key);
    if (written !== undefined) return { type: 'written', revision: written, era: this.eraOf(batch) };
    const revision = batch.conflicts.get(write.key);
    const wasDeleted = revision === undefined && write.expected === 'absent';
    return { type: 'conflict', revision, ...(wasDeleted && { latest: batch.latest }) };
  }

  isRefusal(error: unknown): boolean {
    return error instanceof StandbyError || !isConnectionError(error);
  }

  /** No entry has the empty key, by which a node asks whether the server answers. The heads that come with the answer replace a poll. */
  private async probe(): Promise<undefined> {
    const [{ identity, latest }, membersLatest] = await this.table.readHeads();
    this.compareHead(identity, latest);
    this.members?.compareHead(identity, membersLatest);
    await this.facts.refresh();
  }

  private compareHead(identity: string, latest: number): void {
    this.listener?.follower.compare(identity === this.listed?.identity ? latest : undefined);
    this.trim();
  }

  /** An operator may delete the rows of locks without a restart, and their holders do not know. */
  private eraOf({ identity, secret }: TableHead): string {
    return this.space === 'locks' ? `${identity} ${secret}` : identity;
  }

  private async execute(table: EntryTable, writes: readonly StoreEngineWrite[]): Promise<readonly Written[]> {
    try {
      const isHeard = this.space === 'store' || this.space === 'members';
      const written = await (this.commits?.write(writes) ??
        table.write(writes, isHeard ? this.writer : undefined));
      const changes = writes.flatMap(({ key, bytes }) => {
        const revision = written.revisions.get(key);
        return revision === undefined ? [] : [{ key, bytes, revision }];
      });
      const { identity, previous, latest, storeLatest } = written;
      this.storeHead = storeLatest === undefined ? undefined : { era: identity, revision: storeLatest };
      if (identity === this.listed?.identity) this.listener?.follower.written(changes, previous, latest);
      else this.listener?.follower.wake();
      return writes.map(() => written);
    } catch (error) {
      // The server may have written them.
      this.listener?.follower.wake();
      throw error;
    } finally {
      this.writtenAt = monotonicMs();
      this.trim();
    }
  }

  /** Undefined if changes are missing. */
  private async changes(after: number): Promise<ChangePage | undefined> {
    const page = await this.table.changes(after);
    const { identity, secret, latest, trimmed, changes } = page;
    this.listener?.useSecret(secret);
    // There was no change before 0, so none of them can be missing.
    const isKept = after === 0 || trimmed <= after;
    if (identity !== this.listed?.identity || !isKept || after > latest) return undefined;
    this.followed = { identity, secret, latest };
    this.trim();
    // A conflict uses up a revision, so a page with all changes may end before the latest one.
    return { changes, last: isFull(page) ? (changes.at(-1)?.revision ?? latest) : latest, latest };
  }

  /** A node goes on after its last write until the rows of its deletions are gone. An idle one sends nothing. */
  private trim(): void {
    const now = monotonicMs();
    if (now - this.trimmedAt < this.deletedMs / 5 || this.trimmedAt > this.writtenAt + this.deletedMs) return;
    if (this.writtenAt === -Infinity) return;
    this.trimmedAt = now;
    // Repeated later.
    this.table.trim(this.deletedMs).catch(() => undefined);
  }
}
