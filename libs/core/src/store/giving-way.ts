/** The one order in which data gives way when the store or its engine fills up (S12). */
import { RATE_PREFIX, WEB_SESSION_PREFIX } from '@nest-cluster/protocol';
import type { DataKind } from '../backend/store-provider.js';

/**
 * The part of the room up to which each kind may grow. Any client of the application can add the middle ones, so they leave the rest
 * to the application's entries. Caches lose nothing that cannot be loaded again, so they give way before the warning. The history
 * of runs only observes, so it goes first.
 */
export const SHARES: Readonly<Record<DataKind | 'history' | 'warning', number>> = {
  history: 0.7,
  cache: 0.75,
  warning: 0.8,
  throttler: 0.85,
  session: 0.9,
  rate: 0.95,
  entry: 1,
};

/** A history that gives way shrinks until the engine is `calm`, but keeps the part `kept` of it. */
export const HISTORY_SHARES = { full: SHARES.history, calm: 0.6, kept: 0.1 };

/** Only a running cache says which keys are its own, because an application may keep lasting data under any prefix. */
export function kindOf(key: string, cachePrefixes: Iterable<string>): DataKind {
  if (key.startsWith(WEB_SESSION_PREFIX)) return 'session';
  if (key.startsWith(RATE_PREFIX)) return 'rate';
  if (key.startsWith('throttler:')) return 'throttler';
  for (const prefix of cachePrefixes) if (key.startsWith(prefix)) return 'cache';
  return 'entry';
}

/**
 * The kind whose share a write must fit. A session or a rate limit that exists may grow like an entry. A count may not, because a flood
 * lets all counts grow. A cache keeps to its share by evicting.
 */
export function limitingKindOf(kind: DataKind, exists: boolean): DataKind {
  return kind === 'cache' || (exists && kind !== 'throttler') ? 'entry' : kind;
}
