/**
 * Keeps the copy of the entries up to date: lists them once, and then follows the changes. Repeats both after a
 * failure.
 */
import { growingDelay } from '@nest-cluster/protocol';
import { RequestTimeouts } from '../../support/request-timeouts.js';
import { untilAborted, withAnySignal } from '../../support/abort.js';
import { inBackground, pause, type Runtime } from '../../support/runtime.js';
import type {
  StoreEngine,
  StoreEngineChange,
  StoreEngineEntry,
  StoreEngineHead,
  StoreEngineMemory,
} from '../../backend/store-engine.js';
import type { StoreLoss, StorePeers, StoreProvider } from '../../backend/store-provider.js';
import { messageOf } from '../../support/unknown-value.js';
import { LimitLog } from '../../leases/limit-log.js';
import { RequestLog } from '../../leases/request-log.js';
import { entryOf, type MirroredEntry } from '../../codecs/entry-record.js';
import type { Mirror } from './mirror.js';
import { MirrorCleaner } from './mirror-cleaner.js';
import { findLosses } from './mirror-losses.js';
import { CombinedRequests } from '../../support/combined-requests.js';
import { isReserved, type ReservedEntries } from './reserved-entries.js';
import { Witness } from './witness.js';
import { TextLogger } from '../../telemetry/text-logger.js';
import { inSlices } from '../../support/in-slices.js';
import { RESERVED_PREFIX } from '../../backend/mirrored-store.js';

/** Delay after a failure, in milliseconds. Doubles with each further one. */
const RETRY_MS = { min: 50, max: 2_000 };
/** Changes can be followed if there was no failure for this time, in milliseconds. */
const STABLE_MS = 1_000;
/** Interval at which the system is asked whether it responds, and the timeout, in milliseconds. */
const PROBE_MS = 5_000;
/** No entry has this key, because keys are not empty. */
const PROBE_KEY = '';
/** This entry never exists. Its deletion is a change that comes after all earlier ones. */
const BARRIER_KEY = `${RESERVED_PREFIX}barrier`;
/** A system without a limit of memory is asked for one at every so many probes. */
const PROBES_PER_LIMIT = 12;

/** Why the copy may be outdated. */
type Failure = 'followed' | 'probed' | 'read';

export interface FeedListener {
  /** The copy is complete for the first time. */
  ready(): void;
  /** The copy may be outdated, or is not any more. */
  outdated(isOutdated: boolean): void;
  /** The system lacks changes that the copy had, or may lack them. */
  lost(loss: StoreLoss): void;
  /** The copy may have reached a later revision. */
  advanced(): void;
  /** `memory` has changed. */
  measured(): void;
  /** Resolves when the time is known by which entries expire. */
  learnTime(): Promise<void>;
  /** That time, or 0 while it is unknown. */
  expiredUpTo(): number;
  readonly peers: StorePeers | undefined;
}

export class MirrorFeed {
  /** The last error of a list. */
  listFailure: unknown;
  memory: StoreProvider['engineMemory'];
  /** The last change that arrived was not the latest. */
  isBehind = false;
  private readonly closing = new AbortController();
  private readonly waiting = new Set<{ readonly isDone: () => boolean; readonly end: () => void }>();
  private readonly log: RequestLog<Failure>;
  private readonly limitLog: LimitLog;
  private readonly tasks: readonly Promise<void>[];
  private readonly timeouts: RequestTimeouts;
  private readonly cleaner: MirrorCleaner;
  /** Only a system that forgets deletions needs one. */
  private readonly witness: Witness | undefined;
  private isListed = false;
  /** The last `basis`, which stays while a list replaces it. */
  private complete: StoreEngineHead | undefined;
  /** Number of lists that have begun. */
  private lists = 0;
  /** The list that the copy began with, and the revision up to which it lacks nothing. Undefined while a list replaces it. */
  private basis: { readonly list: number; readonly era: string | undefined; revision: number } | undefined;
  /** Aborts when the changes that are followed belong to another history than the system has. */
  private following = new AbortController();
  private readonly heads = new CombinedRequests<void, StoreEngineHead>(() =>
    this.timeouts.within((signal) => this.readHead(signal)),
  );
  /** What does not work at present. */
  private readonly failing = new Set<Failure>();
  private retries = 0;
  /** The current attempt to follow has lasted for `STABLE_MS`. */
  private isStable = false;

  constructor(
    private readonly engine: StoreEngine,
    system: string,
    private readonly mirror: Mirror,
    private readonly reserved: ReservedEntries,
    private readonly listener: FeedListener,
    private readonly runtime: Runtime,
  ) {
    this.timeouts = new RequestTimeouts(PROBE_MS, system, inBackground(runtime));
    this.log = new RequestLog(
      new TextLogger('ClusterStore'),
      `the store in ${system}`,
      {
        read: 'be read',
        followed: 'be followed',
        probed: 'be reached',
      },
      runtime,
    );
    this.limitLog = new LimitLog('ClusterStore', `the store in ${system}`);
    this.cleaner = new MirrorCleaner(engine, mirror, listener.peers, this.timeouts, runtime);
    this.witness = engine.findUntraced && new Witness(engine, reserved, runtime);
    this.tasks = [this.follow(), this.probe(), this.clean()];
  }

  /** The era of the last list. */
  get era(): string | undefined {
    return this.complete?.era;
  }

  /** The copy lacks no change up to here; 0 while a list replaces it. */
  get revision(): number {
    return this.basis?.revision ?? 0;
  }

  /** Resolves when the copy has all changes up to this revision, or when the signal aborts. */
  passed(revision: number, signal: AbortSignal): Promise<void> {
    return this.waitUntil(() => this.mirror.revision >= revision, signal);
  }

  /** Resolves when the copy has all changes that the system had acknowledged before this call. Rejects if the signal aborts. */
  async catchUp(signal: AbortSignal): Promise<void> {
    const { lists } = this;
    const known = this.basis?.revision ?? 0;
    const { revision, era } = await this.heads.request();
    const isDone = (): boolean => {
      const { basis } = this;
      if (this.closing.signal.aborted) return true;
      if (basis === undefined) return false;
      if (basis.list > lists) return true;
      if (basis.era === era && revision >= known) return basis.revision >= revision;
      // Revisions of two histories cannot be compared, so only a new list helps.
      this.following.abort();
      return false;
    };
    await this.waitUntil(isDone, signal);
    signal.throwIfAborted();
    this.closing.signal.throwIfAborted();
  }

  hasReached({ revision, era }: StoreEngineHead): boolean {
    return this.basis !== undefined && this.basis.era === era && this.basis.revision >= revision;
  }

  isAt(revision: number): boolean {
    return this.basis?.revision === revision;
  }

  private async readHead(signal: AbortSignal): Promise<StoreEngineHead> {
    if (this.engine.head !== undefined) return this.engine.head(signal);
    const result = await this.engine.write({ key: BARRIER_KEY, bytes: null, expected: 'absent' }, signal);
    if (result.type === 'conflict')
      throw new Error(`the delete of the missing entry ${BARRIER_KEY} was refused`);
    return { revision: result.revision };
  }

  private waitUntil(isDone: () => boolean, signal: AbortSignal): Promise<void> {
    if (signal.aborted || isDone()) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        this.waiting.delete(each);
        signal.removeEventListener('abort', end);
        resolve();
      };
      const each = { isDone, end };
      this.waiting.add(each);
      signal.addEventListener('abort', end);
    });
  }

  async close(): Promise<void> {
    const reason = new Error('this node has left the cluster');
    this.closing.abort(reason);
    this.timeouts.close(reason);
    this.advanced();
    await Promise.all(this.tasks);
  }

  private async clean(): Promise<void> {
    const { signal } = this.closing;
    await this.waitUntil(() => this.complete !== undefined, signal);
    if (signal.aborted) return;
    // Only the reading of an engine's clock can fail, and the list has waited for that.
    await untilAborted(this.listener.learnTime(), signal);
    await this.cleaner.run(signal);
  }

  private async follow(): Promise<void> {
    const { signal } = this.closing;
    while (!signal.aborted) {
      const kind = this.isListed ? 'followed' : 'read';
      try {
        if (!this.isListed) await this.list(signal);
        else {
          const { signal: outdated } = this.following;
          const end =
            outdated.aborted ||
            (await withAnySignal([signal, outdated], (each) => this.followFrom(this.mirror.revision, each)));
          if (end === 'incomplete' || outdated.aborted) this.isListed = false;
        }
      } catch (error) {
        if (signal.aborted) return;
        if (kind === 'read') this.listFailure = error;
        this.log.failed(kind, error);
        await pause(
          growingDelay(RETRY_MS.min, this.retries++, RETRY_MS.max),
          signal,
          inBackground(this.runtime),
        );
      }
    }
  }

  private async list(signal: AbortSignal): Promise<void> {
    const listed = new Map<string, MirroredEntry>();
    const reserved = new Map<string, StoreEngineEntry>();
    let hasExpiries = false;
    const take = (entry: StoreEngineEntry): void => {
      if (isReserved(entry.key)) reserved.set(entry.key, entry);
      else {
        const read = entryOf(entry);
        listed.set(entry.key, read);
        hasExpiries ||= read.expiresAt !== 0;
      }
    };
    const list = ++this.lists;
    const { complete, mirror, runtime } = this;
    this.basis = undefined;
    if (complete !== undefined) this.fails('read');
    // Before the list: if the era changes in between, `catchUp` lists once more.
    const head = this.engine.head && (await untilAborted(this.engine.head(signal), signal));
    if (signal.aborted) return;
    const revision = await untilAborted(this.engine.list(take, signal), signal);
    if (revision === undefined) return;
    // An engine without a clock needs the other nodes for this, and a start should not wait for them without a reason.
    if (hasExpiries || this.engine.readClock) await untilAborted(this.listener.learnTime(), signal);
    if (signal.aborted) return;
    const losses =
      complete &&
      (await untilAborted(
        findLosses(
          this.engine,
          { mirror, reserved: this.reserved, witness: this.witness, complete },
          { entries: listed, reserved },
          runtime,
          signal,
        ),
        signal,
      ));
    if (complete && (head?.era === undefined || head.era !== complete.era)) mirror.history++;
    await inSlices(this.reserved.replace(reserved), runtime, () => signal.throwIfAborted());
    await inSlices(mirror.replace(listed, revision, runtime.wall()), runtime, () => signal.throwIfAborted());
    if (signal.aborted) return;
    for (const loss of losses ?? []) this.listener.lost(loss);
    this.witness?.noteList();
    this.isListed = true;
    this.isBehind = false;
    this.basis = { list, era: head?.era, revision };
    this.complete = this.basis;
    this.following = new AbortController();
    this.noteMemory(this.memory);
    this.works('read');
    this.limitLog.note(this.engine);
    this.advanced();
    this.listener.ready();
  }

  private async followFrom(after: number, signal: AbortSignal): Promise<'incomplete' | void> {
    const callOff = this.runtime.background(STABLE_MS, () => {
      this.isStable = true;
      this.retries = 0;
      this.works('followed');
    });
    const changed = (change: StoreEngineChange, isBehind = false): void => {
      if (signal.aborted) return;
      if (isReserved(change.key)) {
        this.reserved.change(change);
        this.mirror.revision = Math.max(this.mirror.revision, change.revision);
      } else this.mirror.change(change, this.listener.expiredUpTo());
      this.witness?.noteChange(change);
      this.isBehind = isBehind;
      if (this.basis && !isBehind) this.basis.revision = this.mirror.revision;
      this.advanced();
    };
    try {
      return await this.engine.follow(after, changed, signal);
    } catch (error) {
      // A single interruption is repaired at once.
      if (!this.isStable) this.fails('followed');
      throw error;
    } finally {
      callOff();
      this.isStable = false;
    }
  }

  private works(kind: Failure): void {
    if (kind !== 'followed') this.log.succeeded(kind);
    // While packets vanish, an attempt to follow does not fail for a long time. Only an answer of the system shows that it works.
    if (kind === 'probed' && this.isStable) this.log.succeeded('followed');
    if (this.failing.delete(kind) && this.failing.size === 0) this.listener.outdated(false);
  }

  private fails(kind: Failure): void {
    if (this.failing.size === 0) this.listener.outdated(true);
    this.failing.add(kind);
  }

  private advanced(): void {
    for (const { isDone, end } of this.waiting) if (isDone()) end();
    this.cleaner.noticeChange();
    this.listener.advanced();
  }

  /** A connection can look open for minutes after the server is gone. */
  private async probe(): Promise<void> {
    const { signal } = this.closing;
    for (let count = 0; !signal.aborted; count++) {
      try {
        const isMeasured = this.memory !== undefined || count % PROBES_PER_LIMIT === 0;
        await this.timeouts.within((each) =>
          Promise.all([this.engine.read(PROBE_KEY, each), isMeasured && this.measureMemory(each)]),
        );
        this.works('probed');
        // An engine learns its limits from the list.
        if (this.isListed) this.limitLog.note(this.engine);
      } catch (error) {
        if (signal.aborted) return;
        // A list that fails logs the same cause.
        if (this.isListed || messageOf(error) !== messageOf(this.listFailure))
          this.log.failed('probed', error, this.isListed ? 'so reads may be outdated' : undefined);
        this.fails('probed');
      }
      const { witness } = this;
      if (witness !== undefined && this.isListed && this.failing.size === 0)
        await this.timeouts.within((each) => witness.renew(each)).catch(() => undefined);
      await pause(PROBE_MS, signal, inBackground(this.runtime));
    }
  }

  private async measureMemory(signal: AbortSignal): Promise<void> {
    if (this.engine.memory !== undefined) this.noteMemory(await this.engine.memory(signal));
  }

  private noteMemory(memory: StoreEngineMemory | undefined): void {
    if (memory === undefined && this.memory === undefined) return;
    // Before the first list, it is not known how much of the memory the store itself takes.
    this.memory = memory && { ...memory, storeBytes: this.complete ? this.mirror.bytes : Infinity };
    this.listener.measured();
  }
}
