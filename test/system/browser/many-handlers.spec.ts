/** The page of an application with twelve handlers, a backlog, long names, and the pods of a Deployment. */
import type { RunPage } from '@nest-cluster/core';
import { describePostgres, PostgresServer, urlOf } from '../engines/postgres-server.js';
import type { OpenPage } from '../../support/browser.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { PAGE_TOKEN, PageHarness } from '../../support/page-harness.js';
import { green, type StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const PODS = ['x7k2p', 'm4qzt', 'b9wfh'].map((suffix) => `shop-api-7d9f8b6c54-${suffix}`);
/** Those at even places have one attempt. The node has two more handlers. */
const HANDLERS =
  'gather-prices,deliver-webhook,send-invoice,charge-card,resize-image,sync-inventory,expire-cart,release-seat,index-product,recalculate-portfolio-snapshots-after-exchange-rate-revision'.split(
    ',',
  );
const nameOf = (word: string, at: number): string =>
  `COINGECKO-${word}-${at}-2026-12-23-3f2b8c1e-9a47-4d05-b6e3-7c1d5a90e8f2`.slice(0, 60);

describePostgres('the page of an application with many handlers', () => {
  const stage = PageHarness.prepare();
  let nodes: readonly StoreDriver[] = [];
  let server: PostgresServer;

  const schedule = (handler: string, word: string, length: number, data: string[] = [], delay = 0) =>
    nodes[0]!.ask(
      'crons',
      'scheduleMany',
      handler,
      Array.from({ length }, (_, at) => ({ name: nameOf(word, at), delay, data })),
    );
  const visit = async (address: string) =>
    stage.visit(`${await nodes[0]!.ask<string>('url')}/cluster/ui?token=${PAGE_TOKEN}#/${address}`);

  async function checkWidths(opened: OpenPage, name: string): Promise<void> {
    for (const width of [390, 1366]) {
      await opened.page.setViewportSize({ width, height: 768 });
      await opened.page.evaluate('scrollTo(0, 0)');
      await opened.screenshot(`${name}-${width}`);
      expect([await opened.clipped(), await opened.accessibility()]).toEqual([[], []]);
    }
  }

  beforeAll(async () => {
    server = await PostgresServer.start();
    nodes = await forkNodes('history-node.mjs', PODS, {
      HANDLERS: HANDLERS.join(),
      CLUSTER_NAME: 'shop',
      CLUSTER_ENGINE: urlOf(server.port),
      CLUSTER_SCHEDULES: 'indexed',
      CLUSTER_KEEP_RUNS_MS: '7d',
      CLUSTER_MANAGEMENT_TOKEN: PAGE_TOKEN,
    });
    await green(nodes);
    await schedule('resize-image', 'logo', 240, ['hang']);
    for (const [at, handler] of HANDLERS.entries()) {
      await schedule(handler, 'later', 7 + ((at * 37) % 60), [], 3_600_000);
      if (handler !== 'resize-image') await schedule(handler, 'bitcoin', 10);
    }
    await schedule('gather-prices', 'bad-coin', 3, ['the provider answered 404: this symbol is not listed']);
    await schedule('deliver-webhook', 'alert', 5, ['the endpoint answered 503']);
    await until(
      'all have ended',
      async () => (await nodes[0]!.ask<RunPage>('crons', 'listRuns')).runs.length >= 98,
    );
    await nodes[0]!.ask('crons', 'pauseHandler', 'sync-inventory');
  }, 240_000);
  afterAll(async () => {
    await Promise.all(nodes.map((each) => each.end()));
    await server.close();
  });

  it('shows all of them at once, and the schedules behind a number', async () => {
    const opened = await visit('jobs?state=failed');
    const { page } = opened;
    const cellOf = (handler: string, title: string) => `[data-key=${handler}] [data-label="${title}"]`;
    await opened.says(cellOf('resize-image', 'Due'), /^228$/);
    await opened.says(cellOf('resize-image', 'Running'), /^12$/);
    await opened.says(cellOf('gather-prices', 'Failing'), /^3$/);
    await opened.says(cellOf('deliver-webhook', 'Retrying'), /^5$/);
    await checkWidths(opened, 'handlers');
    expect((await page.locator('#schedule-list .opener').first().boundingBox())?.width).toBeGreaterThan(300);
    const last = await page.locator('#schedule-handlers tr').nth(11).boundingBox();
    expect(last!.y + last!.height).toBeLessThan(768);
    await page.locator(`${cellOf('resize-image', 'Runs on')} summary`).click();
    await page.locator(`${cellOf('deliver-webhook', 'Retrying')} button`).click();
    await opened.says('#schedule-list', nameOf('alert', 4));
    await opened.says(cellOf('resize-image', 'Runs on'), /x7k2p/);
    await checkWidths(opened, 'handlers-retrying');
  });

  it('finds what was given up, and runs by a part of their name', async () => {
    const opened = await visit('runs');
    const { page } = opened;
    const awaitRows = (count: number) =>
      until(`it has ${count} rows`, async () => (await page.locator('#history-rows tr').count()) === count);
    await page.getByRole('button', { name: 'given up' }).click();
    await awaitRows(3);
    await checkWidths(opened, 'runs-given-up');
    await page.getByRole('button', { name: 'all', exact: true }).click();
    await page.getByLabel('Whole name, or a part').fill('Bitcoin-7 ');
    await awaitRows(9);
    await checkWidths(opened, 'runs-part');
    expect(await page.getByRole('columnheader', { name: 'Error' }).count()).toBe(0);
    expect((await page.locator('#history-rows th').first().boundingBox())?.width).toBeGreaterThan(400);
    const json = { runs: [], cursor: '0'.repeat(32), keptSince: 0, notKept: [], searchedSince: Date.now() };
    await page.route(/search=rare/, (route) => route.fulfill({ json }));
    await page.getByLabel('Whole name, or a part').fill('rare');
    await opened.says('#past-runs', /Searched back to .* Older searches on\.$/);
    expect(await page.locator('#history-none').isVisible()).toBe(false);
  });
});
