/** Validates input before a call has any effect. Errors name the invalid part. */
import { incomingOf, addressOf, pathOf, type HttpRequest } from './http.js';
import { KEYS_PER_PAGE, KEYS_PER_PAGE_MAX } from '../limits.js';
import { decodeCursor } from '../paging/key-page.js';
import { badRequest, methodNotAllowed, noSuchCall, type Problem } from './problem.js';
import { choiceOf } from '@nest-cluster/core/internal';

/**
 * The decoded rest of the path after `/<path>/<kind>/`. A key or group may contain slashes, dots and percent
 * signs.
 */
export function pathEnd(request: HttpRequest, path: string, kind: string, what: string): string {
  const end = decoded(behind(request, `/${path}/${kind}/`), what);
  if (end === '') throw badRequest(`a ${what} is missing`);
  return end;
}

/** The requested page of a list. */
export function pageOf(request: HttpRequest): { prefix: string; limit: number; after: string | undefined } {
  const limit = wholeNumber(request, 'limit', 1, KEYS_PER_PAGE_MAX) ?? KEYS_PER_PAGE;
  const cursor = parameter(request, 'cursor');
  const after = cursor === undefined ? undefined : decodeCursor(cursor);
  if (cursor !== undefined && after === undefined) throw badRequest('cursor must be one that a page gave');
  return { prefix: parameter(request, 'prefix') ?? '', limit, after };
}

/** Rejects an address with an empty key. Express would treat it like the address without the last slash. */
export function assertNoEmptyKey(request: HttpRequest): void {
  if (pathOf(request).endsWith('/')) throw badRequest('a key is missing');
}

/** The methods of each path with calls. Paths are relative to the management path. */
const METHODS: readonly (readonly [RegExp, string])[] = [
  [/^$/, 'GET, HEAD, PUT'],
  [/^import$/, 'GET, HEAD, POST'],
  [
    /^(events|export|history|load(\/history)?|ui|nodes|groups(\/.+)?|locks|losses|elections|crons|schedules(\/counts)?|runs\/counts|leader\/readiness|partitions(\/dropped|\/[^/]+\/(diff|changes))?)$/,
    'GET, HEAD',
  ],
  [/^(keys|leader|runs|nodes\/[^/]+)$/, 'GET, HEAD, DELETE'],
  [/^keys\/.+$/, 'GET, HEAD, PUT, DELETE'],
  [/^locks\/.+$/, 'DELETE'],
  [/^elections\/[^/]+$/, 'DELETE'],
  [
    /^(recover|nodes\/[^/]+\/join|partitions\/[^/]+\/resolve|(crons|schedules)\/[^/]+\/(run|pause|resume|cancel)|handlers\/[^/]+\/(pause|resume))$/,
    'POST',
  ],
];

/** The error for a request that no handler answers. `path`: the management path. */
export function noCallAt(request: HttpRequest, path: string): Problem {
  const rest = behind(request, `/${path}/`).replace(/\/$/, '');
  const { method = '' } = incomingOf(request);
  const allowed = METHODS.find(([known]) => known.test(rest))?.[1];
  return allowed === undefined ? noSuchCall() : methodNotAllowed(method, allowed);
}

/** The decoded part of the path between `/<path>/<kind>/` and the action. */
export function nameOf(request: HttpRequest, path: string, kind: string, action?: string): string {
  const rest = behind(request, `/${path}/${kind}/`).replace(/\/$/, '');
  const end = action === undefined ? '' : `/${action}`;
  const name = rest.slice(0, rest.length - end.length);
  if (!rest.endsWith(end) || name === '' || name.includes('/')) throw noCallAt(request, path);
  return decoded(name, 'name');
}

export function oneOf<const Choice extends string>(
  request: HttpRequest,
  name: string,
  choices: readonly Choice[],
): Choice | undefined {
  const given = parameter(request, name);
  const choice = choiceOf(given, choices);
  if (given !== undefined && choice === undefined)
    throw badRequest(`${name} must be ${choices.join(' or ')}`);
  return choice;
}

export function flagOf(request: HttpRequest, name: string): boolean | undefined {
  const given = oneOf(request, name, ['true', 'false']);
  return given === undefined ? undefined : given === 'true';
}

export function wholeNumber(
  request: HttpRequest,
  name: string,
  min: number,
  max: number,
): number | undefined {
  const given = parameter(request, name);
  if (given === undefined) return undefined;
  const value = /^\d{1,16}$/.test(given) ? Number(given) : NaN;
  if (!(value >= min && value <= max))
    throw badRequest(`${name} must be a whole number from ${min} to ${max}`);
  return value;
}

/** Rejects a parameter that occurs more than once. */
export function parameter(request: HttpRequest, name: string): string | undefined {
  const [value, ...more] = queryOf(request).getAll(name);
  if (more.length > 0) throw badRequest(`${name} must be given once`);
  return value;
}

/** Rejects unknown parameters, because the caller expects them to have an effect. */
export function assertKnownParameters(request: HttpRequest, known: readonly string[]): void {
  const query = queryOf(request);
  for (const name of query.keys()) {
    if (known.includes(name)) continue;
    const takes = known.length === 0 ? 'no parameter' : known.join(', ');
    throw badRequest(`there is no parameter ${JSON.stringify(name.slice(0, 100))}; this call takes ${takes}`);
  }
}

/** A change must not ignore a condition. Reads may: browsers send the tags of cached responses. */
export function assertKnownConditions(request: HttpRequest, known: readonly string[]): void {
  const { method, headers } = incomingOf(request);
  if (method === 'GET' || method === 'HEAD') return;
  for (const name of ['If-Match', 'If-None-Match'])
    if (headers[name.toLowerCase()] !== undefined && !known.includes(name))
      throw badRequest(
        `this call does not support ${name}; ${known.length > 0 ? `use ${known.join()}` : 'omit it'}`,
      );
}

/** The fields of a JSON object. Rejects unknown ones. */
export function fieldsOf<const Name extends string>(
  body: unknown,
  known: readonly Name[],
): Readonly<Partial<Record<Name, unknown>>> {
  if (typeof body !== 'object' || body === null || Array.isArray(body))
    throw badRequest('the body must be a JSON object');
  const fields: Partial<Record<Name, unknown>> = {};
  for (const [given, value] of Object.entries(body)) {
    const name = known.find((other) => other === given);
    if (name === undefined) {
      const shown = JSON.stringify(given.slice(0, 100));
      throw badRequest(`there is no field ${shown}; this body takes ${known.join(', ')}`);
    }
    fields[name] = value;
  }
  return fields;
}

function queryOf(request: HttpRequest): URLSearchParams {
  const [, query = ''] = /\?([^#]*)/.exec(addressOf(request)) ?? [];
  decoded(query, 'query');
  return new URLSearchParams(query);
}

/** Express matches routes case-insensitively. */
function behind(request: HttpRequest, marker: string): string {
  const address = pathOf(request);
  const start = address.toLowerCase().indexOf(marker.toLowerCase());
  return start < 0 ? '' : address.slice(start + marker.length);
}

function decoded(text: string, what: string): string {
  // Clients take these two names for steps in the path, even if they are encoded.
  if (text === '@.' || text === '@..') return text.slice(1);
  try {
    return decodeURIComponent(text);
  } catch {
    throw badRequest(`the ${what} is not percent-encoded UTF-8`);
  }
}
