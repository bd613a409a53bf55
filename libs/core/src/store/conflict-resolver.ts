/**
 * Resolution of concurrent writes to one key (S3): the interface for applications, and the built-in
 * resolvers. Each node calls the resolver independently with the same writes, and must get the same result.
 */
import { types } from 'node:util';
import type { ConflictingWrite, ConflictResolver } from '../backend/store-provider.js';
import { isObject } from '../support/unknown-value.js';

export type { ConflictResolver };

/** The latest write by hybrid time. This is the default. */
export function lastWriterWins(): ConflictResolver {
  return { resolve: (_key, writes) => byAge(writes).at(-1)?.value };
}

/**
 * Merges plain objects by field. Each field comes from the latest write that has it. A field that one write
 * removed stays if another has it. For other values, the latest write wins.
 */
export function mergeFields(): ConflictResolver {
  return {
    resolve: (_key, writes) => {
      const values = byAge(writes).map(({ value }) => value);
      if (!values.every(isPlainObject)) return values.at(-1);
      return Object.fromEntries(values.flatMap((value) => Object.entries(value)));
    },
  };
}

/**
 * Union of `Set`s or arrays, without duplicates. An item that one write removed returns if another still had
 * it.
 */
export function unionSets(): ConflictResolver {
  return {
    resolve: (_key, writes) => {
      const values = byAge(writes).map(({ value }) => value);
      if (values.every((value) => value instanceof Set || isTagged(value, 'Set')))
        return new Set(union(values));
      if (values.every(Array.isArray)) return union(values);
      return values.at(-1);
    },
  };
}

/** A counter for `addCounters`: the sum of each node, by node name. */
export type Counter = Readonly<Record<string, number>>;

/** Merges counters without losing any increment. Write them with `countBy`, read them with `countOf`. */
export function addCounters(): ConflictResolver {
  return {
    resolve: (_key, writes) => {
      const values = byAge(writes).map(({ value }) => value);
      if (!values.every(isPlainObject)) return values.at(-1);
      const most = new Map<string, unknown>();
      for (const [name, count] of values.flatMap((value) => Object.entries(value))) {
        const before = most.get(name);
        if (typeof before !== 'number' || (typeof count === 'number' && count > before))
          most.set(name, count);
      }
      return Object.fromEntries(most);
    },
  };
}

/** The counter after this `node` has added `by`, which may be negative. */
export function countBy(counter: Counter | undefined, node: string, by: number): Counter {
  const name = `${by < 0 ? '-' : '+'}${node}`;
  return { ...counter, [name]: (counter?.[name] ?? 0) + Math.abs(by) };
}

/** Total of a counter; 0 if undefined. */
export function countOf(counter: Counter | undefined): number {
  return Object.entries(counter ?? {}).reduce(
    (sum, [name, count]) => sum + (name.startsWith('-') ? -count : count),
    0,
  );
}

/** Sorted by time, latest last. The order is total, so it does not depend on the input order. */
function byAge(writes: readonly ConflictingWrite[]): ConflictingWrite[] {
  return [...writes].sort((one, other) => one.at - other.at || (one.node < other.node ? -1 : 1));
}

function union(values: readonly unknown[]): unknown[] {
  const found = new Set<unknown>();
  const known = new Set<string>();
  for (const item of values.flatMap((value) => [...(value as Iterable<unknown>)])) {
    if (isObject(item)) {
      const text = textOf(item);
      if (known.has(text)) continue;
      known.add(text);
    }
    found.add(item);
  }
  return [...found];
}

/**
 * The same text for equal values only. Comparing all pairs would block the node for seconds with thousands of items
 * (S7), and the result of `isDeepStrictEqual` depends on the version of Node.
 */
function textOf(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value !== 'object' || value === null)
    return `${typeof value} ${Object.is(value, -0) ? '-0' : String(value)}`;
  if (types.isDate(value)) return `date ${value.getTime()}`;
  if (types.isUint8Array(value))
    return `bytes ${Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('base64')}`;
  if (Array.isArray(value)) return `list [${value.map(textOf).join()}]`;
  // The order of their content does not matter for equality.
  if (types.isSet(value)) return `set {${[...value].map(textOf).sort().join()}}`;
  if (types.isMap(value)) return `map {${[...value].map(textOf).sort().join()}}`;
  const fields = Object.entries(value).map(([name, field]) => `${textOf(name)}: ${textOf(field)}`);
  return `fields {${fields.sort().join()}}`;
}

function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return isObject(value) && isTagged(value, 'Object');
}

function isTagged(value: unknown, tag: string): boolean {
  return Object.prototype.toString.call(value) === `[object ${tag}]`;
}
