/**
 * The page in a real browser with real demo processes: first impression, access, accessibility, and nodes
 * that come and go.
 */
import { VIEWS } from '../../support/browser.js';
import { DemoCluster } from '../../support/demo-cluster.js';
import type { DemoNode } from '../../support/demo-node.js';
import { freePort } from '../../support/free-port.js';
import { call, keyPath, PAGE_TOKEN, PageHarness } from '../../support/page-harness.js';
import { until } from '../../support/until.js';

const UNAUTHORIZED = /status of 401/;
const UNREACHABLE = /ERR_(CONNECTION|INTERNET|EMPTY|INCOMPLETE|NETWORK|SOCKET_NOT_CONNECTED)/;

let cluster: DemoCluster;

const startCluster = async () => {
  cluster = await DemoCluster.start(3, {
    CLUSTER_MANAGEMENT_TOKEN: PAGE_TOKEN,
    CLUSTER_MANAGEMENT_READ_ONLY_TOKEN: 'reader',
  });
};
const node = (index: number): DemoNode => cluster.node(`n${index}@test`);

describe('the page', () => {
  const stage = PageHarness.prepare();
  beforeAll(startCluster);
  afterAll(() => cluster.stop());

  it('shows the state of the cluster, removes the token from the address, and loads nothing from other servers', async () => {
    const opened = await stage.open(node(1));
    const { page } = opened;
    await opened.says('#health', 'green');
    await opened.says('#size', '3 of 3');
    await opened.says('#leader', /^n\d@test$/);
    await opened.says('#leader-words', /token \d+, quorum, for/);
    await opened.says('#state-since', /since \d\d:\d\d:\d\d/);
    await opened.says('#limit-list', 'quorum');
    expect(await page.locator('#findings .note', { hasText: 'quorum' }).count()).toBe(0);
    await opened.show('Nodes');
    await opened.says('#picture-text', '3 nodes, and each sees all others.');
    expect(await page.locator('#links line').count()).toBe(3);
    await opened.show('Locks');
    await opened.says('#group-list', 'page-caches: 3 members on n1@test, n2@test, n3@test');
    expect(page.url()).toBe(node(1).address('/cluster/ui#/locks'));
    const loaded = await page.evaluate(() =>
      performance.getEntriesByType('resource').map(({ name }) => name),
    );
    expect(loaded.filter((address) => !address.startsWith(node(1).address('/cluster')))).toEqual([]);
    // The tab keeps the token, so a reload works, although the address does not contain it.
    opened.expects(UNAUTHORIZED);
    await page.reload();
    await opened.says('#connection', 'live');
    await opened.screenshot('green');
  });

  it('lists the held locks with their holders and waiting calls', async () => {
    const opened = await stage.open(node(1), 'Locks');
    const { page } = opened;
    await opened.says('#lock-count', 'No lock is held.');
    const locks = [
      { key: 'invoice:7', holder: 'n2@test', token: 17, ageMs: 65_000, waiting: 3 },
      { key: 'report', holder: 'n1@test', token: 18, ageMs: 0, waiting: null },
    ];
    await page.route('**/cluster/locks', (route) =>
      route.fulfill({ json: { locks, cursor: null, total: 2 } }),
    );
    await opened.says('#lock-count', '2 locks');
    const rows = await page
      .locator('#lock-rows tr')
      .evaluateAll((all) => all.map((row) => Array.from(row.children, ({ textContent }) => textContent)));
    expect(rows).toEqual([
      ['invoice:7', 'n2@test', '1 min 5 s', '3', '17', 'Release…'],
      ['report', 'n1@test', '0 s', '?', '18', 'Release…'],
    ]);
    expect(await opened.accessibility()).toEqual([]);
  });

  it('lists the elections by name with their leaders and their spread, and makes a leader step down or move', async () => {
    const opened = await stage.open(node(1), 'Locks');
    const { page } = opened;
    const asked: string[] = [];
    const elections = [
      { name: 'billing', leader: 'n2@test', token: 17 },
      { name: 'reports', leader: null, token: null },
    ];
    await page.route('**/cluster/elections**', (route) => {
      const request = route.request();
      if (request.method() !== 'GET') asked.push(request.url());
      const spread = [
        { node: 'n1@test', elections: 0 },
        { node: 'n2@test', elections: 1 },
        { node: null, elections: 1 },
      ];
      return route.fulfill({ json: { elections, spread, cursor: null, total: 2 } });
    });
    await opened.says('#election-list', /billing: n2@test/);
    await opened.says('#election-list', /reports: no leader/);
    await page.locator('#election-list button').first().click();
    await opened.says('#toasts', /the leader of billing was asked to step down/);
    expect(asked).toEqual([expect.stringMatching(/\/cluster\/elections\/billing$/)]);
    await opened.says('#election-spread', /n1@test: 0, n2@test: 1, no leader: 1/);
    await page.locator('#election-heir').selectOption('n1@test');
    await page.getByRole('button', { name: 'Move billing' }).click();
    await opened.says('#toasts', /billing was moved/);
    expect(asked[1]).toMatch(/\/elections\/billing\/move\?to=n1%40test$/);
    expect(await opened.accessibility()).toEqual([]);
  });

  it('draws the load of all nodes or of one, also from before it was opened', async () => {
    await node(2).fetch('/demo/fill?keys=2000', { method: 'POST' });
    const opened = await stage.open(node(1));
    const { page } = opened;
    const busy = page.getByRole('img', { name: /Store writes: at most \d{3}/ });
    await busy.waitFor();
    await page.getByLabel('Nodes in the charts').selectOption('n3@test');
    await opened.says('#load-text', 'n3@test reported');
    expect(await busy.count()).toBe(0);
    await page.getByLabel('Nodes in the charts').selectOption('n2@test');
    await busy.waitFor();
  });

  it('offers the read-only token no change and no value, and signs out', async () => {
    await call(node(1), 'PUT', '/keys/greeting', 'hello');
    const opened = await stage.visit(node(1).address('/cluster/ui?token=reader#/store?key=greeting'));
    const { page } = opened;
    await opened.says('#keys', 'greeting');
    await opened.says('main', /but not their values/);
    for (const view of VIEWS) {
      await opened.show(view);
      if (view === 'Jobs') await opened.says('#job-list', 'backup');
      expect(
        await page
          .getByRole('button', { name: /…|Run now|Pause$|New key|Save|Export|Leave|Halt|manual/ })
          .allInnerTexts(),
      ).toEqual([]);
    }
    opened.expects(UNAUTHORIZED);
    await page.getByRole('button', { name: 'Sign out' }).click();
    await page.getByLabel('Management token').waitFor();
  });

  it("asks for the application's token if a guard wants one", async () => {
    const opened = await stage.open(node(1));
    opened.expects(UNAUTHORIZED);
    const { page } = opened;
    await page.route('**/cluster', (route) =>
      route.request().headers()['authorization'] === 'Bearer jwt'
        ? route.continue()
        : route.fulfill({ status: 401, json: { message: 'Unauthorized' } }),
    );
    await page.getByLabel('Bearer token of the application').fill('jwt');
    const [accepted] = await Promise.all([
      page.waitForResponse((response) => response.url().endsWith('/cluster') && response.ok()),
      page.keyboard.press('Enter'),
    ]);
    expect(await accepted.json()).toHaveProperty('state');
  });

  it('asks for the token if there is none, and cannot be dismissed by Escape', async () => {
    const opened = await stage.visit(node(1).address('/cluster/ui'));
    opened.expects(UNAUTHORIZED);
    const { page } = opened;
    const token = page.getByLabel('Management token');
    await token.waitFor();
    expect(await opened.accessibility()).toEqual([]);
    for (let press = 0; press < 3; press++) await page.keyboard.press('Escape');
    await token.fill('wrong');
    await page.keyboard.press('Enter');
    await opened.says('dialog', 'not the right one');
    await page.keyboard.type(PAGE_TOKEN);
    await page.keyboard.press('Enter');
    await opened.says('#connection', 'live');
    expect(await page.locator('dialog').count()).toBe(0);
  });

  it('keeps a typed token during a visit to another tab', async () => {
    const opened = await stage.visit(node(1).address('/cluster/ui'));
    opened.expects(UNAUTHORIZED);
    const { page } = opened;
    const token = page.getByLabel('Management token');
    await token.fill(PAGE_TOKEN);
    // The page asks for the second time only when it has rendered the first refusal.
    for (let visit = 0; visit < 2; visit++)
      await Promise.all([
        page.waitForResponse('**/cluster'),
        page.evaluate(`document.dispatchEvent(new Event('visibilitychange'))`),
      ]);
    expect(await token.inputValue()).toBe(PAGE_TOKEN);
  });

  it.each([
    { colorScheme: 'light', width: 1400 },
    { colorScheme: 'dark', width: 1400 },
    { colorScheme: 'light', width: 375 },
    { colorScheme: 'dark', width: 375 },
    { colorScheme: 'light', width: 768 },
    { colorScheme: 'dark', width: 768 },
  ] as const)('is accessible in $colorScheme at $width pixels', async ({ colorScheme, width }) => {
    await call(node(1), 'PUT', '/keys/greeting', { text: 'hello' });
    const opened = await stage.open(node(1), 'Store', { colorScheme, viewport: { width, height: 800 } });
    const { page } = opened;
    await page.getByRole('button', { name: 'greeting' }).click();
    await opened.says('#editor-key', 'greeting');
    expect(await opened.accessibility()).toEqual([]);
    await page.locator('#purge').click();
    expect(await opened.accessibility()).toEqual([]);
    await page.keyboard.press('Escape');
    for (const view of VIEWS) {
      await opened.show(view);
      await opened.screenshot(`${view}-${colorScheme}-${width}`);
      expect([view, await opened.accessibility(), await opened.clipped()]).toEqual([view, [], []]);
    }
  });

  it('misses no event while the browser is offline', async () => {
    const opened = await stage.open(node(1), 'Events');
    opened.expects(UNREACHABLE);
    const { page } = opened;
    await page.getByLabel('with writes and deletes').check();
    await call(node(2), 'PUT', keyPath('before'), 1);
    await opened.says('#log', 'before was written by n2@test');
    await page.context().setOffline(true);
    await opened.says('#connection', /does not answer since/);
    for (const key of ['meanwhile/1', 'meanwhile/2']) await call(node(2), 'PUT', keyPath(key), 1);
    await page.context().setOffline(false);
    await opened.says('#connection', 'live');
    for (const key of ['meanwhile/1', 'meanwhile/2'])
      await opened.says('#log', `${key} was written by n2@test`);
    await opened.says('#log', 'n1@test answers again');
    expect(await page.locator('#log', { hasText: 'some events were missed' }).count()).toBe(0);
    for (const key of ['before', 'meanwhile/1', 'meanwhile/2'])
      expect(await page.locator('#log li', { hasText: `${key} was written` }).count()).toBe(1);
  });

  it('applies a click to its target, even if the page changes meanwhile', async () => {
    const [looked, other] = [node(1), node(2)];
    const opened = await stage.open(looked, 'Store');
    const { page } = opened;
    await opened.says('#key-count', /key/i);
    await page.locator('#purge').hover();
    // While the button is pressed, the page sends only this request, and does not draw its response.
    const polled = page.waitForResponse((response) => response.url().endsWith('/cluster'));
    await page.mouse.down();
    const keys = Array.from({ length: 40 }, (_, index) => `pushes-down-${index}`);
    const read = page.waitForResponse((response) => response.url().includes('/keys?'));
    await Promise.all(keys.map((key) => call(other, 'PUT', keyPath(key), 1)));
    await polled;
    await page.mouse.up();
    await page.locator('dialog').waitFor();
    await read;
    await opened.says('#keys', 'pushes-down-39');
    // The last key may be read before one that was written concurrently.
    await until(
      'all keys are shown',
      async () => (await page.locator('#keys button').count()) >= keys.length,
    );
  });
});

describe('the page, when nodes fail', () => {
  const stage = PageHarness.prepare();
  beforeEach(startCluster);
  afterEach(() => cluster.stop());

  it('shows what happened before it was opened', async () => {
    const leader = await cluster.settled();
    const [seer] = cluster.others(leader) as [DemoNode];
    await leader.end('SIGKILL');
    cluster.add(leader.name);
    await cluster.settled();
    const opened = await stage.open(seer);
    await opened.says('#timeline-text', /1 change of the leader, 1 failed node/);
    await opened.says('#timeline-picture', `${leader.name} down`);
    await opened.show('Events');
    await opened.says('#log', `${leader.name} failed`);
    expect(await opened.accessibility()).toEqual([]);
    await opened.screenshot('timeline');
  });

  it('shows a node with a blocked application as degraded, with an explanation', async () => {
    // A former leader keeps its star until it has lost the lead, so this test blocks another node.
    const leader = await cluster.settled();
    const [seer, victim] = cluster.others(leader) as [DemoNode, DemoNode];
    const opened = await stage.open(seer, 'Nodes');
    await victim.block(10_000);
    await opened.says('#node-rows tr[data-status=degraded]', victim.name);
    await opened.says('#findings', `Degraded, the application makes no progress: ${victim.name}`);
    await opened.says('#node-rows tr[data-status=degraded] .protocol', /^\d+$/);
    await opened.says('#dots .dot.degraded .sign', '~');
    expect(await opened.accessibility()).toEqual([]);
    await opened.says('#picture-text', 'each sees all others');
  });

  it('shows that its node is gone, and that it was restarted', async () => {
    const PORT = String(await freePort());
    await node(3).end('SIGTERM');
    cluster.add('n3@test', { PORT });
    await cluster.settled();
    const opened = await stage.open(node(3), 'Events');
    opened.expects(UNREACHABLE);
    await opened.says('#health', 'green');
    await node(3).end('SIGKILL');
    await opened.says('#connection', /does not answer since/);
    await opened.screenshot('connection-lost');
    await cluster.add('n3@test', { PORT }).listening();
    await opened.says('#connection', 'live');
    await opened.says('#log', /was restarted, and answers again/);
    await opened.says('#log', 'some events were missed');
    await opened.show('Nodes');
    // M8: past incarnations are not listed.
    await until(
      'each name has one row',
      async () => (await opened.page.locator('#node-rows tr').count()) === 3,
    );
    await opened.says('#health', 'green');
    await opened.says('#picture-text', '3 nodes, and each sees all others.');
    expect(await opened.page.locator('#connection').getAttribute('data-live')).toBe('true');
  });
});
