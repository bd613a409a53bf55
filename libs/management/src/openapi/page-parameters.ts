/** Parameters of calls that list in pages. */
import { CURSOR, KEYS_PER_PAGE, KEYS_PER_PAGE_MAX } from '../limits.js';
import type { Parameter } from './operation.js';
import { between, byDefault, formed, text } from './schema.js';

export const cursorOf = (pattern: RegExp): Parameter<string> => ({
  ...formed(pattern, text('cursor from the previous page')),
  ifMalformed: 'cursor must be one that a page gave',
});

export const page = (prefix: string, limit: string) => ({
  prefix: text(prefix),
  limit: byDefault(KEYS_PER_PAGE, between(1, KEYS_PER_PAGE_MAX, limit)),
  cursor: cursorOf(CURSOR),
});
