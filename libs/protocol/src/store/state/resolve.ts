/**
 * Determines the visible value of siblings (S3). It depends only on the siblings, so all nodes show the same value.
 */
import type { Resolver } from '../machine.js';
import { siblingsOf, textOf, type Entry, type Sibling, type StoredValue } from './entry.js';
import type { Origins } from './origins.js';
import { sameDot } from './version-vector.js';

export interface Resolved {
  readonly value: StoredValue;
  /** The error of the resolver, if it threw. The latest sibling wins in that case. */
  readonly threw: unknown;
}

export function hasExpired({ expiresAt }: Pick<Sibling, 'expiresAt'>, wall: number): boolean {
  return expiresAt !== 0 && expiresAt <= wall;
}

/** The earliest expiry. 0 = never. */
export function earliestExpiry(siblings: readonly Sibling[]): number {
  let earliest = 0;
  for (const { expiresAt } of siblings)
    if (expiresAt !== 0 && (earliest === 0 || expiresAt < earliest)) earliest = expiresAt;
  return earliest;
}

/** The expiry of the sibling that won. A value that the resolver has combined expires with the earliest sibling. */
export function resolvedExpiry(entry: Entry): number {
  const shown = textOf(entry.value);
  return (siblingsOf(entry).find(({ value }) => textOf(value) === shown) ?? entry).expiresAt;
}

export function sameDots(some: readonly Sibling[], others: readonly Sibling[]): boolean {
  return some.length === others.length && some.every((one, at) => sameDot(one, others[at] as Sibling));
}

/** `siblings`: at least one, latest first. */
export function resolve(
  key: string,
  siblings: readonly Sibling[],
  resolver: Resolver | undefined,
  origins: Origins,
): Resolved {
  const latest = (siblings[0] as Sibling).value;
  if (resolver === undefined || siblings.length < 2) return { value: latest, threw: undefined };
  const writes = siblings.map(({ value, time, origin }) => {
    return { value, time, node: origins.at(origin).replica };
  });
  try {
    return { value: resolver(key, writes), threw: undefined };
  } catch (error) {
    return { value: latest, threw: error ?? new Error('the resolver threw undefined') };
  }
}
