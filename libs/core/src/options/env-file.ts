/** Looks into `.env` files. The application loads them, not this module. */
import { readFileSync, statSync } from 'node:fs';
// Not a named import: older versions of Bun lack `parseEnv`, and only tests need it.
import util from 'node:util';
import type { Environment } from '../backend/cluster-strategy.js';

const BYTES_MAX = 1024 * 1024;

/** The variables in the usual files of a server. `.env.test` is meant for tests, so it is left out. */
export function readServerEnvFiles(): Environment[] {
  const paths = ['', '.dev', '.development', '.production'].flatMap((mode) => [
    `.env${mode}`,
    `.env${mode}.local`,
  ]);
  return paths.map((path) => util.parseEnv(contentOf(path).trimStart()) as Environment);
}

/**
 * Windows PowerShell saves `.env` as UTF-16. Its readers then find no variable and say nothing, so the node would run with its
 * defaults. Returns a note for the log, without any value of the file.
 */
export function unreadEnvFile(env: Environment, path = '.env'): readonly string[] {
  const content = contentOf(path);
  if (!content.includes('\0')) return [];
  // `>>` appends UTF-16 to a file in UTF-8.
  const text = content.replaceAll('\0', '').replaceAll('\ufffd', '');
  const names = Array.from(text.matchAll(/^[ \t]*(?:export +)?(CLUSTER_\w+) *=/gm), ([, name = '']) => name);
  const unread = names.filter((name) => env[name] === undefined);
  return unread.length === 0
    ? []
    : [`${path} is in UTF-16, so ${unread.join(', ')} had no effect: save it as UTF-8`];
}

/** The text as the application's reader sees it, with all its damage. Empty if the file cannot be read. */
function contentOf(path: string): string {
  try {
    // Password managers make it a pipe, whose reader would wait.
    const stats = statSync(path);
    return stats.isFile() && stats.size <= BYTES_MAX ? readFileSync(path, 'utf8') : '';
  } catch {
    return '';
  }
}
