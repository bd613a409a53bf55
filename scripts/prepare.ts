// Makes a checkout runnable: installs the locked dependencies if they are missing or differ from
// the lock files, then compiles changed files.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { installAll } from './install.ts';

if (parseInt(process.versions.node) < 26) {
  console.error(`Node ${process.versions.node} is too old: Node 26 or newer is needed.`);
  process.exit(1);
}

const root = fileURLToPath(new URL('..', import.meta.url));

installAll();
await import('./bundle-page.ts');
const compiler = join(root, 'node_modules/typescript-7/bin/tsc');
const { status, signal } = spawnSync(process.execPath, [compiler, '-b'], { cwd: root, stdio: 'inherit' });
if (status !== 0) {
  console.error(`build failed (${signal ?? `exit ${status}`})`);
  process.exit(status ?? 1);
}
