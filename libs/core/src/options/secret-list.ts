/**
 * Finds the secrets in a text (W3). A comma may separate two secrets or belong to a password, and a file may have comments. A piece of a
 * secret must admit no node, so a text is only split between generated keys, and has comments only beside them.
 */
import { isKey } from '../support/secret.js';
import { jsonTextsOf, unquoted } from '../support/typed-value.js';

/** Shorter secrets can be guessed despite slow key derivation. */
export const SECRET_BYTES_MIN = 16;

/** At least 128 bits in hex, also as a UUID. */
const HEX = /^(?:[\da-f]-?){32,}$/i;
/** At least 120 bits in either alphabet of base64. */
const BASE64 = /^(?=.*[a-z])(?=.*[A-Z])[\w+/-]{20,}={0,2}$/;
/** What people make passwords of: words, numbers and what joins them. */
const WORD = /[A-Z]?(?=[a-z]*[aeiouy])[a-z]{3,}|[A-Z][aeiouy][a-z]|\d{2,}|[-_]/g;
/** A random key of 32 characters has more words, or fewer capitals, about once in 5,000 times. A longer one has them more rarely still. */
const WORDS_SHARE_MAX = 0.75;
const CAPITALS_SHARE_MIN = 0.1;
/** `openssl` and `base64` break a long key into lines of these lengths. */
const FULL_LINE = /^(?:[\w+/-]{64}|[\w+/-]{76})$/;

/** Also lines that frame a text, such as those of PEM and YAML. Base64 can start with slashes, but has no spaces. */
const COMMENT = /^(?:#|(?:\/\/|;|--|rem\b).*\s|-----|[-=*_]+$)/i;
const ASSIGNMENT = /^(?:export\s+)?CLUSTER_SECRET\s*=/;

const LIST_RULE =
  'a JSON array, because it has a comma or a line break: ["one,secret"] if it is one secret, or ["new","old"] if it is a list';
const STRIPPED_RULE = `a JSON array with its double quotes, which a shell seems to have stripped. Put single quotes around it: '["one,secret"]' if it is one secret, or '["new","old"]' if it is a list`;
const COMMENT_RULE =
  'a JSON array and nothing else, because a part of it looks like a comment: ["the # secret"] if that belongs to it, with \\n for a line break, or ["secret"] if not';

/** The text may be meant in two ways. The rule names both, and contains nothing of the text. */
export interface Ambiguity {
  readonly rule: string;
}

/** The node sends with the first secret, and accepts all. */
export function secretsIn(text: string, isFile = false): readonly string[] | Ambiguity {
  const exact = jsonTextsOf(text)?.filter((secret) => secret.trim() !== '');
  if (exact !== undefined) return exact;
  const lines = text
    .split(/[\r\n]/)
    .map((line) => line.trim().replace(ASSIGNMENT, '').trim())
    .filter((line) => line !== '');
  const content = withoutComments(lines, isFile);
  const secrets = content
    .flatMap((line) => unquoted(line).split(',').map(unquoted))
    .filter((part) => part !== '');
  if (secrets.length > 1 && (!areGenerated(secrets) || isWrapped(content)))
    return { rule: /^\[[^"]*\]$/.test(unquoted(text)) ? STRIPPED_RULE : LIST_RULE };
  if (content.join('\n') !== lines.join('\n') && !areGenerated(secrets)) return { rule: COMMENT_RULE };
  return secrets;
}

/** One generator makes keys of one length. Parts of different lengths may be those of a password, or of base64 that was wrapped. */
function areGenerated(parts: readonly string[]): boolean {
  const others = parts.filter((part) => !isKey(part));
  return others.every(
    (part) => part.length === others[0]?.length && (HEX.test(part) || isRandomBase64(part)),
  );
}

function isRandomBase64(part: string): boolean {
  if (!BASE64.test(part)) return false;
  // Only an encoder pads, so such a key is never refused by chance.
  if (part.endsWith('=') && part.length % 4 === 0) return true;
  const shareOf = (pattern: RegExp): number => 1 - part.replace(pattern, '').length / part.length;
  return shareOf(WORD) <= WORDS_SHARE_MAX && shareOf(/[A-Z]/g) >= CAPITALS_SHARE_MIN;
}

function isWrapped(lines: readonly string[]): boolean {
  return lines.slice(0, -1).some((line) => FULL_LINE.test(line) && !isKey(line));
}

function withoutComments(lines: readonly string[], isFile: boolean): readonly string[] {
  // A password can start with `#`.
  const isPassword = lines.length === 1 && !(isFile && /\s|^#+$/.test(lines.join('')));
  return lines.filter((line) => isPassword || !COMMENT.test(line)).map(withoutComment);
}

function withoutComment(line: string): string {
  const [, head, comment = ''] = /^(.*?\S)(\s+(?:#|\/\/\s)[^,]*)/.exec(line) ?? [];
  if (head === undefined) return line;
  // In a passphrase, `#` may be a word, and what precedes it only a piece.
  const isComplete = head.length >= SECRET_BYTES_MIN && !/[^,\s]\s+[^,\s]/.test(head);
  return isComplete ? head : head + comment;
}
