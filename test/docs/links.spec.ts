/**
 * Links between pages lead to pages and headings that exist, and files that pages name exist.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';

const ROOT = join(__dirname, '../..');
const SECTIONS = readdirSync(join(ROOT, 'docs'), { withFileTypes: true })
  .filter((entry) => entry.isDirectory() && !['api', 'node_modules'].includes(entry.name))
  .map(({ name }) => `docs/${name}`);
const FOLDERS = ['docs', ...SECTIONS, 'deploy', 'apps/examples', 'bench', 'test', ''];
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
    .map((page) => /^docs\/(?!adr|internals)([\w/-]+)\.md$/.exec(page)?.[1])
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

it('the architecture names files and folders that exist', () => {
  const named = textOf('docs/architecture.md').split('\n').flatMap(filesNamedIn);
  const isThere = (path: string) =>
    ['libs', 'libs/core/src', 'libs/protocol/src'].some((folder) => existsSync(join(ROOT, folder, path)));
  expect(named.length).toBeGreaterThan(30);
  expect(named.filter((path) => !isThere(path))).toEqual([]);
});

it('the architecture lists each folder of the protocol', () => {
  const tree = readFileSync(join(ROOT, 'docs/architecture.md'), 'utf8');
  const folders = readdirSync(join(ROOT, 'libs/protocol/src'), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name);
  expect(folders.filter((name) => !tree.includes(`\n    ${name}/ `))).toEqual([]);
});

it.each(['CONTRIBUTING.md', 'test/README.md'])('%s names files and folders that exist', (page) => {
  const named = Array.from(
    textOf(page).matchAll(/`((?:libs|scripts|test)\/[\w./-]+)`/g),
    ([, path = '']) => path,
  );
  expect(named.length).toBeGreaterThan(10);
  expect(named.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
});
