/**
 * The classes that methods declare for their parameters. An argument gets such a class back, so that its getters work on each node. The
 * sender calls no getter, because one for a lazy relation would start a query.
 */
import { classesOf, declarationOf, isClass, type Class } from '../methods/methods.js';

/** In the source of a class, as it is written, or as TypeScript, SWC or esbuild compile it for older targets. */
const PRIVATE_MEMBER = /\.#[\w$]|__classPrivateField|_class_private_|__private(?:Get|Set|Method)/u;

/** By the prototype of instances. */
const usableNames = new WeakMap<object, readonly string[]>();
const privateUsers = new WeakMap<Class, boolean>();

/** For each position, the classes that these methods declare there. */
export function listParameterClasses(methods: readonly object[]): Class[][] {
  const parameters: Class[][] = [];
  for (const { prototype, name } of methods.flatMap((method) => declarationOf(method) ?? [])) {
    const types: unknown = Reflect.getMetadata('design:paramtypes', prototype, name as string);
    if (Array.isArray(types))
      types.forEach((type, at) => (parameters[at] ??= []).push(...[type].filter(isClass)));
  }
  return parameters;
}

/** The names of the instance's class, and of each ancestor that would answer as it does, because none of its members is overridden. */
export function listUsableClasses(instance: object): readonly string[] {
  // Such fields do not travel, and Node's own classes keep their state in them.
  if (Object.getOwnPropertySymbols(instance).length > 0) return [];
  return usableNames.getOrInsertComputed(Reflect.getPrototypeOf(instance) ?? instance, () => {
    const classes = classesOf(instance).slice(0, -1);
    const overrides = (ancestor: Class, { prototype }: Class): boolean =>
      Reflect.ownKeys(prototype).some(
        (key) => key !== 'constructor' && key in ancestor.prototype && !(key in {}),
      );
    return classes
      .filter((type, at) => !classes.slice(0, at).some((child) => overrides(type, child)))
      .map(({ name }) => name);
  });
}

/** The first of the usable classes that is declared, and whose members work on a copy of the fields. */
export function findDeclaredClass(usable: readonly string[], declared: readonly Class[]): Class | undefined {
  return usable
    .flatMap((name) => declared.filter((type) => type.name === name))
    .find(
      (type) =>
        !readSource(type).endsWith('{ [native code] }') && !hasPrivateMembers(Object.create(type.prototype)),
    );
}

/** No copy of the instance can have a member whose name begins with `#`. */
export function hasPrivateMembers(instance: object): boolean {
  return classesOf(instance).some((type) =>
    privateUsers.getOrInsertComputed(type, () => PRIVATE_MEMBER.test(readSource(type))),
  );
}

function readSource(type: Class): string {
  return Function.prototype.toString.call(type);
}
