// Installs the locked dependencies of the root, and those of `tools`. An installation from git builds the libraries in a clone, and
// installs only the root there.
import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

type Packages = Record<string, { version?: string; optional?: boolean }>;

const root = fileURLToPath(new URL('..', import.meta.url));
const tools = join(root, 'tools');

/** Installs what is missing or differs from the lock files. */
export function installAll(): void {
  installLocked(root);
  installTools();
}

/** Scripts and specs import the tools as if the root had them, so each one that it lacks gets a link there. */
export function installTools(): void {
  installLocked(tools);
  const [from, to] = [join(tools, 'node_modules'), join(root, 'node_modules')];
  const names = readdirSync(from).flatMap((name) => {
    if (name.startsWith('@') || name === '.bin')
      return readdirSync(join(from, name)).map((inner) => join(name, inner));
    return name.startsWith('.') ? [] : [name];
  });
  for (const name of names) if (!existsSync(join(to, name))) createLink(join(from, name), join(to, name));
}

/** On Windows, only a junction needs no special rights, and it can point only to a folder. */
export function createLink(target: string, link: string): void {
  mkdirSync(dirname(link), { recursive: true });
  rmSync(link, { force: true });
  if (process.platform !== 'win32') symlinkSync(relative(dirname(link), target), link);
  else if (!dirname(link).endsWith('.bin')) symlinkSync(target, link, 'junction');
  else if (link.endsWith('.cmd')) writeFileSync(link, `@"${target}" %*\r\n`);
}

function readPackages(file: string): Packages | undefined {
  try {
    return (JSON.parse(readFileSync(file, 'utf8')) as { packages: Packages }).packages;
  } catch {
    return undefined;
  }
}

/** npm records the installed versions in node_modules/.package-lock.json. */
function isInstalled(folder: string): boolean {
  const have = readPackages(join(folder, 'node_modules/.package-lock.json'));
  const locked = readPackages(join(folder, 'package-lock.json'));
  if (!have || !locked) return false;
  return Object.entries(locked).every(([path, want]) => {
    if (!path.includes('node_modules/')) return true;
    if (!have[path]) return want.optional === true;
    return have[path].version === want.version && existsSync(join(folder, path));
  });
}

function installLocked(folder: string): void {
  if (isInstalled(folder)) return;
  const npm = process.env.npm_execpath;
  if (!npm) {
    console.error('Dependencies are missing: run npm ci first, or start this through npm.');
    process.exit(1);
  }
  console.log(`Installing the dependencies of ${relative(root, join(folder, 'package-lock.json'))}...`);
  // A nested npm inherits npm_config_*. Removes the settings that would restrict the installation.
  const env = Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) =>
        !/^npm_config_(workspaces?|omit|production|prefix|local_prefix|global|allow_scripts)$/i.test(name),
    ),
  );
  const args = [npm, 'ci', '--include=dev', '--no-audit', '--no-fund', '--loglevel=error'];
  const { status, signal } = spawnSync(process.execPath, args, { cwd: folder, env, stdio: 'inherit' });
  if (status === 0) return;
  console.error(`npm ci failed in ${folder} (${signal ?? `exit ${status}`})`);
  process.exit(status ?? 1);
}
