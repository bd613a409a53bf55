/**
 * The classes with decorators of class-transformer. Nest's serializer finds `@Exclude()` by the class of an object, so a cached instance
 * must get its class back on each node.
 */
import { hash } from 'node:crypto';
import { types } from 'node:util';
import { ClusterError } from '@nest-cluster/core';
import {
  findRegistries,
  hasHiddenRegistry,
  hasPrivateMembers,
  HIDDEN_REGISTRY,
  isStandIn,
  tablesOf,
} from '@nest-cluster/core/internal';
import { isBuiltIn, isPlainInstance } from './built-ins.js';

/** By the prototype of instances. Null: the class has no decorators. */
const ids = new WeakMap<object, string | null>();
/** The prototypes by the ids of their classes. Null: several classes have this id. */
const prototypes = new Map<string, object | null>();
const decorated = new WeakMap<object, string>();

/** Undefined if the class has no decorators. Throws if it has or may have some, and its instances cannot be restored. */
export function identifyClass(instance: object): string | undefined {
  const prototype = Reflect.getPrototypeOf(instance);
  if (prototype === null) return undefined;
  let id = ids.get(prototype);
  if (id === undefined) ids.set(prototype, (id = findId(prototype, instance)));
  return id ?? undefined;
}

export function refuseClass({ name }: { readonly name: string }, reason: string): ClusterError {
  return new ClusterError(
    'CLUSTER_VALUE_INVALID',
    `an instance of ${name} cannot be restored, because ${reason}`,
  );
}

/** Undefined unless this process has exactly one class with this id. */
export function findPrototype(id: string): object | undefined {
  if (!prototypes.has(id)) readRegistries();
  return prototypes.get(id) ?? undefined;
}

function findId(prototype: object, instance: object): string | null {
  if (isPlainInstance(instance)) return null;
  readRegistries();
  const refuse = (reason: string): ClusterError => refuseClass(prototype.constructor, reason);
  if (isStandIn(prototype.constructor))
    throw refuse('it has lost its class on the way from another node; cache instanceToPlain(value)');
  const chain: object[] = [];
  for (let link: object | null = prototype; link !== null; link = Reflect.getPrototypeOf(link))
    chain.push(link);
  const id = decorated.get(prototype);
  if (id === undefined) {
    // Other nodes can find only a class that has decorators of its own.
    if (chain.some((link) => decorated.has(link)))
      throw refuse('it only inherits its decorators of class-transformer; give it one of its own');
    if (hasHiddenRegistry()) throw refuse(HIDDEN_REGISTRY);
    return null;
  }
  if (prototypes.get(id) === null) throw refuse('another class has the same name; rename one');
  if (isBuiltIn(instance) || types.isNativeError(instance))
    throw refuse('it extends a built-in class; cache instanceToPlain(value)');
  if (hasPrivateMembers(instance))
    throw refuse('it has members whose names begin with #; cache instanceToPlain(value)');
  return id;
}

function readRegistries(): void {
  for (const tables of findRegistries().map(tablesOf)) {
    for (const type of tables.flatMap((table) => [...table.keys()])) {
      const prototype = type.prototype as object;
      if (decorated.has(prototype)) continue;
      // Another version of the application may have a class with this name that hides other fields.
      const fields = tables.map((table) => Array.from(table.get(type)?.keys() ?? [], String).toSorted());
      const id = `${type.name} ${hash('sha256', JSON.stringify(fields), 'base64url').slice(0, 8)}`;
      decorated.set(prototype, id);
      prototypes.set(id, prototypes.has(id) ? null : prototype);
    }
  }
}
