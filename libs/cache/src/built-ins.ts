/** The types of JavaScript that the cache keeps. The checks use names, because Jest gives a test its own built-in classes. */
import { types } from 'node:util';

export function isBuiltIn(value: object): boolean {
  return (
    Array.isArray(value) ||
    types.isDate(value) ||
    types.isMap(value) ||
    types.isSet(value) ||
    types.isRegExp(value) ||
    types.isTypedArray(value) ||
    types.isAnyArrayBuffer(value)
  );
}

/** A plain object, or an instance of a built-in class and of no subclass. */
export function isPlainInstance(value: object): boolean {
  const prototype = Reflect.getPrototypeOf(value);
  if (prototype === null || Reflect.getPrototypeOf(prototype) === null) return true;
  if (!isBuiltIn(value)) return false;
  const name = Buffer.isBuffer(value) ? 'Buffer' : Object.prototype.toString.call(value).slice(8, -1);
  return prototype.constructor.name === name;
}
