/** Validates keys of the store (S9). */
import { ClusterError } from '@nest-cluster/protocol';

/** Throws `CLUSTER_KEY_INVALID` unless the key is well-formed text of 1 to `bytesMax` bytes of UTF-8 (S9). */
export function checkKey(key: unknown, bytesMax: number): asserts key is string {
  if (typeof key !== 'string')
    throw keyInvalid(`a key must be a string, not ${key === null ? 'null' : typeof key}`);
  if (key.length === 0) throw keyInvalid('a key must not be empty');
  // One UTF-16 unit takes at most three bytes.
  if (key.length * 3 > bytesMax) {
    const bytes = Buffer.byteLength(key);
    if (bytes > bytesMax)
      throw keyInvalid(`a key may take at most ${bytesMax} bytes; this one takes ${bytes}`);
  }
  if (!key.isWellFormed())
    throw keyInvalid('a key must be well-formed Unicode; this one contains a lone surrogate');
}

function keyInvalid(rule: string): ClusterError {
  return new ClusterError('CLUSTER_KEY_INVALID', rule);
}
