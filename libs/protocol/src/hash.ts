/**
 * Hashes that are equal on every node. They assign keys to buckets, and build the digests that nodes compare
 * (S8). FNV-1a with the finalizer of MurmurHash3 (Austin Appleby, public domain).
 */

const FNV_OFFSET = 0x811c9dc5;
const FNV_PRIME = 0x01000193;
/** Cached, because access to a global is about a hundred times slower in Jest. */
const imul = Math.imul;

/** A hash of 32 bits that is the same on all nodes. Not for secrets. */
export function hashText(text: string): number {
  let hash = FNV_OFFSET;
  for (let at = 0; at < text.length; at++) hash = imul(hash ^ text.charCodeAt(at), FNV_PRIME);
  return finish(hash);
}

export function mix(hash: number, value: number): number {
  return finish(imul(hash, 31) ^ value);
}

function finish(value: number): number {
  let hash = value;
  hash = imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
