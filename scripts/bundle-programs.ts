// Bundles the programs that tests start most often. Node loads 2,000 files to start the demo. This takes twice as much CPU time as the rest
// of its start.
import { build, type BuildOptions, type Plugin } from 'esbuild';
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
const folder = join(root, 'apps/demo/dist/bundle');

/** Smaller bundles, such as those of the workers, compile quickly. */
const CACHED_BYTES_MIN = 1_000_000;

/** Optional dependencies of Nest and terminus that are not installed. */
const MISSING = ['@fastify', '@grpc', '@mikro-orm', '@nestjs/axios', '@nestjs/mongoose', '@nestjs/sequelize']
  .concat(['@nestjs/typeorm', 'amqp-connection-manager', 'amqplib', 'class-transformer', 'class-validator'])
  .concat(['kafkajs', 'mqtt', 'nats']);

/** The bundle is an ES module, and CommonJS modules in it need these names. */
const COMMONJS = `import { createRequire as requireFrom } from 'node:module';
const require = requireFrom(import.meta.url);
const __dirname = import.meta.dirname;
const __filename = import.meta.filename;`;

/** Terminus loads Swagger through a \`require\` of its own. esbuild follows only the usual one. */
const usualRequire: Plugin = {
  name: 'usual-require',
  setup(bundler) {
    bundler.onLoad(
      { filter: /terminus[\\/]dist[\\/]health-check[\\/]health-check\.decorator\.js$/ },
      async ({ path }) => ({
        contents: (await readFile(path, 'utf8')).replace(/^const require = .*$/m, ''),
      }),
    );
  },
};

/** The programs whose nodes also run on an engine. Those whose tests read stacks or measure memory are left out. */
const NODES = 'computing limited session spread users worker';
/** A bundle looks for these in its own folder. */
const WORKERS = [
  'libs/core/dist/mesh/control-plane/nest-cluster-worker.js',
  'libs/disk/dist/nest-cluster-disk-worker.js',
];
const ENGINES = ['postgres', 'redis', 'nats', 'etcd'];
/** A node loads only the driver of its own engine. */
const DRIVERS = ['pg', 'postgres', 'ioredis', 'redis', '@nats-io'];

/**
 * Core finds the package of an engine and its own worker at run time. Without this plugin, it would load a second copy of itself and of
 * Nest, and a release would run without its worker.
 */
const ownFiles = (checkout: string, packages = ENGINES): Plugin => ({
  name: 'own-files',
  setup(bundler) {
    const engines = packages.map(
      (name) =>
        `packageName === '@nest-cluster/${name}' ? require(${JSON.stringify(join(checkout, 'libs', name, 'dist/index.js'))}) : `,
    );
    bundler.onLoad(
      { filter: /(optional-package\.js|worker-location\.cjs|own-folder\.cjs)$/ },
      async ({ path }) => ({
        contents: (await readFile(path, 'utf8'))
          .replace('createRequire(from)(packageName)', (call) => engines.join('') + call)
          .replaceAll('__dirname', checkout === root ? '__dirname' : JSON.stringify(dirname(path))),
      }),
    );
  },
});

/** Returns the folder of the bundles. */
export async function bundlePrograms(): Promise<string> {
  const programs = join(folder, 'programs');
  await writeBundles(folder, MISSING, { entryPoints: ['apps/demo/dist/main.js', ...WORKERS] });
  await writeBundles(programs, MISSING, {
    entryPoints: [
      ...WORKERS,
      ...['bus-node', 'coordination-node', 'disk-node', 'host-node', 'leader-watch', 'store-node'].map(
        (name) => `test/programs/${name}.mjs`,
      ),
    ],
  });
  // A cluster is named after the package around its program. With the name of the demo, a bundle would not meet the nodes of a release.
  await replaceFile(join(programs, 'package.json'), JSON.stringify({ name: 'nest-cluster', type: 'module' }));
  await bundleNodes(
    root,
    programs,
    NODES.split(' ').map((name) => `test/programs/${name}-node.mjs`),
  );
  return folder;
}

/** `protocol` is the file of a mutant. */
function bundleDays(outdir: string, protocol?: string): Promise<void> {
  // Nest loads these only for an application that listens.
  const servers = ['websockets', 'platform-express'].map((name) => `@nestjs/${name}`);
  return writeBundles(outdir, [...MISSING, ...DRIVERS, ...servers, '@kubernetes'], {
    entryPoints: ['test/days/dist/real/node.js', ...WORKERS],
    plugins: [usualRequire, ownFiles(root, [...ENGINES, 'disk', 'kubernetes'])],
    minifyWhitespace: true,
    ...(protocol && { alias: { '@nest-cluster/protocol': protocol } }),
  });
}

function bundleNodes(checkout: string, outdir: string, entryPoints: string[]): Promise<void> {
  return writeBundles(outdir, [...MISSING, ...DRIVERS], {
    entryPoints,
    splitting: true,
    plugins: [usualRequire, ownFiles(checkout)],
    ...(checkout !== root && { outExtension: { '.js': '.mjs' } }),
  });
}

async function writeBundles(
  outdir: string,
  external: readonly string[],
  options: BuildOptions,
): Promise<void> {
  const { outputFiles } = await build({
    absWorkingDir: root,
    entryNames: '[name]',
    outdir,
    bundle: true,
    platform: 'node',
    format: 'esm',
    keepNames: true,
    external: external.flatMap((name) => [name, `${name}/*`]),
    banner: { js: COMMONJS },
    plugins: [usualRequire],
    logLevel: 'error',
    ...options,
    write: false,
  });
  await mkdir(outdir, { recursive: true });
  for (const { path, contents } of outputFiles.toReversed())
    if (options.splitting || contents.length < CACHED_BYTES_MIN) await replaceFile(path, contents);
    else await writeCachedProgram(path, contents);
}

/** V8's cache of compiled code saves a fifth of a start. It is written at once, because tests kill their nodes. */
async function writeCachedProgram(path: string, contents: Uint8Array): Promise<void> {
  const body = `${basename(path, '.js')}.body.js`;
  await replaceFile(join(dirname(path), body), contents);
  await replaceFile(
    path,
    `import { enableCompileCache, flushCompileCache } from 'node:module';
enableCompileCache(${JSON.stringify(join(dirname(path), 'compiled'))});
await import('./${body}');
flushCompileCache();`,
  );
}

/** Another run of tests may be starting a node, which would read a half-written bundle as an empty program, and end. */
async function replaceFile(path: string, contents: string | Uint8Array): Promise<void> {
  await writeFile(`${path}.${process.pid}`, contents);
  await rename(`${path}.${process.pid}`, path);
}

// node scripts/bundle-programs.ts <program in the folder of a release>
// node scripts/bundle-programs.ts --days <folder> [<mutant of the protocol>]
if (import.meta.main) {
  const [, , program = '', outdir = '', protocol] = process.argv;
  const release = dirname(program);
  if (program === '--days') await bundleDays(outdir, protocol);
  else await bundleNodes(release, join(release, 'bundle'), [program]);
}
