/**
 * The page while single links between real hosts fail: separate network namespaces, dropped packets, and a
 * browser on another host.
 */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import type { OpenPage } from '../../support/browser.js';
import { CHROMIUM, openBrowser } from '../../support/browser.js';
import { Lan } from '../../support/lan.js';
import { PAGE_TOKEN, PageHarness } from '../../support/page-harness.js';
import { programAt } from '../../support/program-at.js';
import { until } from '../../support/until.js';

const DEMO = programAt(join(__dirname, '../../../apps/demo/dist/main.js'));
const HOSTS = [1, 2, 3] as const;
/** Host of the browser. */
const DESK = 4;
const ALL_WELL = '3 nodes, and each sees all others.';

describe('the page during link failures', () => {
  let lan: Lan;
  beforeAll(() => {
    lan = new Lan(4);
  });
  const stage = PageHarness.prepare(() => openBrowser(lan.launcher(DESK, CHROMIUM ?? '')));

  beforeAll(async () => {
    const env = {
      CLUSTER_SECRET: randomBytes(16).toString('hex'),
      CLUSTER_SIZE: '3',
      CLUSTER_DISCOVERY_INTERVAL_MS: '1000',
      CLUSTER_MANAGEMENT_TOKEN: PAGE_TOKEN,
      PORT: '3000',
    };
    const nodes = HOSTS.map((host) => lan.start(host, `n${host}@lan`, env, DEMO));
    await until('all listen', () => nodes.every(({ heard }) => heard.length > 0));
  });
  afterEach(() => lan.mendLinks());
  afterAll(() => lan.close());

  async function visit(host: number): Promise<OpenPage> {
    const opened = await stage.visit(
      `http://${lan.addressOf(host)}:3000/cluster/ui?token=${PAGE_TOKEN}#/nodes`,
    );
    await opened.says('#connection', 'live');
    return opened;
  }

  async function open(host: number): Promise<OpenPage> {
    const opened = await visit(host);
    await opened.says('#picture-text', ALL_WELL);
    await opened.says('#health', 'green');
    return opened;
  }

  async function writes({ page }: OpenPage, key: string): Promise<void> {
    await page.getByRole('button', { name: 'New key' }).click();
    await page.getByRole('textbox', { name: 'Key', exact: true }).fill(key);
    await page.getByLabel('Value, as JSON').fill('1');
    await page.getByRole('button', { name: 'Save' }).click();
    await page.locator('#toasts', { hasText: `${key} was written` }).waitFor();
  }

  /** Number of the leader's host. */
  async function leads({ page }: OpenPage): Promise<number> {
    return until('there is a leader', async () =>
      Number(/^n(\d)@lan$/.exec(await page.locator('#leader').innerText())?.[1]),
    );
  }

  it('shows a broken link between nodes that are up through a third one, and that they disagree about the leader', async () => {
    const leader = await leads(await open(1));
    const [lost, third] = HOSTS.filter((host) => host !== leader) as [number, number];
    const [outside, inside] = [await open(third), await open(lost)];
    const [a, b] = [leader, lost].sort((one, other) => one - other);
    const apart = `n${a}@lan and n${b}@lan do not see each other.`;
    const cutAt = Date.now();
    lan.cutLink(leader, lost);
    for (const opened of [outside, inside]) {
      await opened.says('#findings', apart);
      await opened.says('#picture-text', apart);
    }
    console.log(`the cut was shown after ${Date.now() - cutAt} ms`);
    await outside.page.locator('.cut.neither .cross').waitFor();
    await outside.says('#node-count', '3 up');
    // Only the leader itself claims to lead, and the other side cannot reach it.
    for (const opened of [outside, inside]) {
      await opened.says('#findings', 'Nodes disagree on who leads.');
      await opened.says('#findings', `For n${lost}@lan, no node leads.`);
    }
    await outside.page
      .locator('#node-rows')
      .getByRole('button', { name: `n${lost}@lan` })
      .click();
    await outside.says('#detail-misses', `n${leader}@lan`);
    // M7: the two do not replicate with each other, and report it. Writes of one still reach the other.
    await inside.says('#health', 'yellow');
    await outside.says('#health', 'green');
    await inside.says('#findings', `n${lost}@lan does not exchange entries with every node.`);
    await inside.show('Store');
    await writes(inside, 'through-the-third');
    await inside.show('Nodes');
    const other = await visit(leader);
    await other.show('Store');
    await other.says('#keys', 'through-the-third');
    expect(await outside.accessibility()).toEqual([]);
    await outside.screenshot('cut');
    lan.mendLinks();
    for (const opened of [outside, inside]) {
      await opened.says('#picture-text', ALL_WELL);
      await opened.says('#health', 'green');
      await opened.page.locator('#findings', { hasText: 'disagree' }).waitFor({ state: 'hidden' });
    }
  });

  it('shows the direction of a link that only works one way', async () => {
    const opened = await open(3);
    lan.muffle(2, 1);
    await opened.says(
      '#findings',
      'One-way cut: n2@lan receives data from n1@lan, but not the other way round.',
    );
    await opened.says('#picture-text', 'One-way cut');
    expect(await opened.page.locator('.cut.oneWay line').getAttribute('marker-end')).toBe('url(#arrow)');
    await opened.says('#node-count', '3 up');
    expect(await opened.accessibility()).toEqual([]);
    await opened.screenshot('one-way-cut');
    // The state is stable, and does not depend on the moment of the failure.
    const looks = new Set<string>();
    for (let round = 0; round < 5; round++) {
      await opened.page.waitForResponse((response) => response.url().endsWith('/cluster'));
      looks.add(await opened.page.locator('#picture-text').innerText());
    }
    expect([...looks]).toEqual([
      'One-way cut: n2@lan receives data from n1@lan, but not the other way round.',
    ]);
    lan.mendLinks();
    await opened.says('#picture-text', ALL_WELL);
  });
});
