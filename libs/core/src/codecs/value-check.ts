/** Validates the bytes of a store value from a peer (W5). Allocates nothing, and trusts no count. */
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
  TRUE,
  UNDEFINED,
  VALUE_BYTES_CAP,
  VALUE_DEPTH_MAX,
  WIDE,
} from './value-format.js';

/** True when the text is exactly one complete value within bounds. */
export function isValue(text: string): boolean {
  return text.length <= VALUE_BYTES_CAP && new ValueScan(text).isWhole();
}

class ValueScan {
  private at = 0;

  constructor(private readonly text: string) {}

  isWhole(): boolean {
    return this.value(0) && this.at === this.text.length;
  }

  private value(depth: number): boolean {
    switch (this.byte()) {
      case NULL:
      case UNDEFINED:
      case TRUE:
      case FALSE:
        return true;
      case INTEGER:
        return this.uint() >= 0;
      case DOUBLE:
      case DATE:
        return this.skip(8);
      case NARROW:
      case BYTES:
        return this.skip(this.uint());
      case WIDE:
        return this.skip(2 * this.uint());
      case BIGINT:
        return this.digits(this.uint());
      case LIST:
      case SET:
        return this.values(this.uint(), depth);
      case MAP:
        return this.values(2 * this.uint(), depth);
      case RECORD:
        return this.fields(this.uint(), depth);
      default:
        return false;
    }
  }

  /** Each value takes at least one byte, so a count above the remaining bytes is false. */
  private values(count: number, depth: number): boolean {
    if (!this.mayHold(count, depth)) return false;
    for (let left = count; left > 0; left--) if (!this.value(depth + 1)) return false;
    return true;
  }

  private fields(count: number, depth: number): boolean {
    if (!this.mayHold(count, depth)) return false;
    for (let left = count; left > 0; left--) {
      const tag = this.text.charCodeAt(this.at);
      if (tag !== NARROW && tag !== WIDE) return false;
      if (!this.value(depth + 1) || !this.value(depth + 1)) return false;
    }
    return true;
  }

  private mayHold(count: number, depth: number): boolean {
    return count >= 0 && count <= this.text.length - this.at && depth < VALUE_DEPTH_MAX;
  }

  private digits(length: number): boolean {
    const start = this.at;
    if (length < 1 || !this.skip(length)) return false;
    return /^-?[0-9a-f]+$/.test(this.text.substring(start, this.at));
  }

  private skip(bytes: number): boolean {
    if (bytes < 0) return false;
    this.at += bytes;
    return this.at <= this.text.length;
  }

  /** -1 for an invalid number. */
  private uint(): number {
    let value = 0;
    for (let scale = 1; scale <= Number.MAX_SAFE_INTEGER; scale *= 128) {
      const byte = this.byte();
      if (Number.isNaN(byte)) return -1;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value <= Number.MAX_SAFE_INTEGER ? value : -1;
    }
    return -1;
  }

  private byte(): number {
    return this.text.charCodeAt(this.at++);
  }
}
