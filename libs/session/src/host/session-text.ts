/**
 * The JSON of a session. Both libraries also save after a request that only read its session. That save must not undo what a faster
 * request has changed meanwhile, such as a longer `maxAge` for "remember me".
 */
import { ClusterError } from '@nest-cluster/core';
import { isRecord } from '@nest-cluster/core/internal';
import type { SessionData } from 'express-session';

/** A session of either library. It is stored as JSON. */
export interface WebSession {
  /** The cookie decides how long the session is kept. */
  readonly cookie: {
    readonly originalMaxAge?: number | null | undefined;
    readonly maxAge?: number | null | undefined;
    readonly expires?: Date | string | null | undefined;
  };
}

/** A session of `express-session` as its request has loaded or saved it. */
export interface Snapshot {
  readonly id: string;
  /** The JSON without the cookie. */
  readonly data: string;
  readonly maxAge: number;
}

/** A request that has not changed the data of its session. */
type Visit = 'with its own maxAge' | 'with the loaded maxAge';

/** The stored session is later than the request, and stays as it is. */
export const KEPT = Symbol('kept');

/** `express-session` computes `maxAge` again from the clock, so it drifts by some milliseconds. */
const DRIFT_MS = 1_000;
/** `@fastify/session` looks at its clock at most this long after the store has answered, in milliseconds. */
const ANSWER_MS = 50;
const FASTIFY_METADATA = '__fastifySessionMetadata';

export function encodeSession(session: WebSession): string {
  if (!isRecord(session)) throw new ClusterError('CLUSTER_VALUE_INVALID', 'a session must be an object');
  return JSON.stringify(session);
}

export function parseSession(text: string): SessionData {
  return JSON.parse(text) as SessionData;
}

export function snapshotOf(id: string, session: WebSession): Snapshot {
  return { id, data: JSON.stringify({ ...session, cookie: undefined }), maxAge: maxAgeOf(session) };
}

export function visitOf(loaded: Snapshot | undefined, session: WebSession): Visit {
  return loaded && isSameAge(loaded.maxAge, maxAgeOf(session))
    ? 'with the loaded maxAge'
    : 'with its own maxAge';
}

/** True if the request has changed the data, or regenerates the session. */
export function isChangedForFastify(session: WebSession, generation: string): boolean {
  const { isModified } = session as { isModified?: unknown };
  return (
    typeof isModified !== 'function' ||
    Boolean(isModified.call(session)) ||
    generationIn(session) !== generation
  );
}

/**
 * `@fastify/session` does not tell which `maxAge` it has loaded, but which expiry. So if another request has saved since then, the longer
 * `maxAge` counts.
 */
export function fastifyVisitOf(stored: string, session: WebSession): Visit {
  const current = parseSession(stored);
  const isOutdated =
    timeOf(current.cookie?.expires) !== timeOf(Reflect.get(session.cookie, 'originalExpires'));
  return isOutdated && maxAgeOf(current) > maxAgeOf(session)
    ? 'with the loaded maxAge'
    : 'with its own maxAge';
}

/** The stored data with the cookie of the request. */
export function renewSession(stored: string, session: WebSession, visit: Visit): string | typeof KEPT {
  const current = parseSession(stored);
  if (visit === 'with the loaded maxAge' && !isSameAge(maxAgeOf(current), maxAgeOf(session))) return KEPT;
  return encodeSession({ ...current, cookie: session.cookie });
}

/** That library regenerates a session whose cookie has expired, which fails for all but one of several requests. It uses the real clock. */
export function hasExpiredForFastify(session: SessionData): boolean {
  return (
    FASTIFY_METADATA in session && (timeOf(session.cookie?.expires) ?? Infinity) <= Date.now() + ANSWER_MS
  );
}

export function generationOf(text: string): unknown {
  return generationIn(parseSession(text));
}

function generationIn(session: object): unknown {
  const metadata: unknown = Reflect.get(session, FASTIFY_METADATA);
  return isRecord(metadata) ? metadata['generation'] : undefined;
}

/** 0 for a cookie that ends with the browser. */
function maxAgeOf({ cookie }: Partial<WebSession>): number {
  return cookie?.originalMaxAge ?? 0;
}

function isSameAge(one: number, other: number): boolean {
  return Math.abs(one - other) < DRIFT_MS;
}

function timeOf(date: unknown): number | undefined {
  return typeof date === 'string' || date instanceof Date ? new Date(date).getTime() : undefined;
}
