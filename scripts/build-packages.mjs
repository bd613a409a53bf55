// Builds the libraries as they are published: npm run build:packages [-- core protocol]
// Each gets ES modules, and a CommonJS copy for tools that cannot require() an ES module (Jest before Node
// 24.9). Source maps are omitted, because the packages contain no sources.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { bundleLibraries } from './bundle-libraries.mjs';
import { compilePackages } from './compile-packages.mjs';
import { joinCommonJs, joinModules } from './join-modules.mjs';

const root = fileURLToPath(new URL('..', import.meta.url));
const libs = join(root, 'libs');

/** The other packages have few files, and a user's Jest loads them only if the application uses them. */
const LARGE = ['core', 'protocol'];

const { values, positionals } = parseArgs({
  options: { 'no-check': { type: 'boolean' } },
  allowPositionals: true,
});
const names = positionals.length > 0 ? positionals : readdirSync(libs);
if (names.includes('management')) await import('./bundle-page.mjs');
compilePackages(names, { checksTypes: !values['no-check'] });
if (names.includes('core')) await bundleLibraries(root);
for (const name of names) await joinModules(join(libs, name));
for (const name of names) if (LARGE.includes(name)) await joinCommonJs(join(libs, name));
