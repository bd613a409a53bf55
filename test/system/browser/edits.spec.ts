/** The page changes only what the operator has seen and edited, and its buttons say what they did. */
import { toJson } from '@nest-cluster/core/internal';
import * as fc from 'fast-check';
import { DemoCluster } from '../../support/demo-cluster.js';
import type { DemoNode } from '../../support/demo-node.js';
import { answer, call, fieldOf, PAGE_TOKEN, PageHarness } from '../../support/page-harness.js';
import { storedValues } from '../../support/stored-values.js';
import { until } from '../../support/until.js';

describe('an operator on the page', () => {
  const stage = PageHarness.prepare();
  let cluster: DemoCluster;
  const node = (index: number): DemoNode => cluster.node(`n${index}@test`);

  beforeAll(
    async () => void (cluster = await DemoCluster.start(3, { CLUSTER_MANAGEMENT_TOKEN: PAGE_TOKEN })),
  );
  afterAll(() => cluster.stop());

  async function put(key: string, value: unknown): Promise<void> {
    expect(
      (await call(node(2), 'PUT', `/keys/${key}?typed=true&ack=all`, toJson(value, 'decimal'))).status,
    ).toBe(200);
  }
  const read = async (key: string) => fieldOf(await call(node(3), 'GET', `/keys/${key}?typed=true`), 'value');

  async function openStore() {
    const opened = await stage.open(node(1), 'Store');
    const { page } = opened;
    const value = page.getByLabel('Value, as JSON');
    const press = (name: string) => page.getByRole('button', { name, exact: true }).click();
    const openKey = async (key: string, text: string): Promise<void> => {
      await page.evaluate(`location.hash = '#/store?key=${key}'`);
      await until('the value is shown', async () => (await value.inputValue()).includes(text));
    };
    return { opened, page, value, press, openKey };
  }

  it('edits one field or the time to live of generated values, and another node returns the rest unchanged', async () => {
    const { opened, page, value, press, openKey } = await openStore();
    const samples = await fc.sample(fc.array(storedValues, { minLength: 8, maxLength: 8 }), {
      seed: 1,
      numRuns: 6,
    });
    for (const [index, rest] of samples.entries()) {
      const [key, editsName] = [`generated-${index}`, index % 2 === 0];
      await put(key, { name: key, rest });
      await openKey(key, key);
      await page.getByLabel('Acknowledged by').selectOption('all');
      if (editsName) await value.fill((await value.inputValue()).replace(key, 'edited'));
      else await page.getByLabel('Expires after (ms)').fill('3600000');
      await press('Save');
      await opened.says('#toasts', `${key} was written`);
      expect(await read(key)).toEqual(toJson({ name: editsName ? 'edited' : key, rest }, 'decimal'));
    }
  });

  it('is refused for a number that cannot be kept, and for a new key that exists', async () => {
    await put('taken', 'kept');
    const { opened, page, value, press } = await openStore();
    opened.expects(/status of (400|412)/);
    await press('New key');
    await page.getByRole('textbox', { name: 'Key', exact: true }).fill('taken');
    await value.fill('{"id":9007199254740993}');
    await press('Save');
    await opened.says('#toasts', '9007199254740993 cannot be kept exactly');
    await value.fill('1');
    await press('Save');
    await opened.says('#toasts', 'the key "taken" exists');
    await opened.says('#newer-value', '"kept"');
    expect([await read('taken'), await value.inputValue(), await opened.accessibility()]).toEqual([
      'kept',
      '1',
      [],
    ]);
  });

  it('sees a write that came without an event as a conflict, and after a gap in the events', async () => {
    await put('order', 'first');
    const opened = await stage.visit(node(1).address(`/cluster/ui?token=${PAGE_TOKEN}#/store?key=order`));
    const { page } = opened;
    const value = page.getByLabel('Value, as JSON');
    opened.expects(/status of (401|412)|ERR_(FAILED|ABORTED)/);
    await page.route('**/events', (route) => route.abort());
    await page.reload();
    await until('the value is shown', async () => (await value.inputValue()) === '"first"');
    await put('order', 'second');
    await value.fill('"mine"');
    await page.getByRole('button', { name: 'Save' }).click();
    await opened.says('#newer-value', '"second"');
    expect(await read('order')).toBe('second');
    await page.getByRole('button', { name: 'Take the new value' }).click();
    await put('order', 'third');
    await page.unroute('**/events');
    await until('the page has read again', async () => (await value.inputValue()) === '"third"');
  });

  it('acts once on a double click', async () => {
    const opened = await stage.open(node(1), 'Jobs');
    const posts: string[] = [];
    opened.page.on('request', (request) => request.method() === 'POST' && posts.push(request.url()));
    const backup = opened.page.locator('[data-key="backup"]');
    await backup.getByRole('button', { name: 'Run now' }).dblclick();
    await opened.says('#toasts', 'backup was asked to run');
    await backup.getByRole('button', { name: 'Pause' }).dblclick({ delay: 200 });
    await opened.says('[data-key="backup"] .pause', 'Resume');
    expect(posts.map((url) => url.split('/').at(-1))).toEqual(['run', 'pause']);
  });

  it('is warned before a second node leaves, and the page of the first one lists no facts', async () => {
    const opened = await stage.open(node(1), 'Nodes');
    const askToLeave = async (name: string): Promise<string> => {
      await opened.page.locator('#node-rows').getByRole('button', { name }).click();
      await opened.page.getByRole('button', { name: 'Leave' }).click();
      return opened.page.locator('dialog').innerText();
    };
    await opened.page.locator('#voter-words', { hasText: '1 more may fail' }).waitFor({ state: 'attached' });
    expect(await askToLeave('n3@test')).not.toContain('quorum');
    await answer(opened, 'Leave').click();
    await opened.says('#node-count', '1 left');
    await until('it warns', async () => {
      const text = await askToLeave('n2@test');
      await answer(opened, 'Cancel').click();
      return /no quorum[^]*Join again/.test(text);
    });
    const own = await stage.open(node(3), 'Locks');
    await own.says('#standing', 'n3@test has left');
    expect(await own.page.title()).toContain('has left');
    expect(await own.page.locator('#lock-count').isVisible()).toBe(false);
  });
});
