/** What an import is to write, as the key of its mark. */
import type { ImportRequest } from './import-request.js';

export interface ImportScope extends Pick<ImportRequest, 'existing' | 'includeTransient' | 'prefix'> {
  /** The digest of the whole file. */
  readonly file: string;
}

export const IMPORT_SPACE = 'import';
/** So many characters of a prefix fit into a key, whatever their size. */
const PREFIX_CHARS_MAX = 100;

export function keyOfScope({ file, existing, includeTransient, prefix }: ImportScope): string {
  // A prefix may end in half of a character, which the other nodes would read as another key.
  const start = Buffer.from(prefix.slice(0, PREFIX_CHARS_MAX)).toString();
  return [IMPORT_SPACE, file, existing, includeTransient, start].join(':');
}

export function readScope(key: string): ImportScope {
  const [, file = '', existing, includeTransient, ...prefix] = key.split(':');
  return {
    file,
    existing: existing === 'keep' ? 'keep' : 'replace',
    includeTransient: includeTransient === 'true',
    prefix: prefix.join(':'),
  };
}

/** The later import writes all that the earlier one would have written. */
export function coversScope(later: ImportScope, earlier: ImportScope): boolean {
  return (
    later.file === earlier.file &&
    earlier.prefix.startsWith(later.prefix) &&
    (later.existing === 'replace' || earlier.existing === 'keep') &&
    (later.includeTransient || !earlier.includeTransient)
  );
}

export function describeQuery({ existing, includeTransient, prefix }: ImportScope): string {
  return new URLSearchParams({
    existing,
    ...(includeTransient && { includeTransient: 'true' }),
    ...(prefix !== '' && { prefix }),
  }).toString();
}
