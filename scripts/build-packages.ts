// Builds the libraries as they are published, into dist/libs: npm run build:packages [-- core protocol]
// `--out <folder>` writes into the `libs` of a copy of the checkout instead. Rolldown joins what the compiler has written, because Node
// and Jest load a few files much faster than many. It also writes the CommonJS copy that the Jest of Nest 11 needs.
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  globSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { build, type Plugin } from 'rolldown';
import { listEntryPoints, readManifest } from './manifest.ts';

type Format = 'esm' | 'cjs';
type Collection = { schematics: Record<string, { factory: string }> };
import { createLink } from './install.ts';

/** These exist only as ES modules, which that Jest cannot load. The packages get a copy of the parts that they use. */
const INLINED = ['@exodus/bytes', 'parse-duration'];

const root = join(import.meta.dirname, '..');
const { values, positionals } = parseArgs({
  options: { out: { type: 'string' }, 'no-check': { type: 'boolean' } },
  allowPositionals: true,
});
const names = positionals.length > 0 ? positionals : readdirSync(join(root, 'libs'));

if (names.includes('management')) await import('./bundle-page.ts');
const compiler = ['node_modules/typescript-7/bin/tsc', '-b', ...names.map((name) => `libs/${name}`)];
if (values['no-check']) compiler.push('--noCheck');
execFileSync(process.execPath, compiler, { cwd: root, stdio: 'inherit' });

for (const name of names) {
  const [library, target] = [
    join(root, 'libs', name),
    resolve(values.out ?? join(root, 'dist'), 'libs', name),
  ];
  // In a clone that is thrown away afterwards, the result replaces its own input.
  const [draft, dist] = [join(target, 'dist.draft'), join(target, 'dist')];
  rmSync(draft, { recursive: true, force: true });
  await writeFormat(library, 'esm', draft);
  await writeFormat(library, 'cjs', join(draft, 'cjs'));
  writeFileSync(join(draft, 'cjs/package.json'), '{ "type": "commonjs" }\n');
  rmSync(dist, { recursive: true, force: true });
  renameSync(draft, dist);
  if (values.out === undefined) linkPackage(name, library, target);
}

/** The built packages and the benchmarks find this build, and all other code of the checkout finds the compiler's. */
function linkPackage(name: string, library: string, target: string): void {
  for (const file of ['package.json', 'README.md', 'LICENSE'])
    cpSync(join(library, file), join(target, file));
  for (const folder of ['dist', 'bench'])
    createLink(target, join(root, folder, 'node_modules/@nest-cluster', name));
}

async function writeFormat(library: string, format: Format, dir: string): Promise<void> {
  const compiled = join(library, 'dist');
  copyUnjoinedFiles(library, dir);
  for (const entries of groupEntries(library, format))
    await build({
      input: Object.fromEntries(entries.map((entry) => [entry, join(compiled, `${entry}.js`)])),
      platform: 'node',
      tsconfig: false,
      makeAbsoluteExternalsRelative: false,
      plugins: [keepApart(compiled, dirname(entries[0]!))],
      experimental: { attachDebugInfo: 'none' },
      output: {
        dir,
        format,
        chunkFileNames: join(dirname(entries[0]!), 'shared-[hash].js').replaceAll('\\', '/'),
        postBanner: ({ moduleIds }) => listNotices(moduleIds),
        comments: { jsdoc: false },
        // One character beyond Latin-1 doubles the memory that the text of a file takes.
        charset: 'ascii',
        // Nest shows the names of classes.
        keepNames: true,
        minifyInternalExports: false,
        strict: format === 'cjs',
        // Jest needs this mark to mock a package, and it refuses `import()`.
        esModule: true,
        dynamicImportInCjs: false,
      },
    });
}

/**
 * The entry points of a group are in one folder, and share their code, so that each class exists once. A worker runs in its own thread,
 * and must not load Nest. Nest's CLI loads the schematics as CommonJS, without an entry point.
 */
function groupEntries(library: string, format: Format): Iterable<string[]> {
  const entries = listEntryPoints(library).map(({ file }) => file.slice('./dist/'.length, -'.js'.length));
  if (readManifest(library).schematics !== undefined && format === 'cjs') {
    const collection = readFileSync(join(library, 'src/schematics/collection.json'), 'utf8');
    for (const { factory } of Object.values((JSON.parse(collection) as Collection).schematics))
      entries.push(factory.replace(/^\.(.*)\.js#.*$/, 'schematics$1'));
  }
  return Map.groupBy(entries, (entry) => (entry.endsWith('-worker') ? entry : dirname(entry))).values();
}

/** Other packages stay imports. So do our CommonJS files, which find other files by their own location. */
function keepApart(compiled: string, folder: string): Plugin {
  return {
    name: 'keep-apart',
    resolveId(id, importer) {
      if (importer === undefined || INLINED.some((name) => `${id}/`.startsWith(`${name}/`))) return null;
      if (!id.startsWith('.')) return { id, external: true };
      if (!id.endsWith('.cjs')) return null;
      const path = relative(join(compiled, folder), join(dirname(importer), id));
      return { id: `./${path.replaceAll('\\', '/')}`, external: true };
    },
  };
}

function listNotices(moduleIds: readonly string[]): string {
  const paths = moduleIds.map((id) => id.replaceAll('\\', '/'));
  const included = INLINED.filter((name) => paths.some((path) => path.includes(`/node_modules/${name}/`)));
  const notices = included.map((name) => {
    const folder = join(root, 'node_modules', name);
    const license = readdirSync(folder).find((file) => /^license/i.test(file)) ?? 'LICENSE';
    return `/*! This file includes ${name}.\n${readFileSync(join(folder, license), 'utf8')}*/`;
  });
  return notices.join('\n');
}

/**
 * Copies the declarations, the CommonJS files and the JSON files. The sources decide which ones, because the compiler leaves the output
 * of a deleted source behind. The packages contain no sources, so they name no source maps.
 */
function copyUnjoinedFiles(library: string, dir: string): void {
  const exclude = ['**/*.spec.ts', '**/*.fixture.ts', 'page/client'];
  for (const source of globSync(['**/*.{ts,cts}', 'schematics/*.json'], {
    cwd: join(library, 'src'),
    exclude,
  })) {
    const endings = source.endsWith('.cts') ? ['.d.cts', '.cjs'] : ['.d.ts'];
    for (const file of endings.map((ending) => source.replace(/\.c?ts$/, ending))) {
      const text = readFileSync(join(library, 'dist', file), 'utf8');
      mkdirSync(dirname(join(dir, file)), { recursive: true });
      writeFileSync(join(dir, file), text.replace(/^\/\/# sourceMappingURL=.*/m, ''));
    }
  }
}
