/**
 * Links between pages lead to pages and headings that exist, and files that pages name exist.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';

const ROOT = join(__dirname, '../..');
const SECTIONS = readdirSync(join(ROOT, 'docs'), { withFileTypes: true })
  .filter((entry) => entry.isDirectory() && !['api', 'node_modules'].includes(entry.name))
  .map(({ name }) => `docs/${name}`);
const FOLDERS = ['docs', ...SECTIONS, 'docs/internals/adr', 'deploy', 'apps/examples', 'bench', 'test', ''];
const pages = FOLDERS.flatMap((folder) =>
  readdirSync(join(ROOT, folder))
    .filter((file) => file.endsWith('.md'))
    .map((file) => join(folder, file)),
);

const textOf = (page: string): string => readFileSync(join(ROOT, page), 'utf8').replace(/```[^]*?```/g, '');

/** The anchors that GitHub gives to headings. */
function anchorsOf(page: string): readonly string[] {
  const headings = textOf(page).matchAll(/^#+ (.+)$/gm);
  return Array.from(headings, ([, heading = '']) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N}\- ]/gu, '')
      .replaceAll(' ', '-'),
  );
}

function isBroken(page: string, link: string): boolean {
  const [path = '', anchor] = link.split('#');
  const target = path === '' ? page : relative(ROOT, join(ROOT, dirname(page), path));
  if (!existsSync(join(ROOT, target))) return true;
  return anchor !== undefined && !anchorsOf(target).includes(anchor);
}

it.each(pages)('%s links to pages and headings that exist', (page) => {
  const links = Array.from(textOf(page).matchAll(/\]\(([^)\s]+)\)/g), ([, link = '']) => link);
  const own = links.filter((link) => !link.startsWith('http'));
  expect(own.filter((link) => isBroken(page, link))).toEqual([]);
});

// Nodes of earlier releases still run, and their messages send operators to these paths.
it.each([
  'deploy/engines',
  'deploy/one-url',
  'deploy/orms',
  'runbooks/disk-failure',
  'runbooks/lost-majority',
  'runbooks/move',
  'runbooks/restore',
  'start/choose-a-setup',
  'upgrading',
])('docs/%s.md, which released messages name, exists', (page) => {
  expect(existsSync(join(ROOT, 'docs', `${page}.md`))).toBe(true);
});

it('the site lists each page', () => {
  const navigation = readFileSync(join(ROOT, 'docs/.vitepress/config.mts'), 'utf8');
  const names = pages
    .map((page) => /^docs\/(?!internals)([\w/-]+)\.md$/.exec(page)?.[1])
    .filter((name) => name !== 'index');
  expect(names.filter((name) => name && !new RegExp(`['/]${name}'`).test(navigation))).toEqual([]);
});

it('the home page of the site links to pages and headings that exist', () => {
  const links = Array.from(textOf('docs/index.md').matchAll(/link: \/(.*)/g), ([, link = '']) => link);
  expect(links.length).toBeGreaterThan(0);
  expect(links.filter((link) => isBroken('docs/index.md', link.replace(/#|$/, '.md$&')))).toEqual([]);
});

/** `core/src/mesh/links/link.ts`, and behind it `framing.ts` for another file of the same folder. */
function filesNamedIn(line: string): readonly string[] {
  let folder = '';
  return Array.from(
    line.matchAll(/`((?:[\w-]+\/)*[\w.-]+\.ts|(?:core|protocol|management)\/src\/[\w/-]+)`/g),
    ([, name = '']) => {
      if (name.includes('/src/')) folder = dirname(name);
      return name.includes('/') ? name : join(folder, name);
    },
  );
}

it.each(['docs/architecture.md', 'docs/internals/node.md'])(
  '%s names files and folders that exist',
  (page) => {
    const named = textOf(page).split('\n').flatMap(filesNamedIn);
    const isThere = (path: string) =>
      ['', 'libs', 'libs/core/src', 'libs/protocol/src'].some((folder) =>
        existsSync(join(ROOT, folder, path)),
      );
    expect(named.length).toBeGreaterThan(30);
    expect(named.filter((path) => !isThere(path))).toEqual([]);
  },
);

function listFolders(path: string, recursive = false): string[] {
  return readdirSync(join(ROOT, path), { withFileTypes: true, recursive })
    .filter((entry) => entry.isDirectory())
    .map(({ parentPath, name }) => relative(join(ROOT, path), join(parentPath, name)));
}

it('the architecture lists each folder of core and of the protocol', () => {
  const table = textOf('docs/architecture.md');
  const names = [
    ...listFolders('libs/core/src'),
    ...listFolders('libs/protocol/src').map((name) => `protocol/src/${name}`),
  ];
  expect(names.filter((name) => !table.includes(`\`${name}\``))).toEqual([]);
});

it.each(listFolders('libs/core/src', true))(
  'the README of core/%s has three lines, and names files that exist',
  (name) => {
    const folder = join(ROOT, 'libs/core/src', name);
    const lines = readFileSync(join(folder, 'README.md'), 'utf8').trim().split('\n');
    expect(lines).toHaveLength(3);
    expect(lines.flatMap(filesNamedIn).filter((file) => !existsSync(join(folder, file)))).toEqual([]);
  },
);

it('each package uses private APIs only in its folder `host`', () => {
  const files = textOf('docs/internals/private-apis.md').match(/libs\/[\w./-]+\.ts(?=\))/g) ?? [];
  expect(files.length).toBeGreaterThan(70);
  expect(files.filter((path) => !/^libs\/[\w-]+\/src\/host\//.test(path))).toEqual([]);
});

it.each(['CONTRIBUTING.md', 'test/README.md'])('%s names files and folders that exist', (page) => {
  const named = Array.from(
    textOf(page).matchAll(/`((?:libs|scripts|test)\/[\w./-]+)`/g),
    ([, path = '']) => path,
  );
  expect(named.length).toBeGreaterThan(10);
  expect(named.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
});
