/** Keys of the store whose names can be secrets. Applications cache by token, and a session may have its id in its key. */
import { hash } from 'node:crypto';

/** The session store of version 0.1 wrote each session under this prefix and its id. */
export const SESSION_ID_PREFIX = 'session:';
/** A node also holds the entries of adapters that only other nodes have. */
export const SECRET_PREFIXES: readonly string[] = [SESSION_ID_PREFIX, 'cache:', 'nest-cluster:cache:'];
/** The pattern of a whole prefix has no name, and nor has a key that is masked already. */
const UNNAMED = /^(?:\*|#[\da-f]{16})$/;

/**
 * The key for a log line, an error or the read-only token. A short hash replaces a secret name, so that different keys stay different.
 */
export function maskKey(key: string, prefixes: readonly string[] = SECRET_PREFIXES): string {
  const prefix = prefixes.find((each) => key.startsWith(each));
  if (prefix === undefined || UNNAMED.test(key.slice(prefix.length))) return key;
  return `${prefix}#${hash('sha256', key).slice(0, 16)}`;
}
