/**
 * Compiles the application in `src` against the checkout's build. Its dependencies are installed outside the checkout, where Node cannot
 * fall back on the checkout's own version of Nest. The installation is kept until its lock file changes.
 */
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { compile } from '../../support/installed-application.js';
import { run } from '../../support/packing.js';

export type NestVersion = 11 | 12;

const ROOT = join(__dirname, '../../..');
const COMPILER = {
  module: 'nodenext',
  // `npm run build` writes no CommonJS copy. Node chooses this condition, too.
  customConditions: ['module-sync'],
  target: 'es2023',
  strict: true,
  skipLibCheck: true,
  experimentalDecorators: true,
  emitDecoratorMetadata: true,
  types: ['node'],
  rootDir: 'src',
  outDir: 'dist',
};

/** Returns a new folder with `dist/main.js`. The caller removes it. */
export function buildApplication(
  manifest: NestVersion | 'one-process' | 'only-postgres' | '../../features/schedules/orms',
  sources = join(__dirname, 'src'),
): string {
  const folder = mkdtempSync(
    join(installDependencies(typeof manifest === 'number' ? `nest-${manifest}` : manifest), 'build-'),
  );
  copyPackages(join(folder, 'node_modules'));
  cpSync(sources, join(folder, 'src'), { recursive: true });
  writeFileSync(
    join(folder, 'tsconfig.json'),
    JSON.stringify({ compilerOptions: COMPILER, include: ['src'] }),
  );
  compile(folder);
  return folder;
}

export function installDependencies(name: string): string {
  const manifests = join(__dirname, name);
  const hash = createHash('sha256')
    .update(readFileSync(join(manifests, 'package-lock.json')))
    .digest('hex');
  const folder = join(tmpdir(), `nest-cluster-application-${hash.slice(0, 12)}`);
  if (existsSync(folder)) return folder;
  const draft = mkdtempSync(`${folder}-`);
  try {
    cpSync(manifests, draft, { recursive: true });
    run(draft, 'npm', ['ci', '--ignore-scripts', '--no-audit', '--prefer-offline']);
    if (!existsSync(folder)) renameSync(draft, folder);
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
  return folder;
}

/** Our packages are copied, because through a link they would import the checkout's Nest. */
function copyPackages(modules: string): void {
  for (const name of readdirSync(join(ROOT, 'libs')))
    for (const part of ['package.json', 'dist'])
      cpSync(join(ROOT, 'libs', name, part), join(modules, '@nest-cluster', name, part), {
        recursive: true,
        filter: (path) => !path.endsWith('.map'),
      });
  const { dependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
    dependencies: object;
  };
  for (const name of Object.keys(dependencies))
    if (!name.startsWith('@nest-cluster/')) {
      mkdirSync(dirname(join(modules, name)), { recursive: true });
      symlinkSync(join(ROOT, 'node_modules', name), join(modules, name));
    }
}
