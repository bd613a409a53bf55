// Writes tarballs of all libraries, or of the named ones and what they need: npm run pack [-- --out ../shop/vendor core terminus]
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { packTarballs } from './tarballs.ts';

const root = fileURLToPath(new URL('..', import.meta.url));
const all = readdirSync(join(root, 'libs'));

function readArguments(): { out: string; names: string[] } {
  try {
    const { values, positionals } = parseArgs({
      options: { out: { type: 'string' } },
      allowPositionals: true,
    });
    const unknown = positionals.find((name) => !all.includes(name));
    if (unknown !== undefined) throw new Error(`There is no package ${unknown}.`);
    return {
      // npm runs scripts in the root, and INIT_CWD is where the user typed the command.
      out: resolve(process.env.INIT_CWD ?? '', values.out ?? join(root, 'tarballs')),
      names: [...new Set(['protocol', 'core', ...(positionals.length > 0 ? positionals : all)])],
    };
  } catch (error) {
    console.error(
      `${(error as Error).message}\nUsage: npm run pack -- [--out folder] [package...]\nPackages: ${all.join(' ')}`,
    );
    process.exit(2);
  }
}

const asked = readArguments();
const copy = mkdtempSync(join(tmpdir(), 'nest-cluster-pack-'));
try {
  console.log(packTarballs({ root, copy, ...asked }).join('\n'));
  console.log(
    'Install protocol and core, and the others that you use, with npm install, pnpm add or yarn add.',
  );
} finally {
  rmSync(copy, { recursive: true, force: true });
}
