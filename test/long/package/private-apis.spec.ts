/** Each row of docs/internals/private-apis.md names a spec that fails if the file of that row does not find the private name. */
import { spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { copySources } from '../../../scripts/tarballs.js';
import { readPages } from '../../docs/pages.js';

const ROOT = join(__dirname, '../../..');
const RUN_MS = 400_000;
/** Without a name, a node may never start. Its test must then fail before the run is ended. */
const TEST_MS = 90_000;
const ROW =
  /^\| `(\S+?)(?:\(\))?` +\| (read|patched|set) +\|.*\]\(\.\.\/\.\.\/(\S+)\) +\|.*\]\(\.\.\/\.\.\/(\S+) '(.+)'\) +\|$/;
const lines = readPages('internals/private-apis')
  .split('\n')
  .filter((line) => line.startsWith('| `'));
const rows = lines.map((line) => {
  const [, name = line, use = '', file = '', spec = '', title = ''] = ROW.exec(line) ?? [];
  return { name, use, file, spec, title };
});
let copy: string;

beforeAll(() => {
  copy = mkdtempSync(join(tmpdir(), 'nest-cluster-private-'));
  const libs = readdirSync(join(ROOT, 'libs'));
  copySources(ROOT, copy, libs);
  const built = libs.map((name) => `libs/${name}/dist`);
  for (const path of [...built, 'apps', 'deploy', 'docs', 'test', 'jest.config.mjs', 'package.json'])
    cpSync(join(ROOT, path), join(copy, path), {
      recursive: true,
      filter: (from) => !from.includes('node_modules'),
    });
  symlinkSync(join(ROOT, 'tools'), join(copy, 'tools'));
}, RUN_MS);
afterAll(() => rmSync(copy, { recursive: true, force: true }));

function runTests(spec: string, title: string) {
  const jest = [
    'node_modules/jest/bin/jest.js',
    '--ignoreProjects=engine',
    '--ignoreProjects=PostgreSQL',
    '--ignoreProjects=Redis',
    '--runInBand',
    '--forceExit',
    `--testTimeout=${TEST_MS}`,
    '--json',
  ];
  const report = join(copy, 'report.json');
  rmSync(report, { force: true });
  spawnSync(process.execPath, [...jest, `--outputFile=${report}`, '-t', title, '--runTestsByPath', spec], {
    cwd: copy,
    env: { ...process.env, PROGRAM_BUNDLES: undefined },
    stdio: 'ignore',
    timeout: RUN_MS,
  });
  const { numPassedTests, numFailedTests } = JSON.parse(readFileSync(report, 'utf8'));
  return numFailedTests > 0 ? 'fails' : numPassedTests > 0 ? 'passes' : 'does not run';
}

/** The tests of all rows of a spec run once without a change, so that a fault of the copy does not count as their failure. */
const originals = new Map<string, string>();
function runOriginal(spec: string) {
  const titles = rows.filter((row) => row.spec === spec).map(({ title }) => title);
  if (!originals.has(spec)) originals.set(spec, runTests(spec, titles.join('|')));
  return originals.get(spec);
}

it.each(rows)(
  'a test fails without $name in $file',
  ({ name, use, file, spec, title }) => {
    // A patch under another name has no effect, while the original still works.
    const pattern = new RegExp(`\\b${name}\\b${use === 'patched' ? "(?= = |')" : ''}`, 'g');
    const compiled = file.replace('/src/', '/dist/').replace(/\.ts$/, '.js');
    const paths = [file, compiled].map((path) => join(copy, path)).filter((path) => existsSync(path));
    const texts = new Map(paths.map((path) => [path, readFileSync(path, 'utf8')]));
    expect(texts.get(join(copy, file))).toMatch(pattern);
    expect(runOriginal(spec)).toBe('passes');
    try {
      for (const [path, text] of texts) writeFileSync(path, text.replace(pattern, '$&Renamed'));
      expect(runTests(spec, title)).toBe('fails');
    } finally {
      for (const [path, text] of texts) writeFileSync(path, text);
    }
  },
  2 * RUN_MS,
);
