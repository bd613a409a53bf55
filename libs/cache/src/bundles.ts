/** A bundle has its own copy of class-transformer, whose registry no other module can reach. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { isAbsolute } from 'node:path';
// oxlint-disable-next-line import/default -- what a CommonJS file exports is its default export
import ownFile from './own-file.cjs';

/** The constructor of the registry. Minifiers keep the names of fields. */
const REGISTRY_SOURCE = /\._excludeMetadatas\s?=[^;,]{0,40}new Map/u;
const INSTALLED = /[\\/]node_modules[\\/]|[\\/]class-transformer[\\/]/u;

let isFound: boolean | undefined;

/** This package is a part of a bundle, whose other files it cannot list. */
export const IS_BUNDLED = !isAbsolute(ownFile) || !/[\\/]own-file\.c[jt]s$/u.test(ownFile);

/** Reads the main file and the application's CommonJS files, once. */
export function hasBundledTransformer(): boolean {
  const { cache, resolve } = createRequire(process.execPath);
  const hasRegistry = (file: string): boolean => {
    try {
      return REGISTRY_SOURCE.test(readFileSync(resolve(file), 'latin1'));
    } catch {
      // A program from `--eval` has no file, and a deployment may have removed one.
      return false;
    }
  };
  return (isFound ??= [
    ...process.argv.slice(1, 2),
    ...Object.keys(cache).filter((file) => !INSTALLED.test(file)),
  ].some(hasRegistry));
}
