/** Writes of an editor, which must not replace a value that its user has not seen. */
import type { ClusterStore } from '@nest-cluster/core';
import { conditionFailed } from '../http/problem.js';
import type { ACKS } from '../limits.js';
import { typedValueOf } from './typed-value.js';

/** In place of a digest: the editor has seen that the key does not exist. */
export const ABSENT = 'absent';

export interface Edit {
  readonly key: string;
  readonly value: unknown;
  /** The digest of the value that the editor has shown. */
  readonly seen: string;
  readonly ack: (typeof ACKS)[number];
  /** Gives the time to live, and is called just before the write. */
  readLife(): { readonly ttl?: number };
}

/** A condition would make a plain key of a mesh conditional for good. Such a key is compared with this node's copy, once that is current. */
export async function writeEdit(store: ClusterStore, edit: Edit): Promise<void> {
  const { key, value, seen, ack } = edit;
  const compare = (exists: boolean, current: unknown): void => {
    if (seen === (exists ? typedValueOf(current).digest : ABSENT)) return;
    const change = seen === ABSENT ? 'exists' : exists ? 'has changed since it was read' : 'is gone';
    throw conditionFailed(`nothing was written, because the key ${JSON.stringify(key)} ${change}`);
  };
  if (ack !== 'local') await store.access.catchUp();
  if (!store.isConditional(key) && store.status.guarantee === null) {
    compare(store.has(key), store.peek(key));
    return store.set(key, value, { ack, ...edit.readLife() });
  }
  const current = await store.read(key);
  compare(current.revision !== 'absent', current.value);
  await store.set(key, value, { if: current.revision, ...edit.readLife() });
}
