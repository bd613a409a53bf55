/** What an installation from git or from tarballs needs from the manifests. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

interface Manifest {
  readonly version: string;
  readonly dependencies?: Readonly<Record<string, string>>;
}

const ROOT = join(__dirname, '../..');
const SCOPE = '@nest-cluster/';
const manifestOf = (folder: string): Manifest =>
  JSON.parse(readFileSync(join(ROOT, folder, 'package.json'), 'utf8')) as Manifest;
const dependenciesOf = (folder: string): [string, string][] =>
  Object.entries(manifestOf(folder).dependencies ?? {});

// npm installs no dependencies for the libraries that it links.
it('the root package depends on each library, and on what the libraries depend on', () => {
  const needed = readdirSync(join(ROOT, 'libs')).flatMap((lib) => [
    [`${SCOPE}${lib}`, `file:libs/${lib}`],
    ...dependenciesOf(`libs/${lib}`).filter(([name]) => !name.startsWith(SCOPE)),
  ]);
  expect(manifestOf('.').dependencies).toEqual(Object.fromEntries(needed));
});

const examples = readdirSync(join(ROOT, 'apps/examples'))
  .map((name) => `apps/examples/${name}`)
  .filter((folder) => existsSync(join(ROOT, folder, 'package.json')));

it.each(examples)('%s installs the tarballs of this version', (folder) => {
  const { version } = manifestOf('libs/core');
  const own = dependenciesOf(folder).filter(([name]) => name.startsWith(SCOPE));
  expect(own.map(([name]) => name)).toContain(`${SCOPE}protocol`);
  for (const [name, source] of own)
    expect(source).toBe(`file:vendor/nest-cluster-${name.slice(SCOPE.length)}-${version}.tgz`);
});
