/**
 * Contents of the published packages: a README whose examples compile, metadata for the registry, and nothing else.
 */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { packedFolder, packInto, run } from '../support/packing.js';

const ROOT = join(__dirname, '../..');
const PACKAGES = readdirSync(join(ROOT, 'libs'));

const versionOf = (name: string) =>
  (JSON.parse(readFileSync(join(ROOT, 'libs', name, 'package.json'), 'utf8')) as { version: string }).version;

let workshop: string;

const folderOf = (name: string) => join(workshop, 'opened', name, 'package');

function filesOf(name: string): string[] {
  return readdirSync(folderOf(name), { recursive: true, encoding: 'utf8' });
}

beforeAll(() => {
  workshop = mkdtempSync(join(tmpdir(), 'nest-cluster-contents-'));
  for (const tarball of packInto(workshop, PACKAGES)) {
    const name = PACKAGES.find((lib) => basename(tarball).startsWith(`nest-cluster-${lib}-`)) ?? tarball;
    const folder = join(workshop, 'opened', name);
    mkdirSync(folder, { recursive: true });
    execFileSync('tar', ['-xzf', tarball, '-C', folder]);
  }
});

afterAll(() => rmSync(workshop, { recursive: true, force: true }));

describe.each(PACKAGES)('@nest-cluster/%s as it is packed', (name) => {
  it('has a README with its name, and the license', () => {
    expect(readFileSync(join(folderOf(name), 'README.md'), 'utf8')).toMatch(`# @nest-cluster/${name}\n`);
    expect(readFileSync(join(folderOf(name), 'LICENSE'), 'utf8')).toMatch('MIT License');
  });

  it('has complete metadata, and is public', () => {
    const text = readFileSync(join(folderOf(name), 'package.json'), 'utf8');
    expect(JSON.parse(text)).toMatchObject({
      version: versionOf('core'),
      license: 'MIT',
      description: expect.stringMatching(/./) as string,
      keywords: expect.arrayContaining(['nestjs', 'cluster']) as string[],
      engines: { node: '>=26' },
      sideEffects: false,
      publishConfig: { access: 'public', provenance: true },
    });
  });

  it('contains only build output', () => {
    const others = filesOf(name).filter((file) => !/^dist(?:$|\/)/.test(file));
    expect(others.sort()).toEqual(['LICENSE', 'README.md', 'package.json']);
    expect(filesOf(name).filter((file) => /\.(?:spec|fixture)\.|tsbuildinfo/.test(file))).toEqual([]);
  });

  it('links to existing pages', () => {
    const readme = readFileSync(join(folderOf(name), 'README.md'), 'utf8');
    const pages = [...readme.matchAll(/\]\(([^)#]+)/g)].map(([, url = '']) => url);
    expect(pages).not.toEqual([]);
    const missing = pages.filter((url) => !existsSync(join(ROOT, 'libs', name, url)));
    expect(missing).toEqual([]);
  });

  it('references no source map, because it has none', () => {
    const code = filesOf(name).filter((file) => /\.[cm]?[jt]s$/.test(file));
    expect(code).toContain(join('dist', 'index.d.ts'));
    const naming = code.filter((file) =>
      /^\/\/# sourceMappingURL=/m.test(readFileSync(join(folderOf(name), file), 'utf8')),
    );
    expect([...naming, ...filesOf(name).filter((file) => file.endsWith('.map'))]).toEqual([]);
  });
});

it.each(['@exodus/bytes', 'parse-duration'])(
  'has %s inside of core, with its license in both formats',
  (name) => {
    const code = filesOf('core')
      .filter((file) => file.endsWith('.js'))
      .map((file) => ({ file, text: readFileSync(join(folderOf('core'), file), 'utf8') }));
    const importing = code.filter(({ text }) => new RegExp(`(?:from |require\\()["']${name}`).test(text));
    expect(importing.map(({ file }) => file)).toEqual([]);
    const noticed = code.filter(({ text }) => new RegExp(`includes ${name}\\.[^*]*Permission is`).test(text));
    expect(new Set(noticed.map(({ file }) => file.startsWith(join('dist', 'cjs'))))).toEqual(
      new Set([true, false]),
    );
  },
);

it('installs from any registry: the lock file names none', () => {
  expect(readFileSync(join(ROOT, 'package-lock.json'), 'utf8')).not.toMatch(/"resolved": "http/);
});

/** A code block that begins with `// name.ts` is written to this file, others to `example.ts`. */
function writeExamples(name: string, folder: string): void {
  mkdirSync(folder, { recursive: true });
  const readme = readFileSync(join(folderOf(name), 'README.md'), 'utf8');
  for (const [, code = ''] of readme.matchAll(/```ts\n([^]*?)```/g)) {
    writeFileSync(join(folder, /^\/\/ (\S+\.ts)\n/.exec(code)?.[1] ?? 'example.ts'), code);
  }
}

it('has READMEs whose examples compile', () => {
  const examples = join(packedFolder(workshop), 'source/examples');
  for (const name of PACKAGES) writeExamples(name, join(examples, name));
  writeFileSync(join(examples, 'testing/app.module.ts'), 'export class AppModule {}\n');
  writeFileSync(join(examples, 'package.json'), '{ "type": "module" }');
  // These packages are not installed here.
  const stubs = ['graphql', 'locks'].map((name) => [
    `@nestjs/${name}`,
    [join(ROOT, `test/docs/stubs/nestjs-${name}.ts`)],
  ]);
  const compilerOptions = {
    noEmit: true,
    composite: false,
    incremental: false,
    types: ['node', 'jest'],
    paths: Object.fromEntries(stubs) as object,
  };
  writeFileSync(
    join(examples, 'tsconfig.json'),
    JSON.stringify({ extends: '../tsconfig.base.json', compilerOptions }),
  );
  const tsc = join(ROOT, 'node_modules/typescript-7/bin/tsc');
  expect(() => run(examples, process.execPath, [tsc])).not.toThrow();
});

it('has types that strict CommonJS applications can read, although the Kubernetes client is an ES module', () => {
  const types = filesOf('kubernetes').filter((file) => file.endsWith('.d.ts'));
  const lines = types.flatMap((file) => readFileSync(join(folderOf('kubernetes'), file), 'utf8').split('\n'));
  const imports = lines.filter((line) => line.includes("from '@kubernetes/client-node'"));
  expect(imports).not.toEqual([]);
  expect(imports.filter((line) => !line.includes("'resolution-mode': 'import'"))).toEqual([]);
});

it('exists once in an application that imports and requires it', () => {
  const load = `import { createRequire } from 'node:module';
    const required = createRequire(import.meta.url)('@nest-cluster/core');
    console.log(required.Cluster === (await import('@nest-cluster/core')).Cluster);`;
  const options = { cwd: ROOT, encoding: 'utf8' } as const;
  expect(execFileSync(process.execPath, ['--input-type=module', '-e', load], options)).toBe('true\n');
});

/** Nest shows them in its log and in errors. */
it('has classes with the names under which they are exported', () => {
  const modules = ['protocol', 'core', 'management', 'prometheus', 'terminus', 'microservices'];
  const renamed = modules.flatMap((name) => {
    const list = `import * as all from ${JSON.stringify(join(packedFolder(workshop), 'source/libs', name, 'dist/index.js'))};
      const isClass = (value) => typeof value === 'function' && /^class/.test(value);
      console.log(JSON.stringify(Object.entries(all).flatMap(([, value]) =>
        isClass(value) && all[value.name] !== value ? [value.name] : [])));`;
    const options = { cwd: ROOT, encoding: 'utf8' } as const;
    return JSON.parse(
      execFileSync(process.execPath, ['--input-type=module', '-e', list], options),
    ) as string[];
  });
  expect(renamed).toEqual([]);
});
