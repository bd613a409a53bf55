/**
 * The result of a forwarded call as plain data, and back (N11). Nest's serializer finds `@Exclude()` by the class of an object, so
 * instances with decorators of class-transformer get their class back. Where that is impossible, they lose their excluded fields.
 */
import { types } from 'node:util';
import { ClusterError } from '@nest-cluster/protocol';
import { plainBody } from '../../planes/index.js';
import { isObject } from '../../ports/unknown-value.js';
import { classesOf, type Class } from '../methods.js';
import { findRegistry, listExcluded } from '../transformer/excluded-fields.js';
import {
  findRegistries,
  hasHiddenRegistry,
  HIDDEN_REGISTRY,
  loadRegistry,
  tablesOf,
  type TransformerRegistry,
} from '../transformer/registries.js';

export interface Returned {
  readonly type: 'result';
  readonly result: unknown;
  readonly instances: readonly Instance[];
}

interface Instance {
  /** Its position among the objects of the result, in the order of `visit`. */
  readonly index: number;
  /** Null if `toJSON()` has replaced its fields, so that its methods would not work. */
  readonly className: string | null;
  readonly excluded: readonly string[];
}

export class ResultCodec {
  private readonly registries: readonly TransformerRegistry[];

  constructor() {
    loadRegistry();
    this.registries = findRegistries();
  }

  /** False if no instance can have a decorator of class-transformer. */
  get hasClasses(): boolean {
    return this.registries.flatMap(tablesOf).some(({ size }) => size > 0) || hasHiddenRegistry();
  }

  encode(value: unknown): Returned {
    const result = plainBody(value);
    const instances: Instance[] = [];
    let index = -1;
    visit(result, value, (copy, original) => {
      index++;
      // Names are compared, because Jest gives a test its own built-in classes.
      if (!isObject(original) || nameClass(original) === nameClass(copy)) return;
      const type = classesOf(original).find((each) => findRegistry(this.registries, each));
      if (type)
        instances.push({
          index,
          className: 'toJSON' in original ? null : type.name,
          excluded: listExcluded(this.registries, copy, type),
        });
      else if (hasHiddenRegistry())
        throw new ClusterError(
          'CLUSTER_VALUE_INVALID',
          `the result has an instance of ${nameClass(original)}, but ${HIDDEN_REGISTRY}`,
        );
    });
    return { type: 'result', result, instances };
  }

  decode({ result, instances }: Returned): unknown {
    if (instances.length === 0) return result;
    const objects: object[] = [];
    visit(result, undefined, (copy) => objects.push(copy));
    const byName = new Map<string | null, Class | undefined>();
    // A name that two classes share identifies neither.
    for (const type of new Set(this.registries.flatMap(tablesOf).flatMap((table) => [...table.keys()])))
      byName.set(type.name, byName.has(type.name) ? undefined : type);
    for (const { index, className, excluded } of instances) {
      const [object = {}, type] = [objects[index], byName.get(className)];
      // Another version of the application, or its minifier, may have given this name to a class that hides other fields.
      const hidden = type ? listExcluded(this.registries, object, type) : [];
      for (const field of excluded) if (!hidden.includes(field)) Reflect.deleteProperty(object, field);
      if (type) Object.setPrototypeOf(object, type.prototype);
    }
    return result;
  }
}

function nameClass(value: object): string {
  return Reflect.getPrototypeOf(value)?.constructor?.name ?? 'Object';
}

/** Calls `meet` for each object of a plain copy, with what it was copied from. */
function visit(copy: unknown, original: unknown, meet: (copy: object, original: unknown) => void): void {
  if (!isObject(copy) || ArrayBuffer.isView(copy)) return;
  meet(copy, original);
  const originals = isObject(original) ? fieldsOf(original) : {};
  for (const [name, field] of Object.entries(fieldsOf(copy)))
    visit(field, Reflect.get(originals, name), meet);
}

function fieldsOf(value: object): object {
  return types.isMap(value) || types.isSet(value) ? [...value.values()] : value;
}
