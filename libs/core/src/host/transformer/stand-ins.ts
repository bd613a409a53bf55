/**
 * Keeps the masks of an instance that has lost its class on the way. It gets a class whose only effect is on the serializer, so code and
 * `JSON.stringify()` still read its fields, as they do in one process (N11).
 */
import type { Class } from '../../methods/methods.js';
import type { TransformerRegistry } from './registries.js';

/** What the serializer shows for each masked field. It leaves out a field whose value here is undefined. */
export type Masks = ReadonlyMap<string, unknown>;

/** `fields` has the values for which the masks were computed. */
const masksByObject = new WeakMap<object, { readonly masks: Masks; readonly fields: object }>();
/** By the prototype that they extend, and by their fields. The classes of the application bound their number. */
const standIns = new WeakMap<object, Map<string, Class>>();
const knownStandIns = new WeakSet<object>();

export function isStandIn(type: object): boolean {
  return knownStandIns.has(type);
}

export function findMasks(object: object): Masks | undefined {
  const names = masksByObject.get(object)?.masks.keys();
  return names && new Map(names.map((name) => [name, showField(object, name)]));
}

/** A field that the application has replaced is left out, because its mask would tell the former value. */
function showField(object: object, name: string): unknown {
  const found = masksByObject.get(object);
  const isKept = found && Object.is(Reflect.get(object, name), Reflect.get(found.fields, name));
  return isKept ? found.masks.get(name) : undefined;
}

export function maskFields(object: object, masks: Masks, registries: readonly TransformerRegistry[]): void {
  if (masks.size === 0) return;
  const base = Reflect.getPrototypeOf(object) ?? Object.prototype;
  const fields = [...masks.keys()].sort();
  const type = standIns
    .getOrInsert(base, new Map())
    .getOrInsertComputed(JSON.stringify(fields), () => defineStandIn(base, fields, registries));
  Object.setPrototypeOf(object, type.prototype);
  masksByObject.set(object, { masks, fields: { ...object } });
}

function defineStandIn(
  base: object,
  fields: readonly string[],
  registries: readonly TransformerRegistry[],
): Class {
  const target = class extends (base.constructor as new () => object) {};
  // An error travels by the name of its class, and the name `Object` would pass for plain data.
  Object.defineProperty(target, 'name', {
    value: Reflect.getPrototypeOf(base) === null ? 'Masked' : base.constructor.name,
  });
  knownStandIns.add(target);
  for (const registry of registries)
    for (const propertyName of fields)
      registry.addTransformMetadata({
        target,
        propertyName,
        transformFn: ({ obj }) => showField(obj, propertyName),
        options: { toPlainOnly: true },
      });
  return target;
}
