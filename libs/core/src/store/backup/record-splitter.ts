/**
 * Cuts a text into its outermost JSON objects without parsing them. It follows brackets and not line ends, so a formatter may have indented
 * the file, or joined it into one array. `JSON.parse()` can take twenty times the memory of its text, so all bounds apply here.
 */
import { ClusterError } from '@nest-cluster/protocol';

export interface RecordText {
  readonly text: string;
  /** The line in which it begins. */
  readonly line: number;
}

export interface FileLimits {
  readonly valueBytesMax: number;
  readonly storeBytesMax: number;
}

/** `undefined` has one byte in the store, and about this many characters in a file. */
const CHARS_PER_BYTE_MAX = 20;
/** A record of this size is always parsed. That leaves room for a job, and lets the store name the key of a value that is too large. */
const RECORD_BYTES_MIN = 1024 * 1024;
/** Each record counts as this long at least. An entry takes memory even if it is empty. */
const RECORD_CHARS_MIN = 1_000;
/** A value has up to 64 levels. A `Map` takes three levels of JSON, and the record of a job adds a few. */
const DEPTH_MAX = 200;
/** The most white space between two records, in characters. */
const GAP_CHARS_MAX = 65_536;
/** No value weighs more than this for each of its bytes in the store. */
const WEIGHT_PER_BYTE_MAX = 1.6;
/** A `Map`, a `Set` or a `Buffer` has at least so many bytes in the store, and takes a hundred times as many in memory. */
const TYPED_BYTES_MIN = 2;
/** The longest escape of one character, as in `\u00e9`. */
const ESCAPE_CHARS = 6;

const GAP = ' \t\r\n[],';
const TYPE_MARK = /\{\s*"\$"\s*:\s*"\w{1,9}"/y;

export class RecordSplitter {
  private readonly recordBytesMax: number;
  private readonly recordCharsMax: number;
  private readonly fileCharsMax: number;
  private place: 'structure' | 'string' | 'escape' = 'structure';
  private depth = 0;
  private line = 1;
  private firstLine = 1;
  /** The part of the current record that came in earlier slices. */
  private begun = '';
  private gapChars = 0;
  private fileChars = 0;

  constructor({ valueBytesMax, storeBytesMax }: FileLimits) {
    this.recordBytesMax = Math.max(valueBytesMax, RECORD_BYTES_MIN);
    this.recordCharsMax = CHARS_PER_BYTE_MAX * this.recordBytesMax;
    this.fileCharsMax = this.recordCharsMax + CHARS_PER_BYTE_MAX * storeBytesMax;
  }

  /** This record does not count for the size of the file. */
  exempt({ text }: RecordText): void {
    this.fileChars -= Math.max(text.length, RECORD_CHARS_MIN);
  }

  /** Yields the records that this slice completes. Text that begins no object is yielded too, and the reader refuses it. */
  *split(slice: string): Generator<RecordText> {
    this.fileChars += slice.length;
    if (this.fileChars > this.fileCharsMax)
      throw new Error(
        'it unpacks to far more than this store can hold; raise store.bytesMax, or export only a prefix',
      );
    for (let at = this.skipGap(slice, 0); at < slice.length; at = this.skipGap(slice, at)) {
      if (this.depth === 0 && slice[at] !== '{') return yield { text: slice.slice(at), line: this.line };
      const end = this.scanRecord(slice, at);
      this.begun += slice.slice(at, end);
      at = end;
      if (this.begun.length > this.recordCharsMax)
        throw new Error(
          `line ${this.firstLine} has more than ${this.recordCharsMax} characters, so its value exceeds store.maxValueBytes`,
        );
      if (this.depth === 0) yield this.takeRecord();
    }
  }

  /** The record that the end of the file has cut off. */
  get rest(): RecordText | undefined {
    return this.begun === '' ? undefined : { text: this.begun, line: this.firstLine };
  }

  private skipGap(slice: string, from: number): number {
    if (this.depth > 0) return from;
    let at = from;
    for (; at < slice.length && GAP.includes(slice.charAt(at)); at++) if (slice[at] === '\n') this.line++;
    this.firstLine = this.line;
    this.gapChars += at - from;
    if (this.gapChars > GAP_CHARS_MAX)
      throw new Error(`more than ${GAP_CHARS_MAX} characters in a row are blank`);
    return at;
  }

  /** Returns the place after the record, or the end of the slice. */
  private scanRecord(slice: string, from: number): number {
    for (let at = from; at < slice.length; at++) {
      const char = slice[at];
      if (this.place === 'escape') this.place = 'string';
      else if (this.place === 'string') {
        if (char === '\\') this.place = 'escape';
        else if (char === '"') this.place = 'structure';
      } else if (char === '"') this.place = 'string';
      else if (char === '\n') this.line++;
      else if ((char === '}' || char === ']') && --this.depth === 0) return at + 1;
      else if ((char === '{' || char === '[') && ++this.depth > DEPTH_MAX)
        throw new Error(`line ${this.line} is nested more deeply than any value may be`);
    }
    return slice.length;
  }

  private takeRecord(): RecordText {
    const { begun: text, firstLine: line } = this;
    this.begun = '';
    this.gapChars = 0;
    this.fileChars += Math.max(0, RECORD_CHARS_MIN - text.length);
    if (text.length > this.recordBytesMax && estimateBytes(text) > this.recordBytesMax)
      throw new ClusterError(
        'CLUSTER_VALUE_TOO_LARGE',
        `the value in line ${line} exceeds store.maxValueBytes; raise that option, or remove the line and import with acceptEdits`,
      );
    return { text, line };
  }
}

/** A lower bound of a record's size in the store. Elements, containers and text add to its weight, and marks of types are counted apart. */
function estimateBytes(text: string): number {
  let weight = 0;
  let typed = 0;
  for (let at = 0; at < text.length; at++) {
    const char = text[at];
    if (char === ',' || char === '[') weight++;
    else if (char === '{') {
      TYPE_MARK.lastIndex = at;
      if (TYPE_MARK.test(text)) {
        at = TYPE_MARK.lastIndex - 1;
        if (!text.endsWith('"undefined"', at + 1)) typed++;
      } else weight++;
    } else if (char === '"') {
      const start = at++;
      while (text[at] !== '"') at += text[at] === '\\' ? 2 : 1;
      // The name of the content, and empty bytes, belong to the mark.
      if (at > start + 1 && !text.startsWith('"v"', start)) weight += 1 + (at - start - 1) / ESCAPE_CHARS;
    }
  }
  return Math.max(weight / WEIGHT_PER_BYTE_MAX, typed * TYPED_BYTES_MIN);
}
