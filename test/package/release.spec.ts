/** The manifests and READMEs that a release publishes. `test/long/package/registry.spec.ts` publishes and installs them. */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

interface Manifest {
  readonly version: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
  readonly repository: object;
}

const ROOT = join(__dirname, '../..');
const PACKAGES = readdirSync(join(ROOT, 'libs'));
const SCRIPT = 'scripts/prepare-release.ts';
const FILES = PACKAGES.flatMap((name) => [`libs/${name}/package.json`, `libs/${name}/README.md`]);
const REPOSITORY = 'https://git.example/owner/name';
const CORE = '@nest-cluster/core';
let copy: string;

const readCopy = (file: string): string => readFileSync(join(copy, file), 'utf8');
const readManifest = (name: string): Manifest =>
  JSON.parse(readCopy(`libs/${name}/package.json`)) as Manifest;
const prepareRelease = (address: string): number | null =>
  spawnSync(process.execPath, [join(copy, SCRIPT), address]).status;

beforeAll(() => {
  copy = mkdtempSync(join(tmpdir(), 'nest-cluster-release-'));
  for (const file of [SCRIPT, 'scripts/manifest.ts', ...FILES]) cpSync(join(ROOT, file), join(copy, file));
  prepareRelease(`${REPOSITORY}.git`);
});
afterAll(() => rmSync(copy, { recursive: true, force: true }));

it.each(PACKAGES)('%s names its folder, and brings no copy of core', (name) => {
  const { version, dependencies, peerDependencies, repository } = readManifest(name);
  expect(repository).toEqual({ type: 'git', url: `git+${REPOSITORY}.git`, directory: `libs/${name}` });
  expect(dependencies?.[CORE]).toBeUndefined();
  expect(peerDependencies?.[CORE]).toBe(['core', 'protocol'].includes(name) ? undefined : `^${version}`);
});

it.each(PACKAGES)('the README of %s installs from the registry, and links to files of its tag', (name) => {
  const readme = readCopy(`libs/${name}/README.md`);
  const tag = new RegExp(`^${REPOSITORY}/(?:blob|raw)/v${readManifest(name).version}/`);
  const links = Array.from(readme.matchAll(/\]\(([^)#]+)/g), ([, link = '']) => link);
  expect(links).not.toEqual([]);
  expect(links.filter((link) => !tag.test(link) || !existsSync(join(ROOT, link.replace(tag, ''))))).toEqual(
    [],
  );
  expect(readme).toMatch(new RegExp(`(npm install|nest add) @nest-cluster/${name}[\`\\n]`));
  expect(readme).not.toMatch(/tarball|not published/);
});

it.each([
  [REPOSITORY, 0],
  ['', 2],
  ['https://token@git.example/owner/name', 2],
])('a further run with "%s" ends with %d, and changes nothing', (address, status) => {
  const before = FILES.map(readCopy);
  expect(prepareRelease(address)).toBe(status);
  expect(FILES.map(readCopy)).toEqual(before);
});
