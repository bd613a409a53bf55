/** Converts values and changes of the replica for the application. */
import { ClusterError, type StoreChange, type StoredValue } from '@nest-cluster/protocol';
import type { ApplicationChange } from '../../backend/store-provider.js';
import { StoreValue } from '../../codecs/store-value.js';

export function applicationChange(change: StoreChange): ApplicationChange {
  const { key, local, time } = change;
  const node = change.node.name;
  if (change.type === 'written')
    return { type: 'written', key, value: applicationValue(change.value), node, local, time };
  return { type: 'deleted', key, node, local, time, expired: change.expired };
}

export function applicationValue(value: StoredValue): StoreValue {
  if (value instanceof StoreValue) return value;
  if (typeof value === 'string') return new StoreValue(value);
  throw new ClusterError('CLUSTER_INVARIANT_BROKEN', 'the replica holds a value that is not a StoreValue');
}
