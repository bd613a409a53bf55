/**
 * Writes the fields of a message into a reused buffer. A value that does not fit its field is a bug of this
 * node, not of a peer: it throws.
 */
import { ClusterError } from '@nest-cluster/protocol';
import { isPrintable } from '../support/printable.js';
import { writeLatin1 } from './latin1.js';
import { VERSIONS } from './versions.js';

const START_BYTES = 4_096;
/** A larger buffer is not reused, so one large message does not hold its memory forever. */
const KEPT_BYTES_MAX = 64 * START_BYTES;
const UINT_BYTES_MAX = 8;
const FOUR_BYTES = 2 ** 28;
/** Up to this length, a loop copies texts and bytes faster than a native call. */
const SHORT = 64;
const HEX = /^[0-9a-f]*$/;

export class ByteWriter {
  /** Version of the wire protocol in which the current message is written. */
  protocol: number = VERSIONS.max;
  private buffer = Buffer.allocUnsafeSlow(START_BYTES);
  private length = 0;

  /** Discards an unfinished message. */
  start(protocol: number = VERSIONS.max): this {
    this.protocol = protocol;
    this.length = 0;
    return this;
  }

  /** All bytes since `start`, in their own memory. */
  finish(): Buffer {
    const { length, buffer } = this;
    if (buffer.length > KEPT_BYTES_MAX) {
      this.buffer = Buffer.allocUnsafeSlow(START_BYTES);
      // Copying a large message takes as long as writing it.
      if (length > buffer.length / 2) return buffer.subarray(0, length);
    }
    const bytes = Buffer.allocUnsafe(length);
    if (length > SHORT) buffer.copy(bytes, 0, 0, length);
    else for (let at = 0; at < length; at++) bytes[at] = buffer[at] as number;
    return bytes;
  }

  /** Number of bytes since `start`. */
  get written(): number {
    return this.length;
  }

  /** Discards everything after position `written`. */
  rewind(written: number): void {
    this.length = written;
  }

  /** A copy of the bytes written since position `written`. */
  since(written: number): Uint8Array {
    return Uint8Array.prototype.slice.call(this.buffer, written, this.length);
  }

  byte(value: number): void {
    this.need(1);
    this.buffer[this.length++] = value;
  }

  flag(value: boolean): void {
    this.byte(value ? 1 : 0);
  }

  /** A whole number from 0 to 2^53 - 1, seven bits per byte, lowest first. */
  uint(value: number): void {
    if (!Number.isSafeInteger(value) || value < 0) throw unwritable('a whole number', value);
    this.need(UINT_BYTES_MAX);
    const { buffer } = this;
    let { length } = this;
    let rest = value;
    // Times and revisions are large, and shifts are faster than divisions. A shift keeps the lowest bits of any safe integer.
    if (value >= FOUR_BYTES) {
      for (let shift = 0; shift < 28; shift += 7) buffer[length++] = (value >>> shift) | 0x80;
      rest = value / FOUR_BYTES;
    }
    let bits = rest | 0;
    for (; bits > 0x7f; bits >>>= 7) buffer[length++] = bits | 0x80;
    buffer[length] = bits;
    this.length = length + 1;
  }

  /** A whole number below 2^32 in four bytes, big-endian. */
  uint32(value: number): void {
    if (value >>> 0 !== value) throw unwritable('a whole number below 2^32', value);
    this.need(4);
    this.length = this.buffer.writeUInt32BE(value, this.length);
  }

  /** Any finite number, as a double. */
  number(value: number): void {
    if (!Number.isFinite(value)) throw unwritable('a finite number', value);
    this.need(8);
    this.length = this.buffer.writeDoubleBE(value, this.length);
  }

  /** A duration or wall-clock time in milliseconds; not negative. */
  ms(value: number): void {
    if (!(value >= 0)) throw unwritable('a time', value);
    this.number(value);
  }

  /** Hexadecimal digits, packed two per byte, without a length. */
  hex(digits: string, bytes: number): void {
    if (digits.length !== bytes * 2 || !HEX.test(digits))
      throw unwritable(`${bytes * 2} hexadecimal digits`, digits);
    this.need(bytes);
    this.buffer.write(digits, this.length, 'hex');
    this.length += bytes;
  }

  /** Text of 1 to `bytesMax` bytes of UTF-8 without control characters. */
  text(value: string, bytesMax: number): void {
    const bytes = Buffer.byteLength(value);
    if (bytes === 0 || bytes > bytesMax || !isPrintable(value))
      throw unwritable(`a text of 1 to ${bytesMax} bytes without control characters`, value);
    this.uint(bytes);
    this.need(bytes);
    this.length += this.buffer.write(value, this.length, bytes === value.length ? 'latin1' : 'utf8');
  }

  /** Any text of 1 to `bytesMax` bytes of UTF-8. */
  utf8(value: string, bytesMax: number): void {
    if (value.length <= SHORT && value.length <= bytesMax && this.shortAscii(value)) return;
    const bytes = Buffer.byteLength(value);
    if (bytes === 0 || bytes > bytesMax) throw unwritable(`a text of 1 to ${bytesMax} bytes`, value);
    this.uint(bytes);
    this.need(bytes);
    this.length += this.buffer.write(value, this.length, bytes === value.length ? 'latin1' : 'utf8');
  }

  /** Each character as one byte, without a length. */
  latin1(text: string): void {
    this.need(text.length);
    writeLatin1(this.buffer, this.length, text);
    this.length += text.length;
  }

  /** Bytes up to the end of the message, without a length. */
  rest(bytes: Uint8Array): void {
    this.need(bytes.length);
    this.buffer.set(bytes, this.length);
    this.length += bytes.length;
  }

  /** Writes the text if it is ASCII. For short texts that is faster than a native call. */
  private shortAscii(value: string): boolean {
    const { length } = value;
    this.need(length + 1);
    const { buffer, length: start } = this;
    for (let at = 0; at < length; at++) {
      const code = value.charCodeAt(at);
      if (code > 0x7f) return false;
      buffer[start + 1 + at] = code;
    }
    if (length === 0) return false;
    buffer[start] = length;
    this.length = start + 1 + length;
    return true;
  }

  private need(bytes: number): void {
    const needed = this.length + bytes;
    if (needed <= this.buffer.length) return;
    const larger = Buffer.allocUnsafeSlow(Math.max(needed, this.buffer.length * 2));
    this.buffer.copy(larger, 0, 0, this.length);
    this.buffer = larger;
  }
}

function unwritable(what: string, value: unknown): ClusterError {
  return new ClusterError('CLUSTER_INVARIANT_BROKEN', `cannot be sent: ${String(value)} is not ${what}`);
}
