/**
 * The arguments and results of forwarded calls and events as plain data, and back (N11). A list beside the data describes each
 * object that is more than its fields. Nest's serializer finds `@Exclude()` by the class of an object, so instances with decorators of
 * class-transformer get their class back.
 */
import { types } from 'node:util';
import { ClusterError } from '@nest-cluster/protocol';
import { plainBody } from '../channels/bus/plain-body.js';
import { isObject } from '../support/unknown-value.js';
import { classesOf, type Class } from '../methods/methods.js';
import { DecoratedClasses } from '../host/transformer/decorated-classes.js';
import { findMasks } from '../host/transformer/stand-ins.js';
import { describeBuiltIn, restoreBuiltIn, type BuiltIn } from './built-in-values.js';
import { findDeclaredClass, hasPrivateMembers, listUsableClasses } from './declared-classes.js';
import { decodeError, encodeError, isData, type Thrown } from './forwarded-errors.js';

export interface Encoded {
  readonly type: 'result';
  readonly result: unknown;
  readonly instances: readonly Instance[];
}

/** Nodes of 0.9.0 read and write only the first three fields. */
export interface Instance {
  /** Its position among the objects of the data, as `replaceObjects` counts them. */
  readonly index: number;
  /** Its nearest class with decorators. Null without one, or if `toJSON()` has replaced its fields, so that its methods would not work. */
  readonly className: string | null;
  readonly excluded: readonly string[];
  readonly signature?: string;
  /** The fields that only its class would mask, or keep to a group. */
  readonly masked?: readonly string[];
  /** Pairs of such a field and what the serializer shows for it, if the sender knows that the class is lost. */
  readonly masks?: Encoded;
  /** The classes by which a parameter may declare it. */
  readonly usable?: readonly string[];
  /** The excluded fields that `toJSON()` has left out. */
  readonly omitted?: Encoded;
  readonly builtIn?: BuiltIn;
  readonly error?: Encoded;
}

/** What the receiving method knows and needs. */
export interface Receiver {
  /** For each argument, the classes that are declared for it. */
  readonly parameters?: readonly (readonly Class[])[];
  /** Lists the classes that an error may get, besides those of JavaScript and Nest. */
  readonly listErrors: () => readonly unknown[];
  /** Set while nothing has run, so that a refusal loses no work. It names the method. */
  readonly refusing?: string;
}

/** What a copy was made of: the result of `toJSON()`, and the object that has that method. Without one, both are the same. */
type Origin = readonly [value: object, given: object];

/** A transform may give instances whose transforms give further ones without end. */
const MASK_LEVELS_MAX = 3;

export class CallCodec {
  private readonly decorated = new DecoratedClasses();

  /** `level` is the number of masks that the value is within. */
  encode(value: unknown, level = 0): Encoded {
    const origins = new Map<object, Origin>();
    const result = plainBody(value, 'typed', (copy, ...origin) => {
      // Names are compared, because Jest gives a test its own built-in classes.
      if (ArrayBuffer.isView(copy) || origin.some((each) => nameClass(each) !== nameClass(copy)))
        origins.set(copy, origin);
    });
    const instances: Instance[] = [];
    const args = new Set<unknown>(Array.isArray(result) ? result : []);
    if (origins.size > 0)
      replaceObjects(result, (copy, index) => {
        const origin = origins.get(copy);
        const instance = origin && this.describe(copy, origin, args.has(copy), level);
        if (instance) instances.push({ index, className: null, excluded: [], ...instance });
        return copy;
      });
    return { type: 'result', result, instances };
  }

  /** Changes the data in place. Throws `CLUSTER_VALUE_INVALID` only if the receiver is `refusing`. */
  decode({ result, instances }: Omit<Encoded, 'type'>, receiver: Receiver): unknown {
    const byIndex = new Map(instances.map((instance) => [instance.index, instance]));
    const declared = new Map(receiver.parameters?.map((classes, at) => [(result as unknown[])[at], classes]));
    return replaceObjects(result, (copy, index) => {
      const instance = byIndex.get(index);
      if (instance) return this.restore(copy, instance, declared.get(copy) ?? [], receiver);
      return types.isUint8Array(copy) ? Buffer.from(copy.buffer, copy.byteOffset, copy.byteLength) : copy;
    });
  }

  private describe(
    copy: object,
    [value, given]: Origin,
    isArgument: boolean,
    level: number,
  ): Partial<Instance> | undefined {
    if (Buffer.isBuffer(value)) return undefined;
    const builtIn = describeBuiltIn(value);
    if (builtIn) return { builtIn };
    const hasFields = !('toJSON' in value) && classesOf(value).length > 1;
    const error = hasFields && (value instanceof Error || types.isNativeError(value)) ? value : undefined;
    const [own, outer] = [value, given].map((each) => this.decorated.findNearest(each));
    const usable = isArgument && hasFields && value === given ? listUsableClasses(value) : [];
    const masks = [
      ...(findMasks(value) ??
        (outer && value !== given ? this.decorated.computeMasks(outer, given, copy) : [])),
    ].map(([name, shown]) => [name, level < MASK_LEVELS_MAX && canTravel(shown) ? shown : undefined]);
    if (!own && !outer && !error && masks.length === 0) return usable.length > 0 ? { usable } : undefined;
    const excluded = new Set([own, outer].flatMap((type) => this.decorated.listExcluded(type, copy)));
    // `toJSON()` may have given the fields the names under which the serializer shows them.
    if (outer && value !== given)
      for (const alias of this.decorated.outline(outer).aliases) excluded.delete(alias);
    const type = hasFields ? own : undefined;
    const { signature, masked = [] } = type ? this.decorated.outline(type) : {};
    const omitted = Object.entries(value === given ? {} : given).filter(
      ([name, field]) =>
        !(name in copy) && this.decorated.listExcluded(outer, given).includes(name) && isData(field),
    );
    return {
      className: type?.name ?? null,
      excluded: [...excluded],
      ...(signature && { signature }),
      ...(masked.length > 0 && { masked }),
      ...(masks.length > 0 && { masks: this.encode(masks, level + 1) }),
      ...(usable.length > 0 && { usable }),
      ...(omitted.length > 0 && { omitted: this.encode(Object.fromEntries(omitted)) }),
      ...(error && { error: this.encode({ ...encodeError(error), fields: { name: error.name } }) }),
    };
  }

  private restore(copy: object, instance: Instance, declared: readonly Class[], receiver: Receiver): object {
    const { className, excluded, masked = [], masks, omitted, builtIn, error } = instance;
    if (builtIn) return restoreBuiltIn(copy, builtIn);
    const inner: Receiver = { listErrors: () => [...declared, ...receiver.listErrors()] };
    const object = error
      ? toError(copy, decodeError(this.decode(error, inner) as Thrown, inner.listErrors()))
      : copy;
    const findValue = (names: readonly string[]): string | undefined =>
      names.find((name) => Reflect.get(object, name) !== undefined);
    const found = this.chooseClass(instance, declared);
    // The members of such a class would throw, so an argument gets it only if it has something to hide.
    const isNeedless =
      found &&
      receiver.refusing &&
      findValue([...excluded, ...masked]) === undefined &&
      hasPrivateMembers(Object.create(found.prototype));
    const type = isNeedless ? undefined : found;
    if (type) Object.setPrototypeOf(object, type.prototype);
    // Another version of the application, or its minifier, may have given this name to a class that hides other fields.
    const nearest = type && this.decorated.findNearest(object);
    const hidden = this.decorated.listExcluded(nearest, object);
    const exposed = excluded.filter((name) => Object.hasOwn(object, name) && !hidden.includes(name));
    const leaked = findValue(type ? exposed : [...exposed, ...masked]);
    if (leaked !== undefined && receiver.refusing) throw refuseField(receiver.refusing, leaked, className);
    // Neither the serializer nor JSON shows a field that is not enumerable.
    for (const name of exposed) Object.defineProperty(object, name, { enumerable: false });
    for (const [name, value] of Object.entries(omitted ? (this.decode(omitted, inner) as object) : {}))
      Object.defineProperty(object, name, { value, writable: true, configurable: true });
    const kept = nearest ? this.decorated.outline(nearest).masked : [];
    const lost = masked.filter((name) => !kept.includes(name) && Object.hasOwn(object, name));
    // A stand-in does not inherit the `@Exclude()` of a whole class.
    if (lost.length > 0) lost.push(...hidden);
    const known = masks ? (this.decode(masks, inner) as [string, unknown][]) : [];
    this.decorated.maskFields(object, new Map([...lost.map((name) => [name, undefined] as const), ...known]));
    return object;
  }

  /** A declared class also tells apart two with one name. It gives way to a subclass with decorators. */
  private chooseClass(
    { className, signature, usable = [] }: Instance,
    classes: readonly Class[],
  ): Class | undefined {
    const declared = findDeclaredClass(usable, classes);
    if (className === null) return declared;
    const isCovered =
      declared && this.decorated.findNearest(Object.create(declared.prototype))?.name === className;
    return isCovered ? declared : (this.decorated.findByName(className, signature) ?? declared);
  }
}

/** The error has the enumerable fields of the copy, and no others, so that its JSON is that of the original. */
function toError(copy: object, error: unknown): object {
  for (const name of Object.keys(error as Error)) Object.defineProperty(error, name, { enumerable: false });
  return Object.defineProperties(error as Error, Object.getOwnPropertyDescriptors(copy));
}

function refuseField(method: string, field: string, className: string | null): ClusterError {
  const cause =
    className === null
      ? 'its class has a toJSON() that shows the field'
      : `the leader has no class ${className} that hides the field, or several different ones with that name`;
  return new ClusterError(
    'CLUSTER_VALUE_INVALID',
    `${method} did not run: a serializer would not hide the field ${field} of an argument, because ${cause}. ` +
      'Pass instanceToPlain() of it to leave the field out, or a plain copy to keep it',
  );
}

function canTravel(shown: unknown): boolean {
  try {
    // A mask lies two levels deep in its list.
    plainBody([[shown]]);
    return true;
  } catch {
    return false;
  }
}

function nameClass(value: object): string {
  return Reflect.getPrototypeOf(value)?.constructor?.name ?? 'Object';
}

/**
 * Replaces each object of plain data, the innermost first. Nodes of 0.9.0 count neither bytes nor what is in the key of a map, so
 * those have negative positions.
 */
function replaceObjects(data: unknown, replace: (object: object, index: number) => object): unknown {
  let [counted, uncounted] = [0, 0];
  const visit = (value: unknown, isInKey: boolean): unknown => {
    if (!isObject(value)) return value;
    if (ArrayBuffer.isView(value)) return replace(value, --uncounted);
    const index = isInKey ? --uncounted : counted++;
    if (types.isMap(value)) {
      const entries = Array.from(value, ([key, item]) => [visit(key, true), visit(item, isInKey)]);
      value.clear();
      for (const [key, item] of entries) value.set(key, item);
    } else if (types.isSet(value)) {
      const items = Array.from(value, (item) => visit(item, isInKey));
      value.clear();
      for (const item of items) value.add(item);
    } else {
      const fields = value as Record<string, unknown>;
      for (const name of Object.keys(fields))
        if (isObject(fields[name])) fields[name] = visit(fields[name], isInKey);
    }
    return replace(value, index);
  };
  return visit(data, false);
}
