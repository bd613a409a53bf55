/**
 * Encodes values for the store (S9). The whole value is encoded at once, so later changes by the caller have
 * no effect. An unsupported value is rejected with its path.
 */
import { types } from 'node:util';
import { ClusterError } from '@nest-cluster/protocol';
import { messageOf } from '../support/unknown-value.js';
import { dataOfInstance, isPlain, nameOf } from './plain-object.js';
import { bigintToText, doubleToText, numberToText, uintToText, VALUE_DEPTH_MAX } from './value-format.js';

const WIDE = /[^\0-\xff]/;
const PLAIN_KEY = /^[A-Za-z_$][\w$]*$/;
/** A part ends at this length. Longer texts and bytes are parts of their own. */
const PART_LENGTH_MIN = 16 * 1024;

const STORE_ADVICE =
  'raise store.maxValueBytes (CLUSTER_STORE_MAX_VALUE_BYTES), or store large data elsewhere and only a ' +
  'reference to it here';

/** An encoded value, one byte per character. A long one comes in parts: joining 1 MB takes a millisecond. */
export type EncodedParts = string | readonly string[];

export function joinParts(parts: EncodedParts): string {
  return typeof parts === 'string' ? parts : parts.join('');
}

/**
 * Throws `CLUSTER_VALUE_INVALID` with the path of the unsupported part, or `CLUSTER_VALUE_TOO_LARGE` with
 * this advice. `takesInstances`: an instance of a class is encoded as its data.
 */
export function encodeValue(
  value: unknown,
  bytesMax: number,
  advice = STORE_ADVICE,
  takesInstances = false,
): string {
  return joinParts(encodeInParts(value, bytesMax, advice, takesInstances ? dataOfInstance : undefined));
}

/** Returns the data of an instance, or the instance if it has none. */
type Conversion = (instance: object) => unknown;

/** As `encodeValue`, without joining long parts. */
export function encodeInParts(
  value: unknown,
  bytesMax: number,
  advice: string,
  convert?: Conversion,
): EncodedParts {
  if (typeof value === 'string' && value.length < PART_LENGTH_MIN && !WIDE.test(value)) {
    // Fast path for the most common type.
    const text = 's' + uintToText(value.length) + value;
    if (text.length > bytesMax) throw tooLarge(bytesMax, advice);
    return text;
  }
  try {
    return new ValueEncoder(bytesMax, advice, convert).encode(value);
  } catch (error) {
    if (error instanceof ClusterError) throw error;
    throw new ClusterError('CLUSTER_VALUE_INVALID', `the value cannot be read: ${messageOf(error)}`);
  }
}

type Entries = ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>;

class ValueEncoder {
  private text = '';
  /** Everything before `text`. */
  private readonly parts: string[] = [];
  private partsLength = 0;
  private readonly path: (string | number)[] = [];
  private readonly holders: object[] = [];

  constructor(
    private readonly bytesMax: number,
    private readonly advice: string,
    private readonly convert: Conversion | undefined,
  ) {}

  encode(value: unknown): EncodedParts {
    this.write(value);
    this.room(0);
    return this.parts.length === 0 ? this.text : [...this.parts, this.text];
  }

  private write(value: unknown): void {
    if (this.text.length >= PART_LENGTH_MIN) this.endPart();
    switch (typeof value) {
      case 'string':
        this.writeText(value);
        return;
      case 'number':
        this.text += numberToText(value);
        return;
      case 'boolean':
        this.text += value ? 't' : 'f';
        return;
      case 'undefined':
        this.text += 'u';
        return;
      case 'bigint':
        this.room(0);
        this.text += bigintToText(value);
        return;
      case 'object':
        if (value === null) this.text += 'n';
        else this.writeObject(value);
        return;
      default:
        throw this.invalid(`a ${typeof value}`);
    }
  }

  private writeObject(value: object): void {
    if (types.isProxy(value)) throw this.invalid('a proxy');
    if (types.isUint8Array(value)) {
      this.room(value.byteLength);
      const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
      this.append('y', bytes.length, bytes.toString('latin1'));
      return;
    }
    if (this.holders.includes(value)) throw this.invalid('a circular reference');
    if (this.holders.length >= VALUE_DEPTH_MAX) throw this.invalid(`more than ${VALUE_DEPTH_MAX} levels`);
    this.holders.push(value);
    this.room(0);
    if (isPlain(value)) this.writeRecord(value);
    else if (!isPlain(Object.getPrototypeOf(value))) this.writeInstance(value);
    else if (Array.isArray(value)) this.writeList(value);
    else if (types.isDate(value)) this.text += 'D' + doubleToText(value.getTime());
    else if (types.isMap(value)) this.writeMap(value);
    else if (types.isSet(value)) this.writeSet(value);
    else this.writeInstance(value);
    this.holders.pop();
  }

  private writeInstance(instance: object): void {
    const data = this.convert ? this.convert(instance) : instance;
    if (data === instance) throw this.invalid(nameOf(instance));
    // The instance has taken a level already.
    if (typeof data === 'object' && data !== null && isPlain(data)) this.writeRecord(data);
    else this.write(data);
  }

  private writeText(text: string): void {
    this.room(text.length);
    if (WIDE.test(text)) this.append('w', text.length, Buffer.from(text, 'utf16le').toString('latin1'));
    else this.append('s', text.length, text);
  }

  private append(tag: string, length: number, content: string): void {
    this.text += tag + uintToText(length);
    if (content.length < PART_LENGTH_MIN) {
      this.text += content;
      return;
    }
    this.endPart();
    this.parts.push(content);
    this.partsLength += content.length;
  }

  private endPart(): void {
    // V8 has only linked the added texts. This joins them, and saves half of the time for garbage collection.
    this.text.charCodeAt(0);
    this.parts.push(this.text);
    this.partsLength += this.text.length;
    this.text = '';
  }

  /**
   * Reads the length and each item exactly once: peers reject a value whose count does not match its items
   * (W5).
   */
  private writeList(list: readonly unknown[]): void {
    const { length } = list;
    this.begin('a', length);
    for (let index = 0; index < length; index++) this.item(index, list[index]);
    if (list.length !== length)
      throw this.invalid('an array that changes while it is read; give a plain copy');
  }

  private writeRecord(record: object): void {
    if (Object.getOwnPropertySymbols(record).length > 0) throw this.invalid('a symbol as a key');
    const keys = Object.keys(record);
    this.begin('o', keys.length);
    for (const key of keys) {
      const property = Object.getOwnPropertyDescriptor(record, key);
      this.writeText(key);
      this.path.push(key);
      if (property?.get !== undefined || property?.set !== undefined) throw this.invalid('an accessor');
      this.write(property?.value);
      this.path.pop();
    }
  }

  private writeMap(map: ReadonlyMap<unknown, unknown>): void {
    const size = this.sizeOf(map);
    this.begin('m', size);
    let index = 0;
    for (const [key, value] of map) {
      this.item(index, key);
      this.item(index++, value);
    }
    if (index !== size) throw this.uneven(map);
  }

  private writeSet(set: ReadonlySet<unknown>): void {
    const size = this.sizeOf(set);
    this.begin('e', size);
    let index = 0;
    for (const value of set) this.item(index++, value);
    if (index !== size) throw this.uneven(set);
  }

  private sizeOf(holder: Entries): number {
    if (Object.hasOwn(holder, 'size') || Object.hasOwn(holder, Symbol.iterator)) throw this.uneven(holder);
    return holder.size;
  }

  private uneven(holder: Entries): ClusterError {
    const kind = types.isMap(holder) ? 'Map' : 'Set';
    return this.invalid(
      `a ${kind} with a size or an iterator of its own, or one that changes while it is read; give a plain copy`,
    );
  }

  private item(index: number, value: unknown): void {
    this.path.push(index);
    this.write(value);
    this.path.pop();
  }

  /** Each item takes at least one byte. */
  private begin(tag: string, count: number): void {
    this.room(count);
    this.text += tag + uintToText(count);
  }

  /**
   * Checked before anything that may be large is appended. Bounds values that grow exponentially through
   * shared references.
   */
  private room(bytes: number): void {
    if (this.partsLength + this.text.length + bytes > this.bytesMax)
      throw tooLarge(this.bytesMax, this.advice);
  }

  private invalid(what: string): ClusterError {
    const path = this.path.reduce<string>(
      (before, step) =>
        typeof step === 'string' && PLAIN_KEY.test(step)
          ? `${before}.${step}`
          : `${before}[${JSON.stringify(step)}]`,
      'value',
    );
    const shown = path.length > 200 ? `${path.slice(0, 200)}…` : path;
    return new ClusterError(
      'CLUSTER_VALUE_INVALID',
      `${shown} is ${what}, which cannot be stored or sent; supported are null, booleans, numbers, bigints, strings, arrays, ` +
        'plain objects, Map, Set, Date, Uint8Array and undefined. ' +
        (this.convert
          ? 'An instance needs toJSON() or public fields, and must be no error and no promise'
          : '{ ...object } copies the fields of an instance'),
    );
  }
}

function tooLarge(bytesMax: number, advice: string): ClusterError {
  return new ClusterError('CLUSTER_VALUE_TOO_LARGE', `the value exceeds ${bytesMax} bytes; ${advice}`);
}
