/**
 * Converts between bytes and texts of one byte per character. `Buffer.toString` and `Buffer.write` call these methods after they
 * have looked up the encoding, which takes as long as the conversion of a short text. Node does not document them, but all
 * supported versions have them.
 */

interface Latin1Buffer extends Buffer {
  latin1Slice(start: number, end: number): string;
  latin1Write(text: string, start: number, length: number): number;
}

/** The range must be within the buffer. */
export function readLatin1(buffer: Buffer, start: number, end: number): string {
  return (buffer as Latin1Buffer).latin1Slice(start, end);
}

/** The buffer must have room for the text. */
export function writeLatin1(buffer: Buffer, start: number, text: string): void {
  (buffer as Latin1Buffer).latin1Write(text, start, text.length);
}
