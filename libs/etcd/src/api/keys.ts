/** Keys and values of etcd. The JSON gateway transmits both in base64. */
import { isRecord } from '@nest-cluster/core/engine';
import type { Message } from './exchange.js';

/** A key, or all keys from `key` up to `range_end`, without the latter. */
export interface KeyRange {
  readonly key: string;
  readonly range_end?: string;
}

export function toBase64(text: string): string {
  return Buffer.from(text).toString('base64');
}

/** All keys below a folder, whose name ends with a slash. */
export function keysIn(folder: string): KeyRange {
  // `0` is the character after the slash.
  return { key: toBase64(folder), range_end: toBase64(folder.replace(/\/$/, '0')) };
}

/** Folder with all keys of a cluster. No two clusters share one, whatever their names are. */
export function folderOf(prefix: string, cluster: string): string {
  return `${prefix}/${cluster.replaceAll('%', '%25').replaceAll('/', '%2F')}/`;
}

/** The values in the response to a range request. */
export function valuesIn({ kvs }: Message): readonly string[] {
  return Array.isArray(kvs) ? kvs.map(valueOf) : [];
}

/** The value of a key. etcd omits an empty one. */
export function valueOf(kv: unknown): string {
  const value = isRecord(kv) ? kv['value'] : undefined;
  return typeof value === 'string' ? Buffer.from(value, 'base64').toString('utf8') : '';
}
