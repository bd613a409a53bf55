/** The getters and transforms of a decorated class may use all that its instance holds. So all of that must answer as it did. */
import { types } from 'node:util';
import { classesOf } from '@nest-cluster/core/internal';
import { isBuiltIn, isPlainInstance } from './built-ins.js';
import { identifyClass, refuseClass } from './decorated-classes.js';

/** Throws `CLUSTER_VALUE_INVALID` if a copy of this instance would lack something. Skips the objects in `checked`, and adds to them. */
export function checkRestorable(instance: object, checked: Set<unknown>): void {
  const refuse = (part: string): Error =>
    refuseClass(instance.constructor, `it holds ${part}; cache instanceToPlain(value)`);
  const check = (value: unknown): void => {
    if (typeof value === 'function' || typeof value === 'symbol') throw refuse(`a ${typeof value}`);
    if (typeof value !== 'object' || value === null || checked.has(value)) return;
    checked.add(value);
    if (!isPlainInstance(value) && identifyClass(value) === undefined && !hasOnlyFields(value))
      throw refuse(
        `an instance of ${value.constructor?.name}, which has methods or getters, but no decorators`,
      );
    if (Array.isArray(value) || types.isSet(value) || types.isMap(value))
      for (const item of value) check(item);
    else if (!isBuiltIn(value)) {
      const fields = Object.values(value);
      if (Reflect.ownKeys(value).length > fields.length)
        throw refuse('a field that is not enumerable, or whose key is a symbol');
      for (const field of fields) check(field);
    }
  };
  check(instance);
}

/** A plain copy of such an instance answers alike. */
function hasOnlyFields(instance: object): boolean {
  return classesOf(instance)
    .slice(0, -1)
    .every(({ prototype }) => Reflect.ownKeys(prototype).every((key) => key === 'constructor'));
}
