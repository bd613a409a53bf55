/** Decodes store values (S9). Skips all checks, because only text that passed `isValue` reaches it. */
import {
  BIGINT,
  BYTES,
  DATE,
  DOUBLE,
  FALSE,
  INTEGER,
  LIST,
  MAP,
  NARROW,
  NULL,
  RECORD,
  SET,
  textToDouble,
  TRUE,
  WIDE,
} from './value-format.js';

const MINUS = 0x2d;

/** A substring keeps its whole parent string in memory. Beyond this length it is copied. */
const KEPT_WHOLE_MAX = 1_024;
/** V8 itself copies shorter substrings. */
const COPIED_BELOW = 13;

/** Result of `decodeValue`. */
export interface Decoded {
  readonly value: unknown;
  /** The value contains no bytes, `Map`, `Set` or `Date`, so freezing makes it immutable. */
  readonly isPlain: boolean;
}

/** Decodes text that passed `isValue`. With `freeze`, records and lists are frozen. */
export function decodeValue(text: string, freeze: boolean): Decoded {
  const decoder = new ValueDecoder(text, freeze);
  const value = decoder.read();
  return { value, isPlain: decoder.isPlain };
}

class ValueDecoder {
  isPlain = true;
  private at = 0;

  constructor(
    private readonly text: string,
    private readonly freeze: boolean,
  ) {}

  read(): unknown {
    switch (this.byte()) {
      case NULL:
        return null;
      case TRUE:
        return true;
      case FALSE:
        return false;
      case INTEGER:
        return unzigzag(this.uint());
      case DOUBLE:
        return this.double();
      case BIGINT:
        return this.bigint();
      case NARROW:
        return this.narrow(this.uint());
      case WIDE:
        return this.wide(this.uint());
      case LIST:
        return this.list(this.uint());
      case RECORD:
        return this.record(this.uint());
      case MAP:
        return this.map(this.uint());
      case SET:
        return this.set(this.uint());
      case DATE:
        this.isPlain = false;
        return new Date(this.double());
      case BYTES:
        return this.bytes(this.uint());
      default:
        return undefined;
    }
  }

  private list(count: number): unknown[] {
    const list: unknown[] = [];
    for (let left = count; left > 0; left--) list.push(this.read());
    return this.freeze ? (Object.freeze(list) as unknown[]) : list;
  }

  private record(count: number): object {
    const record: Record<string, unknown> = {};
    for (let left = count; left > 0; left--) {
      const key = this.byte() === NARROW ? this.narrow(this.uint()) : this.wide(this.uint());
      const value = this.read();
      if (key === '__proto__')
        Object.defineProperty(record, key, { value, configurable: true, enumerable: true, writable: true });
      else record[key] = value;
    }
    return this.freeze ? Object.freeze(record) : record;
  }

  private map(count: number): Map<unknown, unknown> {
    this.isPlain = false;
    const map = new Map<unknown, unknown>();
    for (let left = count; left > 0; left--) {
      const key = this.read();
      map.set(key, this.read());
    }
    return map;
  }

  private set(count: number): Set<unknown> {
    this.isPlain = false;
    const set = new Set<unknown>();
    for (let left = count; left > 0; left--) set.add(this.read());
    return set;
  }

  private bytes(length: number): Uint8Array {
    this.isPlain = false;
    const part = this.text.slice(this.at, (this.at += length));
    const bytes = new Uint8Array(length);
    Buffer.from(bytes.buffer).write(part, 'latin1');
    return bytes;
  }

  private bigint(): bigint {
    const digits = this.narrow(this.uint());
    return digits.charCodeAt(0) === MINUS ? -BigInt(`0x${digits.slice(1)}`) : BigInt(`0x${digits}`);
  }

  private narrow(length: number): string {
    const { text, at } = this;
    this.at = at + length;
    const part = text.substring(at, at + length);
    if (length < COPIED_BELOW || text.length <= KEPT_WHOLE_MAX || length * 2 > text.length) return part;
    return Buffer.from(part, 'latin1').toString('latin1');
  }

  private wide(length: number): string {
    const part = this.text.substring(this.at, (this.at += 2 * length));
    return Buffer.from(part, 'latin1').toString('utf16le');
  }

  private double(): number {
    const value = textToDouble(this.text, this.at);
    this.at += 8;
    return value;
  }

  private uint(): number {
    let byte = this.byte();
    if (byte < 0x80) return byte;
    let value = byte & 0x7f;
    for (let scale = 128; byte > 0x7f; scale *= 128) {
      byte = this.byte();
      value += (byte & 0x7f) * scale;
    }
    return value;
  }

  private byte(): number {
    return this.text.charCodeAt(this.at++);
  }
}

function unzigzag(value: number): number {
  return value % 2 === 0 ? value / 2 : -(value + 1) / 2;
}
