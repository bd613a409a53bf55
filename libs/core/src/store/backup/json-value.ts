/**
 * Values in an export, independent of the bytes on the wire. What JSON can represent stays as it is. Everything else becomes
 * `{ "$": type, "v": content }`, and so does an object that has a field `$` of its own.
 */
import { types } from 'node:util';
import { isRecord } from '../../support/unknown-value.js';

/** Half a million of these fit into one value, and would take 100 MB. An import only encodes what it reads, so they are shared. */
const EMPTY = { bytes: Buffer.alloc(0), Map: new Map(), Set: new Set() };

/** `integers`: a large integer is converted faster to hexadecimal digits, but people read and write decimal ones. */
export function toJson(value: unknown, integers: 'hexadecimal' | 'decimal' = 'hexadecimal'): unknown {
  if (value === undefined) return { $: 'undefined' };
  if (typeof value === 'bigint')
    return integers === 'decimal'
      ? { $: 'integer', v: String(value) }
      : { $: 'bigint', v: value.toString(16) };
  if (Object.is(value, -0)) return { $: 'number', v: '-0' };
  if (typeof value === 'number' && !Number.isFinite(value)) return { $: 'number', v: String(value) };
  if (typeof value !== 'object' || value === null) return value;
  const convert = (part: unknown): unknown => toJson(part, integers);
  if (Array.isArray(value)) return value.map(convert);
  if (types.isDate(value)) return { $: 'Date', v: value.toJSON() };
  if (types.isUint8Array(value)) return { $: 'bytes', v: Buffer.from(value).toString('base64') };
  if (types.isSet(value)) return { $: 'Set', v: [...value].map(convert) };
  if (types.isMap(value)) return { $: 'Map', v: [...value].map(convert) };
  const fields = Object.fromEntries(Object.entries(value).map(([name, field]) => [name, convert(field)]));
  return '$' in value ? { $: 'object', v: fields } : fields;
}

/** Converts in place, because a copy of a large value would double its memory. Throws if a type is unknown. */
export function fromJson(json: unknown): unknown {
  if (Array.isArray(json)) return convertItems(json);
  if (!isRecord(json)) return json;
  const { $: type, v: content } = json;
  if (type === undefined) return convertFields(json);
  if (type === 'undefined') return undefined;
  if (type === 'object' && isRecord(content)) return convertFields(content);
  if (type === 'Date' && content === null) return new Date(NaN);
  if (typeof content === 'string') {
    if (type === 'Date') return new Date(content);
    if (type === 'number') return Number(content);
    if (type === 'bytes') return decodeBytes(content);
    if (type === 'integer') return BigInt(content);
    if (type === 'bigint')
      return content.startsWith('-') ? -BigInt(`0x${content.slice(1)}`) : BigInt(`0x${content}`);
  } else if (Array.isArray(content)) {
    if (content.length === 0 && (type === 'Set' || type === 'Map')) return EMPTY[type];
    const items = convertItems(content);
    if (type === 'Set') return new Set(items.map(unshared));
    if (type === 'Map' && items.every(isPair))
      return new Map(items.map(([key, item]) => [unshared(key), item]));
  }
  throw new Error('a value has an unknown type');
}

/** A set or a map would take two shared values for one. */
function unshared(key: unknown): unknown {
  return key === EMPTY.bytes || key === EMPTY.Map || key === EMPTY.Set ? structuredClone(key) : key;
}

function decodeBytes(base64: string): Buffer {
  const bytes = Buffer.from(base64, 'base64');
  return bytes.length === 0 ? EMPTY.bytes : bytes;
}

function convertItems(items: unknown[]): unknown[] {
  for (let at = 0; at < items.length; at++) items[at] = fromJson(items[at]);
  return items;
}

function convertFields(record: Record<string, unknown>): object {
  for (const name of Object.keys(record)) record[name] = fromJson(record[name]);
  return record;
}

function isPair(item: unknown): item is [unknown, unknown] {
  return Array.isArray(item) && item.length === 2;
}
