/** Jobs, schedules and the processes of the nodes on the page. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { forkNodes } from '../../support/fork-nodes.js';
import { answer, PAGE_TOKEN, PageHarness } from '../../support/page-harness.js';
import { green, type StoreDriver } from '../../support/store-driver.js';

const ROOT = join(__dirname, '../../..');

describe('the jobs on the page', () => {
  const stage = PageHarness.prepare();
  const application = mkdtempSync(join(tmpdir(), 'nest-cluster-jobs-'));
  let node: StoreDriver;

  beforeAll(async () => {
    const main = join(application, 'main.mjs');
    writeFileSync(main, `import '${pathToFileURL(join(ROOT, 'test/programs/jobs-node.mjs')).href}';`);
    writeFileSync(join(application, 'package.json'), JSON.stringify({ name: 'cinema', version: '1.4.2' }));
    [node] = (await forkNodes(main, ['n1'], { CLUSTER_MANAGEMENT_TOKEN: PAGE_TOKEN })) as [StoreDriver];
    await green([node]);
    await node.ask('seats', 57, Date.now() + 900_000);
  });
  afterAll(async () => {
    await node.end();
    rmSync(application, { recursive: true });
  });

  it('show their runs and errors, and schedules come in pages', async () => {
    const opened = await stage.visit(`${await node.ask<string>('url')}/cluster/ui?token=${PAGE_TOKEN}`);
    const { page } = opened;
    const { version } = JSON.parse(readFileSync(join(ROOT, 'libs/core/package.json'), 'utf8')) as {
      version: string;
    };
    await opened.says('#state-words', 'All is well');
    await opened.show('Nodes');
    await opened.says('#node-rows .version', version);
    await opened.says('#node-rows .application', '1.4.2');
    await opened.says('#detail-actions', 'Leave');
    expect(await page.getByRole('button', { name: 'Halt' }).count()).toBe(0);
    await opened.says('#node-rows .memory', /\d+ MB/);
    await opened.says('#node-rows .cpu', /\d+%/);
    await opened.show('Jobs');
    await opened.says('[data-key="Jobs.sweep"]', /ago: done/);

    const invoices = '[data-key="invoices"]';
    await page.locator(`${invoices} .opener`).click();
    await opened.says(invoices, /next run in[^]*0 2 29 2 \* Europe\/Warsaw/);
    await page.locator(invoices).getByRole('button', { name: 'Run now' }).click();
    await opened.says(`${invoices} tbody`, /\d+ s[^]*failed[^]*refused <ada@example.com>/);
    expect(await page.locator('#state-words').textContent()).toBe('Working, with warnings');

    await node.ask('crons', 'schedule', 'seat', { name: 'z/1', at: Date.now(), data: { fails: true } });
    await page.locator('#schedules-next').click();
    const failed = page.locator('[data-key="seat/z/1"]');
    await opened.says('[data-job=failed] .last', 'the seat is locked');
    expect(await failed.innerText()).not.toContain('fails: true');
    await failed.getByRole('button', { name: 'seat/z/1' }).click();
    expect(await failed.innerText()).toMatch(/5 failed runs in a row: the seat is locked[^]*fails: true/);
    for (const width of [375, 1400]) {
      await page.setViewportSize({ width, height: 900 });
      expect([await opened.clipped(), await opened.accessibility()]).toEqual([[], []]);
      await opened.screenshot(`jobs-${width}`);
    }

    await page.getByRole('button', { name: 'failed 2', exact: true }).click();
    await opened.says('#schedules-page', 'Page 1');
    await opened.says('#job-count', '1 of 3 shown');
    await page.locator('#schedule-list').getByRole('button', { name: 'Delete…' }).click();
    await answer(opened, 'Delete').click();
    await opened.says('#schedule-handlers [data-key=seat] [data-label=All]', /^57$/);
  });

  it('are changed many at a time, beyond the page and within the filter', async () => {
    const opened = await stage.visit(
      `${await node.ask<string>('url')}/cluster/ui?token=${PAGE_TOKEN}#/jobs?handler=seat`,
    );
    const { page } = opened;
    const press = (name: string): Promise<void> =>
      page.locator('#selection').getByRole('button', { name }).click();
    await press('Select all that match');
    await press('Pause…');
    await answer(opened, 'Pause').click();
    await opened.says('#selection-text', '57 of 57 paused');

    await page.getByLabel('Select seat/0001').check();
    await page.getByLabel('Filter by name').fill('/005');
    await opened.says('#selection-text', '0 selected');
    await page.getByLabel('Select all shown').check();
    opened.expects(/status of 503/);
    await page.route('**/seat%2F0053/cancel', (route) =>
      route.fulfill({ status: 503, json: { message: 'no leader' } }),
    );
    await press('Delete…');
    await answer(opened, 'Delete').click();
    await opened.says(
      '#selection-text',
      '6 of 7 deleted. Those that failed stay selected. seat/0053: no leader',
    );
    const left = await node.ask<{ isPaused: boolean }[]>('crons', 'listSchedules', {});
    expect(left.map(({ isPaused }) => isPaused)).toEqual(Array(51).fill(true));
  });

  it('that have failed are found from the overview and repeated, also among more than a search may scan', async () => {
    await node.ask('seats', 1_200, Date.now() + 900_000);
    for (let mail = 0; mail < 30; mail++)
      await node.ask('crons', 'schedule', 'seat', {
        name: `z/${mail}`,
        at: Date.now(),
        data: { fails: true },
      });
    const opened = await stage.visit(`${await node.ask<string>('url')}/cluster/ui?token=${PAGE_TOKEN}`);
    const { page } = opened;
    await opened.says('#findings', '30 schedules of seat failed');
    const findings = page.locator('#findings li', { hasText: 'seat' });
    expect(await findings.count()).toBe(1);
    await opened.show('Events');
    await opened.says(
      '#log',
      /the job seat\/z\/\d+ failed on n1, in attempt 5, its last: the seat is locked/,
    );
    await opened.show('Overview');
    await findings.getByRole('link').click();
    await opened.says('#job-states [aria-pressed=true]', 'failed 31');
    // The seats that the last test has paused stay paused. Two jobs are scheduled too, unless they run.
    for (const count of [/^retrying 0$/, /^scheduled 1,1(49|50|51)$/, /^paused 51$/])
      await opened.says('#job-states', count);
    await opened.says('#runs-text', /of which 156 failed/);
    await page.locator('#schedule-list li').nth(29).waitFor();
    await opened.screenshot('jobs-incident');

    await node.ask('unlockSeats');
    await page.getByLabel('Select all shown').check();
    await page.locator('#selection').getByRole('button', { name: 'Run…' }).click();
    await answer(opened, 'Run').click();
    await opened.says('#selection-text', '31 of 31 asked to run');
    await opened.says('#schedules-page', 'No schedule matches');
    for (const [title, count] of Object.entries({
      All: /^1,200$/,
      Due: /^0$/,
      Running: /^0$/,
      Failing: /^0$/,
    }))
      await opened.says(`#schedule-handlers [data-label=${title}]`, count);
    await page.locator('#schedule-handlers').getByRole('button', { name: 'Pause' }).click();
    await opened.says('#schedule-handlers .badge', 'paused');
    await page.getByRole('button', { name: /^all / }).click();
    await opened.says('#schedule-list', 'paused');
    expect(await page.getByRole('button', { name: 'Resume', exact: true }).count()).toBe(1);
    await opened.show('Overview');
    await opened.says('#findings', 'The schedules of seat are paused.');
  });

  it('show a long name in full, and the stack of the last error', async () => {
    await node.ask('lockSeats');
    await node.ask('crons', 'resumeHandler', 'seat');
    const name = `order${'0123456789'.repeat(12)}`;
    await node.ask('crons', 'schedule', 'seat', { name, at: Date.now(), data: { fails: true } });
    const opened = await stage.visit(
      `${await node.ask<string>('url')}/cluster/ui?token=${PAGE_TOKEN}#/jobs?state=failed`,
    );
    const row = opened.page.locator(`[data-key="seat/${name}"]`);
    await row.locator('.opener').click();
    expect(await row.innerText()).toMatch(/the seat is locked\s+at .*jobs-node\.mjs:\d+/);
    for (const width of [375, 1366]) {
      await opened.page.setViewportSize({ width, height: 900 });
      const hidden = await row
        .locator('.opener')
        .evaluate(
          (opener: { scrollWidth: number; clientWidth: number }) => opener.scrollWidth - opener.clientWidth,
        );
      expect([hidden, await opened.clipped()]).toEqual([0, []]);
      await opened.screenshot(`long-name-${width}`);
    }
  });
});
