/** Writes and deletes of an editor, which must not replace a value that its user has not seen. */
import type { ClusterStore, StoreRevision } from '@nest-cluster/core';
import { withoutClaim } from '@nest-cluster/core/internal';
import { conditionFailed } from '../http/problem.js';
import type { ACKS } from '../limits.js';
import { typedValueOf } from './typed-value.js';

/** In place of a digest: the editor has seen that the key does not exist. */
export const ABSENT = 'absent';

interface Seen {
  readonly key: string;
  /** The digest of the value that the editor has shown. */
  readonly seen: string;
  readonly ack: (typeof ACKS)[number];
}

export interface Edit extends Seen {
  readonly value: unknown;
  /** Gives the time to live, and is called just before the write. */
  readLife(): { readonly ttl?: number };
}

export async function writeEdit(store: ClusterStore, edit: Edit): Promise<void> {
  const { key, value, ack } = edit;
  await changeSeen(store, edit, 'written', (revision) =>
    store.set(key, value, { ...(revision === undefined ? { ack } : { if: revision }), ...edit.readLife() }),
  );
}

/** Resolves with false if the key does not exist. */
export function deleteSeen(store: ClusterStore, seen: Seen): Promise<boolean> {
  const { key, ack } = seen;
  return changeSeen(
    store,
    seen,
    'deleted',
    async (revision) =>
      revision !== 'absent' &&
      store.delete(key, revision === undefined ? withoutClaim({ ack }) : { if: revision }),
  );
}

/** A condition would make a plain key of a mesh conditional for good. Such a key is compared with this node's copy, once that is current. */
async function changeSeen<Result>(
  store: ClusterStore,
  { key, seen, ack }: Seen,
  done: string,
  change: (revision?: StoreRevision) => Promise<Result>,
): Promise<Result> {
  const compare = (exists: boolean, current: unknown): void => {
    if (seen === (exists ? typedValueOf(current).digest : ABSENT)) return;
    const cause = seen === ABSENT ? 'exists' : exists ? 'has changed since it was read' : 'is gone';
    throw conditionFailed(`nothing was ${done}, because the key ${JSON.stringify(key)} ${cause}`);
  };
  if (ack !== 'local') await store.internals.access.catchUp();
  if (
    store.internals.keySpace.isEphemeral(key) ||
    (!store.internals.isConditional(key) && store.status.guarantee === null)
  ) {
    compare(store.has(key), store.peek(key));
    return change();
  }
  const current = await store.read(key);
  compare(current.revision !== 'absent', current.value);
  return change(current.revision);
}
