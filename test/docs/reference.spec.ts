/** The API reference that `scripts/reference.ts` writes is complete and linked, and the examples of its docstrings compile. */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as core from '@nest-cluster/core';
import { readPages } from './pages.js';

const ROOT = join(__dirname, '../..');
/** What an example may use without an import. */
const PRELUDE = `import { NestFactory } from '@nestjs/core';
import { OnEvent } from '@nestjs/event-emitter';
import { Cron } from '@nestjs/schedule';
import { ClusterBus, ClusterCron, ClusterCrons, ClusterLocks, ClusterMessage, ClusterModule, ClusterStore, ClusterTick, keyOf, LEADER,
  LeaderOnly, OnClusterMessage, OnClusterSchedule, OnEveryNode, withClusterLock, WithLock, WithRateLimit } from '@nest-cluster/core';
import { Inventory, Ledger, Mailer, PriceGateway, Shops } from './services.js';
declare const bus: ClusterBus, crons: ClusterCrons, locks: ClusterLocks, store: ClusterStore;
declare class AppModule {}
declare class Database { runMigrations(): Promise<void> }
`;
let folder: string;
let pages: ReadonlyMap<string, string>;

const listAnchors = (page: string): string[] =>
  Array.from(pages.get(page)?.matchAll(/^#+ .* \{#(.+)\}$/gm) ?? [], ([, anchor = '']) => anchor);
const findPage = (anchor: string): string | undefined =>
  [...pages.keys()].find((page) => listAnchors(page).includes(anchor));
const readSection = (anchor: string): string =>
  pages
    .get(findPage(anchor) ?? '')
    ?.split(`{#${anchor}}\n`)[1]
    ?.split(/^##/m)[0] ?? '';

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'nest-cluster-reference-'));
  execFileSync(process.execPath, [join(ROOT, 'scripts/reference.ts'), folder]);
  const files = readdirSync(folder).filter((file) => file.endsWith('.md'));
  pages = new Map(files.map((file) => [file, readFileSync(join(folder, file), 'utf8')]));
}, 120_000);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

it('has each value of core once, under the name that users import', () => {
  const anchors = [...pages.keys()].filter((page) => page.startsWith('core')).flatMap(listAnchors);
  expect(Object.keys(core).filter((name) => !anchors.includes(name))).toEqual([]);
  expect(anchors.filter((anchor, at) => anchors.indexOf(anchor) !== at)).toEqual([]);
});

it.each([
  ['ClusterModule', 'core.md'],
  ['ClusterCron', 'core-jobs.md'],
  ['CronRun', 'core-jobs.md'],
  ['WithLock', 'core-locks.md'],
  ['ClusterStore', 'core-store.md'],
])('has %s on the page %s', (name, page) => {
  expect(findPage(name)).toBe(page);
});

it('links types to entries that exist', () => {
  expect(readSection('ClusterCrons-getSchedule')).toContain('(core-jobs.md#ScheduleStatus)');
  expect(readSection('ScheduleStatus')).toContain('(core-jobs.md#CronState)');
  const links = new Set([...pages.values()].flatMap((text) => text.match(/(?<=\]\()[\w-]+\.md#\w+/g) ?? []));
  const targets = new Set(
    [...pages.keys()].flatMap((page) => listAnchors(page).map((anchor) => `${page}#${anchor}`)),
  );
  expect([...links].filter((link) => !targets.has(link))).toEqual([]);
});

it('names no internal rule: write the rule out, or put its id into parentheses', () => {
  const ids = Array.from(readPages('internals/rules').matchAll(/^\| ([A-Z]\d+) /gm), ([, id = '']) => id);
  expect(ids.length).toBeGreaterThan(100);
  const pattern = new RegExp(`.{0,60}\\b(?:${ids.join('|')})\\b`, 'g');
  expect([...pages.values()].flatMap((text) => text.match(pattern) ?? [])).toEqual([]);
});

it('has an example that compiles for each main decorator and method', () => {
  const main = [
    'ClusterModule-forRoot',
    'ClusterCron',
    'OnClusterSchedule',
    'ClusterCrons-schedule',
    'LeaderOnly',
    'WithLock',
    'ClusterLocks-run',
    'WithRateLimit',
    'ClusterStore-update',
    'OnClusterMessage',
    'ClusterBus-request',
  ];
  const findExamples = (text: string): string[] =>
    Array.from(text.matchAll(/^\*\*Example\*\*\n\n```ts\n([^]*?)^```/gm), ([, code = '']) => code);
  const usesName = (anchor: string): boolean =>
    findExamples(readSection(anchor)).some((code) =>
      new RegExp(`[@.]${anchor.split('-').at(-1)}[(<]`).test(code),
    );
  expect(main.filter((anchor) => !usesName(anchor))).toEqual([]);

  [...pages.values()]
    .flatMap(findExamples)
    .forEach((code, at) => writeFileSync(join(folder, `example-${at}.ts`), PRELUDE + code));
  cpSync(join(__dirname, 'services.ts'), join(folder, 'services.ts'));
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'), 'junction');
  const compilerOptions = {
    noEmit: true,
    composite: false,
    incremental: false,
    noUnusedLocals: false,
    types: ['node'],
  };
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  writeFileSync(
    join(folder, 'tsconfig.json'),
    JSON.stringify({ extends: join(ROOT, 'tsconfig.base.json'), compilerOptions }),
  );
  const tsc = join(ROOT, 'node_modules/typescript-7/bin/tsc');
  expect(spawnSync(process.execPath, [tsc], { cwd: folder, encoding: 'utf8' })).toMatchObject({
    stdout: '',
    status: 0,
  });
}, 120_000);
