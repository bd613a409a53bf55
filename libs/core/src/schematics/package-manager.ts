/** Finds the package manager as the Nest CLI does, which also looks into the folders above the application. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Manifest, Tree } from './application.js';

const LOCK_FILES = [
  ['pnpm', 'pnpm-lock.yaml'],
  ['yarn', 'yarn.lock'],
  ['bun', 'bun.lock'],
  ['bun', 'bun.lockb'],
  ['npm', 'package-lock.json'],
  ['npm', 'npm-shrinkwrap.json'],
] as const;

export interface PackageManager {
  readonly name: (typeof LOCK_FILES)[number][0];
  /** Undefined if the project does not tell. */
  readonly version: string | undefined;
  /** The folder above the application that has its lock file. */
  readonly workspace: string | undefined;
}

/** pnpm notes here which of its versions has installed the packages. */
const PNPM_STATE = 'node_modules/.modules.yaml';

export function findPackageManager(tree: Tree, { packageManager = '' }: Manifest): PackageManager {
  const [own] = LOCK_FILES.find(([, file]) => tree.exists(file)) ?? [];
  const [declared] = LOCK_FILES.find(([name]) => packageManager.startsWith(`${name}@`)) ?? [];
  const above = own === undefined ? findAbove(process.cwd()) : undefined;
  const name = own ?? above?.name ?? declared ?? 'npm';
  const installed = tree.exists(PNPM_STATE) ? tree.readText(PNPM_STATE) : '';
  // The npm that comes with Node reads the lock files of its other versions.
  const running = name === 'npm' ? '' : process.env['npm_config_user_agent'];
  const pattern = new RegExp(`\\b${name}[@/](\\d+\\.\\d+\\.\\d+(?:-[\\w.]+)?)`, 'u');
  const [, version] =
    pattern.exec([packageManager, /packageManager.*/u.exec(installed), running].join(' ')) ?? [];
  return { name, version, workspace: above?.workspace };
}

function findAbove(folder: string): Omit<PackageManager, 'version'> | undefined {
  const workspace = dirname(folder);
  if (workspace === folder || existsSync(join(folder, '.git'))) return undefined;
  const [name] = LOCK_FILES.find(([, file]) => existsSync(join(workspace, file))) ?? [];
  return name === undefined ? findAbove(workspace) : { name, workspace };
}
