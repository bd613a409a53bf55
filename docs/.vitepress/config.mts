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
    ['Installation', 'start/installation'],
    ['Getting started', 'start/getting-started'],
    ['Three replicas on Kubernetes', 'start/three-replicas'],
    ['Choose a setup', 'start/choose-a-setup'],
    ['Development', 'start/development'],
    ['Moving from other tools', 'start/migration'],
  ],
  'The cluster': [
    ['Members and events', 'guides/events'],
    ['Leader election', 'guides/leadership'],
    ['Scheduled jobs', 'guides/jobs'],
    ['Store', 'guides/store'],
    ['Health checks', 'guides/health'],
    ['Conditional writes', 'guides/conditional-writes'],
    ['Distributed locks', 'guides/locks'],
    ['Elections by name', 'guides/elections'],
    ['Messages', 'guides/messages'],
    ['Rate limiter', 'guides/rate-limiter'],
    ['Error tracking', 'guides/error-tracking'],
    ['Testing', 'guides/testing'],
  ],
  'The job queue': [
    ['Delayed jobs and schedules', 'guides/schedules'],
    ['Retries and timeouts', 'guides/retries'],
    ['Workers and tenants', 'guides/scaling'],
    ['Schedules in your transaction', 'guides/transactions'],
    ['History of runs', 'guides/history'],
    ['Moving from Bull', 'start/from-bull'],
    ['Beside BullMQ', 'patterns/bullmq'],
  ],
  Adapters: [
    ['Cache', 'guides/cache'],
    ['Web sessions', 'guides/sessions'],
    ['Throttler', 'guides/throttler'],
    ['WebSockets', 'guides/websockets'],
    ['GraphQL', 'guides/graphql'],
    ['Microservices', 'guides/microservices'],
  ],
  Patterns: [
    ['API and workers', 'patterns/api-and-workers'],
    ['Database migrations', 'patterns/database-migrations'],
    ['A connection that must exist once', 'patterns/one-connection'],
    ['Scripts', 'patterns/scripts'],
    ['Request contexts', 'patterns/request-contexts'],
    ['Start and graceful shutdown', 'patterns/lifecycle'],
  ],
  Deploy: [
    ['Checklist', 'deploy/checklist'],
    ['Run on an engine', 'deploy/one-url'],
    ['Beside an ORM', 'deploy/orms'],
    ['Docker Compose', 'deploy/compose'],
    ['Kubernetes', 'deploy/kubernetes'],
    ['Platforms', 'deploy/platforms'],
    ['Settings of each engine', 'deploy/engines'],
  ],
  Operate: [
    ['Monitoring', 'operate/monitoring'],
    ['Dashboard', 'operate/dashboard'],
    ['Backup', 'operate/backup'],
    ['Troubleshooting', 'operate/troubleshooting'],
    ['Upgrading', 'upgrading'],
  ],
  Runbooks: [
    ['The engine is down', 'runbooks/engine-outage'],
    ['Restore a backup', 'runbooks/restore'],
    ['Move to another backend', 'runbooks/move'],
  ],
  'Only for a mesh': [
    ['Discovery', 'mesh/discovery'],
    ['Disks', 'mesh/disks'],
    ['Security', 'mesh/security'],
    ['Write conflicts', 'mesh/conflicts'],
    ['A node does not join', 'runbooks/stuck-start'],
    ['A lost majority', 'runbooks/lost-majority'],
    ['A network partition', 'runbooks/partition'],
    ['A disk fails', 'runbooks/disk-failure'],
  ],
  Reference: [
    ['Options', 'reference/options'],
    ['Rules of jobs', 'reference/jobs'],
    ['Rules of the store', 'reference/store'],
    ['All events', 'reference/events'],
    ['Guarantees', 'reference/guarantees'],
    ['Errors and warnings', 'reference/errors'],
    ['Metrics', 'reference/metrics'],
    ['REST API', 'reference/rest-api'],
    ['Benchmarks', 'benchmarks'],
    ['Extending', 'reference/extending'],
    ['Glossary', 'reference/glossary'],
  ],
  Internals: [
    ['Architecture', 'architecture'],
    ['Rules', 'internals/rules'],
  ],
};

const itemsOf = (pages: readonly Page[]): DefaultTheme.SidebarItem[] =>
  pages.map(([text, page]) => ({ text, link: `/${page}` }));

/** `scripts/reference.mjs` writes these pages, and this list. */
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
  return /\/(?:api|internals|adr)\//.test(page) ? 0.2 : 1;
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
