import { types } from 'node:util';
import { ClusterError } from '@nest-cluster/protocol';
import { isObject } from '../../support/unknown-value.js';

/** The bus sends no deeper values. The limit also ends circular references. */
const LEVELS_MAX = 64;

/** `typed` keeps each `Date`, `Map` and `Set`. `json` keeps of them what `JSON.stringify` would. */
export type BodyForm = 'typed' | 'json';

/** Sees each copied object, with the result of `toJSON()` and the object that has that method. Without one, both are the same. */
type CopyWatcher = (copy: object, value: object, given: object) => void;

/**
 * Applications publish entities and any kind of binary data, and the bus only sends plain objects and `Uint8Array`. This copies
 * the fields of an instance, or takes the result of its `toJSON()`. Subclasses of built-in types become their base type.
 */
export function plainBody(value: unknown, form: BodyForm = 'typed', watch?: CopyWatcher): unknown {
  return plain(value, '', form, 0, watch);
}

function plain(
  given: unknown,
  key: string | number,
  form: BodyForm,
  level: number,
  watch?: CopyWatcher,
): unknown {
  const value = replaced(given, key, form);
  if (typeof value === 'function' || typeof value === 'symbol') return undefined;
  if (!isObject(value)) return value;
  const copy = copyObject(value, form, level, watch);
  if (isObject(copy)) watch?.(copy, value, given as object);
  return copy;
}

function copyObject(value: object, form: BodyForm, level: number, watch?: CopyWatcher): unknown {
  if (types.isAnyArrayBuffer(value)) return new Uint8Array(value);
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  if (level >= LEVELS_MAX)
    throw new ClusterError('CLUSTER_VALUE_INVALID', 'the data has a circular reference, or too many levels');
  const inner = (item: unknown, name: string | number = ''): unknown =>
    plain(item, name, form, level + 1, watch);
  if (Array.isArray(value)) return Array.from(value, inner);
  if (types.isBoxedPrimitive(value)) return inner(value.valueOf());
  if (form === 'typed') {
    if (types.isDate(value)) return new Date(value.getTime());
    if (types.isSet(value)) return new Set(Array.from(value, inner));
    if (types.isMap(value)) return new Map(Array.from(value, ([name, item]) => [inner(name), inner(item)]));
  }
  const fields = Object.entries(value);
  // The error of a driver refers to its connection.
  const kept = types.isNativeError(value)
    ? fields.filter(([, field]) => !isCircular(field, new Map([[value, false]])))
    : fields;
  return Object.fromEntries(kept.map(([name, field]) => [name, inner(field, name)]));
}

/** `isDone` has each object that was met: false while its fields are searched. */
function isCircular(value: unknown, isDone: Map<object, boolean>, level = 0): boolean {
  if (!isObject(value) || ArrayBuffer.isView(value) || 'toJSON' in value || isDone.get(value)) return false;
  if (isDone.has(value) || level >= LEVELS_MAX) return true;
  isDone.set(value, false);
  const parts = types.isMap(value) || types.isSet(value) ? [...value] : Object.values(value);
  if (parts.some((part) => isCircular(part, isDone, level + 1))) return true;
  isDone.set(value, true);
  return false;
}

/** As in JSON, `toJSON()` gets the key, and is not called on its own result. */
function replaced(value: unknown, key: string | number, form: BodyForm): unknown {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  const { toJSON } = value as { readonly toJSON?: unknown };
  if (typeof toJSON !== 'function' || (form === 'typed' && types.isDate(value))) return value;
  return toJSON.call(value, String(key));
}

/** Applications expect binary data as `Buffer`, and the bus gives it as `Uint8Array`. Changes the value in place. */
export function withBuffers<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null) return value;
  if (types.isUint8Array(value))
    return Buffer.from(value.buffer, value.byteOffset, value.byteLength) as Value;
  if (types.isSet(value)) return new Set(Array.from(value, withBuffers)) as Value;
  if (value instanceof Map) for (const [key, item] of value) value.set(key, withBuffers(item));
  const fields = value as Record<string, unknown>;
  for (const key of Object.keys(fields)) fields[key] = withBuffers(fields[key]);
  return value;
}
