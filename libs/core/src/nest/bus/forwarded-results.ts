/**
 * The result of a forwarded call as plain data, and back (N11). Nest's serializer finds `@Exclude()` by the class of an object, so
 * instances with decorators of class-transformer get their class back. Where that is impossible, they lose their excluded fields.
 */
import { types } from 'node:util';
import { plainBody } from '../../planes/index.js';
import { isObject } from '../../ports/unknown-value.js';
import { classesOf, type Class } from '../methods.js';
import { exportOf } from '../options/optional-package.js';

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

/** By class, and by the name of a field. A decorator of the class itself has no name. */
type DecoratedFields = ReadonlyMap<Class, ReadonlyMap<string | undefined, unknown>>;

/** The registry of class-transformer, which `@nestjs/mapped-types` reads in the same way. */
export interface TransformerRegistry {
  readonly _excludeMetadatas: DecoratedFields;
  readonly _exposeMetadatas: DecoratedFields;
  readonly _transformMetadatas: DecoratedFields;
  readonly _typeMetadatas: DecoratedFields;
  getStrategy(type: Class): string;
  getExcludedProperties(type: Class, direction: number): string[];
  getExposedProperties(type: Class, direction: number): string[];
}

const CLASS_TO_PLAIN = 1;

export class ResultCodec {
  private readonly registry = exportOf('class-transformer/cjs/storage', 'defaultMetadataStorage') as
    TransformerRegistry | undefined;

  encode(value: unknown): Returned {
    const { registry, tables } = this;
    const result = plainBody(value);
    const instances: Instance[] = [];
    let index = -1;
    if (registry)
      visit(result, value, (copy, original) => {
        index++;
        if (!isObject(original)) return;
        const type = classesOf(original).find((each) => tables.some((table) => table.has(each)));
        if (type)
          instances.push({
            index,
            className: 'toJSON' in original ? null : type.name,
            excluded: excludedOf(copy, type, registry),
          });
      });
    return { type: 'result', result, instances };
  }

  decode({ result, instances }: Returned): unknown {
    if (instances.length === 0) return result;
    const objects: object[] = [];
    visit(result, undefined, (copy) => objects.push(copy));
    const byName = new Map<string | null, Class | undefined>();
    // A name that two classes share identifies neither.
    for (const type of new Set(this.tables.flatMap((table) => [...table.keys()])))
      byName.set(type.name, byName.has(type.name) ? undefined : type);
    for (const { index, className, excluded } of instances) {
      const [object = {}, type] = [objects[index], byName.get(className)];
      if (type) Object.setPrototypeOf(object, type.prototype);
      else for (const field of excluded) Reflect.deleteProperty(object, field);
    }
    return result;
  }

  private get tables(): readonly ReadonlyMap<Class, unknown>[] {
    return this.registry ? tablesOf(this.registry) : [];
  }
}

export function tablesOf(registry: TransformerRegistry): readonly DecoratedFields[] {
  return [
    registry._excludeMetadatas,
    registry._exposeMetadatas,
    registry._transformMetadatas,
    registry._typeMetadatas,
  ];
}

function excludedOf(copy: object, type: Class, registry: TransformerRegistry): string[] {
  const excluded = registry.getExcludedProperties(type, CLASS_TO_PLAIN);
  if (registry.getStrategy(type) !== 'excludeAll') return excluded;
  const exposed = registry.getExposedProperties(type, CLASS_TO_PLAIN);
  return [...excluded, ...Object.keys(copy).filter((field) => !exposed.includes(field))];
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
