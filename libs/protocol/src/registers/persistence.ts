/**
 * Keeps the registers of this node on its disk (R3). Each commit has all changes up to a position, so a disk always has a state that
 * this replica once had. One commit is outstanding, and changed keys collect meanwhile.
 *
 *   state       persisted                  failed    rewrite     recovered
 *   working     the commit is durable      failed
 *   failed                                           rewriting
 *   rewriting   the next one may begin     failed                working; the last commit is durable
 */
import { directoryFrom, homeOf } from '../directory.js';
import type { PartContext } from './part-context.js';
import { isEntry } from './keys.js';
import type { DiskNews, StoredHead, StoredRegister, StoredRegisters } from './machine.js';
import { Receipts } from './receipts.js';
import { isSame } from './register-table.js';
import type { Seats } from './seats.js';

/** Tokens are reserved ahead, so that an election rarely waits for a disk. */
const RESERVED_TOKENS = 1_000;

export class Persistence {
  /** No earlier process on this directory has voted for a higher token. */
  tokenMin = 0;
  /** See `StoredHead.voters`. */
  voters: number | undefined;
  hasDamagedFiles = false;
  private state: 'working' | 'failed' | 'rewriting' = 'working';
  private readonly changed = new Set<string>();
  /** The entries whose ages only the clock of this node has given. */
  private loaded: readonly StoredRegister[] = [];
  private isOutstanding = false;
  private wantedLimit = 0;
  private sent: StoredHead | undefined;
  private answered: StoredHead | undefined;
  private durable: StoredHead | undefined;

  constructor(private readonly context: PartContext & { readonly seats: Seats }) {}

  get isFailed(): boolean {
    return this.state !== 'working';
  }

  /**
   * The highest token for which this node may vote. A list may need the vote of a failed disk to seat the working ones (R5), which
   * then store the token.
   */
  get tokenLimit(): number {
    const { context } = this;
    const othersStore = this.isFailed && context.seats.list !== undefined && !context.lacksDisks;
    return othersStore ? Infinity : (this.durable?.tokenLimit ?? 0);
  }

  /** The version of the current term that is on the disk; -1 for none. */
  get version(): number {
    const { position, isSpare } = this.durable ?? {};
    return position && !isSpare && position.term === this.context.table.position?.term
      ? position.version
      : -1;
  }

  get waits(): boolean {
    if (this.isOutstanding || this.state === 'failed') return false;
    const { sent } = this;
    const { position, isSpare } = this.context.table;
    return (
      sent?.tokenLimit !== this.wantedLimit ||
      sent.isSpare !== isSpare ||
      sent.voters !== this.voters ||
      !isSame(sent.position, position)
    );
  }

  load({ head, registers, hasDamagedFiles = false }: StoredRegisters): void {
    const { context } = this;
    const { table, now } = context;
    this.hasDamagedFiles = hasDamagedFiles;
    this.tokenMin = head?.tokenLimit ?? 0;
    this.reserve(Math.max(this.tokenMin, Math.floor(now.wall)));
    if (head?.position === undefined) return;
    for (const { key, register, writtenAt = now.wall } of registers)
      table.apply({ key, register, ageMs: this.ageSince(writtenAt) });
    this.loaded = [...registers].filter(({ writtenAt }) => writtenAt !== undefined);
    this.changed.clear();
    table.position = head.position;
    table.lineage = head.lineage;
    table.isSpare = head.isSpare;
    table.isLoaded = true;
    this.voters = head.voters;
    table.receipts = new Receipts({ after: head.position.version, all: [] });
    // The leader of that term may still lead.
    context.promised = head.position.term - 1;
    context.since = 'peerLost';
  }

  correctAges(): void {
    const { table, now } = this.context;
    for (const { key, register, writtenAt = now.wall } of this.loaded)
      if (table.all.get(key) === register) table.writtenAt.set(key, now.mono - this.ageSince(writtenAt));
    this.loaded = [];
  }

  reserve(token: number): void {
    if (token + RESERVED_TOKENS / 2 > this.wantedLimit) this.wantedLimit = token + RESERVED_TOKENS;
  }

  touch(key: string): void {
    if (this.state !== 'failed') this.changed.add(key);
  }

  takeNews(news: DiskNews): void {
    if (news !== 'recovered') this.isOutstanding = false;
    switch (news) {
      case 'persisted':
        this.answered = this.sent;
        break;
      case 'failed':
        this.state = 'failed';
        this.changed.clear();
        break;
      case 'rewrite':
        this.state = 'rewriting';
        this.sent = undefined;
        for (const key of this.context.table.all.keys()) this.changed.add(key);
        break;
      case 'recovered':
        this.state = 'working';
    }
    if (this.state === 'working') this.durable = this.answered;
  }

  flush(): void {
    if (!this.waits) return;
    const { context, changed } = this;
    const { position, lineage, isSpare } = context.table;
    this.reserve(context.promised);
    // Without a position, the registers are a part of the first copy.
    const registers = position ? Array.from(changed, (key) => this.stored(key)) : [];
    if (position) changed.clear();
    this.sent = {
      directory: this.directory,
      tokenLimit: this.wantedLimit,
      position,
      lineage,
      isSpare,
      voters: this.voters,
    };
    this.isOutstanding = true;
    context.emit({ type: 'persist', head: this.sent, registers });
  }

  /** Without a list, the id only reveals copies. A copy that has followed a leader is a replica of its own. */
  private get directory(): string {
    const { config, table, self } = this.context;
    return config.list || table.isLoaded ? homeOf(self) : directoryFrom(self);
  }

  private ageSince(writtenAt: number): number {
    const { now } = this.context;
    return Math.max(0, now.wall - writtenAt);
  }

  /** Only entries age during a stop (R7). A wall clock that has jumped must not end a lock. */
  private stored(key: string): StoredRegister {
    const { table, now } = this.context;
    const register = table.all.get(key);
    return register && isEntry(key)
      ? { key, register, writtenAt: Math.ceil(now.wall) - table.ageOf(key) }
      : { key, register };
  }
}
