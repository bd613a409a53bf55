/** Separates damage from other failures. Only damage lets a node go on without its file. */
import type { Answer } from './messages.js';

/** The content of a file is not what was written. */
export class Damage extends Error {}

/** The primary result codes of SQLite. */
const RESULTS = { ERROR: 1, BUSY: 5, READONLY: 8, CORRUPT: 11, CANTOPEN: 14, TOOBIG: 18, NOTADB: 26 };

/** `codes`: of the system, such as `EEXIST`, or results of SQLite. */
export function hasCode(error: unknown, ...codes: readonly (keyof typeof RESULTS | `E${string}`)[]): boolean {
  const { code, errcode = 0 } = Object(error) as { code?: string; errcode?: number };
  const result = Object.entries(RESULTS).find(([, number]) => (errcode & 0xff) === number);
  return codes.some((wanted) => wanted === (result?.[0] ?? code));
}

export function messageOf(error: unknown): string {
  return String(Reflect.get(Object(error), 'message') ?? error);
}

export function failureOf(error: unknown): Answer['failure'] {
  const remedy = hasCode(error, 'EACCES', 'EPERM', 'EROFS', 'READONLY', 'CANTOPEN')
    ? `; the directory and its files must be writable for the user of this process (${process.getuid?.() ?? 'no id'})`
    : isNoDirectory(error)
      ? '; the path must be a directory'
      : '';
  return { message: messageOf(error) + remedy, isDamage: error instanceof Damage };
}

/** Windows reports a path below a file as missing. */
function isNoDirectory(error: unknown): boolean {
  return (
    hasCode(error, 'ENOTDIR') ||
    (hasCode(error, 'ENOENT') && Reflect.get(Object(error), 'syscall') === 'mkdir')
  );
}
