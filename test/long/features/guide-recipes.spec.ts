/** The poller and the listener of the guides, with real processes and a real table, through all that happens to a deployment (L4, L12). */
import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { transformSync } from '@swc/core';
import { Pool } from 'pg';
import { readPages } from '../../docs/pages.js';
import { describePostgres, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import { describeRedis, startRedis } from '../../system/engines/redis-server.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { freePort } from '../../support/free-port.js';
import type { StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const ROOT = join(__dirname, '../../..');
/** The pause between two mails, and between two orders. */
const WRITE_MS = 40;
const OUTAGE_MS = 1_500;

interface Line {
  readonly node: string;
  readonly deed: 'begin' | 'end' | 'killed' | 'list' | 'send' | 'ship' | 'index' | 'log';
  readonly value?: number | string | boolean;
}

function compileExamples(): string {
  const folder = mkdtempSync(join(tmpdir(), 'recipes-'));
  mkdirSync(join(folder, 'printed'));
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  writeFileSync(join(folder, 'journal'), '');
  for (const name of ['poller-example', 'printed/product-search', 'shipping-example', 'services']) {
    const { code } = transformSync(readFileSync(join(ROOT, `test/docs/${name}.ts`), 'utf8'), {
      swcrc: false,
      jsc: {
        target: 'es2022',
        parser: { syntax: 'typescript', decorators: true },
        transform: { legacyDecorator: true, decoratorMetadata: true },
      },
    });
    writeFileSync(join(folder, `${name}.js`), code);
  }
  return folder;
}

/** The lines at which a poller begins beside another one, or works after the next one has begun. */
function findOverlaps(lines: readonly Line[]): Line[] {
  let polling: string | undefined;
  return lines.filter(({ node, deed }) => {
    const other = polling;
    if (deed === 'begin') polling = node;
    if ((deed === 'end' || deed === 'killed') && node === polling) polling = undefined;
    return deed === 'begin' ? other !== undefined : (deed === 'list' || deed === 'send') && node !== other;
  });
}

const closing: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closing.splice(0).reverse()) await close();
});

async function playStory(backend: 'mesh' | 'PostgreSQL' | 'Redis'): Promise<void> {
  const folder = compileExamples();
  closing.push(() => rmSync(folder, { recursive: true }));
  const database = await PostgresServer.start();
  closing.push(() => database.close());
  const redis =
    backend === 'Redis' ? await startRedis('--appendonly', 'yes', '--appendfsync', 'always') : undefined;
  closing.push(() => redis?.close());
  // The server of the tests loses commits in a crash, unless a client asks for PostgreSQL's default.
  const table = `${urlOf(database.port)}?options=-c%20synchronous_commit%3Don`;
  const pool = new Pool({ connectionString: table }).on('error', () => undefined);
  closing.push(() => pool.end());
  await pool.query(
    'CREATE TABLE mails (id serial PRIMARY KEY, fence bigint DEFAULT 0, sent boolean DEFAULT false)',
  );
  const env = {
    FOLDER: folder,
    DATABASE: table,
    CLAIM: /```sql\n([^`]*)```/.exec(readPages('guides/leadership'))![1]!,
    ...(backend === 'mesh'
      ? {
          CLUSTER_STRATEGY: 'gossip',
          CLUSTER_GOSSIP_PORT: String(await freePort()),
          CLUSTER_SIZE: '3',
          CLUSTER_SECRET: 'ab'.repeat(16),
        }
      : { CLUSTER_ENGINE: redis ? `redis://127.0.0.1:${redis.port}` : urlOf(database.port) }),
  };

  const nodes = new Map<string, StoreDriver>();
  const readJournal = (): Line[] =>
    readFileSync(join(folder, 'journal'), 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as Line);
  const listValues = (deed: Line['deed'], from = 0) =>
    readJournal()
      .slice(from)
      .flatMap((line) => (line.deed === deed ? [line.value] : []));
  const findPoller = (): string => readJournal().findLast(({ deed }) => deed === 'begin')!.node;
  async function start(name: string): Promise<void> {
    const [node] = (await forkNodes('poller-node.mjs', [name], env)) as [StoreDriver];
    closing.push(() => node.end());
    nodes.set(name, node);
    await until(`${name} is ready`, () => node.ask('isReady'), 120_000);
  }
  async function awaitProgress(after: string): Promise<void> {
    const from = readJournal().length;
    await until(`the poller goes on after ${after}`, () => listValues('send', from).length >= 10, 120_000);
  }

  const ordered: string[] = [];
  const writing = new AbortController();
  async function keepWriting(write: (count: number) => Promise<unknown>): Promise<void> {
    for (let count = 0; !writing.signal.aborted; count++) {
      await write(count).catch(() => undefined);
      await setTimeout(WRITE_MS);
    }
  }
  const writers = Promise.all([
    keepWriting(() => pool.query('INSERT INTO mails DEFAULT VALUES')),
    keepWriting(async (count) => {
      await [...nodes.values()][count % nodes.size]!.ask('order', `order:${count}`);
      ordered.push(`order:${count}`);
    }),
  ]);
  closing.push(() => writing.abort());

  await Promise.all(['old-1', 'old-2', 'old-3'].map(start));
  await awaitProgress('a cold start');

  // The leader goes first, so that a step is a handover. The last steps replace the old followers.
  const deployAt = readJournal().length;
  const findOld = (): string | undefined => [...nodes.keys()].find((name) => name.startsWith('old'));
  for (let step = 1; findOld() !== undefined; step++) {
    const stopped = step <= 3 ? findPoller() : findOld()!;
    const child = nodes.get(stopped)!.process;
    nodes.delete(stopped);
    child.kill('SIGTERM');
    await until(`${stopped} has ended`, () => child.exitCode !== null || child.signalCode !== null);
    await start(`new-${step}`);
    await awaitProgress(`the stop of ${stopped}`);
  }
  const deploy = readJournal();
  const handovers = deploy.flatMap(({ deed, node }, at) =>
    deed === 'begin' && at >= deployAt
      ? {
          lastSent: deploy.slice(0, at).findLast((line) => line.deed === 'send')!.value,
          cursor: deploy.slice(at).find((line) => line.deed === 'list' && line.node === node)?.value,
        }
      : [],
  );
  expect(handovers.length).toBeGreaterThanOrEqual(3);
  expect(handovers.map(({ cursor }) => cursor)).toEqual(handovers.map(({ lastSent }) => lastSent));

  const victim = findPoller();
  await nodes.get(victim)!.end();
  nodes.delete(victim);
  appendFileSync(join(folder, 'journal'), `${JSON.stringify({ node: victim, deed: 'killed' })}\n`);
  await start('spare');
  await awaitProgress('a kill');

  const brokenAt = readJournal().length;
  writeFileSync(join(folder, 'broken'), '');
  await until('the feed has failed twice', () => listValues('end', brokenAt).length >= 2);
  rmSync(join(folder, 'broken'));
  await awaitProgress('a failing feed');

  // A mesh has no engine, so it loses only the table.
  await (redis ?? database).kill();
  await setTimeout(OUTAGE_MS);
  await (redis ?? database).start();
  const orderedBefore = ordered.length;
  await until('orders are taken again', () => ordered.length >= orderedBefore + 20, 120_000);
  await awaitProgress('a restart of the server');

  writing.abort();
  await writers;
  await until(
    'each mail is sent',
    async () => (await pool.query('SELECT FROM mails WHERE NOT sent')).rowCount === 0,
  );
  await until('each order is shipped, and its product is indexed', () => {
    const [shipped, indexed] = [new Set(listValues('ship')), new Set(listValues('index'))];
    expect(ordered.filter((key) => !shipped.has(key) || !indexed.has(`product:${key}`))).toEqual([]);
    return true;
  });
  const sent = listValues('send');
  const twice = sent.length - new Set(sent).size;
  process.stdout.write(
    `${backend}: ${listValues('begin').length} calls, ${handovers.length} handovers, ${new Set(sent).size} mails (${twice} twice), ${ordered.length} orders\n`,
  );
  expect(findOverlaps(readJournal())).toEqual([]);
  // The kill and the restart of the table can each interrupt one send.
  expect(twice).toBeLessThanOrEqual(2);
}

const STORY_MS = 600_000;
describePostgres('the poller and the listener of the guides', () => {
  it.each(['mesh', 'PostgreSQL'] as const)('lose nothing and never overlap on %s', playStory, STORY_MS);
  describeRedis('with a second server', () => {
    it.each(['Redis'] as const)('lose nothing and never overlap on %s', playStory, STORY_MS);
  });
});
