/** The page follows the cluster, and warns before harm. The stories of one setup share three processes, and each leaves them green. */
import type { CronStatus } from '@nest-cluster/core';
import type { ClusterResponse, HistoryResponse, LocksResponse } from '@nest-cluster/management/internal';
import type { OpenPage } from '../../support/browser.js';
import { focused, KEYBOARD } from '../../support/input-device.js';
import {
  MESH,
  NAMES,
  OperatedCluster,
  POSTGRES,
  READER_TOKEN,
  REDIS,
  type Name,
  type Setup,
} from '../../support/operated-cluster.js';
import { answer, PageHarness } from '../../support/page-harness.js';
import { until } from '../../support/until.js';

const stage = PageHarness.prepare();
const begunAt = Date.now();
let cluster: OperatedCluster;

jest.setTimeout(300_000);

function inSetup(setup: Setup, define: () => void): void {
  setup.describe(`an operator of ${setup.name}`, () => {
    beforeAll(() => (cluster = new OperatedCluster()).start(setup));
    afterAll(() => cluster.stop());
    define();
  });
}

async function visit(name: Name, address: string): Promise<OpenPage> {
  const opened = await stage.visit(cluster.pageOf(name, address));
  // These stories provoke refusals and outages. An exception of the page still fails them.
  opened.expects(/^Failed to load resource/);
  await opened.says('#connection', 'live');
  await until('the page follows the events', () => opened.followsEvents);
  return opened;
}

const set = (key: string, value: unknown, options: object = { ack: 'all' }) =>
  cluster.node('n2').ask('store', 'set', key, value, options);
const read = async <Body>(name: Name, path: string) =>
  (await (await cluster.call(name, 'GET', path)).json()) as Body;
const button = ({ page }: OpenPage, name: string) => page.getByRole('button', { name, exact: true });
const valueOf = ({ page }: OpenPage) => page.getByLabel('Value, as JSON');
const shows = (opened: OpenPage, text: string) =>
  until(`the editor shows ${text}`, async () => (await valueOf(opened).inputValue()) === text, 60_000);

async function askToLeave(opened: OpenPage, name: Name): Promise<void> {
  await button(opened, name).click();
  await button(opened, 'Leave').click();
  await opened.says('dialog', `Let ${name} leave?`);
}

/** A node also refuses if another is slow to answer. The operator then cancels, and asks again. */
async function leaveHarmlessly(opened: OpenPage, name: Name): Promise<void> {
  await until(`${name} leaves without a warning`, async () => {
    await askToLeave(opened, name);
    const isWarned = (await opened.page.locator('dialog').innerText()).includes('undo');
    if (!isWarned) {
      const [response] = await Promise.all([
        opened.page.waitForResponse(`**/nodes/${name}?mode=leave&ifHarmless=true`),
        answer(opened, 'Leave').click(),
      ]);
      if (response.ok()) return true;
    }
    await answer(opened, 'Cancel').click();
    return false;
  });
  await opened.says('#toasts', `${name} was asked to leave`);
}

async function joinAgain(name: Name): Promise<void> {
  await button(await visit(name, 'nodes'), 'Join again').click();
}

function tellsOfJobs(): void {
  it('finds a schedule among many by its name, and is told what was searched', async () => {
    const node = cluster.node('n2');
    await node.ask('fill', 'bill', 'Invoice-ACME-777-copy-', 60);
    await node.ask('fill', 'charge', 'Invoice-', 1_611);
    await node.ask('crons', 'schedule', 'charge', {
      name: 'Invoice-ACME-777',
      delay: 0,
      data: { fails: true },
    });
    const opened = await visit('n1', 'jobs');
    const search = opened.page.getByLabel('Filter by name');
    await opened.says('#job-states', /^all 1,674$/);
    await opened.says('#schedule-handlers', /^1,612$/);
    for (const text of ['Invoice-ACME-777', 'charge/Invoice-ACME-777']) {
      await search.fill(text);
      await opened.says('#schedules-page', `begin with “${text}”`);
      await opened.says('#schedule-list li:first-child', 'charge/Invoice-ACME-777 failed');
    }
    await search.fill('acme-777-copy-59');
    await opened.says(
      '#schedules-page',
      'Found none. Searched only for names that begin with “acme-777-copy-59”',
    );
    await opened.page.getByLabel('also inside names').check();
    await opened.says('#schedule-list', 'bill/Invoice-ACME-777-copy-59');
    expect(await opened.accessibility()).toEqual([]);
  });

  it('finds a failing job from the overview while it runs again, and sees a stopped timer', async () => {
    const leader = cluster.node(await cluster.settle());
    const opened = await visit('n1', 'overview');
    await leader.ask('crons', 'run', 'invoices');
    await opened.says('#findings', 'The job invoices failed');
    await set('invoices-wait', true);
    for (const name of NAMES)
      await until(`${name} holds the job back`, () =>
        cluster.node(name).ask('store', 'peek', 'invoices-wait'),
      );
    await leader.ask('crons', 'run', 'invoices');
    await opened.page.locator('#findings li', { hasText: 'invoices' }).getByRole('link').click();
    await opened.says('#job-states [aria-pressed=true]', 'failed');
    await opened.says('#job-list', 'invoices running');
    await set('invoices-wait', false);

    await leader.ask('timer', 'stop');
    await button(opened, 'stopped 1').click();
    await opened.says('#job-list', 'sweep stopped');
    expect(await cluster.node('n1').ask<CronStatus[]>('crons', 'list')).toContainEqual(
      expect.objectContaining({ name: 'sweep', state: 'stopped' }),
    );
    await leader.ask('timer', 'start');
    await opened.says('#job-states', 'stopped 0');
  });
}

function tellsOfKeys(): void {
  it('cannot delete a change that it has not seen', async () => {
    await set('order', 'first');
    const opened = await visit('n1', 'store?key=order');
    await shows(opened, '"first"');
    await button(opened, 'Delete…').click();
    await set('order', 'second');
    await opened.says('dialog', 'It has changed since it was shown');
    await answer(opened, 'Delete').click();
    await opened.says('#toasts', 'nothing was deleted, because the key "order" has changed');
    await opened.says('#newer-value', '"second"');
    expect(await read('n3', '/keys/order')).toMatchObject({ value: 'second' });
    await button(opened, 'Take the new value').click();
    await button(opened, 'Delete…').click();
    await answer(opened, 'Delete').click();
    await opened.says('#editor-note', /^Deleted at [\d:]+( by n1)?$/);
    expect((await cluster.call('n1', 'GET', '/keys/order')).status).toBe(404);
  });

  it('reads an entry that belongs to a node, and is asked before an edit is dropped', async () => {
    await set('presence', 'here', { lifetime: 'node' });
    await set('draft', 1);
    const opened = await visit('n1', 'store?key=draft');
    await shows(opened, '1');
    await valueOf(opened).fill('2');
    await opened.show('Locks');
    await opened.show('Store');
    for (const [label, text] of [
      ['Cancel', '2'],
      ['Drop it', '"here"'],
    ] as const) {
      await button(opened, 'presence').click();
      await answer(opened, label).click();
      await shows(opened, text);
    }
    expect(await read('n3', '/keys/presence')).toMatchObject({ value: 'here' });
  });

  it('is told that a repeated import has nothing to add', async () => {
    await set('saved', 1);
    const buffer = Buffer.from(await (await cluster.call('n2', 'GET', '/export?prefix=saved')).arrayBuffer());
    const opened = await visit('n1', 'store');
    await opened.page
      .locator('#import-file')
      .setInputFiles({ name: 'export.jsonl', mimeType: 'text/plain', buffer });
    await opened.says('#backup-status', 'The file has 1 item. There is nothing to import: 1 kept');
    expect(await opened.page.locator('dialog').count()).toBe(0);
  });

  it('loses sight of a value with the right to read it', async () => {
    await set('secret', 'the recipe');
    const opened = await visit('n3', 'store?key=secret');
    await shows(opened, '"the recipe"');
    await cluster.restart('n3', 'another-token');
    await cluster.node('n3').state();
    await opened.page.getByLabel('Management token').fill(READER_TOKEN);
    expect(await valueOf(opened).isVisible()).toBe(false);
    await opened.page.keyboard.press('Enter');
    await opened.says('#keys', 'secret');
    expect(await opened.page.locator('#editor, textarea, #delete-key').count()).toBe(0);
    await cluster.settle();
  });
}

/** `interrupt` resolves with a function that ends the outage. */
function tellsOfOutage(interrupt: () => Promise<() => unknown>): void {
  it('sees a value once an outage has ended, and no leader beyond its term', async () => {
    await set('stock', 7, { if: 'absent' });
    const leader = await cluster.settle();
    const [seer] = NAMES.filter((name) => name !== leader) as [Name];
    const { leader: term } = await read<ClusterResponse>(seer, '');
    const [store, overview] = [await visit(seer, 'store'), await visit(seer, 'overview')];
    const end = await interrupt();
    try {
      await overview.says('#leader', 'none');
      await button(store, 'stock').click();
      if (cluster.server) await overview.says('#size', 'unknown');
      await store.says('#editor-note', /\w/);
      expect(await valueOf(store).inputValue()).toBe('');
    } finally {
      await end();
    }
    await shows(store, '7');
    expect(await store.page.locator('#editor-note').innerText()).toBe('');
    await cluster.settle();
    await overview.says('#size', /^3( of 3)?$/);
    await until('the timeline has the old term only from before the outage', async () => {
      const bars = await overview.page
        .locator('.bar.leader')
        .evaluateAll((all) => all.map((bar) => bar.getAttribute('title')));
      const { events } = await read<HistoryResponse>(seer, '/history');
      const terms = new Set(
        events.flatMap(({ leader }) => (leader ? (leader as { token: number }).token : [])),
      );
      return [...terms].at(-1) !== term?.token && bars.length === terms.size;
    });
  });
}

async function stopServer(): Promise<() => unknown> {
  await cluster.server?.stop();
  return () => cluster.server?.start();
}

/** An engine needs no quorum, so only the last node is missed. */
function tellsOfLastNode(): void {
  it('is warned by the node before the last one leaves, and the undo works', async () => {
    const opened = await visit('n1', 'nodes');
    await leaveHarmlessly(opened, 'n3');
    // With a lock, the node takes its time.
    await until('it has a lock', () => cluster.node('n2').ask('acquire', 'report', { waitMs: 5_000 }));
    await leaveHarmlessly(opened, 'n2');
    expect((await cluster.call('n1', 'DELETE', '/nodes/n1?ifHarmless=true')).status).toBe(412);
    await opened.says('#node-count', '1 leaving');
    await cluster.node('n2').ask('release');
    await askToLeave(opened, 'n1');
    await opened.says('dialog', 'n1 is the last node. Without it, all work stops');
    await opened.says('dialog', 'open the page of n1 itself, and press Join again');
    await answer(opened, 'Leave anyway').click();
    await opened.says('#standing', 'n1 has left');
    await button(opened, 'Join again').click();
    await until('it grants locks again', () => cluster.node('n1').ask('acquire', 'report'));
  });
}

inSetup(MESH, () => {
  tellsOfJobs();
  tellsOfKeys();

  it('does all that with only the keyboard', async () => {
    await set('a', 1);
    await set('b', 2);
    const opened = await visit('n1', 'overview');
    const { page } = opened;
    const go = (name: string) => KEYBOARD.press(page.getByRole('navigation').getByRole('link', { name }));
    await go('Jobs');
    await KEYBOARD.write(page.getByLabel('Filter by name'), 'Invoice-1610');
    await KEYBOARD.press(button(opened, 'charge/Invoice-1610'));
    await KEYBOARD.press(
      page.getByRole('group', { name: 'charge/Invoice-1610' }).getByRole('button', { name: 'Delete…' }),
    );
    await KEYBOARD.press(answer(opened, 'Delete'));
    await opened.says('#schedules-page', 'Found none');
    expect(await focused(page)).toBe('schedules');

    await go('Store');
    await KEYBOARD.press(button(opened, 'a'));
    await shows(opened, '1');
    await KEYBOARD.write(valueOf(opened), '11');
    await KEYBOARD.press(button(opened, 'b'));
    await opened.says('dialog', 'Drop the unsaved edit?');
    expect([await focused(page), await opened.accessibility()]).toEqual(['Cancel', []]);
    await KEYBOARD.press(answer(opened, 'Drop it'));
    await shows(opened, '2');
    expect(await focused(page)).toBe('editor-key');
    await KEYBOARD.press(button(opened, 'Delete…'));
    await set('b', 22);
    await KEYBOARD.press(answer(opened, 'Delete'));
    await KEYBOARD.press(button(opened, 'Take the new value'));
    await shows(opened, '22');
    expect(await focused(page)).toBe('value');

    await go('Nodes');
    await KEYBOARD.press(button(opened, 'n2'));
    await KEYBOARD.press(button(opened, 'Leave'));
    await cluster.node('n3').end();
    await opened.says('dialog', 'The cluster then has no quorum');
    expect(await focused(page)).toBe('Cancel');
    await page.keyboard.press('Escape');
    await page.locator('dialog').waitFor({ state: 'detached' });
    expect(await focused(page)).toBe('leave');
    await cluster.restart('n3');
    await cluster.settle();
  });

  tellsOfOutage(async () => {
    const leader = await cluster.settle();
    const [, other] = NAMES.filter((name) => name !== leader) as [Name, Name];
    const signal = (kind: NodeJS.Signals): void =>
      [leader, other].forEach((name) => cluster.node(name).signal(kind));
    signal('SIGSTOP');
    return () => signal('SIGCONT');
  });

  it('is warned before a second leave, also by a page that is behind, and the undo works', async () => {
    const [opened, behind] = [await visit('n1', 'nodes'), await visit('n1', 'nodes')];
    await behind.page.locator('#voter-words', { hasText: '1 more may fail' }).waitFor({ state: 'attached' });
    const json = await read('n1', '');
    await behind.page.route('**/cluster', (route) => route.fulfill({ json }));
    await askToLeave(behind, 'n2');
    await until('it has a lock', () => cluster.node('n3').ask('acquire', 'report', { ttlMs: '10m' }));
    await leaveHarmlessly(opened, 'n3');
    await opened.says('#node-rows tr:has-text("n3")', '→ leaving');
    await answer(behind, /^Leave$/).click();
    await behind.says('dialog', /Nothing was done yet/);
    await behind.says('dialog', 'no quorum');
    await askToLeave(opened, 'n2');
    await opened.says('dialog', 'all of these must come back: n2, n3');
    expect(await opened.accessibility()).toEqual([]);
    await opened.screenshot('leave-warning');
    await answer(opened, 'Leave anyway').click();
    await opened.says('#node-count', '1 up, 2 left');

    for (const name of ['n2', 'n3'] as const) await joinAgain(name);
    // An attempt that has timed out may still have written its key.
    let attempt = 0;
    await until('decisions work again', () => set(`undone-${attempt++}`, true, { if: 'absent' }));
  });

  it('sees the locks wait after a lost majority, and until when', async () => {
    const leader = await cluster.settle();
    const [seer, other] = NAMES.filter((name) => name !== leader) as [Name, Name];
    // The cluster remembers the longest time to live, also if the last story has left the locks withheld.
    await cluster.node(leader).ask('acquire', 'export', { ttlMs: '10m' });
    const opened = await visit(seer, 'overview');
    await Promise.all([leader, other].map((name) => cluster.restart(name)));
    await until(
      'the cluster goes on',
      async () => (await read<ClusterResponse>(seer, '')).locksWithheldUntil,
      180_000,
    );
    await opened.says('#findings', 'No lock is granted until');
    await opened.show('Locks');
    await opened.says('#locks', /No lock is granted until [\d:]+, in \d+ min/);
    await opened.screenshot('locks-withheld');
    const { withheld } = await read<LocksResponse>(seer, '/locks');
    expect(withheld).toEqual([{ key: null, until: expect.any(Number) }]);
    expect(withheld?.[0]?.until).toBeGreaterThan(begunAt + 600_000);
    expect([await cluster.node(seer).ask('acquire', 'other'), await opened.accessibility()]).toEqual([
      false,
      [],
    ]);
  });
});

inSetup(POSTGRES, () => {
  tellsOfJobs();
  tellsOfKeys();
  tellsOfOutage(stopServer);

  it('does not blame the node for an engine that hangs', async () => {
    const opened = await visit('n1', 'jobs');
    await opened.says('#schedules-page', 'Page 1');
    cluster.server?.signal('SIGSTOP');
    try {
      await opened.says('#job-count', 'This list may be outdated');
      expect(await opened.page.locator('main').innerText()).not.toContain('cannot be reached');
    } finally {
      cluster.server?.signal('SIGCONT');
    }
    await opened.says('#job-count', '2 of 2 shown');
    await cluster.settle();
  });

  tellsOfLastNode();
});

inSetup(REDIS, () => {
  tellsOfJobs();
  tellsOfKeys();
  tellsOfOutage(stopServer);
  tellsOfLastNode();

  it('sees the locks wait after Redis has lost its data', async () => {
    const opened = await visit('n1', 'locks');
    await opened.says('#lock-rows', 'report');
    await cluster.server?.stop();
    await cluster.server?.loseData?.();
    await cluster.server?.start();
    await opened.says('#locks', 'No lock is granted until');
    await until('the wait has ended', async () => !(await read<LocksResponse>('n1', '/locks')).withheld);
    await opened.says('#lock-count', 'No lock is held.');
    expect(await cluster.node('n1').ask('acquire', 'other')).toBe(true);
  });
});
