/** Turns the bytes of files and requests into text. They are UTF-8 unless a byte order mark says otherwise, as Windows PowerShell writes one. */
import { getBOMEncoding as readByteOrderMark } from '@exodus/bytes/encoding-lite.js';

/** Returns the text of the next bytes. Throws an error that names the cause, and contains nothing of the text. */
export type Decode = (bytes: Uint8Array, isLast: boolean) => string;

/** `start`: at least the first two bytes. */
export function createDecoder(start: Uint8Array): Decode {
  const decoder = new TextDecoder(readByteOrderMark(start) ?? 'utf-8', { fatal: true });
  return (bytes, isLast) => {
    let text: string;
    try {
      text = decoder.decode(bytes, { stream: !isLast });
    } catch {
      throw new Error(`it has bytes that are not valid ${decoder.encoding.toUpperCase()}; save it as UTF-8`);
    }
    if (!text.includes('\0')) return text;
    throw new Error('it has a zero byte, as UTF-16 without a byte order mark does; save it as UTF-8');
  };
}

/** Throws like `Decode`. */
export function decodeText(bytes: Uint8Array): string {
  return createDecoder(bytes)(bytes, true);
}

/**
 * The content of a file with settings, with `\n` between its lines. Throws like `Decode`. Joined files have byte order marks in the
 * middle, and `copy` of Windows ends them with Ctrl-Z.
 */
export function savedText(bytes: Uint8Array): string {
  const text = decodeText(bytes);
  return (text.endsWith('\x1a') ? text.slice(0, -1) : text).replace(/\r+\n?/g, '\n').replaceAll('\ufeff', '');
}
