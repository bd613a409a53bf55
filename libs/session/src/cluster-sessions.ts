/** The store interfaces of `express-session` and `@fastify/session`. */
import { inspect } from 'node:util';
import { ClusterError, type ClusterStore, type WithDurations } from '@nest-cluster/core';
import {
  checkedMs,
  inBatches,
  noteUnknown,
  sessionCountsOf,
  storesWithSessions,
  TextLogger,
  TTL_MS_MAX,
  type SessionCounts,
} from '@nest-cluster/core/internal';
import { Store, type SessionData } from 'express-session';
import { holdResponse, PendingWrites } from './pending-writes.js';
import { RequestSaves } from './request-saves.js';
import { SessionEntries } from './session-entries.js';
import {
  encodeSession,
  fastifyVisitOf,
  generationOf,
  hasExpiredForFastify,
  isChangedForFastify,
  KEPT,
  parseSession,
  renewSession,
  snapshotOf,
  visitOf,
  type Snapshot,
  type WebSession,
} from './host/session-text.js';

/** Options of `ClusterSessions`. */
export interface ClusterSessionsOptions {
  /** Time after its last request at which a session ends if its cookie has no `maxAge`, in milliseconds. Default: one day. */
  readonly ttlMs?: number;
  /** On PostgreSQL and Redis, new sessions are refused when all sessions take about this many bytes there. Default: 1 GiB. */
  readonly bytesMax?: number;
}

const DAY_MS = 24 * 3_600_000;
const LIFETIME_MS_MAX = TTL_MS_MAX / 2;
const CLEARED_AT_ONCE = 256;

/**
 * Web sessions that all nodes share. Pass it as `store` to `express-session` or `@fastify/session`. Each request sees the last save, and
 * no request that is still under way can undo a logout.
 */
export class ClusterSessions extends Store {
  readonly #store: ClusterStore;
  readonly #entries: SessionEntries;
  readonly #counts: SessionCounts;
  readonly #ttlMs: number;
  /** The sessions of requests, as they were loaded or saved. A socket may keep one for longer than the marker of a logout lasts. */
  readonly #snapshots = new WeakMap<object, Snapshot>();
  readonly #saves = new RequestSaves();
  readonly #pending = new PendingWrites();

  constructor(store: ClusterStore, options: WithDurations<ClusterSessionsOptions> = {}) {
    super();
    if (typeof store?.read !== 'function')
      throw new ClusterError(
        'CLUSTER_OPTIONS_INVALID',
        'ClusterSessions needs the store: new ClusterSessions(app.get(ClusterStore))',
      );
    noteUnknown('ClusterSessions', options, ['ttlMs', 'bytesMax']);
    this.#ttlMs = checkedMs('ttlMs', options.ttlMs ?? DAY_MS, 1, LIFETIME_MS_MAX);
    this.#store = store;
    this.#entries = new SessionEntries(store, checkedBytes(options.bytesMax));
    this.#counts = sessionCountsOf(store);
    storesWithSessions.add(store);
  }

  /** Reads the session from the leader or the engine. Passes null if there is none. */
  get(id: string, done: (error: unknown, session?: SessionData | null) => void): void {
    return this.#answer(done, async () => {
      await this.#pending.awaitWrites(id);
      const text = await this.#entries.readSession(id);
      const session = text === undefined ? undefined : parseSession(text);
      const isFound = session !== undefined && !hasExpiredForFastify(session);
      this.#counts[isFound ? 'found' : 'missing']++;
      return isFound ? session : null;
    });
  }

  /** Saves the session. After its logout, the call succeeds without an effect, as if it had come just before. */
  set(id: string, session: WebSession, done?: (error?: unknown) => void): void {
    return this.#answer(done, async () => {
      const text = encodeSession(session);
      const before = this.#snapshots.get(session);
      // The session of a request has methods. Plain data may be a template that its caller uses again.
      const after = 'regenerate' in session ? snapshotOf(id, session) : undefined;
      const isChanged = before?.id !== id || before.data !== after?.data;
      const save = this.#saves.run(id, session, isChanged, (isWhole) =>
        before?.id !== id
          ? this.#entries.putSession(id, text, ttlOf(this.#lifetimeOf(session)))
          : this.#changeSession(id, session, (stored) =>
              isWhole ? text : renewSession(stored, session, visitOf(before, session)),
            ),
      );
      if (isChanged) {
        this.#pending.trackWrite(id, save);
        holdResponse(session, save);
      }
      const isSaved = await save;
      if (after) this.#snapshots.set(session, after);
      this.#counts[isSaved ? 'saved' : 'dropped']++;
    });
  }

  /** For `@fastify/session`: saves the session unless it was destroyed or regenerated. Otherwise the error has the code `ENOENT`. */
  compareAndSet(id: string, generation: string, session: WebSession, done: (error?: unknown) => void): void {
    const finish = (error: unknown, isSaved?: boolean): void =>
      done(isSaved === false ? Object.assign(new Error('the session has ended'), { code: 'ENOENT' }) : error);
    this.#answer(finish, async () => {
      const text = encodeSession(session);
      const isSaved = await this.#saves.run(
        id,
        session,
        isChangedForFastify(session, generation),
        (isWhole) =>
          this.#changeSession(id, session, (stored) => {
            if ((generationOf(stored) ?? id) !== generation) return undefined;
            return isWhole ? text : renewSession(stored, session, fastifyVisitOf(stored, session));
          }),
      );
      this.#counts[isSaved ? 'saved' : 'dropped']++;
      return isSaved;
    });
  }

  /** Extends the session, and keeps the data that is stored. It writes only once in a tenth of the cookie's `maxAge`. */
  override touch(id: string, session: WebSession, done?: (error?: unknown) => void): void {
    return this.#answer(done, async () => {
      const lifetimeMs = this.#lifetimeOf(session);
      const visit = visitOf(this.#snapshots.get(session), session);
      const leftMs = this.#entries.peekTtl(id) ?? 0;
      if (leftMs > lifetimeMs && leftMs <= ttlOf(lifetimeMs) + 1) return;
      await this.#changeSession(id, session, (stored) => renewSession(stored, session, visit));
    });
  }

  /** Ends the session on all nodes. */
  destroy(id: string, done?: (error?: unknown) => void): void {
    const logout = this.#destroy(id);
    this.#pending.trackWrite(id, logout);
    return this.#answer(done, () => logout);
  }

  /** Passes all sessions by their ids. They must fit into the memory of this process. */
  override all(done: (error: unknown, sessions?: Record<string, SessionData>) => void): void {
    return this.#answer(done, async () => {
      const sessions: [string, SessionData][] = [];
      await this.#entries.visitSessions((id, text) => sessions.push([id, parseSession(text)]));
      return Object.fromEntries(sessions);
    });
  }

  /** Passes the number of sessions. It reads each of them. */
  override length(done: (error: unknown, length?: number) => void): void {
    return this.#answer(done, async () => {
      let length = 0;
      await this.#entries.visitSessions(() => length++);
      return length;
    });
  }

  /** Ends all sessions. */
  override clear(done?: (error?: unknown) => void): void {
    return this.#answer(done, async () => {
      const found: { readonly id: string; readonly isRecord: boolean }[] = [];
      await this.#entries.visitSessions((id, _, isRecord) => found.push({ id, isRecord }));
      await inBatches(found, CLEARED_AT_ONCE, this.#store.internals.runtime, ({ id, isRecord }) =>
        this.#destroy(id, isRecord),
      );
    });
  }

  /** `express-session` calls this with each session that it has read. */
  override createSession(...args: Parameters<Store['createSession']>): ReturnType<Store['createSession']> {
    const session = super.createSession(...args);
    this.#snapshots.set(session, snapshotOf(session.id, session));
    return session;
  }

  /** `change` returns undefined to refuse. `KEPT` counts as a save without a write. */
  async #changeSession(
    id: string,
    session: WebSession,
    change: (stored: string) => string | typeof KEPT | undefined,
  ): Promise<boolean> {
    let next: ReturnType<typeof change>;
    const apply = (stored: string): string | undefined =>
      (next = change(stored)) === KEPT ? undefined : next;
    return (await this.#entries.changeSession(id, apply, ttlOf(this.#lifetimeOf(session)))) || next === KEPT;
  }

  async #destroy(id: string, isRecord = false): Promise<void> {
    const lifetimeOf = (text: string): number => this.#lifetimeOf(parseSession(text));
    await (isRecord
      ? this.#entries.destroyRecord(id, lifetimeOf)
      : this.#entries.destroySession(id, lifetimeOf));
    this.#counts.destroyed++;
  }

  #lifetimeOf({ cookie }: Partial<WebSession>): number {
    const { originalMaxAge, maxAge, expires } = cookie ?? {};
    const untilExpiry = expires
      ? new Date(expires).getTime() - this.#store.internals.runtime.wall()
      : undefined;
    const ms = [originalMaxAge, maxAge, untilExpiry].find(Number.isFinite) ?? this.#ttlMs;
    return Math.min(Math.max(ms, 0), LIFETIME_MS_MAX);
  }

  /**
   * Code that was written for `connect-redis` awaits calls without a callback, so these return a promise. The declared type stays that of
   * `express-session`, with which subclasses override the methods.
   */
  #answer<Result>(
    done: ((error: unknown, result?: Result) => void) | undefined,
    work: () => Promise<Result>,
  ): void {
    const answer = work();
    answer.then(
      (result) => done?.(null, result),
      (error: unknown) => {
        this.#counts.failed++;
        if (done) done(error);
        else new TextLogger('ClusterSessions').reportFailure('a call without a callback failed', error);
      },
    );
    return (done ? undefined : answer) as void;
  }
}

/** The added tenth is the time in which `touch` need not write. */
function ttlOf(lifetimeMs: number): number {
  return Math.max(1, Math.ceil(lifetimeMs + lifetimeMs / 10));
}

function checkedBytes(bytesMax: number | undefined): number | undefined {
  if (bytesMax === undefined || (typeof bytesMax === 'number' && bytesMax >= 1)) return bytesMax;
  throw new ClusterError(
    'CLUSTER_OPTIONS_INVALID',
    `bytesMax of ClusterSessions is ${inspect(bytesMax)}, but must be a number of bytes above 0`,
  );
}
