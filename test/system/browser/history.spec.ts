/** An operator asks the page about past and late runs, after a rolling deploy and a kill on PostgreSQL. */
import type { CronStatus } from '@nest-cluster/core';
import { describePostgres, PostgresServer, urlOf } from '../engines/postgres-server.js';
import type { OpenPage } from '../../support/browser.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { PAGE_TOKEN, PageHarness } from '../../support/page-harness.js';
import { green, type StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const MARKUP = '<img src=x alt=markup>';
const READER_TOKEN = 'reader-token';

describePostgres('the history on the page', () => {
  const stage = PageHarness.prepare();
  const nodes: StoreDriver[] = [];
  let server: PostgresServer;
  let node: StoreDriver;

  async function startNode(name: string): Promise<StoreDriver> {
    [node] = (await forkNodes('history-node.mjs', [name], {
      CLUSTER_ENGINE: urlOf(server.port),
      CLUSTER_SCHEDULES: 'indexed',
      CLUSTER_KEEP_RUNS_MS: '7d',
      CLUSTER_MANAGEMENT_TOKEN: PAGE_TOKEN,
      CLUSTER_MANAGEMENT_READ_ONLY_TOKEN: READER_TOKEN,
    })) as [StoreDriver];
    nodes.push(node);
    await green([node]);
    return node;
  }
  const schedule = (handler: string, name: string, ...data: string[]) =>
    node.ask('crons', 'schedule', handler, { name, delay: 0, data });
  const awaitRuns = () =>
    until(
      'all have ended',
      async () => (await node.ask<CronStatus[]>('crons', 'listSchedules')).every(({ last }) => last),
      60_000,
    );
  const visit = async (address: string, token = PAGE_TOKEN) =>
    stage.visit(`${await node.ask<string>('url')}/cluster/ui?token=${token}#/${address}`);
  const readRows = ({ page }: OpenPage) => page.locator('#history-rows tr').allInnerTexts();

  async function checkLayout(opened: OpenPage, name: string): Promise<void> {
    for (const width of [375, 800, 1366]) {
      await opened.page.setViewportSize({ width, height: 800 });
      await opened.screenshot(`${name}-${width}`);
      expect(await opened.clipped()).toEqual([]);
    }
    expect(await opened.accessibility()).toEqual([]);
  }

  beforeAll(async () => {
    server = await PostgresServer.start();
    const old = await startNode('old');
    for (let user = 100; user < 155; user++)
      await schedule('remind', `user-${user}`, 'the mail server is busy');
    await awaitRuns();
    const killed = await startNode('killed');
    await old.ask('close');
    await schedule('remind', MARKUP, MARKUP, MARKUP, MARKUP);
    await awaitRuns();
    await schedule('remind', 'user-7', 'hang', 'the mailbox is full');
    await until('it runs', () => killed.ask('hasBegun', 'user-7'));
    await startNode('new');
    killed.signal('SIGKILL');
    for (const name of ['a', 'b', 'c']) await node.ask('crons', 'schedule', 'remind', { name, delay: '1d' });
    for (const name of ['a', 'b', 'c']) await node.ask('crons', 'cancel', 'remind', name);
    await awaitRuns();
    for (const name of ['2024', '2025', '2026']) await schedule('export', name, 'hang');
    await node.ask('crons', 'schedule', 'export', { name: '2000', delay: '1d' });
  }, 240_000);
  afterAll(async () => {
    await Promise.all(nodes.map((each) => each.end()));
    await server.close();
  });

  it('says what became of a name', async () => {
    const opened = await visit('jobs?search=user-7');
    await opened.page.getByRole('link', { name: 'Look in the history' }).click();
    await opened.page.locator('#history-rows summary').click();
    expect(await readRows(opened)).toEqual([
      expect.stringMatching(/remind\/user-7.*done\s+3\s+new\s+\d.*s\s+\d+ ms/),
      expect.stringMatching(/failed\s+2\s+new[^]*the mailbox is full\s+at .*history-node\.mjs/),
      expect.stringMatching(/interrupted\s+1\s+killed.*–\s+its node went down/),
    ]);
    await opened.says('#history-text', 'Complete since');
    await opened.says(
      '#history-off',
      "No history is kept for export. To switch it on, pass keepRunsMs: '7d'",
    );
    await checkLayout(opened, 'history-name');
    await opened.page.getByLabel('Whole name').fill('remind/user-100');
    await opened.says('#history-rows', 'remind/user-100');
  });

  it('lists the failures of this week as text, and without stacks for a reader', async () => {
    const opened = await visit('runs?handler=remind', READER_TOKEN);
    const { page } = opened;
    await opened.says('#results-totals', '56 done59 failed1 interrupted3 cancelled0 missed');
    await page.getByLabel('Started within').selectOption('Last 7 days');
    await page.getByRole('button', { name: 'failed', exact: true }).click();
    await until(
      'it has only failures',
      async () => (await readRows(opened)).filter((row) => row.includes('failed')).length === 50,
    );
    await opened.says('#history-rows', `remind/${MARKUP}`);
    expect(await page.locator('#history-rows :is(img, .stack)').count()).toBe(0);
    await checkLayout(opened, 'history-failed');
    await page.getByRole('button', { name: 'Older' }).click();
    await until('it has the others', async () => (await readRows(opened)).length === 9);
  });

  it('says why a schedule is late, and shows the failing handler first', async () => {
    const opened = await visit('jobs');
    const { page } = opened;
    await page.getByRole('button', { name: 'due 1', exact: true }).click();
    await opened.says('#schedules-page', 'waited longest');
    await opened.says(
      '#schedule-list',
      'It waits for a free place: export runs 2 on new, with 1 due and a concurrency of 2',
    );
    expect(await page.locator('#schedule-list .opener').allInnerTexts()).toEqual(['export/2026']);
    expect(await page.locator('#schedule-handlers :is(.name, .concurrency)').allInnerTexts()).toEqual([
      'remind',
      '10',
      'export',
      '2',
    ]);
    await checkLayout(opened, 'history-late');
  });
});
