// Copies the used parts of the libraries that are only ES modules into core, because its CommonJS copy cannot load them. The ES modules
// get the same copy, which loads faster than the whole libraries.
import { build } from 'esbuild';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

const FILE = 'support/bundled-libraries.js';
const LIBRARIES = ['@exodus/bytes', 'parse-duration'];

/** @param {string} root @returns {Promise<void>} */
export async function bundleLibraries(root) {
  const dist = join(root, 'libs/core/dist');
  const notices = LIBRARIES.map((name) => {
    const folder = join(root, 'node_modules', name);
    const license = readdirSync(folder).find((file) => /^license/i.test(file)) ?? 'LICENSE';
    return `/*! This file includes ${name}.\n${readFileSync(join(folder, license), 'utf8')}*/`;
  });
  const common = {
    entryPoints: [join(dist, FILE)],
    bundle: true,
    platform: 'node',
    allowOverwrite: true,
    banner: { js: notices.join('\n') },
  };
  await build({ ...common, format: 'cjs', outfile: join(dist, 'cjs', FILE) });
  await build({ ...common, format: 'esm', outfile: join(dist, FILE) });
}
