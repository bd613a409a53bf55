/**
 * Finds the secrets in a text (W3). A comma may separate two secrets or belong to a password, and a file may have comments. What
 * cannot be a secret of its own admits no node.
 */
import { isKey } from '../../ports/secret.js';
import { jsonTextsOf, unquoted } from '../../ports/typed-value.js';

/** Shorter secrets can be guessed despite slow key derivation. */
export const SECRET_BYTES_MIN = 16;
/** A shorter part of a text is taken for a piece of a password. */
const PART_BYTES_MIN = 8;
/** A generated key is no piece of a password, so a word beside it is the weak secret that it replaces. */
const BESIDE_KEY_BYTES_MIN = 3;

/** Also lines that frame a text, such as those of PEM and YAML. Base64 can start with slashes, but has no spaces. */
const COMMENT = /^(?:#|(?:\/\/|;|--|rem\b).*\s|-----|[-=*_]+$)/i;
const ASSIGNMENT = /^(?:export\s+)?CLUSTER_SECRET\s*=/;

export interface SecretList {
  readonly secrets: readonly string[];
  /** What admits a node: the secrets, and other spellings of them. The node sends with the first. */
  readonly accepted: readonly string[];
  /** How the text was read, if it may be meant in another way. Contains nothing of the text. */
  readonly doubt?: string;
}

/** `raw`: the same file read as UTF-8, with all artefacts; undefined if the text is not from a file. */
export function secretsIn(text: string, raw?: string): SecretList {
  const exact = jsonTextsOf(text)?.filter((secret) => secret.trim() !== '');
  if (exact !== undefined)
    return { secrets: exact, accepted: [...exact, ...spellingsOf(exact, raw ?? text)] };
  const lines = contentOf(text, raw !== undefined);
  const parts = lines.flatMap((line) => line.split(',').map(unquoted)).filter((part) => part !== '');
  const sizes = parts.map((part) => Buffer.byteLength(part));
  // The longest part stays in any case: it is what this node shares with running nodes that split the same text.
  const bytesMin = Math.min(parts.some(isKey) ? BESIDE_KEY_BYTES_MIN : PART_BYTES_MIN, Math.max(...sizes));
  const secrets = parts.filter((part) => Buffer.byteLength(part) >= bytesMin);
  const accepted = [...new Set([...spellingsOf(secrets, raw ?? text), ...secrets])];
  if (parts.length < 2 || isGenerated(parts)) {
    const hasComment = raw === undefined && withoutComment(text.trim()) !== text.trim();
    const doubt =
      'the end of the secret looks like a comment, and is ignored. Write ["the # secret"] if it belongs to it';
    return hasComment
      ? { secrets, accepted: [...new Set([...accepted, text.trim()])], doubt }
      : { secrets, accepted };
  }
  const found =
    `commas or line breaks split the secret into ${parts.length} parts. ` +
    `Parts that admit a node by themselves: ${secrets.length}; ignored as too short: ${parts.length - secrets.length}`;
  const whole = lines.join('\n');
  if (whole.length < SECRET_BYTES_MIN)
    return { secrets, accepted, doubt: `${found}. Rotate to a longer secret` };
  // With the whole text, one rollout leads to the exact form.
  const doubt = `${found}. Write ["one,secret"] if it is one secret, or ["new","old"] if it is a list`;
  return { secrets, accepted: [...accepted, whole], doubt };
}

/** One generator makes hex or base64 of one length. Other parts may be those of a password, or of base64 that was wrapped. */
function isGenerated(parts: readonly string[]): boolean {
  const others = parts.filter((part) => !isKey(part));
  return others.every(
    (part) =>
      part.length >= SECRET_BYTES_MIN && part.length === others[0]?.length && /^[\w+/=-]+$/.test(part),
  );
}

/** The lines without comments. */
function contentOf(text: string, isFile: boolean): readonly string[] {
  const lines = text
    .split(/[\r\n]/)
    .map((line) => line.trim())
    .filter((line) => line !== '');
  // A password can start with `#`.
  const isPassword = lines.length === 1 && !(isFile && /\s|^#+$/.test(text.trim()));
  return lines
    .filter((line) => isPassword || !COMMENT.test(line))
    .map((line) => unquoted(withoutComment(line.replace(ASSIGNMENT, ''))));
}

function withoutComment(line: string): string {
  const [, head, comment = ''] = /^(.*?\S)(\s+(?:#|\/\/\s)[^,]*)/.exec(line) ?? [];
  if (head === undefined) return line;
  // In a passphrase, `#` may be a word, and what precedes it only a piece.
  const isComplete = head.length >= SECRET_BYTES_MIN && !/[^,\s]\s+[^,\s]/.test(head);
  return isComplete ? head : head + comment;
}

/**
 * Nodes of version 0.1 derive their keys from a secret together with its quotes, its comment or the zeros of UTF-16. Such a spelling
 * contains the whole secret, so accepting it gives nothing away, and these nodes can be replaced one by one.
 */
function spellingsOf(secrets: readonly string[], raw: string): readonly string[] {
  const skeletons = secrets.flatMap((secret) => {
    const skeleton = skeletonOf(secret);
    return skeleton.length >= Math.min(secret.length, PART_BYTES_MIN) ? [skeleton] : [];
  });
  return raw
    .split(/[,\n]/)
    .map((piece) => piece.trim())
    .filter((piece) => secrets.includes(piece) || skeletons.includes(skeletonOf(piece)));
}

function skeletonOf(text: string): string {
  const ascii = text.replace(/[^\t -~]/g, '').trim();
  return withoutComment(ascii.replace(ASSIGNMENT, ''))
    .replace(/["'`[\]]/g, '')
    .trim();
}
