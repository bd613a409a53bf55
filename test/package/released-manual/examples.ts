/** Compiles and runs the examples of a release's manual against the packages of this checkout. */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { unpackRelease } from '../../support/release.js';

const ROOT = join(__dirname, '../../..');
export const RUN_MS = 1_200_000;

/** These specs run no example. They compare the tables and links of their manual with the sources of their time. */
const NO_EXAMPLES =
  /^(benchmarks|docstrings|engines|kubernetes|links|options|reference|rest-api|rules|troubleshooting)\./;

/** The same holds for this test among examples, which any new decorator fails. */
const NO_EXAMPLE = 'contains every decorator for events';

export interface Failure {
  /** The file, and then the name of its test or the compiler's message. */
  readonly example: string;
  readonly details: string;
}

interface Report {
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly message: string;
    readonly assertionResults: readonly { fullName: string; status: string; failureMessages: string[] }[];
  }[];
}

/** The helpers of the tests are today's, because they use internals. */
export function unpackManual(version: string, folder: string): void {
  const pages = ['README.md', 'docs', 'deploy', 'libs'];
  unpackRelease(version, folder, [
    ...pages,
    'apps/examples',
    'test/docs',
    'test/application/one-process/src',
    'package.json',
    'tsconfig.base.json',
  ]);
  for (const path of ['node_modules', 'scripts', 'test/support', 'test/features', 'test/programs'])
    symlinkSync(join(ROOT, path), join(folder, path));
}

function listSpecs(folder: string): string[] {
  return readdirSync(join(folder, 'test/docs'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.spec.ts') && !NO_EXAMPLES.test(file))
    .map((file) => `test/docs/${file}`);
}

/** Some blocks of a page are fragments that no file has. Their imports can still be compiled. */
function writeImportsOfPages(folder: string): string[] {
  const paths = ['docs', 'libs'].flatMap((top) =>
    readdirSync(join(folder, top), { recursive: true, encoding: 'utf8' }).map((path) => join(top, path)),
  );
  const pages = ['README.md', ...paths.filter((path) => path.endsWith('.md'))];
  return pages.flatMap((page) => {
    const text = readFileSync(join(folder, page), 'utf8');
    const imports = text.matchAll(/^import (?:type )?\{([^}]*)\} from ('@nest-cluster\/[^']*')/gm);
    const lines = Array.from(imports).flatMap(([, names = '', from]) =>
      (names.match(/\w+(?=\s*(?:,|$| as ))/g) ?? []).map((name) => `export type { ${name} } from ${from};`),
    );
    if (lines.length === 0) return [];
    const file = `${page.replaceAll('/', '-')}.ts`;
    writeFileSync(join(folder, file), [...new Set(lines)].join('\n'));
    return [file];
  });
}

export function compileExamples(folder: string): Failure[] {
  const config = {
    extends: './tsconfig.base.json',
    compilerOptions: { noEmit: true, composite: false, incremental: false, types: ['node', 'jest'] },
    files: [...listSpecs(folder), ...writeImportsOfPages(folder)],
    include: ['test/docs', 'apps/examples/*/src'],
    exclude: ['**/*.spec.ts'],
  };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(config));
  const compiler = join(ROOT, 'node_modules/typescript-7/bin/tsc');
  const { status, stdout, stderr, error } = spawnSync(process.execPath, [compiler, '--pretty', 'false'], {
    cwd: folder,
    encoding: 'utf8',
    timeout: RUN_MS,
  });
  const errors = Array.from(stdout.matchAll(/^(\S+?)\(\d+,\d+\): error TS\d+: (.*)/gm));
  if (status !== 0 && errors.length === 0)
    throw new Error(`the compiler has failed: ${stdout}${stderr}`, { cause: error });
  return errors.map(([details, file, message]) => ({ example: `${file}: ${message}`, details }));
}

export function runExamples(folder: string): Failure[] {
  const specs = listSpecs(folder);
  const output = join(folder, 'report.json');
  const options = ['-i', '-c', join(__dirname, 'jest.config.mjs'), '--json', '--outputFile', output];
  const { error, stderr } = spawnSync(
    process.execPath,
    [join(ROOT, 'node_modules/jest/bin/jest.js'), ...options, '--forceExit', '--runTestsByPath', ...specs],
    {
      cwd: folder,
      env: { ...process.env, RELEASE: folder },
      stdio: ['ignore', 'ignore', 'pipe'],
      encoding: 'utf8',
      maxBuffer: 2 ** 26,
      timeout: RUN_MS,
    },
  );
  if (!existsSync(output)) throw new Error(`Jest has written no report: ${stderr}`, { cause: error });
  const { testResults } = JSON.parse(readFileSync(output, 'utf8')) as Report;
  return specs.flatMap((spec) => {
    const result = testResults.find(({ name }) => relative(folder, name) === spec);
    if (result === undefined) return [{ example: spec, details: 'Jest has not run it' }];
    const failures = result.assertionResults
      .filter(({ status }) => status === 'failed')
      .map(({ fullName, failureMessages }) => ({
        example: `${spec}: ${fullName}`,
        details: stripVTControlCharacters(failureMessages.join('\n')),
      }));
    const hasFailedOutside = result.status === 'failed' && failures.length === 0;
    return hasFailedOutside
      ? [{ example: spec, details: stripVTControlCharacters(result.message) }]
      : failures.filter(({ example }) => !example.endsWith(NO_EXAMPLE));
  });
}
