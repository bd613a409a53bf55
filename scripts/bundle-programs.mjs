// Bundles the programs that tests start most often. Node loads 2,000 files to start the demo. This takes twice as much CPU time as the rest
// of its start.
import { build } from 'esbuild';
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
const folder = join(root, 'apps/demo/dist/bundle');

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
const usualRequire = {
  name: 'usual-require',
  setup({ onLoad }) {
    onLoad(
      { filter: /terminus[\\/]dist[\\/]health-check[\\/]health-check\.decorator\.js$/ },
      async ({ path }) => ({
        contents: (await readFile(path, 'utf8')).replace(/^const require = .*$/m, ''),
      }),
    );
  },
};

/** Returns the folder of the bundles. */
export async function bundlePrograms() {
  const { outputFiles } = await build({
    absWorkingDir: root,
    entryPoints: [
      'apps/demo/dist/main.js',
      'libs/core/dist/planes/control-plane/nest-cluster-worker.js',
      'libs/disk/dist/nest-cluster-disk-worker.js',
      ...['bus-node', 'coordination-node', 'disk-node', 'host-node', 'leader-watch', 'store-node'].map(
        (name) => `test/support/${name}.mjs`,
      ),
    ],
    entryNames: '[name]',
    outdir: folder,
    bundle: true,
    platform: 'node',
    format: 'esm',
    keepNames: true,
    external: MISSING.flatMap((name) => [name, `${name}/*`]),
    banner: { js: COMMONJS },
    plugins: [usualRequire],
    logLevel: 'error',
    write: false,
  });
  await mkdir(folder, { recursive: true });
  // Another run of tests may be starting a node, which would read a half-written bundle as an empty program, and end.
  for (const { path, contents } of outputFiles) {
    await writeFile(`${path}.${process.pid}`, contents);
    await rename(`${path}.${process.pid}`, path);
  }
  return folder;
}
