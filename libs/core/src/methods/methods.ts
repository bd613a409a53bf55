/**
 * The decorated methods of a class. Other decorators may replace a method without copying its metadata, so what ours say belongs to
 * the class and the name of the method, and not to one function (N5).
 */
import { isObject } from '../support/unknown-value.js';

/** A method that has one of our decorators. */
export interface Declaration {
  readonly prototype: object;
  readonly name: PropertyKey;
  /** The functions that our decorators have seen or made, innermost first. */
  readonly layers: object[];
  /** What our decorators say. */
  readonly marks: Map<string, unknown>;
}

const DECLARATION = 'nest-cluster:declaration';
const declarations = new WeakMap<object, Map<PropertyKey, Declaration>>();

/** Notes that this function is, or is part of, the method with this name. */
export function declareMethod(prototype: object, name: PropertyKey, layer: object): Declaration {
  const ofClass = declarations.get(prototype) ?? new Map<PropertyKey, Declaration>();
  const declaration: Declaration = ofClass.get(name) ?? {
    prototype,
    name,
    layers: [],
    marks: new Map(declarationOf(layer)?.marks),
  };
  declarations.set(prototype, ofClass.set(name, declaration));
  if (!declaration.layers.includes(layer)) declaration.layers.push(layer);
  Reflect.defineMetadata(DECLARATION, declaration, layer);
  return declaration;
}

/** The same object for each layer of a method, and for the result of `methodsOf`. */
export function declarationOf(method: object): Declaration | undefined {
  return Reflect.getMetadata(DECLARATION, method) as Declaration | undefined;
}

export function markOf(method: object, key: string): unknown {
  return declarationOf(method)?.marks.get(key);
}

/** The metadata of another decorator of this method, whether it stands above or below ours. */
export function metadataOf(method: object, key: string): unknown {
  const declaration = declarationOf(method);
  const layers = declaration
    ? [ownValue(declaration.prototype, declaration.name), ...declaration.layers]
    : [];
  for (const layer of [method, ...layers])
    if (typeof layer === 'function' && Reflect.hasMetadata(key, layer))
      return Reflect.getMetadata(key, layer);
  return undefined;
}

/** Gives a wrapper the name, the length and the metadata of the method that it replaces. */
export function copyIdentity(method: object, wrapper: object): void {
  for (const name of ['name', 'length'])
    Object.defineProperty(wrapper, name, { value: Reflect.get(method, name), configurable: true });
  for (const key of Reflect.getMetadataKeys(method))
    Reflect.defineMetadata(key, Reflect.getMetadata(key, method), wrapper);
}

/** Includes inherited methods, without overridden ones. Does not call accessors. */
export function methodsOf(prototype: unknown): readonly (readonly [PropertyKey, object])[] {
  const methods = new Map<PropertyKey, unknown>();
  for (
    let owner = prototype;
    isObject(owner) && owner !== Object.prototype;
    owner = Object.getPrototypeOf(owner)
  )
    for (const name of Reflect.ownKeys(owner))
      if (!methods.has(name)) methods.set(name, methodAt(owner, name));
  methods.delete('constructor');
  return [...methods].flatMap(([name, method]) =>
    typeof method === 'function' ? [[name, method] as const] : [],
  );
}

export function prototypeOf(instance: object): object {
  const prototype: unknown = Object.getPrototypeOf(instance);
  return isObject(prototype) ? prototype : Object.prototype;
}

/** A proxy may throw while it has nothing to forward to. */
export function peekProperty(instance: object, name: PropertyKey): unknown {
  try {
    return Reflect.get(instance, name);
  } catch {
    return undefined;
  }
}

/** Looks up the method on each call, so spies and proxies on the instance work. */
export function callMethod(instance: object, name: PropertyKey, args: readonly unknown[]): unknown {
  const method: unknown = Reflect.get(instance, name);
  return typeof method === 'function' ? Reflect.apply(method, instance, args) : undefined;
}

export function classNameOf(instance: object): string {
  const type = peekProperty(instance, 'constructor');
  return typeof type === 'function' ? type.name : (classesOf(instance)[0]?.name ?? 'Object');
}

export interface Class {
  readonly name: string;
  readonly prototype: object;
}

export function isClass(value: unknown): value is Class {
  return typeof value === 'function' && isObject(value.prototype);
}

/** The class of the instance, followed by its ancestors. */
export function classesOf(instance: object): Class[] {
  const prototype: unknown = Object.getPrototypeOf(instance);
  return isObject(prototype)
    ? [ownValue(prototype, 'constructor'), ...classesOf(prototype)].filter(isClass)
    : [];
}

function methodAt(prototype: object, name: PropertyKey): unknown {
  const value = ownValue(prototype, name);
  const declaration = declarations.get(prototype)?.get(name);
  if (declaration === undefined) return value;
  // Decorators that bind or cache a method turn it into an accessor.
  if (typeof value !== 'function') return declaration.layers.at(-1);
  Reflect.defineMetadata(DECLARATION, declaration, value);
  return value;
}

function ownValue(prototype: object, name: PropertyKey): unknown {
  return Object.getOwnPropertyDescriptor(prototype, name)?.value;
}
