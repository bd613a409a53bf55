/**
 * The page with a lot of data: a hundred thousand keys in real processes, and many nodes. Measures the
 * longest tasks, during which the page does not respond.
 */
import { join } from 'node:path';
import type { Route } from 'playwright-core';
import type { OpenPage } from '../../support/browser.js';
import { DemoCluster } from '../../support/demo-cluster.js';
import { DemoNode } from '../../support/demo-node.js';
import { call, fieldOf, keyPath, PAGE_TOKEN, PageHarness } from '../../support/page-harness.js';
import { until, withRoom } from '../../support/until.js';

const MANY_NODES = join(__dirname, '../../programs/many-nodes.mjs');
const KEYS = 100_000;
const REAL_NODES = 50;
/** Timeout of their start, in milliseconds. One thread starts all of them, which takes over a minute on a busy machine. */
const START_MS = 300_000;
/** Maximum time from an input event to its result on the page, including the node's answer, in milliseconds. */
const PROMPT_MS = 500;
/** Maximum processor time of a single task of the page, in milliseconds. */
const BUSY_MS = 50;

interface TraceEvent {
  readonly name: string;
  readonly tid: number;
  /** Processor time of the thread, in microseconds. */
  readonly tdur?: number;
  readonly args?: { readonly name?: string };
}

/**
 * Starts a trace. The result ends it, and returns the processor time of the longest task of the page, in milliseconds. The elapsed
 * time of a task would include the other processes of the machine.
 */
async function traceTasks({ page }: OpenPage): Promise<() => Promise<number>> {
  const browser = page.context().browser();
  if (browser === null) throw new Error('the page has no browser');
  await browser.startTracing(page, { categories: ['disabled-by-default-devtools.timeline'] });
  return async () => {
    const { traceEvents } = JSON.parse(String(await browser.stopTracing())) as { traceEvents: TraceEvent[] };
    const threads = traceEvents.filter(({ args }) => args?.name === 'CrRendererMain').map(({ tid }) => tid);
    const tasks = traceEvents.filter(({ name, tid }) => name === 'RunTask' && threads.includes(tid));
    const longestMs = tasks.reduce((longest, { tdur = 0 }) => Math.max(longest, tdur / 1_000), 0);
    console.log(`the longest of ${tasks.length} tasks: ${longestMs} ms`);
    if (longestMs === 0) throw new Error('the trace has no task of the page');
    return longestMs;
  };
}

/** Expected texts, by the selector of their element. */
type Texts = Readonly<Record<string, string>>;

/**
 * Sets `window.took` to a promise of the time from the next input event until the page shows all texts. The page measures it,
 * because the browser driver adds its own checks and polling intervals, which take seconds on a busy machine.
 */
function stopwatch(texts: Texts): string {
  return `void (window.took = new Promise((resolve) => {
    let since;
    for (const type of ['pointerdown', 'input'])
      addEventListener(type, (event) => (since ??= event.timeStamp), { capture: true, once: true });
    (function look() {
      const isShown = Object.entries(${JSON.stringify(texts)}).every(([selector, text]) => {
        const element = document.querySelector(selector);
        return (element.value ?? element.textContent).includes(text);
      });
      if (isShown && since !== undefined) resolve(Math.round(performance.now() - since));
      else requestAnimationFrame(look);
    })();
  }))`;
}

describe('the page with a lot of data', () => {
  const stage = PageHarness.prepare();
  const ends: (() => Promise<void>)[] = [];

  afterEach(async () => {
    for (const end of ends.splice(0)) await end();
  });

  /** Time from the input event of `act` until the page shows the texts, in milliseconds. */
  async function timed({ page }: OpenPage, texts: Texts, act: () => Promise<unknown>): Promise<number> {
    await page.evaluate(stopwatch(texts));
    await act();
    const tookMs = await page.evaluate<number>('window.took');
    console.log(`the page showed ${Object.values(texts).join(' and ')} after ${tookMs} ms`);
    return tookMs;
  }

  it('browses a hundred thousand keys in real nodes during writes', async () => {
    const cluster = await DemoCluster.start(3, { CLUSTER_MANAGEMENT_TOKEN: PAGE_TOKEN });
    ends.push(() => cluster.stop());
    const [reader, writer] = [cluster.node('n1@test'), cluster.node('n2@test')];
    const filled = await writer.fetch(`/demo/fill?keys=${KEYS}`, { method: 'POST' });
    expect(filled.status).toBe(201);
    // An event stream that receives all these writes could be dropped, so the page is opened later.
    await until('the reader has them, too', async () => {
      const metrics = await (await reader.fetch('/metrics')).text();
      return Number(/^cluster_store_size (\d+)$/m.exec(metrics)?.[1]) >= KEYS;
    });
    const opened = await stage.open(reader, 'Store');
    const { page } = opened;
    const prefix = page.getByLabel('Keys that begin with');
    await prefix.fill('k/');
    await opened.says('#key-count', '100,000 keys, 100 shown');
    const longestTask = await traceTasks(opened);
    const click = (name: string) => () => page.getByRole('button', { name }).click();
    await call(writer, 'PUT', keyPath('k/0042003'), 'first');
    const times = [
      await timed(opened, { '#key-count': '200 shown' }, click('More')),
      await timed(opened, { '#key-count': '10 keys' }, () => prefix.fill('k/004200')),
      await timed(opened, { '#value': 'first' }, click('k/0042003')),
    ];
    await opened.show('Events');
    await page.getByLabel('with writes and deletes').check();
    await page.goBack();
    let isOver = false;
    const writes = (async () => {
      for (let round = 0; !isOver; round++)
        await Promise.all(
          Array.from({ length: 20 }, (_, index) =>
            call(writer, 'PUT', keyPath(`k/004200${index % 10}`), `key ${index % 10}, round ${round}`),
          ),
        );
    })();
    await opened.says('#editor-note', /Changed at/);
    times.push(await timed(opened, { '#value': 'key 7' }, click('k/0042007')));
    isOver = true;
    await writes;
    expect(await longestTask()).toBeLessThan(withRoom(BUSY_MS));
    for (const tookMs of times) expect(tookMs).toBeLessThan(withRoom(PROMPT_MS));
  });

  describe('with many nodes', () => {
    let many: DemoNode;

    beforeAll(async () => {
      many = DemoNode.start(
        'many',
        { NODES: String(REAL_NODES), CLUSTER_MANAGEMENT_TOKEN: PAGE_TOKEN },
        MANY_NODES,
      );
      await until(
        'all are up and seen by all',
        async () => {
          await many.listening();
          const nodes = await fieldOf(await call(many, 'GET', ''), 'nodes');
          return JSON.stringify(nodes).split(`node-050@test"`).length > REAL_NODES;
        },
        START_MS,
      );
    }, 2 * START_MS);

    afterAll(() => many.end('SIGKILL'));

    it.each([
      ['fifty nodes, all real', REAL_NODES, 1],
      ['two hundred, each of fifty real ones shown as four', 4 * REAL_NODES, 4],
    ])('shows %s', async (_, count, times) => {
      const opened = await stage.open(many, 'Nodes');
      const { page } = opened;
      if (times > 1) await page.route('**/cluster', (route) => multiply(route, times));
      await opened.says('#picture-text', `${count} nodes, and each sees all others.`);
      const longestTask = await traceTasks(opened);
      const tookMs = await timed(
        opened,
        { '#detail-name': 'node-042@test', '#detail-sees': 'node-050@test' },
        () => page.locator('#node-rows').getByRole('button', { name: 'node-042@test', exact: true }).click(),
      );
      await opened.says('#link-rows', 'node-001@test');
      await page.locator('#dots .dot.chosen').waitFor();
      expect(await page.locator('#links .link.chosen').count()).toBe(count - 1);
      // Several rounds of loading and drawing everything.
      for (let round = 0; round < 4; round++)
        await page.waitForResponse((response) => response.url().endsWith('/cluster'));
      expect(await longestTask()).toBeLessThan(withRoom(BUSY_MS));
      expect(tookMs).toBeLessThan(withRoom(PROMPT_MS));
      expect(await opened.accessibility()).toEqual([]);
      for (const width of [1400, 375]) {
        await page.setViewportSize({ width, height: 900 });
        expect(await opened.clipped()).toEqual([]);
        await opened.screenshot(`${count}-nodes-${width}`);
      }
    });
  });
});

interface ClusterLike {
  readonly nodes: readonly {
    readonly name: string;
    readonly incarnation: string;
    readonly sees: readonly string[];
  }[];
}

/** Multiplies each node in the response. */
async function multiply(route: Route, times: number): Promise<void> {
  const response = await route.fetch();
  const answer = (await response.json()) as ClusterLike;
  const copies = (name: string) =>
    Array.from({ length: times }, (_, copy) => (copy === 0 ? name : name.replace('@', `-${copy}@`)));
  const nodes = answer.nodes.flatMap((node) =>
    copies(node.name).map((name, copy) => ({
      ...node,
      name,
      incarnation: `${node.incarnation}${copy}`,
      sees: node.sees.flatMap(copies),
    })),
  );
  await route.fulfill({ response, json: { ...answer, nodes } });
}
