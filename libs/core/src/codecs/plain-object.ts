/** Distinguishes plain objects from instances of classes. */
import { types } from 'node:util';

/** Includes plain objects of other realms. */
export function isPlain(value: object | null): boolean {
  if (value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/**
 * The data of an instance: the result of its `toJSON()`, the items of a collection, or else its own enumerable fields. Returns the
 * instance itself if it is no data, or if a copy would lose all of it.
 */
export function dataOfInstance(instance: object): unknown {
  const { toJSON, then } = instance as { readonly toJSON?: unknown; readonly then?: unknown };
  if (types.isNativeError(instance) || instance instanceof Error || typeof then === 'function')
    return instance;
  const json: unknown = typeof toJSON === 'function' ? toJSON.call(instance) : instance;
  if (json !== instance) return json;
  if (Array.isArray(instance)) return Array.from(instance);
  if (types.isMap(instance)) return new Map(instance);
  if (types.isSet(instance)) return new Set(instance);
  if (ArrayBuffer.isView(instance) || types.isBoxedPrimitive(instance)) return instance;
  const fields = Object.entries(instance);
  return fields.length > 0 ? Object.fromEntries(fields) : instance;
}

/**
 * Like `dataOfInstance`, but as a forwarded call converts it: an event may have no fields, and fields that hold a function are its
 * methods.
 */
export function dataOfBody(instance: object): unknown {
  const isOrdinary = Object.prototype.toString.call(instance) === '[object Object]';
  if (!isOrdinary || instance instanceof Error || 'toJSON' in instance || 'then' in instance)
    return dataOfInstance(instance);
  return Object.fromEntries(Object.entries(instance).filter(([, field]) => typeof field !== 'function'));
}

/** What an object is, for an error message. */
export function nameOf(value: object): string {
  const name: unknown = value.constructor?.name;
  return typeof name === 'string' && name !== '' ? `an instance of ${name}` : 'not a plain object';
}
