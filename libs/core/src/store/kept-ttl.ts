/** The option `keepTtl`: a write leaves the expiry of an existing entry as it is. */

/** What a write says about the expiry. `ttlMs`: 0 for none. With `keepsTtl`, it applies only to a new entry. */
export interface Expiry {
  readonly ttlMs: number;
  readonly keepsTtl: boolean;
}

/** The time that an entry has left, in milliseconds: 0 if it never expires, and undefined if it is absent or has expired. */
export function remainingTtl(
  entry: { readonly revision?: unknown; readonly expiresAt?: number | undefined } | undefined,
  now: number,
): number | undefined {
  if (entry === undefined || entry.revision === 'absent') return undefined;
  if (!entry.expiresAt) return 0;
  return entry.expiresAt > now ? Math.max(1, Math.floor(entry.expiresAt) - Math.floor(now)) : undefined;
}
