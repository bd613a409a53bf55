/**
 * An encoded value of the store. The writing node encodes it once, and peers forward the bytes. Each read
 * decodes it, so callers never share a mutable object (S9).
 */
import type { EphemeralValue, ReadValue } from '@nest-cluster/protocol';
import { decodeValue } from './value-decoder.js';
import { encodeValue } from './value-encoder.js';
import { hasRoomForCopy } from '../support/memory.js';

const UNREAD = Symbol('unread');
/** Decoded once. A value that is read again is likely to be read often, so the second read caches it. */
const READ_ONCE = Symbol('read once');

/** An encoded value of the store. */
export class StoreValue implements EphemeralValue, ReadValue {
  /** The cached result of `peek`, if the value can be frozen. */
  private frozen: unknown = UNREAD;

  /** @param text checked by `isValue`: one byte per character */
  constructor(readonly text: string) {}

  /** Throws `CLUSTER_VALUE_INVALID` or `CLUSTER_VALUE_TOO_LARGE`. Returns a value that is encoded already. */
  static of(value: unknown, bytesMax: number, adviceIfTooLarge?: string, takesInstances = false): StoreValue {
    if (value instanceof StoreValue) return value;
    return new StoreValue(encodeValue(value, bytesMax, adviceIfTooLarge, takesInstances));
  }

  /** Encoded size in bytes. */
  get byteLength(): number {
    return this.text.length;
  }

  /** Whether both values are equal. */
  equals(other: EphemeralValue): boolean {
    return other instanceof StoreValue && other.text === this.text;
  }

  /** A copy that belongs to the caller. */
  copy(): unknown {
    if (this.frozen === UNREAD || (this.frozen === READ_ONCE && !hasRoomForCopy(0))) {
      this.frozen = READ_ONCE;
      return decodeValue(this.text, false).value;
    }
    const value = this.peek();
    // Not cached: some parts cannot be frozen, and `peek` froze the others.
    return this.frozen === READ_ONCE ? decodeValue(this.text, false).value : copyPlain(value);
  }

  /** A frozen value that all readers share, or a copy when it contains types that cannot be frozen. */
  peek(): unknown {
    const { frozen } = this;
    if (frozen !== UNREAD && frozen !== READ_ONCE) return frozen;
    const { value, isPlain } = decodeValue(this.text, true);
    if (isPlain && hasRoomForCopy(this.text.length)) this.frozen = value;
    return value;
  }
}

/** Deep copy of lists and records. Three times as fast as decoding. */
function copyPlain(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) {
    // `map` is slow for a frozen list.
    const list: unknown[] = [...value];
    for (let at = 0; at < list.length; at++) list[at] = copyPlain(list[at]);
    return list;
  }
  const copy: Record<string, unknown> = { ...value };
  for (const key in copy) {
    const field = copy[key];
    if (typeof field !== 'object' || field === null || !Object.hasOwn(copy, key)) continue;
    if (key === '__proto__') Object.defineProperty(copy, key, { value: copyPlain(field) });
    else copy[key] = copyPlain(field);
  }
  return copy;
}
