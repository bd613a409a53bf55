// Writes the API reference of the site: a page for each feature of core and for each other package, and their list for the sidebar.
// node scripts/reference.ts [folder]
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { readManifest } from './manifest.ts';
import { LIBS, listExports, PACKAGES, type Export } from './reference/declarations.ts';
import { FEATURES, MODULE, type Feature } from './reference/features.ts';
import { hasExample, writeSection, type Links } from './reference/sections.ts';

interface Page {
  readonly page: string;
  readonly title: string;
  readonly intro: string;
  readonly entries: readonly Export[];
}

const DEFAULT_TARGET = fileURLToPath(new URL('../docs/api', import.meta.url));
const GROUPS = ['Essentials', 'Functions and decorators', 'Classes', 'Types'];

function findGroup(entry: Export): string {
  const { flags } = entry.symbol;
  if (hasExample(entry)) return 'Essentials';
  if (flags & ts.SymbolFlags.Class) return 'Classes';
  return flags & ts.SymbolFlags.Type ? 'Types' : 'Functions and decorators';
}

function findFeature({ file }: Export): Feature {
  // The checkout itself may be in a folder with the name of a feature.
  const path = file.slice(file.lastIndexOf('/dist/'));
  return FEATURES.find(({ files }) => files.test(path)) ?? MODULE;
}

function listPages(): Page[] {
  const core = listExports('core');
  const ofCore = [MODULE, ...FEATURES].map((feature) => ({
    ...feature,
    intro: `These names are in \`@nest-cluster/core\`. [The manual](../${feature.guide}.md) has more on this subject.`,
    entries: core.filter((entry) => findFeature(entry) === feature),
  }));
  const ofOthers = PACKAGES.filter((name) => name !== 'core').map((page) => {
    const { name, description } = readManifest(join(LIBS, page));
    return { page, title: name, intro: description, entries: listExports(page) };
  });
  return [...ofCore, ...ofOthers];
}

/** A name that several packages export leads to the first of them. */
function collectLinks(pages: readonly Page[]): Links {
  const links = new Map<string | ts.Symbol, string>();
  for (const { page, entries } of pages)
    for (const { name, symbol } of entries)
      for (const key of [name, symbol]) if (!links.has(key)) links.set(key, `${page}.md#${name}`);
  return links;
}

function writePage({ title, intro, entries }: Page, links: Links): string {
  const sorted = entries.toSorted((one, other) => (one.name < other.name ? -1 : 1));
  const groups = GROUPS.flatMap((group) => {
    const own = sorted.filter((entry) => findGroup(entry) === group);
    return own.length === 0 ? [] : [`## ${group}`, ...own.map((entry) => writeSection(entry, links))];
  });
  const settings = '---\npageClass: reference\neditLink: false\noutline: [2, 4]\n---';
  return `${[settings, `# ${title}`, intro, ...groups].join('\n\n')}\n`;
}

const pages = listPages();
const links = collectLinks(pages);
const [, , target = DEFAULT_TARGET] = process.argv;
if (target === DEFAULT_TARGET) rmSync(target, { recursive: true, force: true });
mkdirSync(target, { recursive: true });
for (const each of pages) writeFileSync(join(target, `${each.page}.md`), writePage(each, links));
writeFileSync(
  join(target, 'pages.json'),
  JSON.stringify(pages.map(({ title, page }) => [title, `api/${page}`])),
);
