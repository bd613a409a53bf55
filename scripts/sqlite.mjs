// Node 20 has no SQLite, so a disk needs better-sqlite3. `npm ci` does not build it: its script downloads from outside of the
// registry, and most commands need no disk. This compiles it on first use, with the headers of the running Node if it has them.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const folder = fileURLToPath(new URL('../node_modules/better-sqlite3', import.meta.url));

export function hasSqlite() {
  return (
    process.getBuiltinModule('node:sqlite') !== undefined ||
    existsSync(join(folder, 'build/Release/better_sqlite3.node'))
  );
}

/** Returns false, and prints why, if no disk can be used. */
export function prepareSqlite() {
  if (hasSqlite()) return true;
  console.log('Compiling SQLite for this version of Node (once, about a minute)...');
  const prefix = join(process.execPath, '../..');
  const headers = existsSync(join(prefix, 'include/node/node.h')) && { npm_config_nodedir: prefix };
  const { stderr } = spawnSync('npm run build-release', {
    cwd: folder,
    shell: true,
    encoding: 'utf8',
    // The package's own -O3 compiles several times as long.
    env: { CFLAGS: '-O1', JOBS: '2', ...headers, ...process.env },
  });
  if (hasSqlite()) return true;
  console.error(stderr?.slice(-2_000) ?? 'better-sqlite3 is not installed: run npm ci --ignore-scripts');
  console.error('A disk needs Node 22.13 or newer, or Python, make and a C++ compiler for better-sqlite3.');
  return false;
}
