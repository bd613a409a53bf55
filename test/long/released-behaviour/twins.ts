/** Recognises a spec of a release that says the same as a later one, so that it need not run again. */
import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export const PRODUCT = /^libs\/[^/]+\/src\/.*(?<!\.spec|\.fixture)\.c?ts$/;
const IMPORT = /^(?:import|export) (?:[^;']*from )?'([^']+)';$/gm;

/** Covers the spec and its fixtures, apart from their places, their indentation and the marks of tiers. */
export function hashSpec(checkout: string, spec: string): string {
  const paths = new Set([spec]);
  const parts: string[] = [];
  for (const path of paths) {
    const text = readFileSync(join(checkout, path), 'utf8').replace(IMPORT, (line, from: string) => {
      const target = join(dirname(path), from).replace(/\.js$/, '.ts');
      if (!from.startsWith('.')) parts.push(line.replace(/\s/g, ''));
      else if (!existsSync(join(checkout, target))) parts.push(checkout);
      else if (!PRODUCT.test(target)) paths.add(target);
      return '';
    });
    // The files that a spec reads may differ, so it has no twin in another checkout.
    if (text.includes('__dirname')) parts.push(checkout);
    parts.push(text.replace(/ \((long|timed)\)|^\s+/gm, ''));
  }
  return hash('sha256', parts.sort().join('\n'));
}
