/**
 * The two forms of a cached value. A Keyv passes a text if it has serialized the value, and otherwise an object with the value and its
 * expiry, which is packed here. Each kind of Keyv reads both, so a worker with a plain one shares the cache of `CacheModule`.
 */
import type { TextParser } from './host/module-keyvs.js';
import { isPacked, packValue, unpackValue } from './packed-value.js';

/** Keyv reads this as an entry without a value, whether it serializes or not. */
const NO_VALUE = '{}';

export class StoredForms {
  /** False while the application calls the adapter itself. */
  hasKeyv = false;
  /** Set if the adapter has turned off the serializer of its Keyv. */
  parse: TextParser | undefined;
  /** Undefined until its Keyv has written, or has been probed. */
  private isSerialized: boolean | undefined;

  pack(value: unknown): unknown {
    if (!this.hasKeyv) return value;
    this.isSerialized = typeof value === 'string';
    return typeof value === 'object' ? packValue(value) : value;
  }

  /** An object that 0.8.0 has stored for a Keyv has lost its classes, so it is a miss. */
  unpack(stored: unknown): unknown {
    if (isPacked(stored)) return unpackValue(stored);
    if (!this.hasKeyv) return stored;
    if (typeof stored !== 'string') return typeof stored === 'object' ? undefined : stored;
    try {
      return this.parse ? (this.parse(stored) ?? undefined) : stored;
    } catch {
      // A Keyv with a serializer of its own has written it.
      return undefined;
    }
  }

  /**
   * An application that deletes by pattern also needs the keys whose values are misses here. The iterator of a Keyv 5 that serializes
   * takes only texts.
   */
  unpackListed(stored: unknown): unknown {
    const value = this.unpack(stored) ?? NO_VALUE;
    if (!this.isSerialized || typeof value !== 'object') return value;
    try {
      return JSON.stringify(value, replaceAsKeyv);
    } catch {
      // No text can hold a circular value.
      return NO_VALUE;
    }
  }

  /**
   * A value for the iterator of a Keyv 5, if it must be known whether that serializes before it gets `stored`. Only one that does not
   * awaits this object. Both skip it, because its key has no namespace and it has expired.
   */
  makeProbe(stored: unknown): object | undefined {
    if (this.isSerialized !== undefined || this.parse || !isPacked(stored)) return undefined;
    this.isSerialized = true;
    // oxlint-disable-next-line unicorn/no-thenable
    return Object.defineProperty({ expires: 0 }, 'then', { get: () => void (this.isSerialized = false) });
  }
}

/** The default serializer of Keyv marks bytes with a colon, and doubles one at the start of a text. */
function replaceAsKeyv(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const given = this[key];
  if (Buffer.isBuffer(given)) return `:base64:${given.toString('base64')}`;
  if (typeof value === 'bigint') return String(value);
  return typeof value === 'string' && value.startsWith(':') ? `:${value}` : value;
}
