/**
 * Keeps the copy of the entries up to date: lists them once, and then follows the changes. Repeats both after a
 * failure.
 */
import { setMaxListeners } from 'node:events';
import { answerWithin, untilAborted } from '../../../ports/abort.js';
import { inBackground, pause, type Runtime } from '../../../ports/runtime.js';
import type { StoreEngine, StoreEngineChange, StoreEngineEntry } from '../../../ports/store-engine.js';
import { LimitLog } from '../../lease-register/limit-log.js';
import { RequestLog } from '../../lease-register/request-log.js';
import { entryOf, type MirroredEntry } from './entry-record.js';
import type { Mirror } from './mirror.js';
import { isReserved, type ReservedEntries } from './reserved-entries.js';
import { TextLogger } from '../../text-logger.js';
import { inTurns, nextTurn } from '../../../ports/in-turns.js';

/** Delay after a failure, in milliseconds. Doubles with each further one. */
const RETRY_MS = { min: 50, max: 2_000 };
/** Changes can be followed if there was no failure for this time, in milliseconds. */
const STABLE_MS = 1_000;
/** Interval at which the system is asked whether it responds, and the timeout, in milliseconds. */
const PROBE_MS = 5_000;
/** No entry has this key, because keys are not empty. */
const PROBE_KEY = '';
/** Interval at which expired entries are deleted, in milliseconds, and number of deletions at the same time. */
const EXPIRY_MS = 250;
const DELETED_AT_ONCE = 64;

export interface FeedListener {
  /** The copy is complete for the first time. */
  ready(): void;
  /** The copy may be outdated, or is not any more. */
  outdated(isOutdated: boolean): void;
  /** The system lacks so many entries of the copy, and has no record of their deletion. */
  vanished(count: number): void;
}

export class MirrorFeed {
  private readonly closing = new AbortController();
  private readonly waiting = new Set<{ readonly revision: number; readonly end: () => void }>();
  private readonly log: RequestLog<'read' | 'followed' | 'probed'>;
  private readonly limitLog: LimitLog;
  private readonly tasks: readonly Promise<void>[];
  private isListed = false;
  /** What does not work at present. */
  private readonly failing = new Set<'followed' | 'probed'>();
  private waitMs = RETRY_MS.min;

  constructor(
    private readonly engine: StoreEngine,
    private readonly system: string,
    private readonly mirror: Mirror,
    private readonly reserved: ReservedEntries,
    private readonly listener: FeedListener,
    private readonly runtime: Runtime,
  ) {
    // Each deletion of an expired entry listens to it.
    setMaxListeners(Infinity, this.closing.signal);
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
    this.tasks = [this.follow(), this.probe(), this.expire()];
  }

  /** Resolves when the copy has all changes up to this revision, or when the signal aborts. */
  passed(revision: number, signal: AbortSignal): Promise<void> {
    if (this.mirror.revision >= revision || signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        this.waiting.delete(each);
        signal.removeEventListener('abort', end);
        resolve();
      };
      const each = { revision, end };
      this.waiting.add(each);
      signal.addEventListener('abort', end);
    });
  }

  async close(): Promise<void> {
    this.closing.abort();
    await Promise.all(this.tasks);
  }

  private async follow(): Promise<void> {
    const { signal } = this.closing;
    while (!signal.aborted) {
      const kind = this.isListed ? 'followed' : 'read';
      try {
        if (!this.isListed) await this.list(signal);
        else if ((await this.followFrom(this.mirror.revision, signal)) === 'incomplete')
          this.isListed = false;
      } catch (error) {
        if (signal.aborted) return;
        this.log.failed(kind, error);
        await pause(this.waitMs, signal, inBackground(this.runtime));
        this.waitMs = Math.min(2 * this.waitMs, RETRY_MS.max);
      }
    }
  }

  private async list(signal: AbortSignal): Promise<void> {
    const listed = new Map<string, MirroredEntry>();
    const reserved = new Map<string, StoreEngineEntry>();
    const take = (entry: StoreEngineEntry): void => {
      if (isReserved(entry.key)) reserved.set(entry.key, entry);
      else listed.set(entry.key, entryOf(entry));
    };
    const revision = await untilAborted(this.engine.list(take, signal), signal);
    if (revision === undefined) return;
    await inTurns(this.reserved.replace(reserved), this.runtime, () => signal.throwIfAborted());
    let lacking = 0;
    const steps = this.mirror.replace(listed, revision, this.runtime.wall(), () => lacking++);
    await inTurns(steps, this.runtime, () => signal.throwIfAborted());
    if (signal.aborted) return;
    if (lacking > 0) this.listener.vanished(lacking);
    this.isListed = true;
    this.log.succeeded('read');
    this.limitLog.note(this.engine);
    this.advanced();
    this.listener.ready();
  }

  private async followFrom(after: number, signal: AbortSignal): Promise<'incomplete' | void> {
    let isStable = false;
    const callOff = this.runtime.background(STABLE_MS, () => {
      isStable = true;
      this.waitMs = RETRY_MS.min;
      this.works('followed');
    });
    const changed = (change: StoreEngineChange): void => {
      if (signal.aborted) return;
      if (isReserved(change.key)) {
        this.reserved.change(change);
        this.mirror.revision = Math.max(this.mirror.revision, change.revision);
      } else this.mirror.change(change, this.runtime.wall());
      this.advanced();
    };
    try {
      return await this.engine.follow(after, changed, signal);
    } catch (error) {
      // A single interruption is repaired at once.
      if (!isStable) this.fails('followed');
      throw error;
    } finally {
      callOff();
    }
  }

  private works(kind: 'followed' | 'probed'): void {
    this.log.succeeded(kind);
    if (this.failing.delete(kind) && this.failing.size === 0) this.listener.outdated(false);
  }

  private fails(kind: 'followed' | 'probed'): void {
    if (this.failing.size === 0) this.listener.outdated(true);
    this.failing.add(kind);
  }

  private advanced(): void {
    for (const { revision, end } of this.waiting) if (revision <= this.mirror.revision) end();
  }

  /** A connection can look open for minutes after the server is gone. */
  private async probe(): Promise<void> {
    const { signal } = this.closing;
    while (!signal.aborted) {
      try {
        await this.timed((each) => this.engine.read(PROBE_KEY, each));
        this.works('probed');
        this.limitLog.note(this.engine);
      } catch (error) {
        if (signal.aborted) return;
        this.log.failed('probed', error, 'so reads may be outdated');
        this.fails('probed');
      }
      await pause(PROBE_MS, signal, inBackground(this.runtime));
    }
  }

  /** Each node removes expired entries from its copy, and one of them also from the system (S5). */
  private async expire(): Promise<void> {
    const { signal } = this.closing;
    while (!signal.aborted) {
      const due = this.mirror.expire(this.runtime.wall(), DELETED_AT_ONCE);
      const results = await Promise.allSettled(due.map(([key, revision]) => this.delete(key, revision)));
      // Repeated later. `probe` logs that the system does not respond.
      const hasFailed = results.some(({ status }) => status === 'rejected');
      if (!hasFailed && this.mirror.hasExpired(this.runtime.wall())) await nextTurn(this.runtime);
      else if (hasFailed || due.length < DELETED_AT_ONCE)
        await pause(EXPIRY_MS, signal, inBackground(this.runtime));
    }
  }

  private async delete(key: string, expected: number): Promise<void> {
    await this.timed((signal) => this.engine.write({ key, bytes: null, expected }, signal));
    this.mirror.deleted(key);
  }

  private timed<Result>(request: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    return answerWithin(PROBE_MS, this.system, request, [this.closing.signal], this.runtime);
  }
}
