/**
 * Reads the fields of an untrusted message (W5). The first invalid field fails the reader. Later reads return
 * harmless defaults, so a decoder needs only one check, at its end.
 *
 * V8 optimizes a method for at most four classes. This class has three subclasses; a fourth would slow down all of them.
 */

import { isPrintable } from '../support/printable.js';
import { readLatin1 } from './latin1.js';
import { VERSIONS } from './versions.js';

/** Value of the eighth byte of a whole number, which is the last possible one. */
const SCALE_MAX = 128 ** 7;
const SMALL_INTEGERS = 2 ** 30;

/** Throws on invalid UTF-8. */
const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export class ByteReader {
  private readonly bytes: Buffer;
  private position = 0;
  private failed = false;

  constructor(
    bytes: Uint8Array,
    /** Version of the wire protocol in which the bytes were written. */
    readonly protocol: number = VERSIONS.max,
  ) {
    this.bytes = Buffer.isBuffer(bytes)
      ? bytes
      : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  get isFailed(): boolean {
    return this.failed;
  }

  /** All bytes were read, and all fields were valid. */
  get isComplete(): boolean {
    return !this.failed && this.position === this.bytes.length;
  }

  /** Fails the reader for a reason that only the caller can see. */
  fail(): void {
    this.failed = true;
  }

  byte(): number {
    if (!this.has(1)) return 0;
    return this.bytes[this.position++] ?? 0;
  }

  flag(): boolean {
    const value = this.byte();
    if (value > 1) this.failed = true;
    return value === 1;
  }

  /** A whole number in its shortest form, at most `max`. */
  uint(max: number = Number.MAX_SAFE_INTEGER): number {
    const { bytes } = this;
    let { position } = this;
    let value = 0;
    for (let scale = 1; position < bytes.length && scale <= SCALE_MAX; scale *= 128) {
      const byte = bytes[position++] as number;
      value += (byte & 0x7f) * scale;
      if (byte > 0x7f) continue;
      if (this.failed || value > max || (byte === 0 && scale > 1)) break;
      this.position = position;
      // V8 keeps a result of floating-point operations in an object of its own, unless it is converted.
      return value < SMALL_INTEGERS ? value | 0 : value;
    }
    this.failed = true;
    return 0;
  }

  /** A whole number below 2^32 in four bytes, big-endian. */
  uint32(): number {
    if (!this.has(4)) return 0;
    const value = this.bytes.readUInt32BE(this.position);
    this.position += 4;
    return value;
  }

  number(): number {
    if (!this.has(8)) return 0;
    const value = this.bytes.readDoubleBE(this.position);
    this.position += 8;
    if (!Number.isFinite(value)) this.failed = true;
    return value;
  }

  ms(): number {
    const value = this.number();
    if (value < 0) this.failed = true;
    return value;
  }

  hex(bytes: number): string {
    if (!this.has(bytes)) return '';
    return this.bytes.toString('hex', this.position, (this.position += bytes));
  }

  /** Text of 1 to `bytesMax` bytes without control characters, safe to log. */
  text(bytesMax: number): string {
    const length = this.uint(bytesMax);
    if (length === 0) this.failed = true;
    if (!this.has(length)) return '';
    const start = this.position;
    const end = (this.position += length);
    let isAscii = true;
    for (let at = start; at < end; at++) {
      const byte = this.bytes[at] ?? 0;
      if (byte < 0x20 || byte === 0x7f) this.failed = true;
      if (byte > 0x7f) isAscii = false;
    }
    return isAscii ? readLatin1(this.bytes, start, end) : this.unicode(start, end);
  }

  /** Any well-formed text of 1 to `bytesMax` bytes of UTF-8. The length 0 is valid only with `ifEmpty`. */
  utf8(bytesMax: number, ifEmpty?: string): string {
    const length = this.uint(bytesMax);
    if (length === 0 && ifEmpty !== undefined) return ifEmpty;
    if (length === 0) this.failed = true;
    if (!this.has(length)) return '';
    const start = this.position;
    const end = (this.position += length);
    for (let at = start; at < end; at++) if ((this.bytes[at] ?? 0) > 0x7f) return this.wellFormed(start, end);
    return readLatin1(this.bytes, start, end);
  }

  /** `length` bytes, each as one character. */
  latin1(length: number): string {
    if (!this.has(length)) return '';
    return readLatin1(this.bytes, this.position, (this.position += length));
  }

  /** A list of at most `max` items that take at least `bytesEach` bytes each. */
  list<Item>(max: number, bytesEach: number, read: () => Item): Item[] {
    const items: Item[] = [];
    for (let left = this.count(max, bytesEach); left > 0 && !this.isFailed; left--) items.push(read());
    return items;
  }

  /** Number of bytes read. */
  get taken(): number {
    return this.position;
  }

  /** A copy of the bytes read since position `taken`. */
  since(taken: number): Uint8Array {
    return Uint8Array.prototype.slice.call(this.bytes, taken, this.position);
  }

  /** Peeks at the six bytes after the next text, as a number; -1 when fewer are left. */
  cacheKey(): number {
    const start = this.position + 1 + (this.bytes[this.position] ?? 0);
    return start + 6 > this.bytes.length ? -1 : this.bytes.readUIntBE(start, 6);
  }

  /** Consumes `expected` if the next bytes are equal to it. */
  takes(expected: Uint8Array): boolean {
    const { bytes, position } = this;
    if (this.failed || position + expected.length > bytes.length) return false;
    for (let at = 0; at < expected.length; at++) if (bytes[position + at] !== expected[at]) return false;
    this.position += expected.length;
    return true;
  }

  /** Returns the next text, its length byte and `beside` more bytes, without consuming them. */
  protected ahead(beside: number): string {
    const length = this.bytes[this.position] ?? 0;
    return readLatin1(
      this.bytes,
      this.position,
      Math.min(this.position + length + beside, this.bytes.length),
    );
  }

  /** Consumes bytes that `ahead` returned. */
  protected skip(bytes: number): void {
    if (this.has(bytes)) this.position += bytes;
  }

  /**
   * Reads an item count. Fails when the remaining bytes cannot hold that many items of at least `bytesEach`.
   */
  count(max: number, bytesEach: number): number {
    return this.uint(Math.min(max, Math.floor((this.bytes.length - this.position) / bytesEach)));
  }

  /** All remaining bytes, as a view. */
  rest(): Uint8Array {
    const start = this.position;
    this.position = this.bytes.length;
    return this.bytes.subarray(start);
  }

  private unicode(start: number, end: number): string {
    const text = this.wellFormed(start, end);
    if (!isPrintable(text)) this.failed = true;
    return text;
  }

  private wellFormed(start: number, end: number): string {
    try {
      return utf8.decode(this.bytes.subarray(start, end));
    } catch {
      this.failed = true;
      return '';
    }
  }

  private has(bytes: number): boolean {
    if (this.failed || this.position + bytes > this.bytes.length) this.failed = true;
    return !this.failed;
  }
}
