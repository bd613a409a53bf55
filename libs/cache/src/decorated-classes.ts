/**
 * The classes with decorators of class-transformer. Nest's serializer finds `@Exclude()` by the class of an object, so a cached instance
 * must get its class back on each node.
 */
import { hash } from 'node:crypto';
import { createRequire } from 'node:module';
import { ClusterError } from '@nest-cluster/core';
import { tablesOf, type TransformerRegistry } from '@nest-cluster/core/internal';

const REGISTRY_FILE = /[\\/]class-transformer[\\/]cjs[\\/]storage\.js$/u;
/** In the source of a class, as it is written or as TypeScript compiles it for older targets. */
const PRIVATE_MEMBER = /\.#\w|__classPrivateField/u;

/** By the prototype of instances. Null: the class has no decorators. */
const ids = new WeakMap<object, string | null>();
/** The prototypes by the ids of their classes. Null: several classes have this id. */
const prototypes = new Map<string, object | null>();
const decorated = new WeakMap<object, string>();

/** Undefined if the class has no decorators. Throws if it has some, and its instances cannot be restored. */
export function identifyClass(prototype: object): string | undefined {
  let id = ids.get(prototype);
  if (id === undefined) ids.set(prototype, (id = findId(prototype)));
  return id ?? undefined;
}

/** Undefined unless this process has exactly one class with this id. */
export function findPrototype(id: string): object | undefined {
  if (!prototypes.has(id)) readRegistries();
  return prototypes.get(id) ?? undefined;
}

function findId(prototype: object): string | null {
  readRegistries();
  const chain: object[] = [];
  for (let link: object | null = prototype; link !== null; link = Reflect.getPrototypeOf(link))
    chain.push(link);
  const base = chain.find((link) => decorated.has(link));
  const id = base && decorated.get(base);
  if (base === undefined || id === undefined) return null;
  const refuse = (reason: string): ClusterError =>
    new ClusterError(
      'CLUSTER_VALUE_INVALID',
      `the class ${prototype.constructor.name} has decorators of class-transformer, and cannot be restored, because ${reason}`,
    );
  if (prototypes.get(id) === null) throw refuse('another class has the same name; rename one');
  if (chain.some((link) => PRIVATE_MEMBER.test(String(link.constructor))))
    throw refuse('it has members whose names begin with #; cache instanceToPlain(value)');
  // Other nodes can find only the decorated class, which serves for a subclass that would be serialized in the same way.
  const added = chain.slice(0, chain.indexOf(base)).flatMap((link) => Object.getOwnPropertyNames(link));
  if (added.some((name) => name === 'toJSON' || (name !== 'constructor' && name in base)))
    throw refuse('it overrides a member, and has no decorator of its own; give it one');
  return id;
}

/** Reads each copy of the package that the application has loaded, because a workspace may have one that we cannot resolve. */
function readRegistries(): void {
  const { cache } = createRequire(process.execPath);
  for (const file of Object.keys(cache).filter((each) => REGISTRY_FILE.test(each))) {
    const loaded = cache[file]?.exports as { readonly defaultMetadataStorage: TransformerRegistry };
    const tables = tablesOf(loaded.defaultMetadataStorage);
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
