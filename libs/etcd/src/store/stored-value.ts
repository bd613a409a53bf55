/** Keys and values of the store in the messages of etcd. Both stay in base64 until they are needed. */
import { randomUUID } from 'node:crypto';
import { isRecord } from '@nest-cluster/core/engine';
import { EtcdError } from '../api/etcd-error.js';
import type { Message } from '../api/exchange.js';

/** A key after one of its changes. */
export interface StoredValue {
  readonly key: string;
  /** Undefined if the key was deleted. */
  readonly value: string | undefined;
  readonly revision: number;
}

/**
 * Length of the random text at the end of every value. After the restore of a backup, etcd uses the revisions of lost
 * changes again. The text shows whether a change is still the same.
 */
const ID_LENGTH = 8;

export function encodeValue(bytes: Uint8Array): string {
  return Buffer.concat([bytes, Buffer.from(randomUUID().slice(0, ID_LENGTH))]).toString('base64');
}

export function decodeValue(value: string): Uint8Array {
  return Buffer.from(value, 'base64').subarray(0, -ID_LENGTH);
}

/** The values in the response to a range request. */
export function storedIn({ kvs }: Message): readonly StoredValue[] {
  return Array.isArray(kvs) ? kvs.map((kv) => storedFrom(kv, false)) : [];
}

/** The changes in a message of a watch, in their order. */
export function changesIn({ events }: Message): readonly StoredValue[] {
  if (!Array.isArray(events)) return [];
  return events.map((event: unknown) =>
    isRecord(event) ? storedFrom(event['kv'], event['type'] === 'DELETE') : storedFrom(event, false),
  );
}

/** The revision of etcd when it executed the request. */
export function revisionOf({ header }: Message): number {
  return revisionFrom(isRecord(header) ? header['revision'] : undefined);
}

/** etcd omits an empty value. */
function storedFrom(kv: unknown, isDeleted: boolean): StoredValue {
  const { key, value = '', mod_revision } = isRecord(kv) ? kv : {};
  if (typeof key !== 'string' || typeof value !== 'string')
    throw new EtcdError('etcd sent an invalid key', 0);
  return { key, value: isDeleted ? undefined : value, revision: revisionFrom(mod_revision) };
}

/** Revisions have 64 bits, and are transmitted as text. */
function revisionFrom(text: unknown): number {
  const revision = Number(text);
  if (Number.isSafeInteger(revision) && revision > 0) return revision;
  throw new EtcdError(`etcd sent an invalid revision: ${String(text).slice(0, 30)}`, 0);
}
