/**
 * The sessions of one part of a node. Those of the application's pool would not do: it may be used up, may connect without a
 * deadline, and keeps connections to a former primary.
 *
 * A session stays open until it fails, because the server may refuse the next one: it may be full, or the password may have
 * changed. Statements then take turns on the sessions that are left.
 */
import { BACKGROUND_RUNTIME, codeOf, monotonicMs, pause, untilAborted } from '@nest-cluster/core/engine';
import { AbandonedSessions } from './abandoned-sessions.js';
import type { Channel } from './channel.js';
import type { OpenConnection } from './connection.js';
import { inTime, isConnectionError, READ_ONLY } from './errors.js';
import type { Row } from './rows.js';
import { Session } from './session.js';
import { SharedListener } from './shared-listener.js';

/** Maximum number of statements at the same time. Notifications need one more session. */
export const STATEMENTS_MAX = 2;
/** Delay between a failure and the next connection, in milliseconds. Each costs the server a process. */
const RECONNECT_MS = 200;
/** The same while another session works, in milliseconds. */
const SPARE_RETRY_MS = 5_000;
/** The server has ended one session, which says nothing about the others. */
const TERMINATED = '57P01';

/** A statement that has waited so long gets a session that urgent ones would take, unless it is their only one. In milliseconds. */
const PATIENCE_MS = 2_500;

interface Waiter {
  readonly isUrgent: boolean;
  readonly since: number;
  readonly resolve: (session: Session) => void;
  readonly reject: (reason: unknown) => void;
}

export class SessionPool implements Channel {
  private readonly abandoned = new AbandonedSessions();
  private readonly closing = new AbortController();
  private readonly all = new Set<Session>();
  /** In the order of their last use. They take turns, so that no firewall forgets one. */
  private readonly idle = new Set<Session>();
  private readonly busy = new Set<Session>();
  /** Busy sessions that end after their statement. */
  private readonly outdated = new Set<Session>();
  /** Busy sessions with an urgent statement. */
  private readonly urgent = new Set<Session>();
  private readonly listening = new Set<Session>();
  private readonly waiting = new Set<Waiter>();
  private listener: SharedListener | undefined;
  private isGrowing = false;
  private isHolding = false;
  private failedAt = -Infinity;
  private spareFailedAt = -Infinity;
  private attempt = 0;
  /** The attempt of the last session that was opened. */
  private connected = 0;

  constructor(private readonly openConnection: OpenConnection) {}

  query(sql: string, values?: readonly string[], isPrepared?: boolean): Promise<readonly Row[]> {
    return this.use((session) => session.query(sql, values, isPrepared));
  }

  /** For leases and sessions. A busy event loop may send only one statement on each session in a second, so these go first (L17). */
  queryFirst(sql: string, values?: readonly string[], isPrepared?: boolean): Promise<readonly Row[]> {
    return this.use(async (session) => {
      this.urgent.add(session);
      return session.query(sql, values, isPrepared);
    }, true);
  }

  withSession<Answer>(
    act: (session: Pick<Session, 'query' | 'isPooled'>) => Promise<Answer>,
  ): Promise<Answer> {
    return this.use(act);
  }

  isPooled(signal: AbortSignal): Promise<boolean | undefined> {
    return untilAborted(
      this.use(async ({ isPooled }) => isPooled),
      signal,
    );
  }

  async listen(name: string, heard: (payload: string) => void, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return;
    if (!this.listener?.isUsable)
      this.listener = new SharedListener(this.openListening(), (session) => this.abandoned.add(session));
    await this.listener.listen(name, heard, signal);
  }

  /** `pg` writes a statement before it returns, if the session is idle. All get it, because any of them may be broken. */
  sendNow(sql: string, values: readonly string[]): void {
    for (const session of [...this.idle, ...this.listening])
      session.query(sql, values).catch(() => undefined);
  }

  /** The server is silent or a standby. New connections may lead to the primary. */
  reconnect(): void {
    this.failedAt = monotonicMs();
    this.spareFailedAt = -Infinity;
    this.attempt = this.connected + 1;
    for (const session of this.busy) this.outdated.add(session);
    for (const session of this.idle) this.abandoned.add(session);
    for (const session of [...this.idle, ...this.listening]) session.end();
  }

  /** A server that does not respond must not delay the end of the node, or keep the process running (N6). */
  close(): void {
    this.closing.abort(new Error('the connection was closed'));
    for (const session of this.all) session.end();
  }

  /** Number of sessions for statements. */
  private get size(): number {
    return this.idle.size + this.busy.size;
  }

  private use<Answer>(request: (session: Session) => Promise<Answer>, isUrgent = false): Promise<Answer> {
    const [free] = isUrgent || this.waiting.size === 0 ? this.idle : [];
    // A session has the same deadline, so only a request that waits for one needs another.
    if (free === undefined)
      return inTime(async (signal) => this.runOn(await this.take(signal, isUrgent), request, signal));
    this.idle.delete(free);
    this.busy.add(free);
    return this.runOn(free, request);
  }

  private async runOn<Answer>(
    session: Session,
    request: (session: Session) => Promise<Answer>,
    signal?: AbortSignal,
  ): Promise<Answer> {
    try {
      signal?.throwIfAborted();
      return await request(session);
    } catch (error) {
      if (codeOf(error) === READ_ONLY) session.end();
      if (session.ended.aborted && codeOf(session.ended.reason) !== TERMINATED) {
        if (isConnectionError(error)) this.abandoned.add(session);
        // Otherwise the sessions that have replaced it would end too.
        if (!this.outdated.has(session)) this.reconnect();
      }
      throw error;
    } finally {
      this.release(session);
    }
  }

  private take(signal: AbortSignal, isUrgent = false): Promise<Session> {
    return new Promise((resolve, reject) => {
      const waiter = { isUrgent, since: monotonicMs(), resolve, reject };
      const giveUp = (): void => void (this.waiting.delete(waiter) && reject(signal.reason));
      signal.addEventListener('abort', giveUp, { once: true });
      this.waiting.add(waiter);
      if (!this.isHolding) this.serveWaiters();
    });
  }

  private release(session: Session): void {
    this.busy.delete(session);
    if (this.outdated.delete(session)) session.end();
    if (!session.ended.aborted) this.idle.add(session);
    if (!this.urgent.delete(session) || this.findOverdue()) return this.serveWaiters();
    // The answer to a late renewal causes the next one at once. That must find the session, so the others wait for the end of this task.
    this.isHolding = true;
    process.nextTick(() => {
      this.isHolding = false;
      this.serveWaiters();
    });
  }

  private findOverdue(): Waiter | undefined {
    if (this.urgent.size === 0) return undefined;
    return [...this.waiting].find(({ isUrgent, since }) => !isUrgent && monotonicMs() - since > PATIENCE_MS);
  }

  private serveWaiters(): void {
    while (this.waiting.size > 0) {
      const all = [...this.waiting];
      const waiter = this.findOverdue() ?? all.find(({ isUrgent }) => isUrgent) ?? (all[0] as Waiter);
      const [session] = this.idle;
      if (session === undefined) return void this.grow();
      this.waiting.delete(waiter);
      this.idle.delete(session);
      this.busy.add(session);
      waiter.resolve(session);
    }
  }

  /** Waiters take the new session or a released one, whichever comes first. They fail only if there is none to wait for. */
  private async grow(): Promise<void> {
    const isRefused = this.size > 0 && monotonicMs() - this.spareFailedAt < SPARE_RETRY_MS;
    if (this.isGrowing || this.size >= STATEMENTS_MAX || isRefused) return;
    this.isGrowing = true;
    try {
      const session = await this.open();
      if (!session.ended.aborted) this.idle.add(session);
    } catch (error) {
      if (this.size > 0) this.spareFailedAt = monotonicMs();
      else {
        for (const { reject } of this.waiting) reject(error);
        this.waiting.clear();
      }
    }
    this.isGrowing = false;
    this.serveWaiters();
  }

  /** A node can do without its second session for statements, but not without notifications. */
  private async openListening(): Promise<Session> {
    const session = await this.open().catch(async (error: unknown) => {
      if (isConnectionError(error) || this.size < STATEMENTS_MAX) throw error;
      const spare = await inTime((signal) => this.take(signal));
      this.busy.delete(spare);
      if (this.outdated.delete(spare)) spare.end();
      return spare;
    });
    if (!session.ended.aborted) this.listening.add(session);
    return session;
  }

  private async open(): Promise<Session> {
    const waitMs = this.failedAt + RECONNECT_MS - monotonicMs();
    if (waitMs > 0) await pause(waitMs, this.closing.signal, BACKGROUND_RUNTIME);
    this.closing.signal.throwIfAborted();
    const { attempt } = this;
    const session = new Session(this.openConnection, attempt);
    this.all.add(session);
    session.ended.addEventListener('abort', () => {
      for (const sessions of [this.all, this.idle, this.listening]) sessions.delete(session);
    });
    try {
      await session.connect();
      await this.abandoned.endBy(session);
      this.connected = attempt;
      return session;
    } catch (error) {
      session.end();
      this.failedAt = monotonicMs();
      // While a session works, its host is the right one.
      if (this.size === 0) this.attempt = attempt + 1;
      throw error;
    }
  }
}
