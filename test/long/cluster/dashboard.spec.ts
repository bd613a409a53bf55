/** An operator's day in Chromium, against three replicas of the realistic application behind a load balancer. */
import { MANAGEMENT_TOKEN, Shop, type Replica } from '../../package/application/shop.js';
import { VIEWS } from '../../support/browser.js';
import { answer, fieldOf, PageHarness } from '../../support/page-harness.js';
import { startRoundRobin, type RoundRobin } from '../../support/round-robin.js';
import { until } from '../../support/until.js';

const SCENARIO_MS = 600_000;

describe.each([
  { nest: 12, backend: 'mesh' },
  { nest: 11, backend: 'engine' },
] as const)('the dashboard of the shop on Nest $nest, on the $backend', ({ nest, backend }) => {
  const stage = PageHarness.prepare();
  let shop: Shop;
  let proxy: RoundRobin;

  beforeAll(async () => {
    shop = await Shop.prepare(nest, backend);
    await shop.addReplicas(3);
    proxy = await startRoundRobin(() => shop.nextReplica().origin);
  }, SCENARIO_MS);
  afterAll(async () => {
    proxy?.close();
    await shop?.close();
  });

  const call = (method: string, path: string, body?: string, origin = proxy.origin): Promise<Response> =>
    fetch(`${origin}/cluster${path}`, {
      method,
      body,
      headers: { 'x-cluster-token': MANAGEMENT_TOKEN, 'content-type': 'application/json' },
    });

  it('keeps its routes out of the Swagger document', async () => {
    const paths = Object.keys((await shop.nextReplica().readJson<{ paths: object }>('/api-json')).paths);
    expect(paths).toContain('/health/ready');
    expect(paths.join()).not.toContain('/cluster');
  });

  it(
    'signs in, repeats a failed job, shows a crash, and restores one prefix',
    async () => {
      for (const seat of ['a1', 'a2', 'a3'])
        expect((await shop.nextReplica().request('POST', `/seats/${seat}`)).status).toBe(201);
      expect((await call('POST', '/crons/invoices/run')).status).toBe(202);
      const opened = await stage.visit(`${proxy.origin}/cluster/ui`, {
        viewport: { width: 1400, height: 900 },
      });
      opened.expects(/status of (401|502)|ERR_INCOMPLETE/);
      const { page } = opened;
      const press = (name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click();
      await page.getByLabel('Management token').fill(MANAGEMENT_TOKEN);
      await press('Sign in');
      await opened.says('#load-text', '3 nodes reported');
      const viewpoint = await page.locator('#self-name').innerText();

      await page.locator('#findings li', { hasText: 'invoices' }).getByRole('link').click();
      await opened.says('#job-count', /^1 of/);
      await opened.says('#job-list .last', 'No mail server is set.');
      await opened.screenshot(`shop-${backend}-failed-job`);
      expect((await call('PUT', '/keys/settings:mail', '"old"')).status).toBe(200);
      await press('Run now');
      await page.locator('#job-list li').waitFor({ state: 'detached' });
      await until('the job has succeeded', () => shop.readNotes('invoiced').length === 1);

      await opened.show('Store');
      const [download] = await Promise.all([page.waitForEvent('download'), press('Export')]);
      expect(await page.locator('#self-name').innerText()).toBe(viewpoint);

      // The page loses the very node whose view it shows.
      const names = await Promise.all(
        shop.serving.map(async ({ origin }) => fieldOf(await call('GET', '', undefined, origin), 'self')),
      );
      await opened.show('Nodes');
      await shop.stopReplica(shop.serving[names.indexOf(viewpoint)] as Replica, 'SIGKILL');
      await opened.says('#node-rows [data-status=down]', viewpoint);
      await shop.findLeader();
      await opened.show('Overview');
      await opened.says('#load-text', '2 nodes reported');

      for (const seat of ['a1', 'a2']) expect((await call('DELETE', `/keys/seat:${seat}`)).status).toBe(200);
      await call('PUT', '/keys/settings:mail', '"new"');
      await opened.show('Store');
      await press('seat:');
      await opened.says('#key-count', /^1 key$/);
      await page.getByLabel('Only this prefix').fill('seat:');
      await page.getByLabel('Import replaces').check();
      await page.locator('#import-file').setInputFiles(await download.path());
      await opened.says('dialog', 'adds 2 and replaces 1');
      await opened.screenshot(`shop-${backend}-import`);
      await answer(opened, 'Import').click();
      await opened.says('#key-count', /^3 keys$/);
      expect(await fieldOf(await call('GET', '/keys/settings:mail'), 'value')).toBe('new');

      await opened.show('Events');
      for (const text of ['job.run invoices', `${viewpoint} failed`, 'store.import seat:*'])
        await opened.says('#log', text);
      for (const view of VIEWS) {
        await opened.show(view);
        expect(await opened.clipped()).toEqual([]);
        await opened.screenshot(`shop-${backend}-${view}`);
      }
    },
    SCENARIO_MS,
  );
});
