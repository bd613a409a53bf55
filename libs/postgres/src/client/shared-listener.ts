/** One session that listens to all channels of a node, while at least one of them has a subscriber. */
import { BACKGROUND_RUNTIME, pause, untilAborted } from '@nest-cluster/core/engine';
import { lockKeysOf } from './channel.js';
import { TIMEOUT_MS } from './errors.js';
import type { Session } from './session.js';

type Heard = (payload: string) => void;

export class SharedListener {
  /** False after a failure, and after the last subscriber. */
  isUsable = true;
  private readonly channels = new Map<string, Set<Heard>>();
  /** Reject the calls of `listen`. */
  private readonly waiting = new Set<(reason: unknown) => void>();
  /** A session runs one statement at a time. */
  private last: Promise<Session>;

  constructor(
    private readonly opening: Promise<Session>,
    private readonly abandon: (session: Session) => void,
  ) {
    this.last = opening;
    opening.then((session) => this.probeSession(session)).catch((error: unknown) => this.end(error));
  }

  /** As in `Channel`. */
  async listen(name: string, heard: Heard, signal: AbortSignal): Promise<void> {
    const subscriber: Heard = (payload) => heard(payload);
    const subscribers = this.channels.getOrInsert(name, new Set()).add(subscriber);
    const { promise: lost, reject: fail } = Promise.withResolvers<never>();
    this.waiting.add(fail);
    // The lock comes first, so that the session is idle when the subscriber learns that it listens.
    if (subscribers.size === 1) this.changeLock('pg_try_advisory_lock_shared', name);
    this.execute(`listen ${name}`)
      .then(() => subscribers.has(subscriber) && heard(''))
      .catch(fail);
    try {
      await untilAborted(lost, signal);
    } finally {
      this.waiting.delete(fail);
      subscribers.delete(subscriber);
      if (subscribers.size === 0) this.channels.delete(name);
      if (this.channels.size === 0) this.end(new Error('the connection was closed'));
      else if (subscribers.size === 0) {
        this.execute(`unlisten ${name}`).catch(() => undefined);
        this.changeLock('pg_advisory_unlock_shared', name);
      }
    }
  }

  /** A role that may not take the lock still listens. A lost connection fails the next statement, too. */
  private changeLock(change: string, name: string): void {
    this.last = this.last.then(async (session) => {
      await session.query(`select ${change}(${lockKeysOf(name).join(', ')})`).catch(() => undefined);
      return session;
    });
    this.last.catch(() => undefined);
  }

  /** Only a statement shows that the connection is silent. */
  private async probeSession(session: Session): Promise<void> {
    session.watchNotifications((payload, name) =>
      this.channels.get(name)?.forEach((heard) => heard(payload)),
    );
    for (;;) {
      await pause(TIMEOUT_MS, session.ended, BACKGROUND_RUNTIME);
      await this.execute('select');
    }
  }

  private execute(sql: string): Promise<Session> {
    return (this.last = this.last.then(async (session) => {
      await session.query(sql).catch((error: unknown) => {
        if (this.isUsable) this.abandon(session);
        this.end(error);
        throw error;
      });
      return session;
    }));
  }

  private end(reason: unknown): void {
    this.isUsable = false;
    for (const fail of this.waiting) fail(reason);
    this.opening.then((session) => session.end()).catch(() => undefined);
  }
}
