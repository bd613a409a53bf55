// The campaigns that the release gate shortens.
import { existsSync, readFileSync } from 'node:fs';

/** `npm run test:long` runs these campaigns at their full sizes. */
export const SIZES = {
  BUSY_DAY_SECONDS: '60',
  CAMPAIGN_SHARE: '0.25',
  FUZZ_SECONDS: '300',
  ROLLING_UPDATES: '3',
  SCHEMATHESIS_SECONDS: '60',
};

const READS_SIZE = new RegExp(`env\\W+(${Object.keys(SIZES).join('|')})\\b`);

/**
 * Whether a spec reads one of the sizes, itself or in a file that it imports. The path is relative to the root.
 *
 * @type {(path: string) => boolean}
 */
export function readsSize(path) {
  const files = new Set([new URL(`../${path}`, import.meta.url).href]);
  for (const file of files) {
    if (!existsSync(new URL(file))) continue;
    const text = readFileSync(new URL(file), 'utf8');
    if (READS_SIZE.test(text)) return true;
    for (const [, imported] of text.matchAll(/from '(\.[^']*)'/g))
      files.add(new URL(imported.replace(/\.js$/, '.ts'), file).href);
  }
  return false;
}
