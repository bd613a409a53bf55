/** Compiles a copy of the sources with all plants, so that the shipped code has none. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PLANTS } from './plants.js';

const PACKAGES = ['protocol', 'core', 'cache', 'session', 'testing', 'throttler', 'redis'];
const BUILD_MS = 300_000;

/** Returns the folder of the days that import this copy. */
export function buildWithPlants(root: string): string {
  const folder = join(root, 'node_modules/.cache/plants');
  const scope = join(folder, 'node_modules/@nest-cluster');
  const copy = (path: string, to = path): void =>
    cpSync(join(root, path), join(folder, to), { recursive: true });
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(scope, { recursive: true });
  copy('tsconfig.base.json');
  copy('test/days/dist', 'days');
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  for (const name of PACKAGES) {
    for (const part of ['src', 'package.json', 'tsconfig.json']) copy(`libs/${name}/${part}`);
    symlinkSync(`../../libs/${name}`, join(scope, name));
  }
  for (const [file, text] of plantFaults(root)) writeFileSync(join(folder, 'libs', file), text);
  const compiler = join(root, 'node_modules/typescript-7/bin/tsc');
  execFileSync(process.execPath, [compiler, '-b', '--noCheck', ...PACKAGES.map((name) => `libs/${name}`)], {
    cwd: folder,
    stdio: 'inherit',
    timeout: BUILD_MS,
  });
  return join(folder, 'days');
}

/** Returns the new text of each changed file. */
export function plantFaults(root: string): Map<string, string> {
  const texts = new Map<string, string>();
  const lost: string[] = [];
  for (const [name, { file, from, to }] of Object.entries(PLANTS)) {
    const text = texts.get(file) ?? readFileSync(join(root, 'libs', file), 'utf8');
    if (!text.includes(from)) lost.push(name);
    texts.set(
      file,
      text.replace(from, to.replace('PLANTED', `(process.env.DAYS_PLANT === ${JSON.stringify(name)})`)),
    );
  }
  if (lost.length > 0) throw new Error(`the sources have changed, so adapt these plants: ${lost.join('; ')}`);
  return texts;
}
