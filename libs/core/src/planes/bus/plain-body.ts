import { types } from 'node:util';
import { ClusterError } from '@nest-cluster/protocol';

/** The bus sends no deeper values. The limit also ends circular references. */
const LEVELS_MAX = 64;

/** `typed` keeps each `Date`, `Map` and `Set`. `json` keeps of them what `JSON.stringify` would. */
export type BodyForm = 'typed' | 'json';

/**
 * Applications publish entities and any kind of binary data, and the bus only sends plain objects and `Uint8Array`. This copies
 * the fields of an instance, or takes the result of its `toJSON()`. Subclasses of built-in types become their base type.
 */
export function plainBody(value: unknown, form: BodyForm = 'typed'): unknown {
  return plain(value, '', form, 0);
}

function plain(given: unknown, key: string | number, form: BodyForm, level: number): unknown {
  const value = replaced(given, key, form);
  if (typeof value === 'function' || typeof value === 'symbol') return undefined;
  if (typeof value !== 'object' || value === null) return value;
  if (types.isAnyArrayBuffer(value)) return new Uint8Array(value);
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  if (level >= LEVELS_MAX)
    throw new ClusterError('CLUSTER_VALUE_INVALID', 'the data has a circular reference, or too many levels');
  const inner = (item: unknown, name: string | number = ''): unknown => plain(item, name, form, level + 1);
  if (Array.isArray(value)) return Array.from(value, inner);
  if (types.isBoxedPrimitive(value)) return inner(value.valueOf());
  if (form === 'typed') {
    if (types.isDate(value)) return new Date(value.getTime());
    if (types.isSet(value)) return new Set(Array.from(value, inner));
    if (types.isMap(value)) return new Map(Array.from(value, ([name, item]) => [inner(name), inner(item)]));
  }
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, inner(field, name)]));
}

/** As in JSON, `toJSON()` gets the key, and is not called on its own result. */
function replaced(value: unknown, key: string | number, form: BodyForm): unknown {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  const { toJSON } = value as { readonly toJSON?: unknown };
  if (typeof toJSON !== 'function' || (form === 'typed' && types.isDate(value))) return value;
  return toJSON.call(value, String(key));
}
