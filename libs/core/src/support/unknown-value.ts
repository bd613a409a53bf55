/**
 * Reads values that may be anything: what application code returns and throws, and what came in a request.
 */
import { ClusterError } from '@nest-cluster/protocol';
import { escaped } from './printable.js';

/** Causes may form a circle. */
const CAUSES_MAX = 5;
const OBJECT_CHARS_MAX = 1_000;

/** An object, which may be an array. Functions do not count. */
export function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

/** An object with fields; neither null nor an array. */
export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return isObject(value) && !Array.isArray(value);
}

/** The `code` of an error, as Node sets it; undefined when it has none. Never throws. */
export function codeOf(error: unknown): string | undefined {
  return textAt(error, 'code');
}

/** The stacks of an error and of its causes, with each message on one line; undefined without any. Never throws. */
export function stackOf(error: unknown): string | undefined {
  const stacks = chainOf(error).flatMap((link) => {
    const message = textAt(link, 'message') ?? '';
    return textAt(link, 'stack')?.replace(message, () => escaped(message)) ?? [];
  });
  return stacks.length === 0 ? undefined : stacks.join('\n    caused by ');
}

/** The messages of an error and of its causes, for errors of the application. Never throws. */
export function describeError(error: unknown): string {
  return chainOf(error)
    .map(messageOf)
    .reduce((text, cause) => (text.includes(cause) ? text : `${text}; caused by: ${cause}`));
}

export function isPromiseLike(value: unknown): value is PromiseLike<unknown> {
  return isObject(value) && 'then' in value && typeof value.then === 'function';
}

/**
 * Checks the result of an application's function that must be synchronous. Throws for a promise. Its rejection is handled, because
 * it would end the process.
 */
export function synchronous<Result>(result: Result, name: string): Result {
  if (!isPromiseLike(result)) return result;
  Promise.resolve(result).catch(() => undefined);
  throw new ClusterError('CLUSTER_VALUE_INVALID', `${name} must return a value, and returned a promise`);
}

/** The message of whatever was thrown. Never throws, although getters, `toString` and proxies may. */
export function messageOf(error: unknown): string {
  try {
    // Node reports a failed connection to several addresses without a text.
    if (error instanceof AggregateError && error.message === '' && error.errors.length > 0)
      return messageOf(error.errors[0]);
    const text = textAt(error, 'message') ?? String(error instanceof Error ? error.message : error);
    return text === '[object Object]' ? JSON.stringify(error).slice(0, OBJECT_CHARS_MAX) : text;
  } catch {
    return 'something that has no text';
  }
}

/** The error itself, or an error with the text of another value. Never throws. */
export function asError(reason: unknown): Error {
  try {
    if (reason instanceof Error) return reason;
  } catch {
    // A revoked proxy.
  }
  return new Error(messageOf(reason));
}

/** A copy of a client's error with only its text and its code. Clients attach the failed request to theirs, with values or the password. */
export function bareError(error: unknown, message = messageOf(error)): Error {
  const code = codeOf(error);
  return Object.assign(new Error(message), code === undefined ? {} : { code });
}

/** The error, followed by its causes. */
export function chainOf(error: unknown): unknown[] {
  const chain = [error];
  while (chain.length <= CAUSES_MAX) {
    const cause = fieldOf(chain.at(-1), 'cause');
    if (cause === undefined || cause === null || chain.includes(cause)) break;
    chain.push(cause);
  }
  return chain;
}

function textAt(error: unknown, field: string): string | undefined {
  const value = fieldOf(error, field);
  return typeof value === 'string' ? value : undefined;
}

function fieldOf(error: unknown, field: string): unknown {
  try {
    return isObject(error) ? Reflect.get(error, field) : undefined;
  } catch {
    // A getter or a proxy may throw.
    return undefined;
  }
}

/** The delay that an error asks for, in milliseconds. */
export function retryAfterOf(error: unknown): number | undefined {
  const ms = isObject(error) && 'retryAfterMs' in error ? Number(error.retryAfterMs) : NaN;
  return ms > 0 ? ms : undefined;
}
