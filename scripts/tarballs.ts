// Packs the libraries so that they install from files, without a registry.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, realpathSync, symlinkSync } from 'node:fs';
import { basename, delimiter, dirname, join } from 'node:path';
import { readManifest, writeManifest } from './manifest.ts';

interface Packing {
  readonly root: string;
  readonly copy: string;
  readonly out: string;
  readonly names: readonly string[];
}

const SCOPE = '@nest-cluster';

/**
 * Builds the named libraries of the checkout `root` into the folder `copy`, because packing changes their manifests.
 * Writes their tarballs to `out`, and returns the paths in the order of the names.
 */
export function packTarballs({ root, copy, out, names }: Packing): string[] {
  copySources(root, copy, names);
  const run = (args: readonly string[]): string =>
    execFileSync(process.execPath, args, { cwd: copy, encoding: 'utf8' });
  run([join(root, 'scripts/build-packages.ts'), '--out', copy, ...names]);
  for (const name of names) makeSiblingsPeers(join(copy, 'libs', name));
  mkdirSync(out, { recursive: true });
  const folders = names.map((name) => `./libs/${name}`);
  const packed = run([
    findNpm(),
    'pack',
    '--json',
    '--loglevel=error',
    '--ignore-scripts',
    '--pack-destination',
    out,
    ...folders,
  ]);
  return Object.values(JSON.parse(packed) as Record<string, { filename: string }>).map(({ filename }) =>
    join(out, filename),
  );
}

/** The script of npm. On Windows the command is a batch file, which only a shell can start. */
export function findNpm(): string {
  const folders = [dirname(process.execPath), ...(process.env.PATH ?? '').split(delimiter)];
  const installed = folders.flatMap((folder) => [
    join(folder, 'npm'),
    join(folder, 'node_modules/npm/bin/npm-cli.js'),
  ]);
  const script = [process.env.npm_execpath ?? '', ...installed]
    .filter((path) => existsSync(path))
    .map((path) => realpathSync(path))
    .find((path) => basename(path) === 'npm-cli.js');
  if (script === undefined) throw new Error('npm was not found. Start this with npm run pack.');
  return script;
}

/** Copies the libraries without their build, and the scripts that publish them. */
export function copySources(root: string, copy: string, names: readonly string[]): void {
  const isSource = (path: string): boolean => !['node_modules', 'dist'].includes(basename(path));
  for (const part of ['libs', 'scripts', 'tsconfig.base.json'])
    cpSync(join(root, part), join(copy, part), { recursive: true, filter: isSource });
  // Our packages must resolve each other's copies, and all other modules from the installation.
  const modules = join(copy, 'node_modules');
  mkdirSync(join(modules, SCOPE), { recursive: true });
  // On Windows, only a junction needs no special rights, and it can point only to a folder. Other systems ignore the type.
  for (const name of readdirSync(join(root, 'node_modules')))
    if (name !== SCOPE && !name.startsWith('.'))
      symlinkSync(join(root, 'node_modules', name), join(modules, name), 'junction');
  for (const name of names) symlinkSync(join(copy, 'libs', name), join(modules, SCOPE, name), 'junction');
}

/**
 * pnpm and Yarn ask the registry for a dependency even if the application has its tarball. No package manager asks for an optional
 * peer, so a forgotten tarball is never replaced by a stranger's package of that name.
 */
function makeSiblingsPeers(folder: string): void {
  const manifest = readManifest(folder);
  for (const [name, range] of Object.entries(manifest.dependencies ?? {})) {
    if (!name.startsWith(`${SCOPE}/`)) continue;
    delete manifest.dependencies?.[name];
    manifest.peerDependencies = { ...manifest.peerDependencies, [name]: range };
    manifest.peerDependenciesMeta = { ...manifest.peerDependenciesMeta, [name]: { optional: true } };
  }
  writeManifest(folder, manifest);
}
