// Reads and writes the package.json of a library.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The fields that the scripts use. */
export interface Manifest {
  name: string;
  version: string;
  description: string;
  exports: Record<string, string | { import: { types: string; default: string } }>;
  schematics?: string;
  dependencies?: Record<string, string>;
  devDependencies?: Record<string, string>;
  peerDependencies?: Record<string, string>;
  peerDependenciesMeta?: Record<string, { optional: boolean }>;
}

export function readManifest(folder: string): Manifest {
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as Manifest;
}

export function writeManifest(folder: string, manifest: object): void {
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
}

/** Returns each import path of a library, with its compiled file and its declarations. */
export function listEntryPoints(folder: string): { path: string; file: string; types: string }[] {
  return Object.entries(readManifest(folder).exports).flatMap(([path, target]) =>
    typeof target === 'string' ? [] : { path, file: target.import.default, types: target.import.types },
  );
}
