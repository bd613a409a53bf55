/** Validates the arguments of store calls. */
import { ClusterError, type AckLevel, type RecoveryMode } from '@nest-cluster/protocol';
import type { StoreRevision } from '../backend/store-provider.js';
import { isObject } from '../support/unknown-value.js';
import { choiceOf, numberOf } from '../support/typed-value.js';
import { invalidOption, noteUnknown, readMs } from '../options/call-options.js';
import type { Duration } from '../support/duration-options.js';

export const TTL_MS_MAX = 2 ** 43;

/** Returns 0 for never. A given 0 is refused, because a computed time that has run out must not make an entry permanent. */
export function readTtl(options: { readonly ttl?: Duration; readonly ttlMs?: Duration } | undefined): number {
  const { ttl, ttlMs } = options ?? {};
  if (ttl !== undefined) {
    if (ttlMs !== undefined) noteUnknown('a write with ttl', { ttlMs }, ['ttl']);
    return checkedTtl('ttl', ttl);
  }
  return ttlMs === undefined ? 0 : checkedTtl('ttlMs', ttlMs);
}

function checkedTtl(name: string, given: Duration): number {
  const ttl = readMs(name, given);
  if (!(ttl > 0 && ttl <= TTL_MS_MAX)) throw invalidOption(name, given, 'a positive number of milliseconds');
  // Rounds up, because 0 means never.
  return Math.ceil(ttl);
}

export function checked(ack: AckLevel): AckLevel {
  if (ack === 'local' || ack === 'quorum' || ack === 'all') return ack;
  const typed = choiceOf(ack, ['local', 'quorum', 'all']);
  if (typed !== undefined) return typed;
  throw new ClusterError('CLUSTER_OPTIONS_INVALID', `ack is ${String(ack)}; it must be local, quorum or all`);
}

export function checkedMode(mode: RecoveryMode): RecoveryMode {
  const typed = choiceOf(mode, ['automatic', 'manual']);
  if (typed !== undefined) return typed;
  throw new ClusterError(
    'CLUSTER_OPTIONS_INVALID',
    `recovery is ${String(mode)}; it must be automatic or manual`,
  );
}

/** Also true for `{ if: undefined }`, which must not be an unconditional write by mistake. */
export function hasCondition(options: object | undefined): boolean {
  return isObject(options) && 'if' in options;
}

export function checkedRevision(expected: StoreRevision | undefined): StoreRevision {
  const typed = numberOf(expected) ?? choiceOf(expected, ['absent']);
  if (typed === 'absent' || Number.isSafeInteger(typed)) return typed as StoreRevision;
  throw new ClusterError(
    'CLUSTER_OPTIONS_INVALID',
    `the option if is ${String(expected)}; it must be 'absent' or a revision that read() returned`,
  );
}
