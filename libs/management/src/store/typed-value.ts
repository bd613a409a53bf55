/** A value as JSON that keeps its types, for an editor. It is the form of an export, with large integers in decimal digits. */
import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { fromJson, isRecord, messageOf, shortenMessage, toJson } from '@nest-cluster/core/internal';
import { badRequest } from '../http/problem.js';

const SHOWN_CHARS = 120;

export interface TypedValue {
  readonly value: unknown;
  /** Differs for each other value. */
  readonly digest: string;
}

export function typedValueOf(stored: unknown): TypedValue {
  const value = toJson(stored, 'decimal');
  return { value, digest: hash('sha256', JSON.stringify(value), 'base64url') };
}

/** Throws unless the value is kept exactly as it is written, because JavaScript makes a date or bytes of any text. */
export function readTypedValue(json: unknown): unknown {
  const value = convert(json);
  const change = findChange(json, toJson(value, 'decimal'));
  if (change === undefined) return value;
  const [given, kept] = change.map((part) => shortenMessage(JSON.stringify(part), SHOWN_CHARS));
  throw badRequest(`${given} would be kept as ${kept}; correct it, or write it in that way`);
}

function convert(json: unknown): unknown {
  try {
    // The conversion changes its input. In Jest, the arrays of `structuredClone()` have another prototype, and would count as changed.
    return fromJson(JSON.parse(JSON.stringify(json)));
  } catch (error) {
    throw badRequest(
      `the value cannot be read: ${messageOf(error)}. The field "$" names a type: Date, integer, bytes, Set or Map. ` +
        'Write an object with its own field "$" as {"$": "object", "v": {…}}',
    );
  }
}

/** The smallest typed part that differs, as it was given and as it is kept. */
function findChange(given: unknown, kept: unknown): readonly [unknown, unknown] | undefined {
  if (isDeepStrictEqual(given, kept)) return undefined;
  const [givenParts, keptParts] = [partsOf(given), partsOf(kept)];
  const inner =
    givenParts.length === keptParts.length &&
    givenParts.findIndex((part, at) => typeof part === 'object' && !isDeepStrictEqual(part, keptParts[at]));
  return inner === false || inner < 0 ? [given, kept] : findChange(givenParts[inner], keptParts[inner]);
}

function partsOf(json: unknown): readonly unknown[] {
  return Array.isArray(json) || isRecord(json) ? Object.values(json) : [];
}
