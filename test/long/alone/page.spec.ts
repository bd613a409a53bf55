import { DemoCluster } from '../../support/demo-cluster.js';
import type { DemoNode } from '../../support/demo-node.js';
import { PAGE_TOKEN, PageHarness } from '../../support/page-harness.js';

const stage = PageHarness.prepare();
let cluster: DemoCluster;

beforeEach(async () => void (cluster = await DemoCluster.start(3, { CLUSTER_MANAGEMENT_TOKEN: PAGE_TOKEN })));
afterEach(() => cluster.stop());

it('the page shows within a second that a node was killed, and that it is back', async () => {
  const leader = await cluster.settled();
  const [seer, victim] = cluster.others(leader) as [DemoNode, DemoNode];
  const opened = await stage.open(seer, 'Nodes');
  await opened.says('#node-count', '3 up');
  const shownAt = await opened.watchFor({ '#health': 'yellow', '#node-rows': '✕ down' });
  const killedAt = Date.now();
  await victim.end('SIGKILL');
  await opened.says('#node-rows', /✕ down/);
  const tookMs = (await shownAt()) - killedAt;
  console.log(`the page showed the killed node after ${tookMs} ms`);
  await opened.screenshot('node-down');
  expect(tookMs).toBeLessThan(1_000);
  await opened.show('Events');
  await opened.says('#log', `${victim.name} failed`);
  expect(await opened.accessibility()).toEqual([]);
  await cluster.add(victim.name).listening();
  await opened.says('#health', 'green');
});
