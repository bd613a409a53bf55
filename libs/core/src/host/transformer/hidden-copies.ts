/** Finds a copy of class-transformer in a bundle. No module outside of that bundle can reach its registry. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

/** The constructor of the registry. Minifiers keep the names of fields. */
const REGISTRY_SOURCE = /\._excludeMetadatas\s?=[^;,]{0,40}new Map/u;
const INSTALLED = /[\\/]node_modules[\\/]|[\\/]class-transformer[\\/]/u;

let isFound: boolean | undefined;

/** Reads the main file and the application's CommonJS files, once. */
export function hasBundledTransformer(): boolean {
  if (isFound !== undefined) return isFound;
  const { cache, resolve } = createRequire(process.execPath);
  const hasRegistry = (file: string): boolean => {
    try {
      return REGISTRY_SOURCE.test(readFileSync(resolve(file), 'latin1'));
    } catch {
      // A program from `--eval` has no file, and a deployment may have removed one.
      return false;
    }
  };
  return (isFound = [
    ...process.argv.slice(1, 2),
    ...Object.keys(cache).filter((file) => !INSTALLED.test(file)),
  ].some(hasRegistry));
}
