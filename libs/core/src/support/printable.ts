/** Makes untrusted text safe for a log line and for a field of the wire format. */

/** Characters that terminals or log readers treat as commands or line breaks. */
const CONTROL = /[\p{Cc}\p{Zl}\p{Zp}]/u;
/** Also invisible characters, with which a name could look like another one. */
const CONTROLS = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\ufffd]+/gu;
const SHOWN_CHARS = 100;

export function isPrintable(text: string): boolean {
  return !CONTROL.test(text);
}

/** The text on one line, cut to at most `bytesMax` bytes of UTF-8, never empty. */
export function printable(text: string, bytesMax: number): string {
  const line = text.slice(0, bytesMax).replace(CONTROLS, ' ').trim();
  const bytes = Buffer.from(line);
  if (bytes.length <= bytesMax) return line || '-';
  // A character that was cut in two decodes to U+FFFD. Drop it.
  return bytes.subarray(0, bytesMax).toString().replace(CONTROLS, '').trim() || '-';
}

/** Shows line breaks, terminal escapes and changes of the writing direction as in a string of JavaScript. */
export function escaped(text: string): string {
  return text.replace(/[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu, (character) =>
    character === '\n' ? '\\n' : `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** The start of a value that an error repeats. */
export function shorten(text: string): string {
  return text.length > SHOWN_CHARS ? `${text.slice(0, SHOWN_CHARS)}…` : text;
}
