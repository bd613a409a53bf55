/**
 * Libraries that exist only as ES modules, which Jest cannot load by default. `scripts/bundle-libraries.mjs` copies the parts that
 * are named here into the published package.
 */
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import parse from 'parse-duration';

/** The encoding that a byte order mark at the start names; null without one. */
export const readByteOrderMark: (bytes: Uint8Array) => string | null = getBOMEncoding;

/** The milliseconds of a text such as `1.5h`. It skips what it does not know, and returns null if that is all. */
export const parseDuration: (text: string) => number | null = parse;
