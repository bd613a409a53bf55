import { existsSync } from 'node:fs';
import { basename, dirname, extname, join } from 'node:path';

export const PROGRAMS = join(__dirname, '../programs');

/** The bundle of this program, which starts faster. scripts/bundle-programs.ts creates it. Otherwise the program itself. */
export function programAt(path: string): string {
  const folder = process.env['PROGRAM_BUNDLES'];
  const part = dirname(path) === PROGRAMS ? 'programs' : '';
  const bundle = join(folder ?? '', part, `${basename(path, extname(path))}.js`);
  return folder !== undefined && existsSync(bundle) ? bundle : path;
}
