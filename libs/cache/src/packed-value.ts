/**
 * The stored form of a value that no Keyv has serialized. It is JSON without the fields `value` and `expires`, so a Keyv that does
 * serialize takes it for a miss. What JSON lacks is an object whose field `$` names its kind.
 */
import { types } from 'node:util';
import { PACKED_START } from '@nest-cluster/core/internal';
import { findPrototype, identifyClass } from './decorated-classes.js';
import { checkRestorable } from './restorable.js';

const ARRAYS = {
  Int8Array,
  Uint8Array,
  Uint8ClampedArray,
  Int16Array,
  Uint16Array,
  Int32Array,
  Uint32Array,
  Float32Array,
  Float64Array,
  BigInt64Array,
  BigUint64Array,
};

type Fields = Record<string, unknown>;
type Tagged =
  | { readonly $: 'undefined' }
  | { readonly $: 'number' | 'bigint' | 'Buffer' | 'ArrayBuffer' | keyof typeof ARRAYS; readonly of: string }
  | { readonly $: 'Date'; readonly of: number | null }
  | { readonly $: 'RegExp'; readonly of: readonly [source: string, flags: string] }
  | { readonly $: 'Set'; readonly of: readonly unknown[] }
  | { readonly $: 'Map'; readonly of: readonly (readonly [unknown, unknown])[] }
  | { readonly $: 'object'; readonly of: Fields; readonly class?: string | undefined }
  /** An array, object, set or map that came earlier, by its position among these. */
  | { readonly $: 'same'; readonly of: number };

interface Met {
  /** The positions to which `same` refers. */
  readonly packed: Map<object, number>;
  readonly checked: Set<unknown>;
}

/** Throws `CLUSTER_VALUE_INVALID` for an instance that would lose its decorators, or something that they may use. */
export function packValue(value: unknown): string {
  return `${PACKED_START}${JSON.stringify(pack(value, { packed: new Map(), checked: new Set() }))}}`;
}

export function isPacked(stored: unknown): stored is string {
  return typeof stored === 'string' && stored.startsWith(PACKED_START);
}

/** Undefined if this node lacks one of the value's classes. */
export function unpackValue(text: string): unknown {
  const { packed } = JSON.parse(text) as { readonly packed: unknown };
  const unpacker = new Unpacker();
  const value = unpacker.unpack(packed);
  return unpacker.lacksClass ? undefined : value;
}

/** As in JSON, `toJSON()` is not called on its own result. */
function pack(value: unknown, met: Met, isReplaced = false): unknown {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return value;
  if (typeof value === 'number') return Number.isFinite(value) ? value : { $: 'number', of: String(value) };
  if (typeof value === 'bigint') return { $: 'bigint', of: String(value) };
  if (typeof value !== 'object') return { $: 'undefined' };
  if (met.packed.has(value)) return { $: 'same', of: met.packed.get(value) };
  const id = identifyClass(value);
  if (id !== undefined) {
    checkRestorable(value, met.checked);
    return packObject(value, id, met);
  }
  const builtIn = isLiteral(value) ? undefined : packBuiltIn(value, met);
  if (builtIn !== undefined) return builtIn;
  // Some instances, such as the documents of Mongoose, have their data only in the result of this method.
  const { toJSON } = value as { readonly toJSON?: unknown };
  if (typeof toJSON === 'function' && !isReplaced) return pack(toJSON.call(value, ''), met, true);
  return packObject(value, undefined, met);
}

/** Most objects are such. Each question about a built-in class would be a call into Node. */
function isLiteral(value: object): boolean {
  return Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype;
}

function packBuiltIn(value: object, met: Met): unknown {
  if (types.isDate(value)) return { $: 'Date', of: value.getTime() };
  if (types.isRegExp(value)) return { $: 'RegExp', of: [value.source, value.flags] };
  if (types.isBoxedPrimitive(value)) return pack(value.valueOf(), met);
  if (types.isAnyArrayBuffer(value)) return { $: 'ArrayBuffer', of: Buffer.from(value).toString('base64') };
  if (!types.isTypedArray(value)) return undefined;
  const of = Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('base64');
  return { $: Buffer.isBuffer(value) ? 'Buffer' : value[Symbol.toStringTag], of };
}

function packObject(given: object, id: string | undefined, met: Met): unknown {
  met.packed.set(given, met.packed.size);
  const inner = (item: unknown): unknown => pack(item, met);
  if (Array.isArray(given)) return Array.from(given, inner);
  if (!isLiteral(given)) {
    if (types.isSet(given)) return { $: 'Set', of: Array.from(given, inner) };
    if (types.isMap(given)) return { $: 'Map', of: Array.from(given, (pair) => pair.map(inner)) };
  }
  const fields: Fields = {};
  for (const name of Object.keys(given)) {
    const field = (given as Fields)[name];
    if (typeof field === 'function') continue;
    // An assignment would set the prototype.
    if (name === '__proto__') Object.defineProperty(fields, name, { value: inner(field), enumerable: true });
    else fields[name] = inner(field);
  }
  return id === undefined && !('$' in fields) ? fields : { $: 'object', of: fields, class: id };
}

/** Changes the parsed JSON in place, because each hit passes here. */
class Unpacker {
  lacksClass = false;
  private readonly met: object[] = [];

  unpack(packed: unknown): unknown {
    if (typeof packed !== 'object' || packed === null) return packed;
    return '$' in packed ? this.unpackTagged(packed as Tagged) : this.unpackFields(packed as Fields);
  }

  private unpackFields(fields: Fields): Fields {
    this.met.push(fields);
    for (const name of Object.keys(fields))
      if (typeof fields[name] === 'object') fields[name] = this.unpack(fields[name]);
    return fields;
  }

  private unpackTagged(tagged: Tagged): unknown {
    switch (tagged.$) {
      case 'undefined':
        return undefined;
      case 'number':
        return Number(tagged.of);
      case 'bigint':
        return BigInt(tagged.of);
      case 'Date':
        return new Date(tagged.of ?? NaN);
      case 'RegExp':
        return new RegExp(...tagged.of);
      case 'same':
        return this.met[tagged.of];
      case 'object':
        return this.restoreClass(this.unpackFields(tagged.of), tagged.class);
      case 'Set': {
        const set = new Set<unknown>();
        this.met.push(set);
        for (const item of tagged.of) set.add(this.unpack(item));
        return set;
      }
      case 'Map': {
        const map = new Map<unknown, unknown>();
        this.met.push(map);
        for (const [key, item] of tagged.of) map.set(this.unpack(key), this.unpack(item));
        return map;
      }
      case 'Buffer':
        return Buffer.from(tagged.of, 'base64');
      default: {
        const { buffer } = new Uint8Array(Buffer.from(tagged.of, 'base64'));
        return tagged.$ === 'ArrayBuffer' ? buffer : Reflect.construct(ARRAYS[tagged.$], [buffer]);
      }
    }
  }

  private restoreClass(fields: Fields, id: string | undefined): Fields {
    if (id === undefined) return fields;
    const prototype = findPrototype(id);
    if (prototype === undefined) this.lacksClass = true;
    else Reflect.setPrototypeOf(fields, prototype);
    return fields;
  }
}
