// Joins the compiled modules of a package into few files, which load faster.
import { build } from 'esbuild';
import { readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';

const FOR_NODE = {
  bundle: true,
  platform: 'node',
  target: 'node26',
  packages: 'external',
  metafile: true,
  logLevel: 'warning',
};
const JOINED = './joined.js';

/** esbuild and imports use slashes on all systems. */
const withSlashes = (path) => path.replaceAll('\\', '/');

/**
 * Joins the ES modules into one file for each entry point, and one for what they share. Node needs three
 * times as long to load the single modules.
 *
 * @param {string} folder @returns {Promise<void>}
 */
export async function joinModules(folder) {
  const { exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const { metafile } = await build({
    ...FOR_NODE,
    absWorkingDir: folder,
    entryPoints: Object.values(exports).flatMap((entry) => entry.import?.default ?? []),
    outdir: 'dist',
    outbase: 'dist',
    allowOverwrite: true,
    splitting: true,
    format: 'esm',
    plugins: [commonJsStaysApart(join(folder, 'dist'))],
  });
  for (const name of readdirSync(join(folder, 'dist'), { recursive: true, encoding: 'utf8' })) {
    const file = `dist/${withSlashes(name)}`;
    if (file.endsWith('.js') && !(file in metafile.outputs) && !file.startsWith('dist/cjs/'))
      rmSync(join(folder, file));
  }
  for (const file of Object.keys(metafile.outputs)) restoreClassNames(join(folder, file));
}

/**
 * Joins the compiler's CommonJS files, because Jest loads each of them again for each test file. Each module keeps its own `exports`, so
 * that `jest.spyOn()` can replace what it could replace before. The ES modules are no source for this: Jest refuses their `import()`.
 *
 * @param {string} folder @returns {Promise<void>}
 */
export async function joinCommonJs(folder) {
  const { exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const cjs = join(folder, 'dist/cjs');
  const fileOf = (entry) => entry?.require?.default.replace('./dist/cjs/', './') ?? [];
  // The worker runs in its own thread, so it shares nothing, and a bundle of it must not need Nest.
  const workers = [fileOf(exports['./worker'])].flat();
  const entries = Object.values(exports)
    .flatMap(fileOf)
    .filter((file) => !workers.includes(file));
  const bundle = (options) =>
    build({
      ...FOR_NODE,
      absWorkingDir: cjs,
      format: 'cjs',
      write: false,
      allowOverwrite: true,
      plugins: [commonJsStaysApart(cjs)],
      ...options,
    });
  const loaders = entries.map((file) => `'${file}': () => require('${file}')`);
  const stdin = { contents: `module.exports = { ${loaders.join(', ')} };`, resolveDir: cjs };
  const joined = [await bundle({ stdin, outfile: JOINED })];
  for (const file of workers) joined.push(await bundle({ entryPoints: [file], outfile: file }));
  // The schematics find their files by their own location, and the Nest CLI loads them without an entry point.
  const schematics = readdirSync(cjs, { recursive: true, encoding: 'utf8' }).filter((file) =>
    /^schematics\b.*\.js$/.test(file),
  );
  const { metafile: kept } = await bundle({ entryPoints: schematics, outdir: '.' });

  for (const file of joined.flatMap(({ metafile }) => Object.keys(metafile.inputs)))
    if (file.endsWith('.js') && !(file in kept.inputs)) rmSync(join(cjs, file), { force: true });
  for (const { path, text } of joined.flatMap(({ outputFiles }) => outputFiles)) {
    writeFileSync(path, text);
    restoreClassNames(path);
  }
  for (const file of entries) await writeEntryPoint(folder, file);
}

/**
 * Node and Jest find the names that an ES module may import from CommonJS by reading the text, also through a library that exports ours
 * again. So the entry point lists the names of its ES module in a statement that never runs.
 *
 * @param {string} folder @param {string} file @returns {Promise<void>}
 */
async function writeEntryPoint(folder, file) {
  const entryPoints = [join(folder, 'dist', file)];
  const { metafile } = await build({ entryPoints, format: 'esm', write: false, metafile: true });
  const names = Object.values(metafile.outputs).flatMap(({ exports }) => exports);
  writeFileSync(
    join(folder, 'dist/cjs', file),
    `'use strict';\nmodule.exports = require('${JOINED}')['${file}']();\n0 && (module.exports = { ${names.join(', ')} });\n`,
  );
}

/**
 * Nest shows the names of classes, and esbuild changes those that refer to themselves. Its option `keepNames` would also name each
 * closure when it is created, which halves the number of writes per second.
 */
function restoreClassNames(file) {
  const text = readFileSync(file, 'utf8');
  const renamed = text.matchAll(/\b(\w+) = (?:\w+ = )?class (_\1|\1\d+)\b/g);
  const names = new Map(Array.from(renamed, ([, name, numbered]) => [numbered, name]));
  writeFileSync(
    file,
    text.replace(/\w+/g, (word) => names.get(word) ?? word),
  );
}

/** CommonJS modules find other files by their own location. */
function commonJsStaysApart(dist) {
  return {
    name: 'commonjs-stays-apart',
    setup({ onResolve }) {
      onResolve({ filter: /^\..*\.cjs$/ }, ({ path, resolveDir }) => ({
        path: `./${withSlashes(relative(dist, resolve(resolveDir, path)))}`,
        external: true,
      }));
    },
  };
}
