/** The entries of one cluster in Redis. */
import { randomUUID } from 'node:crypto';
import type {
  EngineSpace,
  EngineSpaceName,
  StoreEngineHead,
  StoreEngineChange,
  StoreEngineEntry,
  StoreEngineMemory,
  StoreEngineResult,
  StoreEngineWrite,
} from '@nest-cluster/core';
import {
  BACKGROUND_RUNTIME,
  ChangeFollower,
  decodeNotice,
  encodeNotice,
  messageOf,
  Once,
  pause,
  TextLogger,
  withOwnSignal,
  WriteBatches,
  type ChangePage,
} from '@nest-cluster/core/engine';
import type { RedisAccess } from '../connection.js';
import { RedisMemory } from './redis-memory.js';
import { changesIn, entriesIn, entryFrom, packed, partsOf, revisionFrom, textsIn } from './responses.js';
import {
  CHANGES,
  CHANGES_KEPT,
  HEADS,
  IS_INTACT,
  LIST,
  READ_CLOCK,
  READ_EVICTION,
  READ_MANY,
  PAGE_BYTES,
  scriptsOf,
} from './scripts.js';

/** Interval of reads with and without notifications, in milliseconds. There is none if another program deletes the entries. */
const POLL_MS = { listening: 5_000, missing: 1_000 };
/** A list reads the changes after so many pages, because Redis may not keep them until its end. */
const PAGES_PER_CHANGES = 16;
/** Bytes of `maxmemory` for each change that is kept, and for each byte of a page of changes. */
const MEMORY_PER = { change: 2_000, pageByte: 32 };
/** Delay before notifications are requested again, in milliseconds. */
const RECONNECT_MS = 100;
/** The same after Redis has refused them, in milliseconds. */
const REFUSED_MS = 60_000;

/** Maximum length of the changes in a notification. Redis keeps it in memory for each node that has not received it. */
const NOTICE_MAX = 64 * 1_024;

const LIMITS = {
  failOver: 'While Redis fails over, the last writes to the store may be lost.',
  crash: 'If Redis crashes, writes to the store since its last snapshot are lost, because appendonly is off.',
  unknown:
    'This Redis does not tell scripts how it keeps its data, so a crash or a full memory may lose entries.',
  // Only an administrator can read `appendfsync`.
  power:
    'If the power of the Redis server fails, the last writes to the store may be lost, unless appendfsync is always.',
};

/**
 * Requests have no timeout of their own. The store regularly reads an entry, and if that takes too long, the connection
 * is replaced and all requests reject.
 */
export class RedisStoreEngine implements EngineSpace {
  /** Only for the locks: see `EngineConnection.storeHeadAtLock`. */
  storeHead: StoreEngineHead | undefined;
  private readonly keys: readonly string[];
  /** Apart, because the first write of a script decides whether a full server accepts all of them. */
  private readonly sets = new WriteBatches((writes, signal) => this.execute(writes, signal));
  private readonly deletes = new WriteBatches((writes, signal) => this.execute(writes, signal));
  private readonly essentials = new WriteBatches((writes, signal) =>
    this.execute(writes, signal, this.forcing),
  );
  private readonly forcing = scriptsOf('members').write;
  /** Writes keep their order, because a batch waits for the one before, and each write names the revision that it replaces. */
  private readonly writing: string;
  private readonly reading: string;
  private readonly meter = new RedisMemory((script, args, signal) => this.run(script, args, signal));
  /** Marks notifications of this node. */
  private readonly writer = randomUUID();
  /** Identifies the server whose entries were listed, until it may have lost some. */
  private era = '';
  private follower: ChangeFollower | undefined;
  private isListening = false;
  /** The changes during the last list, which follow its revision. */
  private backlog: (ChangePage & { readonly after: number }) | undefined;
  /** `maxmemory`. */
  private bytesMax = Infinity;
  /**
   * Also true if they are disconnected now, because they may still take over. The scripts add this to the era, so the
   * entries are listed again.
   */
  private hasReplicas = false;
  /** The server writes each change to a log on its disk (`appendonly`). Undefined if it does not tell. */
  private isLogged: boolean | undefined = true;
  private readonly warnings = new Once<string>();

  constructor(
    private readonly connection: RedisAccess,
    /** Name of the entries, and of the channel for notifications. */
    private readonly name: string,
    private readonly space: EngineSpaceName = 'store',
    /** For the locks, this is the store. For the store, these are the members, whose poll its probe replaces too. */
    private readonly related?: RedisStoreEngine,
  ) {
    const { write, read } = scriptsOf(space);
    this.writing = write;
    this.reading = read;
    this.keys = [name, `${name}:changes`, ...(related ? [related.name] : [])];
  }

  get guarantee(): 'engine' | 'best-effort' {
    return this.isLogged && !this.hasReplicas ? 'engine' : 'best-effort';
  }

  get limits(): readonly string[] {
    const ofDisk = this.isLogged ? LIMITS.power : LIMITS[this.isLogged === false ? 'crash' : 'unknown'];
    return [...(this.hasReplicas ? [LIMITS.failOver] : []), ofDisk];
  }

  async list(listed: (entry: StoreEngineEntry) => void, signal: AbortSignal): Promise<number> {
    let first: readonly string[] | undefined;
    const backlog = new Map<string, StoreEngineChange>();
    let read: Omit<ChangePage, 'changes'> | undefined;
    this.backlog = undefined;
    for (let cursor = '0', pages = 1; first === undefined || cursor !== '0'; pages++) {
      const response = await this.run(LIST, [cursor], signal);
      const [era = '', latest = '', eviction = '', next = '', replicas, appends] = textsIn(response, 6);
      first ??= [era, latest];
      // A cursor is only valid for the server that created it.
      if (era !== first[0]) throw new Error('Redis was restarted while the entries were read');
      this.warnOf(eviction);
      this.hasReplicas ||= replicas !== '0';
      this.isLogged = appends === '' ? undefined : appends === '1';
      for (const entry of entriesIn(response, 6)) listed(entry);
      cursor = next;
      if (pages % PAGES_PER_CHANGES === 0)
        read = await this.readBacklog(
          backlog,
          era,
          read?.last ?? revisionFrom(first[1]),
          revisionFrom(latest),
          signal,
        );
    }
    const [era = '', latest] = first;
    const after = revisionFrom(latest);
    this.era = era;
    this.backlog = read && { ...read, after, changes: [...backlog.values()] };
    return after;
  }

  async findDeleted(
    keys: readonly string[],
    known: StoreEngineHead,
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    const [isIntact] = textsIn(await this.run(IS_INTACT, [String(known.revision), known.era ?? ''], signal));
    return isIntact === '1' ? keys : [];
  }

  async memory(signal: AbortSignal): Promise<StoreEngineMemory | undefined> {
    const memory = await this.meter.measure(signal);
    this.bytesMax = memory?.bytesMax ?? Infinity;
    return memory;
  }

  async explainEviction(signal: AbortSignal): Promise<string | undefined> {
    const policy = String(await this.run(READ_EVICTION, [], signal));
    if (policy === '') return undefined;
    return `Redis deletes them when its memory is full, because its policy is ${policy}. Set maxmemory-policy to noeviction, or to volatile-lru if a cache shares the server`;
  }

  async follow(
    after: number,
    changed: (change: StoreEngineChange, isBehind?: boolean) => void,
    signal: AbortSignal,
  ): Promise<'incomplete' | void> {
    const follower: ChangeFollower = new ChangeFollower(after, changed, () =>
      this.isListening && !follower.hasMissedNotifications ? POLL_MS.listening : POLL_MS.missing,
    );
    const read = async (last: number): Promise<ChangePage | undefined> => {
      const { backlog } = this;
      this.backlog = undefined;
      if (backlog?.after !== last) return this.changes(last, this.era, signal);
      // Later changes may exist.
      follower.wake();
      return backlog;
    };
    this.follower = follower;
    try {
      return await withOwnSignal(signal, (ended) => {
        void this.listen(follower, ended);
        // An aborted request would end the connection, which writes use as well.
        return follower.follow(read, ended);
      });
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      if (this.follower === follower) this.follower = undefined;
    }
  }

  async read(key: string, signal: AbortSignal): Promise<StoreEngineEntry | undefined> {
    if (key === '' && this.space === 'store') return this.probe(signal);
    const [era, value] = partsOf(await this.run(this.reading, [key], signal));
    const entry = entryFrom(key, value);
    return entry && { ...entry, era: String(era) };
  }

  async readMany(keys: readonly string[], signal: AbortSignal): Promise<readonly StoreEngineEntry[]> {
    const values = partsOf(await this.run(READ_MANY, keys, signal));
    return keys.flatMap((key, at) => (String(values[at]) === '' ? [] : (entryFrom(key, values[at]) ?? [])));
  }

  async readClock(signal: AbortSignal): Promise<number> {
    return revisionFrom(String(await this.run(READ_CLOCK, [], signal)));
  }

  async head(signal: AbortSignal): Promise<StoreEngineHead> {
    const [era, latest = '0'] = textsIn(await this.run(this.reading, [''], signal));
    const revision = revisionFrom(latest);
    this.follower?.reach(revision);
    return { revision, era };
  }

  write(write: StoreEngineWrite, signal: AbortSignal): Promise<StoreEngineResult> {
    const batches = write.bytes === null ? this.deletes : write.isEssential ? this.essentials : this.sets;
    return batches.write(write, signal);
  }

  /** Redis checks rights, memory and its role before a script writes. Errors within a script begin with `ERR`. */
  isRefusal(error: unknown): boolean {
    return /^(?!ERR )[A-Z]+ /.test(messageOf(error));
  }

  close(): void {
    this.connection.close?.();
  }

  private run(script: string, args: readonly (string | Uint8Array)[], signal: AbortSignal): Promise<unknown> {
    return this.connection.run(script, this.keys, args, signal);
  }

  /** No entry has the empty key, by which a node asks whether the server answers. The heads that come with the answer replace a poll. */
  private async probe(signal: AbortSignal): Promise<undefined> {
    const [era, ...revisions] = textsIn(await this.run(HEADS, [], signal));
    for (const [at, space] of [this, this.related].entries())
      space?.follower?.compare(era === space.era ? Number(revisions[at]) : undefined);
  }

  private async execute(
    writes: readonly StoreEngineWrite[],
    signal: AbortSignal,
    script = this.writing,
  ): Promise<readonly StoreEngineResult[]> {
    const known = Math.min(...writes.map((write) => write.known ?? Number.MAX_SAFE_INTEGER));
    const message =
      this.space === 'locks' ? ['', ''] : [this.name, `${this.writer} ${encodeNotice(writes, NOTICE_MAX)}`];
    const kept =
      this.space === 'store' ? within(CHANGES_KEPT, this.bytesMax / MEMORY_PER.change) : CHANGES_KEPT.min;
    const args = [...message, String(known), packed(writes), String(kept)];
    try {
      const [era, response = '', storeEra, storeLatest] = textsIn(await this.run(script, args, signal));
      // Deletes run beside these batches, so their answer could replace a later one.
      if (storeEra !== undefined && writes[0]?.bytes)
        this.storeHead = { era: storeEra, revision: revisionFrom(storeLatest) };
      const texts = response.split(' ');
      const latest = revisionFrom(texts.at(-1));
      return writes.map(({ key, bytes, expected }, index) => {
        const [first, second] = [texts[2 * index], texts[2 * index + 1]];
        if (first === 'conflict') {
          if (second !== '') return { type: 'conflict', revision: revisionFrom(second) };
          return { type: 'conflict', revision: undefined, ...(expected === 'absent' && { latest }) };
        }
        const revision = revisionFrom(first);
        this.follower?.written([{ key, bytes, revision }], revisionFrom(second), revision);
        return { type: 'written', revision, era: era || undefined };
      });
    } catch (error) {
      // The server may have written them.
      this.follower?.wake();
      throw error;
    }
  }

  /** Adds the last change of each key up to `latest`, in their order. */
  private async readBacklog(
    backlog: Map<string, StoreEngineChange>,
    era: string,
    after: number,
    latest: number,
    signal: AbortSignal,
  ): Promise<Omit<ChangePage, 'changes'>> {
    let read = { last: after, latest };
    while (read.last < latest) {
      const page = await this.changes(read.last, era, signal);
      if (page === undefined) throw new Error('Redis has dropped changes while the entries were read');
      for (const change of page.changes) {
        backlog.delete(change.key);
        backlog.set(change.key, change);
      }
      read = { last: page.last, latest: page.latest };
    }
    return read;
  }

  /** Undefined if changes are missing. */
  private async changes(
    after: number,
    listedEra: string,
    signal: AbortSignal,
  ): Promise<ChangePage | undefined> {
    const length = within(PAGE_BYTES, this.bytesMax / MEMORY_PER.pageByte);
    const response = await this.run(CHANGES, [String(after), String(length)], signal);
    const [era, latest, last] = textsIn(response, 3);
    if (era !== listedEra || latest === undefined) return undefined;
    return { changes: changesIn(response, 3), last: revisionFrom(last), latest: revisionFrom(latest) };
  }

  /** If the connection for notifications is lost, the next request shows whether the server can still be reached. */
  private async listen(follower: ChangeFollower, signal: AbortSignal): Promise<void> {
    const heard = (message: string): void =>
      void (message.startsWith(this.writer) || takeMessage(message, follower));
    while (!signal.aborted) {
      let pauseMs = RECONNECT_MS;
      try {
        await this.connection.listen(this.name, heard, signal, () => {
          this.isListening = true;
          follower.wake();
        });
      } catch (error) {
        pauseMs = REFUSED_MS;
        this.warn(
          `changes of other nodes are noticed late, because Redis refuses notifications: ${messageOf(error)}`,
        );
      }
      if (this.follower === follower || this.follower === undefined) this.isListening = false;
      follower.wake();
      await pause(pauseMs, signal, BACKGROUND_RUNTIME);
    }
  }

  private warnOf(eviction: string): void {
    if (eviction !== '')
      this.warn(
        `Redis may delete the entries of the store and the schedules when its memory is full: set maxmemory-policy to noeviction instead of ${eviction}`,
      );
  }

  private warn(text: string): void {
    if (this.warnings.isFirst(text)) new TextLogger('ClusterRedis').warn(text);
  }
}

function within({ min, max }: { readonly min: number; readonly max: number }, value: number): number {
  return Math.floor(Math.min(max, Math.max(min, value)));
}

/** Another database has other revisions, so its changes never follow those of this one. */
function takeMessage(message: string, follower: ChangeFollower): void {
  const [, notice = '', ...words] = message.split(' ');
  const changes = decodeNotice(notice, (index) => Number(words[2 * index]) || undefined);
  const first = words.findIndex((word, index) => index % 2 === 0 && word !== 'conflict');
  const [previous, latest] = [Number(words[first + 1]), Number(words.at(-1))];
  if (changes !== undefined && previous < latest) follower.written(changes, previous, latest);
  else follower.wake();
}
