/** The error of a write whose condition does not hold (K2). */
import { ClusterError } from '@nest-cluster/protocol';
import { maskKey } from '../support/secret-keys.js';

/** Nothing was written, because the entry has changed. */
export function isConditionFailure(error: unknown): boolean {
  return error instanceof ClusterError && error.code === 'CLUSTER_CONDITION_FAILED';
}

/** The error for a condition that does not hold. `revision`: undefined without an entry. */
export function conditionFailed(key: string, revision: number | undefined): ClusterError {
  const now = revision === undefined ? 'it does not exist' : `its revision is ${revision}`;
  return new ClusterError('CLUSTER_CONDITION_FAILED', `${maskKey(key)} was not changed: ${now}`);
}
