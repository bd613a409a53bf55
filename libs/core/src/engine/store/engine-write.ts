/**
 * One write to the engine. The engine may execute a request long after this node has given it up, and must not replace a later value
 * then. So a write without a condition also names the revision that it replaces, and is repeated after a conflict.
 *
 * Nodes that write one key would defeat each other for ever. But if another write without a condition takes effect during this one, this
 * one counts as executed just before it, and needs no request: no reader could tell the difference. A conditional write proves that
 * nothing came before it, so against those this one takes a turn.
 */
import type {
  StoreEngine,
  StoreEngineEntry,
  StoreEngineHead,
  StoreEngineResult,
  StoreEngineWrite,
} from '../../backend/store-engine.js';
import type { StoreRevision } from '../../backend/store-provider.js';
import { entryOf, isUnconditional, UnreadableValue } from '../../codecs/entry-record.js';
import type { MirrorFeed } from './mirror-feed.js';
import type { Mirror } from './mirror.js';
import type { UpdateTurns } from './update-turns.js';

/** Number of conflicts after which a write takes a turn. */
const CONFLICTS_WITHOUT_TURN = 3;

/** A write; in any case if `expected` is undefined. */
export interface RequestedWrite extends Omit<StoreEngineWrite, 'expected'> {
  readonly expected: StoreRevision | undefined;
  /** Called if it is this write that ends a value, with the expiry of that value or 0. */
  readonly noteReplaced?: (expiresAt: number) => void;
}

export interface WriteContext {
  readonly self: { readonly name: string };
  readonly mirror: Mirror;
  readonly feed: MirrorFeed;
  readonly turns: UpdateTurns;
}

export class EngineWrite {
  readonly key: string;
  /** Until then, a later write can supersede it. */
  isSent = false;
  /** It has taken several requests, so its duration says nothing about that of other writes. */
  isRepeated = false;
  /** It stands for a delete, too, which may remove an entry of any format. */
  private deletes: boolean;
  /** Of the first write that it stands for. Each later one replaces the value of the one before. */
  private readonly noteReplaced: RequestedWrite['noteReplaced'];

  constructor(private requested: RequestedWrite) {
    this.key = requested.key;
    this.noteReplaced = requested.noteReplaced;
    this.deletes = requested.bytes === null;
  }

  get hasCondition(): boolean {
    return this.requested.expected !== undefined;
  }

  get length(): number {
    return this.requested.bytes?.length ?? 0;
  }

  supersede(later: RequestedWrite): void {
    if (this.requested.bytes !== null) later.noteReplaced?.(0);
    this.requested = later;
    this.deletes ||= later.bytes === null;
  }

  /** Resolves when the copy of this node has the result. */
  async send(engine: StoreEngine, context: WriteContext, signal: AbortSignal): Promise<StoreEngineResult> {
    signal.throwIfAborted();
    this.isSent = true;
    const { self, mirror, feed, turns } = context;
    const { key, bytes, expected: condition, isEssential } = this.requested;
    let expected = condition ?? mirror.get(key)?.revision ?? 'absent';
    let known = mirror.revision;
    /** The revision that the entry had at some time during this write; 0 if it was missing. */
    let first: number | undefined;
    let endTurn: (() => void) | undefined;
    const { history } = mirror;
    const written = async (
      { revision, era }: StoreEngineHead,
      stored = bytes,
    ): Promise<StoreEngineResult> => {
      if (mirror.revision < revision) await feed.passed(revision, signal);
      // A new list may come from a server that has lost this write, and whose later changes pass its revision (S13).
      if (mirror.history !== history && (era === undefined || era !== feed.era))
        await this.confirmEntry(engine, revision, stored, signal);
      return { type: 'written', revision };
    };
    try {
      for (let conflicts = 0; ; conflicts++) {
        this.isRepeated = conflicts > 0;
        if (conflicts === CONFLICTS_WITHOUT_TURN && condition === undefined)
          endTurn = await turns.takeTurn(key, self.name, true);
        if ((conflicts > 1 && condition === undefined) || this.mayBeUnreadable(expected, mirror)) {
          const current = await this.readCurrent(engine, signal);
          const isLater = current && current.revision > (first ?? Infinity) && isUnconditional(current.bytes);
          // A write of this node is one that it has given up before, which must not count as the later one.
          if (isLater && entryOf(current).node !== self.name) return await written(current, current.bytes);
          expected = condition ?? current?.revision ?? 'absent';
          if (condition === undefined) first ??= current?.revision ?? 0;
        }
        signal.throwIfAborted();
        const copy = this.noteReplaced && mirror.get(key);
        const result = await engine.write(
          { key, bytes, expected, known, ...(isEssential && { isEssential }) },
          signal,
        );
        if (result.type === 'written') {
          if (expected !== 'absent') this.noteReplaced?.(copy?.revision === expected ? copy.expiresAt : 0);
          return await written(result);
        }
        known = result.latest ?? mirror.revision;
        if (condition === undefined) first ??= result.revision ?? 0;
        if (result.latest !== undefined) continue;
        if (condition !== undefined) return result;
        expected = result.revision ?? 'absent';
      }
    } finally {
      endTurn?.();
    }
  }

  private async confirmEntry(
    engine: StoreEngine,
    revision: number,
    bytes: Uint8Array | null,
    signal: AbortSignal,
  ): Promise<void> {
    signal.throwIfAborted();
    const current = await engine.read(this.key, signal);
    const isKept =
      bytes === null
        ? current === undefined
        : current?.revision === revision && Buffer.compare(current.bytes, bytes) === 0;
    if (!isKept) throw new Error('after an interruption, the write is lost or another one has replaced it');
  }

  /** Only an entry that this node can read is replaced. The revision of a condition comes from a read or a write. */
  private mayBeUnreadable(expected: StoreRevision, mirror: Mirror): boolean {
    if (this.deletes || expected === 'absent') return false;
    const copy = mirror.get(this.key);
    return copy?.revision === expected ? copy.value instanceof UnreadableValue : !this.hasCondition;
  }

  private async readCurrent(engine: StoreEngine, signal: AbortSignal): Promise<StoreEngineEntry | undefined> {
    signal.throwIfAborted();
    const stored = await engine.read(this.key, signal);
    const value = stored && entryOf(stored).value;
    if (value instanceof UnreadableValue && !this.deletes) throw value.error;
    return stored;
  }
}
