/**
 * Checks untrusted JSON before it is parsed. Deep nesting makes parsing slow, and some numbers would silently
 * lose precision.
 */
import { isKeptExactly } from './exact-number.js';
import { DEPTH_MAX } from '../limits.js';
import { badRequest } from './problem.js';
import { decodeText, messageOf } from '@nest-cluster/core/internal';

const SHOWN_CHARS = 40;

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const MINUS = 0x2d;
const ZERO = 0x30;
const NINE = 0x39;
const OPENING = new Set([0x5b, 0x7b]);
const CLOSING = new Set([0x5d, 0x7d]);
const NUMBER = /[-+.\deE]+/y;

export function parseJson(bytes: Uint8Array, depthMax = DEPTH_MAX): unknown {
  const text = decodeBody(bytes);
  inspect(text, depthMax);
  try {
    return JSON.parse(text);
  } catch (error) {
    // The rest of the parser's message quotes the body.
    const [where = ''] = / at position \d+/.exec(messageOf(error)) ?? [];
    throw badRequest(
      `the body is not JSON${where}: texts need double quotes, and comments, trailing commas, NaN and Infinity are not allowed`,
    );
  }
}

function decodeBody(bytes: Uint8Array): string {
  try {
    return decodeText(bytes);
  } catch (error) {
    throw badRequest(`the body is not JSON: ${messageOf(error)}`);
  }
}

/**
 * Throws if the text is nested too deeply, or contains a number that would lose precision. The parser checks
 * the syntax.
 */
function inspect(text: string, depthMax: number): void {
  let depth = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) at = endOfText(text, at);
    else if (OPENING.has(code)) depth++;
    else if (CLOSING.has(code)) depth--;
    else if (code === MINUS || (code >= ZERO && code <= NINE)) at = inspectNumber(text, at);
    if (depth > depthMax) throw badRequest(`the body has more than ${depthMax} levels`);
  }
}

/** End of the string that starts here. */
function endOfText(text: string, begin: number): number {
  let at = begin + 1;
  while (at < text.length && text.charCodeAt(at) !== QUOTE) at += text.charCodeAt(at) === BACKSLASH ? 2 : 1;
  return at;
}

/** End of the number that starts here. */
function inspectNumber(text: string, begin: number): number {
  NUMBER.lastIndex = begin;
  const [literal = ''] = NUMBER.exec(text) ?? [];
  if (isKeptExactly(literal)) return begin + literal.length - 1;
  const shown = literal.length > SHOWN_CHARS ? `${literal.slice(0, SHOWN_CHARS)}…` : literal;
  throw badRequest(`the number ${shown} cannot be kept exactly; send it as text`);
}
