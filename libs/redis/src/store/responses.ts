/** Values in Redis, and the responses of the scripts. All their parts are bytes. Throws if a response is not valid. */
import { isAscii } from 'node:buffer';
import type { StoreEngineChange, StoreEngineEntry, StoreEngineWrite } from '@nest-cluster/core';
import { UNKNOWN_REVISION } from './scripts.js';

const SPACE = 32;
/** A longer argument costs more to convert than a text saves. */
const TEXT_MAX = 1_024;
/** Maximum length of a revision, in digits. */
const DIGITS_MAX = 16;

/** The first parts of a response as text. */
export function textsIn(response: unknown, count?: number): readonly string[] {
  return partsOf(response)
    .slice(0, count)
    .map((part) => part.toString());
}

export function revisionFrom(text: string | undefined): number {
  const revision = Number(text);
  if (text !== '' && Number.isSafeInteger(revision) && revision >= 0) return revision;
  throw new Error(`Redis sent an invalid revision: ${String(text).slice(0, 30)}`);
}

/**
 * All writes as one argument of `WRITE`, because the clients take long for each argument. A write has the form
 * `<expected> <length of key> <length of value> <key><value>`. The value is a space and the bytes, or empty for a delete.
 */
export function packed(writes: readonly StoreEngineWrite[]): Uint8Array | string {
  const parts: Uint8Array[] = [];
  for (const { key, bytes, expected } of writes) {
    const start = `${expected} ${Buffer.byteLength(key)}`;
    if (bytes === null) parts.push(Buffer.from(`${start} 0 ${key}`));
    else parts.push(Buffer.from(`${start} ${bytes.length + 1} ${key} `), bytes);
  }
  const all = Buffer.concat(parts);
  // `ioredis` takes a slower path for a command with bytes.
  return all.length <= TEXT_MAX && isAscii(all) ? all.toString('latin1') : all;
}

/** Undefined if there is no entry. A value in an unknown format has no bytes, so the store reports it. */
export function entryFrom(key: string, value: unknown): StoreEngineEntry | undefined {
  if (key === '' || !Buffer.isBuffer(value)) return undefined;
  const end = value.subarray(0, DIGITS_MAX + 1).indexOf(SPACE);
  const digits = value.toString('latin1', 0, Math.max(end, 0));
  const revision = Number(digits);
  if (!/^[1-9]\d*$/.test(digits) || !Number.isSafeInteger(revision))
    return { key, bytes: Buffer.of(), revision: UNKNOWN_REVISION };
  return { key, bytes: value.subarray(end + 1), revision };
}

/** Pairs of key and value. */
export function* entriesIn(response: unknown, from: number): Generator<StoreEngineEntry, void, void> {
  const parts = partsOf(response);
  for (let index = from; index + 1 < parts.length; index += 2) {
    const entry = entryFrom(String(parts[index]), parts[index + 1]);
    if (entry !== undefined) yield entry;
  }
}

/** Key, revision and value of each change. */
export function changesIn(response: unknown, from: number): readonly StoreEngineChange[] {
  const parts = partsOf(response);
  const changes: StoreEngineChange[] = [];
  for (let index = from; index + 2 < parts.length; index += 3) {
    const key = String(parts[index]);
    const revision = revisionFrom(String(parts[index + 1]));
    const value = parts[index + 2];
    changes.push({ key, revision, bytes: value?.length ? (entryFrom(key, value)?.bytes ?? null) : null });
  }
  return changes;
}

export function partsOf(response: unknown): readonly Buffer[] {
  if (Array.isArray(response) && response.every((part) => Buffer.isBuffer(part))) return response;
  throw new Error('Redis sent an invalid response');
}
