/**
 * The entries of one cluster. The revision of an entry is the sequence number of its message.
 *
 * This node also writes a mark, and replaces it every few seconds. If NATS no longer has the previous one, entries were
 * deleted manually or lost. The last message that this node has read shows after an interruption whether the stream
 * still has the same history: after a loss, NATS uses sequence numbers again, but not with the same time.
 */
import { randomUUID } from 'node:crypto';
import type {
  EngineSpace,
  StoreEngineHead,
  StoreEngineChange,
  StoreEngineEntry,
  StoreEngineResult,
  StoreEngineWrite,
} from '@nest-cluster/core';
import { monotonicMs, orAborted, untilAborted } from '@nest-cluster/core/engine';
import type { NatsClient } from '../stream/nats-client.js';
import { FAILURES, NatsError } from '../stream/nats-error.js';
import { STORED } from '../stream/stream-setup.js';
import { guaranteeOf, limitsOf } from '../stream/stream-storage.js';
import { entrySubject, markSubject, textOf } from '../stream/subjects.js';
import type { EntryConsumer, StoredMessage } from './entry-consumer.js';
import type { CurrentMessage, EntryStream } from './entry-stream.js';

const MARK_INTERVAL_MS = 5_000;
/** No entry has this key. */
const NO_KEY = '';

export class NatsStoreEngine implements EngineSpace {
  /** The subjects of all messages of this cluster. */
  private readonly subjects: string;
  private readonly mark: string;
  /** Sequence number of the mark. */
  private marked = 0;
  private isMarkLost = false;
  /** The last message that was read. */
  private last: StoredMessage | undefined;
  /** Keys of longer entries than this node may write. Nodes that are connected to the hub can write them. */
  private readonly large = new Set<string>();
  /** Revisions of the deletions that the last list has read, until changes are followed. */
  private readonly deletions = new Map<string, number>();
  /** The last message that was read before the interruption, until changes are followed again. */
  private interrupted: StoredMessage | undefined;
  /** Resolves when `large` is known. */
  private readonly listed = Promise.withResolvers<void>();

  constructor(
    /** The client that `close` ends. Undefined if other parts use it too. */
    private readonly client: NatsClient | undefined,
    private readonly stream: EntryStream,
    private readonly cluster: string,
    /** Such entries are all small, so a read need not wait for a list. */
    use?: 'unfollowed',
  ) {
    if (use === 'unfollowed') this.listed.resolve();
    this.subjects = STORED + entrySubject(cluster);
    this.mark = markSubject(cluster, randomUUID());
  }

  get entryBytesMax(): number | undefined {
    return this.stream.readBytesMax;
  }

  get guarantee(): 'engine' | 'best-effort' {
    return guaranteeOf(this.stream.storage);
  }

  get limits(): readonly string[] {
    return limitsOf(
      this.stream.storage,
      'the last writes to the store may be lost',
      'all entries of the store',
    );
  }

  /**
   * Reads the stream from its beginning. An entry that changes meanwhile moves to the end of the stream, so this
   * writes another message when it reaches the mark, and reads up to that one.
   */
  async list(listed: (entry: StoreEngineEntry) => void, signal: AbortSignal): Promise<number> {
    const mark = await orAborted(this.stream.write(this.mark, null), signal);
    const end = `${this.mark}.end`;
    const consumer = await orAborted(this.consume(1), signal);
    this.interrupted ??= this.last;
    this.last = undefined;
    this.deletions.clear();
    const read = await consumer.read((message) => {
      // A heartbeat shows the end as well, so the write may fail.
      if (message === undefined && this.last === undefined)
        throw new Error('the entries were deleted while they were read');
      if (message === undefined) return this.last;
      const { subject, bytes, sequence } = message;
      const key = this.keyOf(message);
      if (key !== undefined) this.noteSize(key, bytes);
      if (key !== undefined && bytes !== null) listed({ key, bytes, revision: sequence });
      else if (key !== undefined) this.deletions.set(key, sequence);
      if (sequence === mark) {
        this.take(message);
        this.stream.write(end, null).catch(() => undefined);
      }
      return subject === STORED + end ? this.last : undefined;
    }, signal);
    if (read === undefined) throw new Error('the list was aborted');
    this.listed.resolve();
    return read.sequence;
  }

  /** A deletion that the node knew does not count, because NATS may have lost a write that followed it. */
  async findDeleted(keys: readonly string[], known: StoreEngineHead): Promise<readonly string[]> {
    return keys.filter((key) => (this.deletions.get(key) ?? 0) > known.revision);
  }

  async findUntraced(keys: readonly string[]): Promise<readonly string[]> {
    const { interrupted, last } = this;
    return interrupted && last && this.areDeletionsKept(interrupted, last.time) ? [] : keys;
  }

  async follow(
    after: number,
    changed: (change: StoreEngineChange, isBehind?: boolean) => void,
    signal: AbortSignal,
  ): Promise<'incomplete' | void> {
    const { last } = this;
    this.deletions.clear();
    this.interrupted = undefined;
    if (last?.sequence !== after) return 'incomplete';
    const consumer = await untilAborted(this.consume(after), signal);
    if (consumer === undefined) return;
    if (consumer.pending === 0 || !this.areDeletionsKept(last, consumer.created)) return 'incomplete';
    let isKnown = false;
    let markedAt = monotonicMs();
    // NATS skips a message that was replaced, and its replacement may be among the pending ones.
    let isBehind = false;
    const report = (change: StoreEngineChange, pending: number): void =>
      changed(change, (isBehind = pending > 0));
    return consumer.read((message) => {
      if (!isKnown) {
        isKnown = message?.sequence === after && message.time === last.time;
        return isKnown ? undefined : 'incomplete';
      }
      if (message !== undefined) this.take(message, (change) => report(change, message.pending));
      if (isBehind && !message?.pending)
        report({ key: NO_KEY, bytes: null, revision: this.last?.sequence ?? after }, 0);
      if (this.isMarkLost) return 'incomplete';
      if (monotonicMs() - markedAt < MARK_INTERVAL_MS) return undefined;
      markedAt = monotonicMs();
      void this.replaceMark();
      return undefined;
    }, signal);
  }

  async read(key: string, signal: AbortSignal): Promise<StoreEngineEntry | undefined> {
    const current = await this.current(key, signal);
    if (current === undefined || current.bytes === null) return undefined;
    return { key, bytes: current.bytes, revision: current.sequence };
  }

  /** Writes an empty message, because the last one of the stream may belong to another cluster, and would never arrive. */
  async head(signal: AbortSignal): Promise<StoreEngineHead> {
    return { revision: Number(await orAborted(this.stream.write(`${this.mark}.head`, null), signal)) };
  }

  /** A deleted entry has a message as well. It counts as absent, so a condition may have to refer to its number. */
  async write({ key, bytes, expected }: StoreEngineWrite, signal: AbortSignal): Promise<StoreEngineResult> {
    const subject = entrySubject(this.cluster, key);
    let last = expected === 'absent' ? 0 : expected;
    for (;;) {
      const sequence = await orAborted(this.stream.write(subject, bytes, last), signal);
      if (sequence !== 'conflict') return { type: 'written', revision: sequence };
      const current = await this.current(key, signal);
      const revision = current?.bytes ? current.sequence : undefined;
      if ((revision ?? 'absent') !== expected) return { type: 'conflict', revision };
      last = current?.sequence ?? 0;
    }
  }

  isRefusal(error: unknown): boolean {
    return error instanceof NatsError && error.code !== FAILURES.late;
  }

  async close(): Promise<void> {
    await this.client?.close();
  }

  private async current(key: string, signal: AbortSignal): Promise<CurrentMessage | undefined> {
    if (key !== NO_KEY && (await orAborted(this.stream.isRemote(), signal)))
      await orAborted(this.listed.promise, signal);
    const subject = entrySubject(this.cluster, key);
    return orAborted(
      this.large.has(key) ? this.stream.readLarge(subject, signal) : this.stream.read(subject),
      signal,
    );
  }

  /** Half of the time, because some deletions expire before they are read. */
  private areDeletionsKept(since: StoredMessage, time: number): boolean {
    return time - since.time < this.stream.deletionsKeptMs / 2;
  }

  private noteSize(key: string, bytes: Uint8Array | null): void {
    if (bytes !== null && bytes.length > (this.entryBytesMax ?? Infinity)) this.large.add(key);
    else this.large.delete(key);
  }

  private consume(from: number): Promise<EntryConsumer> {
    return this.stream.consume(entrySubject(this.cluster), from);
  }

  /** If the write fails for another reason, the consumer ends as well. */
  private async replaceMark(): Promise<void> {
    const result = await this.stream.write(this.mark, null, this.marked).catch(() => undefined);
    this.isMarkLost = result === 'conflict';
  }

  /** This node's mark is reported as the deletion of no key, so that the store knows its revision. */
  private take(message: StoredMessage, changed?: (change: StoreEngineChange) => void): void {
    const { subject, bytes, sequence: revision } = message;
    const isMark = subject === STORED + this.mark;
    const key = isMark || subject === `${STORED}${this.mark}.head` ? NO_KEY : this.keyOf(message);
    // Marks of other nodes are replaced too often to show the history.
    if (key === undefined) return;
    if (isMark) [this.marked, this.isMarkLost] = [revision, false];
    this.last = message;
    this.noteSize(key, bytes);
    changed?.({ key, bytes, revision });
  }

  /** Undefined for marks, which have one more dot. */
  private keyOf({ subject }: StoredMessage): string | undefined {
    const token = subject.slice(this.subjects.length - 1);
    return token.includes('.') ? undefined : textOf(token);
  }
}
