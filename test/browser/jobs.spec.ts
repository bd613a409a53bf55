/** Jobs, schedules and the processes of the nodes on the page. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { forkNodes } from '../support/fork-nodes.js';
import { answer, PAGE_TOKEN, PageHarness } from '../support/page-harness.js';
import { green, type StoreDriver } from '../support/store-driver.js';

const ROOT = join(__dirname, '../..');

describe('the jobs on the page', () => {
  const stage = PageHarness.prepare();
  let node: StoreDriver;

  beforeAll(async () => {
    [node] = (await forkNodes('jobs-node.mjs', ['n1'], { CLUSTER_MANAGEMENT_TOKEN: PAGE_TOKEN })) as [
      StoreDriver,
    ];
    await green([node]);
    await node.ask('seats', 12, Date.now() + 900_000);
  });
  afterAll(() => node.end());

  it('show their runs and errors, and schedules come in pages', async () => {
    const opened = await stage.visit(`${await node.ask<string>('url')}/cluster/ui?token=${PAGE_TOKEN}`);
    const { page } = opened;
    const { version } = JSON.parse(readFileSync(join(ROOT, 'libs/core/package.json'), 'utf8')) as {
      version: string;
    };
    await opened.says('#node-rows .version', version);
    await opened.says('#node-rows .memory', /\d+ MB/);
    await opened.says('#node-rows .cpu', /\d+%/);
    await opened.says('#state-words', 'All is well');
    await opened.says('[data-key="false Jobs.sweep"]', /@Cron with @LeaderOnly[^]*ago: done/);

    const invoices = '[data-key="true invoices"]';
    await opened.says(invoices, /0 2 29 2 \* Europe\/Warsaw[^]*next run in/);
    await page.locator(invoices).getByRole('button', { name: 'Run now' }).click();
    await page.locator(`${invoices} summary`).click();
    await opened.says(`${invoices} tbody`, /\d+ m?s[^]*failed[^]*refused <ada@example.com>/);
    expect(await page.locator('#state-words').textContent()).toBe('Complete, yet look at this');

    await node.ask('crons', 'schedule', 'seat', { name: 'z/1', at: Date.now(), data: { fails: true } });
    await page.locator('#schedules-next').click();
    await opened.says('#schedule-list', /seat\/0010[^]*5 failed runs in a row: the seat is locked/);
    await page.screenshot({ path: join(ROOT, 'test-results/jobs.png'), fullPage: true });
    await page.setViewportSize({ width: 390, height: 800 });
    await page.emulateMedia({ colorScheme: 'dark' });
    await page.locator('#jobs').screenshot({ path: join(ROOT, 'test-results/jobs-phone.png') });

    await page.getByLabel('Only failing').check();
    await opened.says('#schedules-page', 'Page 1');
    await page.locator('#schedule-list').getByRole('button', { name: 'Delete…' }).click();
    await answer(opened, 'Delete').click();
    await opened.says('#schedule-handlers', 'seat: 12 schedules');
  });
});
