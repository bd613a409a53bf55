// The builds of nest-cluster that a run compares. `program(file)` is the path at which a file of this folder imports that build.
import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('..', import.meta.url));
const CACHE = join(ROOT, 'dist/bench');
const PACKAGES = [
  'protocol',
  'core',
  'cache',
  'throttler',
  'session',
  'locks',
  'microservices',
  'socket-io',
  'redis',
  'postgres',
];
/** The build finds these by their path, and does not import them. */
const OPENED_BY_BUILD = ['typescript-7', '@exodus', 'parse-duration'];

export const CURRENT = { name: 'nest-cluster', program: (file) => file };

/** @param source a commit, or the folder of a checkout after `npm run build:packages`. Both get the dependencies of this checkout. */
export function buildOf(source) {
  // Older checkouts have their published build in `libs`.
  const built = [join(source, 'dist'), source].find((place) => existsSync(join(place, 'libs/core/dist')));
  const name = built ? basename(resolve(source)) : source;
  const folder = built ? copied(built, join(CACHE, name)) : compiled(source);
  for (const path of ['bench', 'scripts/engines.ts', 'scripts/free-port.ts'])
    cpSync(join(ROOT, path), join(folder, path), {
      recursive: true,
      filter: (from) => basename(from) !== 'node_modules',
    });
  return { name, program: (file) => join(folder, relative(ROOT, file)) };
}

function copied(checkout, folder) {
  prepare(folder);
  for (const path of PACKAGES.flatMap((name) => [`libs/${name}/package.json`, `libs/${name}/dist`]))
    cpSync(join(checkout, path), join(folder, path), { recursive: true });
  return folder;
}

function compiled(commit) {
  const found = spawnSync('git', ['rev-parse', '--verify', `${commit}^{commit}`], { cwd: ROOT });
  if (found.status !== 0)
    throw new Error(
      `${commit} is no commit and no built checkout. In a shallow clone, run git fetch --unshallow`,
    );
  const folder = join(CACHE, String(found.stdout).trim());
  if (existsSync(join(folder, 'built'))) return folder;
  prepare(folder);
  const paths = ['tsconfig*.json', 'scripts', 'libs'];
  execFileSync('git', ['archive', '-o', join(folder, 'source.tar'), commit, ...paths], { cwd: ROOT });
  const there = { cwd: folder, stdio: 'inherit' };
  execFileSync('tar', ['xf', 'source.tar'], there);
  for (const name of OPENED_BY_BUILD)
    symlinkSync(join(ROOT, 'node_modules', name), join(folder, 'node_modules', name));
  // Without a check, because the typings of the dependencies move on.
  const config = join(folder, 'tsconfig.base.json');
  const { compilerOptions } = JSON.parse(readFileSync(config, 'utf8'));
  writeFileSync(config, JSON.stringify({ compilerOptions: { ...compilerOptions, noCheck: true } }));
  const [script] = globSync('scripts/build-packages.*', { cwd: folder });
  const out = readFileSync(join(folder, script), 'utf8').includes('--out') ? ['--out', '.'] : [];
  execFileSync(process.execPath, [script, ...out, ...PACKAGES], there);
  writeFileSync(join(folder, 'built'), '');
  return folder;
}

function prepare(folder) {
  const scope = join(folder, 'node_modules/@nest-cluster');
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(scope, { recursive: true });
  for (const name of PACKAGES) symlinkSync(`../../libs/${name}`, join(scope, name));
}
