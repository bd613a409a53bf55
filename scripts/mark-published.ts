// Rewrites the pages that say that the packages are not published, so that they install from npm: node scripts/mark-published.ts
// Run it once, for the first publication, and commit the result before the tag, because the page of each package links to that tag.
import { readFileSync, writeFileSync } from 'node:fs';

const UNPUBLISHED = /not\s+published\s+yet|not\s+on\s+npm\s+yet|published\s+on\s+npm\s+yet/;

/** The guide of an adapter installs it from git, and then its peers. One command for both replaces that. */
const ADAPTER: [RegExp, string] = [
  /`(@nest-cluster\/[\w-]+)` is not published yet\.[^`]*```sh\nnpm install --allow-git=root .*\n(npm install(?: --save-dev)?)/,
  '```sh\n$2 $1',
];

const EDITS: Record<string, [RegExp, string][]> = {
  'README.md': [
    [/ The packages are not published yet,[^]*?In your application:/, ' In your application:'],
    [/^npm install --allow-git=root .*\n/m, ''],
    [/ --skip-install/, ''],
  ],
  'CHANGELOG.md': [[/ None is published on npm yet\./, '']],
  'docs/guides/health.md': [ADAPTER],
  'docs/guides/transactions.md': [ADAPTER],
  'apps/examples/README.md': [
    [/# the packages are not published yet/, '# the examples use the packages of this checkout'],
  ],
  'docs/start/comparison.md': [[/, and it is not on npm yet/, '']],
  'docs/start/getting-started.md': [
    [/^npm install --allow-git=root .*/m, 'npm install @nest-cluster/management'],
    [/ --skip-install(?= --strategy)/, ''],
    [
      /The packages are not published yet,.*/,
      'In a Nest application, [`npx nest add @nest-cluster/core`](#nest-add) installs the module from npm and sets it up. Add other\n' +
        '[packages](#packages) with `npm install`. To try a commit that is not released, install from git or from tarballs, and pass\n' +
        '`--skip-install` to `nest add`.',
    ],
    [/Once the packages are installed, let/, 'Let'],
    [/(?<=^npx nest add \S+) --skip-install/m, ''],
  ],
  'docs/start/three-replicas.md': [
    [
      /The packages are not published yet,[^]*?# in the application\n```/,
      '```sh\nnpm install pg @nest-cluster/core @nest-cluster/postgres @nest-cluster/terminus @nest-cluster/management\n```',
    ],
    [/(?<=^npx nest add \S+) --skip-install/m, ''],
    [/ A `Dockerfile` of your own must copy `vendor` before it installs\./, ''],
  ],
  'docs/guides/cache.md': [ADAPTER],
  'docs/guides/microservices.md': [ADAPTER],
  'docs/guides/sessions.md': [ADAPTER],
  'docs/guides/testing.md': [ADAPTER],
  'docs/guides/throttler.md': [ADAPTER],
  'docs/guides/websockets.md': [ADAPTER, ADAPTER],
  'libs/core/README.md': [
    [/The package is not published yet\.[^]*?and run:/, 'In your application, run:'],
    [/ --skip-install/, ''],
  ],
};

// Nothing is written unless each page can be rewritten.
const rewritten = Object.entries(EDITS).flatMap(([page, edits]) => {
  const file = new URL(`../${page}`, import.meta.url);
  const text = readFileSync(file, 'utf8');
  if (!UNPUBLISHED.test(text)) return [];
  const [stale] = edits.find(([pattern]) => !pattern.test(text)) ?? [];
  if (stale !== undefined) {
    console.error(`${page} no longer has ${stale}. Adjust scripts/mark-published.ts. No page was changed.`);
    process.exit(1);
  }
  return [
    { page, file, text: edits.reduce((result, [pattern, next]) => result.replace(pattern, next), text) },
  ];
});
for (const { page, file, text } of rewritten) {
  writeFileSync(file, text);
  console.log(`Rewrote ${page}`);
}
if (rewritten.length === 0) console.log('The pages already install from npm.');
