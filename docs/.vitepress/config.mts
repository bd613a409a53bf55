// The site: `npm run site` builds it into docs/.vitepress/dist.
import { readFileSync, statSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { defineConfig, type DefaultTheme, type MarkdownOptions } from 'vitepress';

const DOCS = dirname(dirname(fileURLToPath(import.meta.url)));
const { GITHUB_SERVER_URL, GITHUB_REPOSITORY } = process.env;
/** The repository whose workflow builds the site. A local build has none. */
const REPOSITORY = GITHUB_REPOSITORY && `${GITHUB_SERVER_URL}/${GITHUB_REPOSITORY}`;

type Page = readonly [text: string, page: string];

const SECTIONS: Readonly<Record<string, readonly Page[]>> = {
  Start: [
    ['Is it for me?', 'start/comparison'],
    ['Getting started', 'start/getting-started'],
    ['Three replicas on Kubernetes', 'start/three-replicas'],
    ['Choose a setup', 'start/choose-a-setup'],
    ['Moving from other tools', 'start/migration'],
  ],
  'The cluster': [
    ['Members and events', 'guides/events'],
    ['Leader-only work', 'guides/leadership'],
    ['One owner for each id', 'guides/owners'],
    ['Cron jobs', 'guides/jobs'],
    ['Store', 'guides/store'],
    ['Locks and rate limits', 'guides/locks'],
    ['Messages', 'guides/messages'],
    ['Health checks', 'guides/health'],
    ['Testing', 'guides/testing'],
  ],
  'Delayed jobs': [
    ['Delayed jobs', 'guides/schedules'],
    ['Retries and history', 'guides/retries'],
    ['Workers and tenants', 'guides/scaling'],
    ['Jobs in your transaction', 'guides/transactions'],
    ['Bull and BullMQ', 'start/from-bull'],
  ],
  Adapters: [
    ['Cache', 'guides/cache'],
    ['Web sessions', 'guides/sessions'],
    ['Throttler', 'guides/throttler'],
    ['WebSockets and GraphQL', 'guides/websockets'],
    ['Microservices', 'guides/microservices'],
  ],
  Patterns: [
    ['Start, migrations, scripts and shutdown', 'patterns/lifecycle'],
    ['A connection that must exist once', 'patterns/one-connection'],
    ['Request contexts', 'patterns/request-contexts'],
  ],
  Deploy: [
    ['Run on an engine', 'deploy/one-url'],
    ['Beside an ORM', 'deploy/orms'],
    ['Settings of each engine', 'deploy/engines'],
    ['Kubernetes', 'deploy/kubernetes'],
    ['Compose and other platforms', 'deploy/platforms'],
  ],
  'Only for a mesh': [
    ['Discovery', 'mesh/discovery'],
    ['Disks', 'mesh/disks'],
    ['Security', 'mesh/security'],
  ],
  Operate: [
    ['Monitoring', 'operate/monitoring'],
    ['Dashboard', 'operate/dashboard'],
    ['Troubleshooting', 'operate/troubleshooting'],
    ['Upgrading', 'upgrading'],
  ],
  Runbooks: [
    ['Back up and restore', 'runbooks/restore'],
    ['Move to another backend', 'runbooks/move'],
    ['The engine is down', 'runbooks/engine-outage'],
    ['A lost majority', 'runbooks/lost-majority'],
    ['A network partition', 'runbooks/partition'],
    ['A disk fails', 'runbooks/disk-failure'],
  ],
  Reference: [
    ['Options', 'reference/options'],
    ['All events', 'reference/events'],
    ['Rules of jobs', 'reference/jobs'],
    ['Rules of cron jobs, intervals and timeouts', 'reference/timers'],
    ['Rules of the store', 'reference/store'],
    ['Guarantees', 'reference/guarantees'],
    ['Errors and warnings', 'reference/errors'],
    ['REST API', 'reference/rest-api'],
    ['Benchmarks', 'benchmarks'],
    ['Extending', 'reference/extending'],
    ['Glossary', 'reference/glossary'],
  ],
  Internals: [
    ['Architecture', 'architecture'],
    ['A node', 'internals/node'],
    ['Rules', 'internals/rules'],
  ],
};

const itemsOf = (pages: readonly Page[]): DefaultTheme.SidebarItem[] =>
  pages.map(([text, page]) => ({ text, link: `/${page}` }));

/** `scripts/reference.ts` writes these pages, and this list. */
const API = JSON.parse(readFileSync(join(DOCS, 'api/pages.json'), 'utf8')) as readonly Page[];

/** Files outside the site, and folders, are in the repository or the checkout. */
function targetOf(page: string, href: string): string {
  if (/^(?:[a-z]+:|#|\/)/.test(href)) return href;
  const [path = ''] = href.split('#');
  const target = posix.join('docs', dirname(page), path);
  const isFolder = statSync(join(DOCS, '..', target), { throwIfNoEntry: false })?.isDirectory() ?? false;
  if (target.startsWith('docs/') && !isFolder) return href;
  if (!REPOSITORY) return pathToFileURL(join(DOCS, '..', target)).href;
  return `${REPOSITORY}/${isFolder ? 'tree' : 'blob'}/main/${posix.join(target, href.slice(path.length))}`;
}

/** Guides come first in the search. Runs in the browser, so it must not use anything outside of it. */
function boostDocument(page: string): number {
  return /\/(?:api|internals)\//.test(page) ? 0.2 : 1;
}

const markdown: MarkdownOptions = {
  theme: { light: 'github-light-high-contrast', dark: 'github-dark-high-contrast' },
  // The same anchors as on GitHub, where the pages are read as well.
  anchor: {
    slugify: (heading) =>
      heading
        .toLowerCase()
        .replace(/[^\p{L}\p{N}\- ]/gu, '')
        .replaceAll(' ', '-'),
  },
  config: (md) => {
    md.core.ruler.push('links', ({ tokens, env }) => {
      for (const link of tokens.flatMap(({ children }) => children ?? [])) {
        const href = link.type === 'link_open' ? link.attrGet('href') : null;
        if (href !== null) link.attrSet('href', targetOf(env.relativePath, href));
      }
    });
  },
};

export default defineConfig({
  title: 'nest-cluster',
  description:
    'Clustering for NestJS: discovery, leader election, distributed cron, a shared store and health checks, with no other server or on PostgreSQL or Redis.',
  lang: 'en',
  cleanUrls: true,
  lastUpdated: false,
  markdown,
  // The theme marks the main part of all pages but the first one.
  transformHtml: (html) =>
    html.replace('<div class="VPContent is-home"', '<div role="main" class="VPContent is-home"'),
  themeConfig: {
    search: { provider: 'local', options: { miniSearch: { searchOptions: { boostDocument } } } },
    outline: [2, 3],
    ...(REPOSITORY && {
      socialLinks: [{ icon: 'github', link: REPOSITORY }],
      editLink: { pattern: `${REPOSITORY}/edit/main/docs/:path` },
    }),
    nav: [
      { text: 'Start', link: '/start/getting-started' },
      { text: 'Choose a setup', link: '/start/choose-a-setup' },
      { text: 'Guides', link: '/guides/events', activeMatch: '/guides/' },
      { text: 'Operate', link: '/operate/monitoring' },
      { text: 'API', link: '/api/core', activeMatch: '/api/' },
    ],
    sidebar: {
      '/api/': [{ text: 'API reference', items: itemsOf(API) }],
      '/': Object.entries(SECTIONS).map(([text, pages]) => ({
        text,
        collapsed: false,
        items: itemsOf(pages),
      })),
    },
  },
});
