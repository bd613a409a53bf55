/** An error as an object that `CallCodec` can encode, and back (N11). */
import { types } from 'node:util';
import * as nest from '@nestjs/common';
import { ClusterError, type ClusterErrorCode } from '@nest-cluster/protocol';
import { isObject, messageOf } from '../support/unknown-value.js';
import { classesOf, isClass, peekProperty, prototypeOf, type Class } from '../methods/methods.js';
import { exportOf } from '../host/optional-package.js';

/** The exceptions of Nest's other transports, with their packages. */
const PACKAGES = { RpcException: '@nestjs/microservices', WsException: '@nestjs/websockets' } as const;
const BUILT_IN = [
  Error,
  AggregateError,
  EvalError,
  RangeError,
  ReferenceError,
  SyntaxError,
  TypeError,
  URIError,
];
/** Causes and fields may form a circle. */
const LEVELS_MAX = 5;

export type Thrown = {
  readonly message: string;
  readonly fields: object;
  /** The names of its class and of the ancestors of that. What is no error has none. */
  readonly classes?: readonly string[];
  readonly stack?: string | undefined;
  readonly cause?: Thrown;
  /** What was thrown, if that is no error. */
  readonly value?: unknown;
} & (
  | { readonly type: 'error' }
  | { readonly type: 'cluster'; readonly code: ClusterErrorCode }
  | { readonly type: 'http'; readonly status: number; readonly content: unknown }
  | { readonly type: keyof typeof PACKAGES; readonly content: unknown }
);

export function encodeError(error: unknown, level = 0): Thrown {
  if (!(error instanceof Error || types.isNativeError(error)))
    return {
      type: 'error',
      message: messageOf(error),
      fields: {},
      ...(isData(error) && { value: error }),
    };
  const data = Object.entries(error).filter(([, value]) => isData(value));
  const common = {
    message: error.message,
    fields: { ...Object.fromEntries(data), name: error.name },
    classes: classesOf(error).map(({ name }) => name),
    stack: error.stack,
    ...(error.cause !== undefined && level < LEVELS_MAX && { cause: encodeError(error.cause, level + 1) }),
  };
  if (error instanceof ClusterError) return { ...common, type: 'cluster', code: error.code };
  if (error instanceof nest.HttpException)
    return { ...common, type: 'http', status: error.getStatus(), content: error.getResponse() };
  if ('getError' in error && typeof error.getError === 'function') {
    const content: unknown = Reflect.apply(error.getError, error, []);
    for (const type of ['RpcException', 'WsException'] as const)
      if (common.classes.includes(type)) return { ...common, type, content };
  }
  return { ...common, type: 'error' };
}

/** The error gets the nearest of its classes that is known. No constructor of the application runs, because its arguments are unknown. */
export function decodeError(thrown: Thrown, named: readonly unknown[]): unknown {
  if ('value' in thrown) return thrown.value;
  const error = createBase(thrown);
  const known: readonly Class[] = [...named, error.constructor, ...BUILT_IN, ...Object.values(nest)].filter(
    isClass,
  );
  const [type] = (thrown.classes ?? []).flatMap((wanted) =>
    known.filter(
      ({ name, prototype }) =>
        name === wanted && (prototype instanceof error.constructor || name === error.constructor.name),
    ),
  );
  Object.assign(error, thrown.fields, { message: thrown.message, stack: thrown.stack ?? error.stack });
  if (thrown.cause)
    Object.defineProperty(error, 'cause', {
      value: decodeError(thrown.cause, named),
      writable: true,
      configurable: true,
    });
  if (type) Object.setPrototypeOf(error, type.prototype);
  // An inherited name is no field, which JSON would show.
  if (error.name === peekProperty(prototypeOf(error), 'name')) Reflect.deleteProperty(error, 'name');
  return error;
}

function createBase(thrown: Thrown): Error {
  switch (thrown.type) {
    case 'error':
      return new Error(thrown.message);
    case 'cluster':
      return new ClusterError(thrown.code, thrown.message);
    case 'http':
      return new nest.HttpException(thrown.content as object, thrown.status);
    default: {
      const found = exportOf(PACKAGES[thrown.type], thrown.type);
      return typeof found === 'function'
        ? (Reflect.construct(found, [thrown.content]) as Error)
        : new Error(thrown.message);
    }
  }
}

/** Errors of drivers refer to their connections, which must not travel. */
export function isData(value: unknown, level = 0): boolean {
  if (!isObject(value)) return typeof value !== 'function' && typeof value !== 'symbol';
  if (types.isDate(value)) return true;
  const isPlain = Array.isArray(value) || classesOf(value).length <= 1;
  return isPlain && level < LEVELS_MAX && Object.values(value).every((field) => isData(field, level + 1));
}
