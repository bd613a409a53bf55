/** The store on the page: browsing, reading, writing, watching and deleting, by mouse and by keyboard. */
import { DemoCluster } from '../../support/demo-cluster.js';
import type { DemoNode } from '../../support/demo-node.js';
import { focused, KEYBOARD, MOUSE } from '../../support/input-device.js';
import { answer, call, fieldOf, keyPath, PAGE_TOKEN, PageHarness } from '../../support/page-harness.js';
import { until } from '../../support/until.js';

/** A key and value that would have an effect if they were interpreted as HTML. */
const MARKUP = '<img src=x onerror=alert(1)>/%2F?#"\'';

describe.each([{ hand: MOUSE }, { hand: KEYBOARD }])('the store on the page, by $hand.name', ({ hand }) => {
  const stage = PageHarness.prepare();
  let cluster: DemoCluster;

  beforeAll(async () => {
    cluster = await DemoCluster.start(3, { CLUSTER_MANAGEMENT_TOKEN: PAGE_TOKEN, DEMO_CHAOS: '1' });
  });
  afterEach(() => call(node(1), 'DELETE', '/keys?all=true&ack=all'));
  afterAll(() => cluster.stop());

  const node = (index: number): DemoNode => cluster.node(`n${index}@test`);

  const put = async (of: DemoNode, key: string, value: unknown) => {
    const { status } = await call(of, 'PUT', `${keyPath(key)}?ack=all`, value);
    expect(status).toBe(200);
  };

  /** The page deletes with a quorum, which may not include the second node. */
  const isGone = (key: string) =>
    until('it is gone there, too', async () => (await call(node(2), 'GET', keyPath(key))).status === 404);

  it('exports a file, and imports it (R8)', async () => {
    await put(node(2), 'saved', 'before');
    const opened = await stage.open(node(1), 'Store');
    const { page } = opened;
    const press = (name: string) => hand.press(page.getByRole('button', { name, exact: true }));
    const [download] = await Promise.all([page.waitForEvent('download'), press('Export')]);
    await opened.says('#backup-status', 'Exported');
    await put(node(2), 'saved', 'after');
    await hand.press(page.getByLabel('Import replaces'));
    const [chooser] = await Promise.all([page.waitForEvent('filechooser'), press('Import…')]);
    await chooser.setFiles(await download.path());
    await opened.says('dialog .keys', 'saved');
    expect(await fieldOf(await call(node(1), 'GET', keyPath('saved')), 'value')).toBe('after');
    await hand.press(answer(opened, 'Import'));
    await opened.says('#backup-status', 'written, 0 kept');
    expect(await (await call(node(1), 'GET', keyPath('saved'))).json()).toMatchObject({ value: 'before' });

    await page.route('**/export', (route) => route.fulfill({ body: '{"type":"nest-cluster-export"}\n' }));
    await press('Export');
    await opened.says('#backup-status', 'no file was saved');
  });

  it('lists keys by prefix and page, and shows values', async () => {
    await Promise.all(
      Array.from({ length: 130 }, (_, index) =>
        put(node(2), `user/${String(index).padStart(3, '0')}`, index),
      ),
    );
    await put(node(2), 'other', { text: 'x' });
    const opened = await stage.open(node(1), 'Store');
    const { page } = opened;
    await opened.says('#keys', '130 keys');
    await hand.press(page.getByRole('button', { name: 'user/', exact: true }));
    await opened.says('#key-count', '130 keys, 100 shown');
    await hand.press(page.getByRole('button', { name: 'More' }));
    await opened.says('#keys', '129');
    expect(await page.locator('#keys li').count()).toBe(130);
    // The pressed button is gone. The keyboard focus stays in the same part of the page.
    expect(await focused(page)).toBe('store');
    await hand.write(page.getByLabel('Keys that begin with'), 'other');
    await opened.says('#key-count', '1 key');
    await hand.press(page.getByRole('button', { name: 'other', exact: true }));
    await opened.says('#editor-key', 'other');
    expect(await focused(page)).toBe('editor-key');
    await until('the value is shown', async () =>
      (await page.getByLabel('Value, as JSON').inputValue()).includes('"text": "x"'),
    );
  });

  it('writes and deletes, and shows HTML as text', async () => {
    const opened = await stage.open(node(1), 'Store');
    const { page } = opened;
    const value = page.getByLabel('Value, as JSON');
    await hand.press(page.getByRole('button', { name: 'New key' }));
    expect(await focused(page)).toBe('key');
    await hand.write(page.getByRole('textbox', { name: 'Key', exact: true }), MARKUP);
    await hand.write(value, 'no json');
    await hand.press(page.getByRole('button', { name: 'Save' }));
    await opened.says('#toasts', 'not JSON');
    await hand.write(value, JSON.stringify({ html: MARKUP }));
    await hand.pick(page.getByLabel('Acknowledged by'), 'all');
    await hand.press(page.getByRole('button', { name: 'Save' }));
    const listed = page.locator('#keys').getByRole('button', { name: MARKUP });
    await listed.waitFor();
    await opened.show('Events');
    await hand.press(page.getByLabel('with writes and deletes'));
    await opened.says('#log', `${MARKUP} was written by n1@test`);
    await page.goBack();
    const stored = await call(node(2), 'GET', keyPath(MARKUP));
    expect(await stored.json()).toMatchObject({ key: MARKUP, value: { html: MARKUP } });
    expect(await page.locator('img').count()).toBe(0);
    expect(await opened.accessibility()).toEqual([]);
    await hand.press(page.locator('#delete-key'));
    await opened.says('dialog', `Delete ${MARKUP}?`);
    // The safe answer has the focus, Escape selects it, and the focus then returns to where it was.
    expect(await focused(page)).toBe('Cancel');
    await page.keyboard.press('Escape');
    await page.locator('dialog').waitFor({ state: 'detached' });
    expect(await focused(page)).toBe('delete-key');
    await hand.press(page.locator('#delete-key'));
    await hand.press(answer(opened, 'Delete'));
    await listed.waitFor({ state: 'hidden' });
    expect(await focused(page)).toBe('delete-key');
    await isGone(MARKUP);
  });

  it('writes an expiring entry, and reports its expiry', async () => {
    const opened = await stage.open(node(1), 'Store');
    const { page } = opened;
    await hand.press(page.getByRole('button', { name: 'New key' }));
    await hand.write(page.getByRole('textbox', { name: 'Key', exact: true }), 'short');
    await hand.write(page.getByLabel('Value, as JSON'), '1');
    await hand.write(page.getByLabel('Expires after (ms)'), '5000');
    await hand.press(page.getByRole('button', { name: 'Save' }));
    await opened.says('#keys', 'short');
    await opened.says('#editor-note', /Expired at/);
    await page.locator('#keys', { hasText: 'short' }).waitFor({ state: 'hidden' });
    expect((await call(node(2), 'GET', keyPath('short'))).status).toBe(404);
  });

  it('shows the expiry of a key, and keeps it until the time is cleared', async () => {
    await call(node(1), 'PUT', `${keyPath('session')}?ttl=3600000`, 1);
    const ttl = async () => fieldOf(await call(node(1), 'GET', keyPath('session')), 'ttl');
    const opened = await stage.open(node(1), 'Store');
    const { page } = opened;
    await hand.press(page.getByRole('button', { name: 'session', exact: true }));
    await opened.says('#editor-expiry', 'Expires on');
    await hand.write(page.getByLabel('Value, as JSON'), '2');
    const before = Number(await ttl());
    await hand.press(page.getByRole('button', { name: 'Save' }));
    await opened.says('#toasts', 'session was written');
    expect(await ttl()).toBeLessThan(before);
    await opened.screenshot(`expiry-by-${hand.name}`);
    await page.getByLabel('Expires after (ms)').clear();
    await hand.press(page.getByRole('button', { name: 'Save' }));
    await opened.says('#editor-expiry', 'Does not expire');
    expect(await ttl()).toBeUndefined();
  });

  it('releases a lock after a confirmation', async () => {
    const work = Promise.allSettled([node(2).fetch('/demo/locks/invoice:7?ms=600000', { method: 'POST' })]);
    const opened = await stage.open(node(1), 'Locks');
    await opened.says('#lock-rows', /n2@test\s*\d+ s/);
    expect(await opened.accessibility()).toEqual([]);
    await hand.press(opened.page.getByRole('button', { name: 'Release invoice:7' }));
    await opened.says('dialog', 'n2@test loses the lock');
    await opened.screenshot(`release-by-${hand.name}`);
    await hand.press(answer(opened, 'Release'));
    await opened.says('#toasts', 'invoice:7 was released');
    await opened.says('#lock-count', 'No lock is held.');
    await work;
  });

  it('shows changes of the selected key, and keeps text that is being typed', async () => {
    await put(node(2), 'watched', 'first');
    const opened = await stage.open(node(1), 'Store');
    const { page } = opened;
    const value = page.getByLabel('Value, as JSON');
    await hand.press(page.getByRole('button', { name: 'watched' }));
    await until('it is read', async () => (await value.inputValue()) === '"first"');
    await put(node(2), 'watched', 'second');
    await opened.says('#editor-note', /Changed at .* by n2@test/);
    expect(await value.inputValue()).toBe('"second"');
    await hand.write(value, '{"mine": true}');
    await put(node(3), 'watched', 'third');
    await opened.says('#editor-note', /while you were editing/);
    expect(await value.inputValue()).toBe('{"mine": true}');
    await hand.press(page.getByRole('button', { name: 'Take the new value' }));
    await until('it is taken', async () => (await value.inputValue()) === '"third"');
    expect(await focused(page)).toBe('value');
    await opened.screenshot(`store-by-${hand.name}`);
    await call(node(3), 'DELETE', keyPath('watched'));
    await opened.says('#editor-note', /Deleted at .* by n3@test/);
  });

  it('deletes all keys after a confirmation', async () => {
    await put(node(2), 'a', 1);
    const opened = await stage.open(node(1), 'Store');
    const { page } = opened;
    await opened.says('#keys', 'a');
    await hand.press(page.locator('#purge'));
    await hand.press(answer(opened, 'Cancel'));
    await page.locator('dialog').waitFor({ state: 'detached' });
    expect(await focused(page)).toBe('purge');
    expect((await call(node(2), 'GET', keyPath('a'))).status).toBe(200);
    await hand.press(page.locator('#purge'));
    await hand.press(answer(opened, 'Delete every key'));
    await opened.says('#toasts', 'every key was deleted');
    await isGone('a');
  });
});
