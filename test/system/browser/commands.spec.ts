/** Commands of an operator on the page, by mouse and by keyboard. */
import { readFileSync } from 'node:fs';
import { DemoCluster } from '../../support/demo-cluster.js';
import type { DemoNode } from '../../support/demo-node.js';
import { focused, KEYBOARD, MOUSE } from '../../support/input-device.js';
import { answer, call, fieldOf, PAGE_TOKEN, PageHarness } from '../../support/page-harness.js';
import { until } from '../../support/until.js';

describe.each([{ hand: MOUSE }, { hand: KEYBOARD }])('commands on the page, by $hand.name', ({ hand }) => {
  const stage = PageHarness.prepare();
  let cluster: DemoCluster;

  beforeAll(async () => {
    cluster = await DemoCluster.start(3, { CLUSTER_MANAGEMENT_TOKEN: PAGE_TOKEN });
  });
  afterAll(() => cluster.stop());

  it('skips to the content', async () => {
    const opened = await stage.open(cluster.node('n1@test'));
    const { page } = opened;
    await hand.press(page.getByRole('link', { name: 'Locks' }));
    await page.waitForURL(/#\/locks$/);
    if (hand.name === 'mouse') return;
    await page.reload();
    opened.expects(/status of 401/);
    await opened.says('#connection', 'live');
    await hand.press(page.getByRole('link', { name: 'Skip to content' }));
    expect(await focused(page)).toBe('main');
    await opened.says('#lock-count', 'No lock');
  });

  it('makes the leader step down', async () => {
    const leader = await cluster.settled();
    const [seer] = cluster.others(leader) as [DemoNode];
    const { token } = (await leader.status()).leader ?? { token: 0 };
    const opened = await stage.open(seer);
    const { page } = opened;
    await hand.press(page.getByRole('button', { name: 'Step down…' }));
    await opened.says('dialog', `Let ${leader.name} step down?`);
    expect(await focused(page)).toBe('Cancel');
    await page.keyboard.press('Escape');
    await page.locator('dialog').waitFor({ state: 'detached' });
    expect(await focused(page)).toBe('step-down');
    await hand.press(page.getByRole('button', { name: 'Step down…' }));
    await hand.press(answer(opened, 'Step down'));
    await opened.says('#toasts', `${leader.name} was asked to step down`);
    await opened.says('#leader-words', new RegExp(`token (?!${token},)`));
    const next = await cluster.settled();
    expect((await next.status()).leader?.token).toBeGreaterThan(token);
    // The button was hidden while there was no leader.
    expect(['step-down', 'overview']).toContain(await focused(page));
  });

  it('runs, pauses and resumes a scheduled job', async () => {
    const opened = await stage.open(cluster.node('n2@test'), 'Jobs');
    const job = opened.page.locator('#job-list li', { hasText: 'backup' });
    await hand.press(job.getByRole('button', { name: 'Run now' }));
    await opened.says('[data-key="backup"]', /ago: done/);
    await hand.press(job.getByRole('button', { name: 'Pause' }));
    await opened.says('#job-list', /backup paused/);
    await hand.press(job.getByRole('button', { name: 'Resume' }));
    await opened.says('#job-list', /backup scheduled/);
    expect(await job.count()).toBe(1);
  });

  it('switches recovery on every node', async () => {
    const opened = await stage.open(cluster.node('n2@test'), 'Nodes');
    const { page } = opened;
    for (const mode of ['manual', 'automatic']) {
      const choice = page.getByRole('button', { name: mode, exact: true });
      await hand.press(choice);
      await until('all nodes follow', async () => {
        const modes = await Promise.all(
          [...cluster.nodes.values()].map(async (node) => fieldOf(await call(node, 'GET', ''), 'recovery')),
        );
        return modes.every((seen) => seen === mode);
      });
      await page.locator(`#recovery-${mode}[aria-pressed=true]`).waitFor();
      expect(await focused(page)).toBe(`recovery-${mode}`);
    }
  });

  it('shows the view of the selected node, and the traffic of its links', async () => {
    const opened = await stage.open(cluster.node('n1@test'), 'Nodes');
    const { page } = opened;
    await hand.press(page.locator('#node-rows').getByRole('button', { name: 'n2@test' }));
    expect(await focused(page)).toBe('detail-name');
    await opened.says('#detail-name', 'n2@test');
    await opened.says('#detail-sees', 'n1@test, n2@test, n3@test');
    await opened.says('#detail-misses', 'none');
    await opened.says('#link-rows', 'n3@test');
    await page.locator('#dots .dot.chosen', { hasText: 'n2@test' }).waitFor();
    expect(await page.locator('#links .link.chosen').count()).toBe(2);
    await until('traffic is drawn', async () => {
      const widths = await page
        .locator('#links .link.chosen')
        .evaluateAll((lines) => lines.map((line) => Number(line.getAttribute('stroke-width'))));
      return widths.some((width) => width > 1);
    });
  });

  it('makes a node leave, run discovery, and rejoin from its own page', async () => {
    const leader = await cluster.settled();
    const [seer, other] = cluster.others(leader) as [DemoNode, DemoNode];
    const opened = await stage.open(seer, 'Nodes');
    const { page } = opened;
    await hand.press(page.locator('#node-rows').getByRole('button', { name: other.name }));
    await opened.says('#link-rows', seer.name);
    await hand.press(page.getByRole('button', { name: 'Look for others' }));
    await opened.says('#toasts', `${other.name} looks for others`);
    await hand.press(page.getByRole('button', { name: 'Leave', exact: true }));
    await opened.says('dialog', 'Its process keeps running');
    await hand.press(answer(opened, 'Leave'));
    await opened.says('#node-count', '2 up, 1 left');
    await page.locator('#leave').waitFor({ state: 'hidden' });
    expect(await focused(page)).toBe('detail');
    const own = await stage.open(other, 'Nodes');
    await own.says('#findings', `${other.name} has left the cluster`);
    await hand.press(own.page.getByRole('button', { name: 'Join again' }));
    await opened.says('#node-count', '3 up');
    await own.says('#health', 'green');
    await cluster.settled();
  });

  it('halts a node that allows it', async () => {
    const leader = await cluster.settled();
    const [seer, other] = cluster.others(leader) as [DemoNode, DemoNode];
    const opened = await stage.open(seer, 'Nodes');
    const { page } = opened;
    await hand.press(page.locator('#node-rows').getByRole('button', { name: other.name }));
    await hand.press(page.getByRole('button', { name: 'Halt' }));
    await opened.says('dialog', 'It can only be started again on its host');
    await hand.press(answer(opened, 'Halt'));
    await opened.show('Events');
    await opened.says('#log', `${other.name} left`);
    await until('its process has ended', () => !other.isRunning);
    cluster.add(other.name);
    await cluster.settled();
  });
});

describe.each([{ hand: MOUSE }, { hand: KEYBOARD }])('a partition on the page, by $hand.name', ({ hand }) => {
  const stage = PageHarness.prepare();
  let cluster: DemoCluster;

  beforeAll(async () => {
    cluster = await DemoCluster.start(3, {
      CLUSTER_MANAGEMENT_TOKEN: PAGE_TOKEN,
      CLUSTER_RECOVERY: 'manual',
    });
  });
  afterAll(() => cluster.stop());

  it.each(['merge', 'keep'])('is resolved by %s, after a preview of the losses', async (choice) => {
    const [first, second, third] = [...cluster.nodes.values()] as [DemoNode, DemoNode, DemoNode];
    const opened = await stage.open(first, 'Nodes');
    const { page } = opened;
    await opened.says('#node-count', '3 up');
    third.signal('SIGSTOP');
    await opened.says('#node-rows', /✕ down/);
    // A node that has missed the cut replicates with both sides, so they would merge without a choice.
    await until('the second node has noticed too', async () =>
      (await second.status()).nodes.some(({ name, status }) => name === third.name && status === 'down'),
    );
    const keys = [1, 2].map((number) => `${choice}/${number}`);
    for (const key of keys)
      expect((await call(first, 'PUT', `/keys/${encodeURIComponent(key)}`, 1)).status).toBe(200);
    third.signal('SIGCONT');
    await opened.says('#findings', 'A partition waits for your choice');
    const waiting = page.locator('.partition.waiting');
    await hand.press(waiting.getByRole('button', { name: 'Compare' }));
    await opened.says('.difference', keys[0] ?? '');
    expect(await opened.accessibility()).toEqual([]);
    const downloaded = async (name: string): Promise<string> => {
      const download = page.waitForEvent('download');
      await hand.press(page.getByRole('button', { name }).first());
      return readFileSync(await (await download).path(), 'utf8');
    };
    const entry = `"key":"${keys[0]}","deleted":false,"value":1`;
    expect(await downloaded('Download changes')).toContain(entry);
    const keep = waiting.getByRole('button', { name: 'Keep n3@test…' });
    await hand.press(keep);
    await opened.says('dialog', /will be lost, on every node/);
    await opened.says('dialog .keys', keys[1] ?? '');
    expect(await opened.accessibility()).toEqual([]);
    await opened.screenshot('partition');
    await hand.press(answer(opened, 'Cancel'));
    await page.locator('dialog').waitFor({ state: 'detached' });
    expect(await focused(page)).toBe('Keep n3@test…');
    if (choice === 'merge') {
      await hand.press(waiting.getByRole('button', { name: 'Merge…' }));
      await hand.press(answer(opened, 'Merge'));
    } else {
      await hand.press(keep);
      await hand.press(answer(opened, /^Keep n3@test and lose/));
    }
    await waiting.waitFor({ state: 'detached' });
    await opened.says('#partition-list', 'is over');
    expect(await focused(page)).toBe('partitions');
    expect((await downloaded('Download dropped values')).includes(entry)).toBe(choice === 'keep');
    const expected = choice === 'merge' ? 200 : 404;
    await until('all nodes hold what was chosen', async () => {
      const found = await Promise.all(
        [...cluster.nodes.values()].map((node) =>
          call(node, 'GET', `/keys/${encodeURIComponent(keys[0] ?? '')}`),
        ),
      );
      return found.every(({ status }) => status === expected);
    });
    await cluster.settled();
  });
});

describe('a lost majority', () => {
  const stage = PageHarness.prepare();

  it('ends with the button Recover (V8)', async () => {
    const cluster = await DemoCluster.start(3, {
      CLUSTER_MANAGEMENT_TOKEN: PAGE_TOKEN,
      CLUSTER_SIZE_MIN: '1',
    });
    try {
      const [survivor] = cluster.others(await cluster.settled()) as [DemoNode];
      const opened = await stage.open(survivor);
      await opened.says('#voter-words', '3 voters, 1 more may fail');
      // Paused processes keep their ports. If those were closed, the survivor would recover without the button.
      for (const node of cluster.others(survivor)) node.signal('SIGSTOP');
      await opened.page.getByRole('button', { name: 'Recover…' }).click();
      await answer(opened, 'Recover').click();
      await opened.says('#voter-words', '1 voter, none may fail');
      await opened.says('#findings', /may be lost/);
      await opened.page.goto('about:blank');
    } finally {
      await cluster.stop();
    }
  });

  it('asks again if another voter goes missing while the question is open', async () => {
    const cluster = await DemoCluster.start(1, { CLUSTER_MANAGEMENT_TOKEN: PAGE_TOKEN });
    try {
      const node = await cluster.settled();
      const opened = await stage.open(node);
      const report = (await (await call(node, 'GET', '')).json()) as object;
      const voters = { list: [], margin: -1, missing: ['a', 'b', 'c'] };
      await opened.page.route('**/cluster', (route) => route.fulfill({ json: { ...report, voters } }));
      const recover = opened.page.getByRole('button', { name: 'Recover…' });
      await recover.click();
      await opened.says('dialog', 'have ended: a, b, c.');
      voters.missing.push('d');
      await opened.page.locator('dialog', { hasText: 'a, b, c.' }).waitFor({ state: 'detached' });
      expect(await opened.page.locator('dialog').count()).toBe(0);
      await recover.click();
      await opened.says('dialog', 'have ended: a, b, c, d.');
      await opened.page.goto('about:blank');
    } finally {
      await cluster.stop();
    }
  });
});
