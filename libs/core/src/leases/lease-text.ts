/** The record of a lease as text, for systems that store text. */
import { randomUUID } from 'node:crypto';
import type { LeaseChange, LeaseHolder, LeaseRecord } from '@nest-cluster/protocol';
import type { LeaseState } from '../backend/lease-register.js';
import { isRecord } from '../support/unknown-value.js';

/** A record without a format has this one. A further field that older nodes may ignore and drop needs no new format. */
const FORMAT = 1;

/** The format of nodes that talk only to their engine (G7). It has no `durationMs`, so even nodes that ignore formats refuse it. */
const ENGINE_FORMAT = 'engine-1';

/**
 * The text to store for this change: JSON, usually shorter than 1 KiB. No two texts are the same, so a text can
 * be its own version.
 */
export function leaseToText({
  holder,
  token,
  durationMs,
  era,
  voters,
  excludesMesh,
  isFirst,
}: LeaseChange): string {
  if (excludesMesh)
    return JSON.stringify({
      format: ENGINE_FORMAT,
      id: randomUUID(),
      holder,
      token,
      leaseMs: durationMs,
      era,
      ...(isFirst && { isFirst }),
    });
  return JSON.stringify({ format: FORMAT, id: randomUUID(), holder, token, durationMs, era, voters });
}

/**
 * The record with this text. `version` is that of the system, if it has one. Throws if `leaseToText()` has not
 * written the text, or if it has the format of a later version.
 */
export function leaseFromText(text: string, version: string = text): LeaseRecord {
  const fields = fieldsOf(text);
  const { format = FORMAT, holder, token, era, voters } = fields;
  const excludesMesh = format === ENGINE_FORMAT;
  const durationMs = fields[excludesMesh ? 'leaseMs' : 'durationMs'];
  if (format !== FORMAT && !excludesMesh)
    throw new Error(
      `this record has format ${JSON.stringify(format).slice(0, 20)}, and this node reads format ${FORMAT}: update nest-cluster on this node`,
    );
  const isValid =
    (holder === null || isHolder(holder)) &&
    Number.isSafeInteger(token) &&
    Number.isSafeInteger(durationMs) &&
    (era === undefined || typeof era === 'string');
  if (!isValid) throw new Error(`this record was not written by nest-cluster: ${text.slice(0, 100)}`);
  return {
    version,
    holder: holder && { name: holder.name, incarnation: holder.incarnation },
    // A fence without a token stands where the record was missing, and a node may still lead.
    isGivenBack: holder === null && !(excludesMesh && token === 0),
    ...(excludesMesh && { excludesMesh }),
    ...(fields['isFirst'] === true && { isFirst: true }),
    token: Number(token),
    durationMs: Number(durationMs),
    era,
    ...(typeof voters === 'string' && { voters }),
  };
}

/** One answer of `exchange()`. A foreign record fails only the request for its own election. */
export function leaseStateFromText(text: string | undefined, era?: string): LeaseState | Error {
  try {
    return { era, lease: text === undefined ? null : leaseFromText(text) };
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}

function fieldsOf(text: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(text);
    return isRecord(value) ? value : {};
  } catch {
    return {};
  }
}

function isHolder(value: unknown): value is LeaseHolder {
  return isRecord(value) && typeof value['name'] === 'string' && typeof value['incarnation'] === 'string';
}
