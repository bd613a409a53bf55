/** The fields of an instance that `@Exclude()` hides. Nest's serializer finds them by the class, which a message does not carry (N11). */
import { ClusterError } from '@nest-cluster/protocol';
import { isObject } from '../../support/unknown-value.js';
import { classesOf, type Class } from '../../methods/methods.js';
import {
  CLASS_TO_PLAIN,
  findRegistries,
  hasHiddenRegistry,
  HIDDEN_REGISTRY,
  tablesOf,
  type TransformerRegistry,
} from './registries.js';

/** Finding the registries takes long, and a class gets its decorators when it is defined. */
const registriesByClass = new WeakMap<Class, Registries>();

type Registries = readonly TransformerRegistry[];

/** The registry in which this class has decorators. */
export function findRegistry(registries: Registries, type: Class): TransformerRegistry | undefined {
  return registries.find((registry) => tablesOf(registry).some((table) => table.has(type)));
}

export function listExcluded(registries: Registries, copy: object, type: Class): readonly string[] {
  const registry = findRegistry(registries, type);
  const excluded = registry?.getExcludedProperties(type, CLASS_TO_PLAIN) ?? [];
  if (registry?.getStrategy(type) !== 'excludeAll') return excluded;
  const exposed = registry.getExposedProperties(type, CLASS_TO_PLAIN);
  return [...excluded, ...Object.keys(copy).filter((field) => !exposed.includes(field))];
}

/** Throws `CLUSTER_VALUE_INVALID` if a receiver that passes `data` on to its clients would disclose a hidden field of the instance. */
export function refuseExcludedFields(instance: object, data: unknown): void {
  const classes = classesOf(instance);
  const [own] = classes;
  if (own === undefined || data === instance || !isObject(data)) return;
  const registries = registriesByClass.get(own) ?? findRegistries();
  registriesByClass.set(own, registries);
  const type = classes.find((each) => findRegistry(registries, each));
  const field =
    type && listExcluded(registries, data, type).find((name) => Reflect.get(data, name) !== undefined);
  if (field === undefined && (type !== undefined || !hasHiddenRegistry())) return;
  const problem =
    field === undefined
      ? HIDDEN_REGISTRY
      : `@Exclude() would not hide its field ${field} on the receiver; send instanceToPlain() of it to leave that out, or a plain copy to keep it`;
  throw new ClusterError(
    'CLUSTER_VALUE_INVALID',
    `the message has an instance of ${own.name}, but ${problem}`,
  );
}
