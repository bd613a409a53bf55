/**
 * Wire format of store values: a tag, then the content.
 *
 * - `n` null, `u` undefined, `t` true, `f` false
 * - `i` integer, zigzag in seven bits per byte; `d` any other number, 8 bytes; `b` bigint, hexadecimal digits
 * - `s` text of characters up to U+00FF, one byte each; `w` any text, two bytes each
 * - `a` list, `o` object: pairs of text and value, `m` map, `e` set
 * - `D` date, 8 bytes; `y` bytes
 *
 * The bytes are held in a string of one byte per character. It is immutable, costs 16 bytes of overhead, and
 * allows substrings without a copy.
 */

/** The tags, as character codes. */
export const NULL = 0x6e;
export const UNDEFINED = 0x75;
export const TRUE = 0x74;
export const FALSE = 0x66;
export const INTEGER = 0x69;
export const DOUBLE = 0x64;
export const BIGINT = 0x62;
export const NARROW = 0x73;
export const WIDE = 0x77;
export const LIST = 0x61;
export const RECORD = 0x6f;
export const MAP = 0x6d;
export const SET = 0x65;
export const DATE = 0x44;
export const BYTES = 0x79;

/** Maximum nesting depth. */
export const VALUE_DEPTH_MAX = 64;

/**
 * Largest value accepted from a peer, whatever the local limit, in bytes. Also the largest configurable
 * limit.
 */
export const VALUE_BYTES_CAP = 16 * 1024 * 1024;

/** Above this, an integer takes as many bytes as a double. */
const INTEGER_MAX = 2 ** 45;

const scratch = new Float64Array(1);
const scratchBytes = new Uint8Array(scratch.buffer);

export function doubleToText(value: number): string {
  scratch[0] = value;
  const [a = 0, b = 0, c = 0, d = 0, e = 0, f = 0, g = 0, h = 0] = scratchBytes;
  return String.fromCharCode(a, b, c, d, e, f, g, h);
}

export function textToDouble(text: string, at: number): number {
  for (let index = 0; index < 8; index++) scratchBytes[index] = text.charCodeAt(at + index);
  return scratch[0] ?? 0;
}

export function uintToText(value: number): string {
  if (value < 0x80) return String.fromCharCode(value);
  let text = '';
  let rest = value;
  for (; rest > 0x7f; rest = Math.floor(rest / 128)) text += String.fromCharCode((rest % 128) | 0x80);
  return text + String.fromCharCode(rest);
}

/** With its tag. */
export function numberToText(value: number): string {
  if (!Number.isInteger(value) || value > INTEGER_MAX || value < -INTEGER_MAX || Object.is(value, -0))
    return 'd' + doubleToText(value);
  return 'i' + uintToText(value < 0 ? -2 * value - 1 : 2 * value);
}

/** With its tag. */
export function bigintToText(value: bigint): string {
  const digits = value.toString(16);
  return 'b' + uintToText(digits.length) + digits;
}
