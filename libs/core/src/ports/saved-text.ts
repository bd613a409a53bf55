/** Text as editors and shells save it. Windows PowerShell writes UTF-16, and Notepad may add a byte order mark. */

/** Undefined if the bytes are neither UTF-8 nor UTF-16. */
export function unicodeText(bytes: Uint8Array): string | undefined {
  try {
    return new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

/**
 * The content of a file with settings, with `\n` between its lines. What is not Unicode is read as Latin-1, which loses no byte.
 * Joined files have byte order marks in the middle, and `copy` of Windows ends them with Ctrl-Z.
 */
export function savedText(bytes: Uint8Array): string {
  const text = unicodeText(bytes) ?? Buffer.from(bytes).toString('latin1');
  return (text.endsWith('\x1a') ? text.slice(0, -1) : text).replace(/\r+\n?/g, '\n').replaceAll('\ufeff', '');
}

/** Without a byte order mark, the zero in the first character shows UTF-16. */
function encodingOf([first, second]: Uint8Array): string {
  if ((first === 0xff && second === 0xfe) || second === 0) return 'utf-16le';
  return (first === 0xfe && second === 0xff) || first === 0 ? 'utf-16be' : 'utf-8';
}
