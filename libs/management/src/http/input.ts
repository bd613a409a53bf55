/** Validates input before a call has any effect. Errors name the invalid part. */
import { incomingOf, addressOf, pathOf, type HttpRequest } from './http.js';
import { badRequest } from './problem.js';
import type { Parameter } from '../openapi/operation.js';

/** Rejects an address with an empty key. Express would treat it like the address without the last slash. */
export function assertNoEmptyKey(request: HttpRequest): void {
  if (pathOf(request).endsWith('/')) throw badRequest('a key is missing');
}

/** A parameter of the query, with the type that is declared for it. */
export function readParameter(request: HttpRequest, name: string, declared: Parameter): unknown {
  const { type, minimum = 0, maximum = Infinity, pattern = '', ifMissing, ifMalformed } = declared;
  const given = parameter(request, name);
  if (given === undefined && ifMissing) throw badRequest(ifMissing);
  if (given === undefined) return declared.default;
  const choices = (declared.enum ?? (type === 'boolean' ? [true, false] : undefined))?.map(String);
  if (choices && !choices.includes(given)) throw badRequest(`${name} must be ${choices.join(' or ')}`);
  if (ifMalformed && !new RegExp(pattern).test(given)) throw badRequest(ifMalformed);
  if (type !== 'integer') return type === 'boolean' ? given === 'true' : given;
  const value = /^\d{1,16}$/.test(given) ? Number(given) : NaN;
  if (value >= minimum && value <= maximum) return value;
  throw badRequest(`${name} must be a whole number from ${minimum} to ${maximum}`);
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
export function behind(request: HttpRequest, marker: string): string {
  const address = pathOf(request);
  const start = address.toLowerCase().indexOf(marker.toLowerCase());
  return start < 0 ? '' : address.slice(start + marker.length);
}

export function decoded(text: string, what: string): string {
  // Clients take these two names for steps in the path, even if they are encoded.
  if (text === '@.' || text === '@..') return text.slice(1);
  try {
    return decodeURIComponent(text);
  } catch {
    throw badRequest(`the ${what} is not percent-encoded UTF-8`);
  }
}
