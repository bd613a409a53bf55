/** Notifications of PostgreSQL (LISTEN). They only save time: all of them may be lost. */
import { hash } from 'node:crypto';

/** PostgreSQL shows no other session who listens. Each listener therefore holds a shared advisory lock with these keys. */
export function lockKeysOf(name: string): readonly [number, number] {
  const digest = hash('sha1', name, 'buffer');
  return [digest.readUInt32BE(0) >>> 1, digest.readUInt32BE(4) >>> 1];
}

/** A condition for the lock with the keys `$2` and `$3`. A reader in the rows `$1` has no connection of its own, so it may be that listener. */
export function isListenedTo(contacts: string, ofLock = 'true'): string {
  return `exists (select from ${contacts} where cluster = $1::text and expires > now())
    or exists (select from pg_locks where locktype = 'advisory' and objsubid = 2 and classid::text = $2::text and objid::text = $3::text
      and ${ofLock})`;
}

export interface Channel {
  /**
   * True behind a pooler such as PgBouncer, which does not deliver notifications. It invents the process ids
   * that clients receive when they connect. Undefined if the signal aborts before the server has responded.
   */
  isPooled(signal: AbortSignal): Promise<boolean | undefined>;
  /**
   * Resolves when the signal aborts. Rejects if the connection is lost. Also calls `heard` with an empty text when it
   * begins to listen, because earlier notifications are lost.
   */
  listen(name: string, heard: (payload: string) => void, signal: AbortSignal): Promise<void>;
}
