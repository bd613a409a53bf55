/** The page follows a kill and a return of its own node, directly and behind nginx. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Scope } from '../../system/engines/nodes.js';
import { installedProgram, ServerProcess } from '../../system/engines/server-process.js';
import type { OpenPage } from '../../support/browser.js';
import { DemoCluster } from '../../support/demo-cluster.js';
import type { DemoNode } from '../../support/demo-node.js';
import { freePort } from '../../support/free-port.js';
import { call, PAGE_TOKEN, PageHarness } from '../../support/page-harness.js';
import { until } from '../../support/until.js';

const UNREACHABLE = /ERR_|status of (401|50[23])/;
const stage = PageHarness.prepare();
const scope = Scope.ofEachTest();
const ports = new Map<string, string>();
let cluster: DemoCluster;

jest.setTimeout(300_000);

beforeEach(async () => {
  cluster = DemoCluster.of(await DemoCluster.environment(3, { CLUSTER_MANAGEMENT_TOKEN: PAGE_TOKEN }));
  scope.defer(() => cluster.stop());
  for (const name of ['n1@test', 'n2@test', 'n3@test']) {
    ports.set(name, String(await freePort()));
    start(name);
  }
});

const start = (name: string, more = {}): DemoNode =>
  cluster.add(name, { PORT: ports.get(name) ?? '', ...more });

/** The times and subjects of failures and changes of the leader. */
async function readStory(node: DemoNode): Promise<unknown[]> {
  const { events } = (await (await call(node, 'GET', '/history')).json()) as { events: { type: string }[] };
  return events.filter(({ type }) => type === 'nodeDown' || type === 'leaderChanged');
}

async function expectStory(opened: OpenPage, killed: string): Promise<void> {
  await opened.says('#health', 'green');
  await opened.says('#timeline-text', /1 change of the leader, 1 failed node/);
  await opened.says('#timeline-picture', `${killed} down`);
  await opened.show('Events');
  await opened.says('#log', `${killed} failed`);
  expect(await opened.page.locator('#standing').isVisible()).toBe(false);
}

/** Resolves with its port. */
async function startNginx(): Promise<number> {
  const servers = [...ports.values()].map((port) => `server 127.0.0.1:${port} max_fails=0;`).join(' ');
  const port = await freePort();
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (kind) => `${kind}_temp_path ${kind};`,
  );
  const settings = `daemon off; master_process off; pid pid; events {}
    http { access_log off; ${paths.join(' ')} upstream nodes { ${servers} }
      server { listen 127.0.0.1:${port}; location / { proxy_pass http://nodes; proxy_buffering off; } } }`;
  const server = await ServerProcess.start(
    {
      program: installedProgram('nginx', '/usr/sbin') ?? 'nginx',
      args: (_, folder) => ['-e', 'stderr', '-p', folder, '-c', join(folder, 'nginx.conf')],
      isReady: async () => (await fetch(`http://127.0.0.1:${port}/cluster/ui`)).status === 401,
    },
    (folder) => writeFile(join(folder, 'nginx.conf'), settings),
  );
  scope.own(server);
  return port;
}

it('says that its node is gone, and then tells the story of the others', async () => {
  const leader = await cluster.settled();
  const opened = await stage.open(leader);
  opened.expects(UNREACHABLE);
  await leader.end('SIGKILL');
  await opened.says('#standing', `${leader.name} does not answer`);
  expect(await opened.page.title()).toContain('does not answer');
  expect(await opened.page.locator('#overview').innerText()).not.toMatch(/All is well|green/);
  const [survivor] = cluster.others(leader) as [DemoNode];
  await cluster.settled('yellow');
  await until('the failure is known', async () =>
    /"nodeDown"/.test(JSON.stringify(await readStory(survivor))),
  );

  // With another secret, it finds nobody.
  const alone = start(leader.name, { CLUSTER_SECRET: 'f'.repeat(32) });
  await opened.says('#standing', `${leader.name} is still joining`);
  await alone.end('SIGKILL');
  const returned = start(leader.name);
  await cluster.settled();
  await expectStory(opened, leader.name);
  expect(await Promise.all(cluster.others(returned).map(readStory))).toContainEqual(
    await readStory(returned),
  );
});

it('stays with a survivor behind nginx', async () => {
  const leader = await cluster.settled();
  const port = await startNginx();
  const opened = await stage.visit(`http://127.0.0.1:${port}/cluster/ui?token=${PAGE_TOKEN}`);
  opened.expects(UNREACHABLE);
  await until('the page has the view of the leader', async () => {
    await opened.page.reload();
    await opened.says('#connection', 'live');
    return (await opened.page.locator('#self-name').innerText()) === leader.name;
  });
  await leader.end('SIGKILL');
  await cluster.settled('yellow');
  await opened.says('#findings', `Down: ${leader.name}`);
  await opened.page
    .evaluate(`window.seen = new Set(); void new MutationObserver(() => seen.add(document.title + ' ' + document.querySelector('#self-name').textContent))
    .observe(document.body, { subtree: true, childList: true })`);
  const alone = start(leader.name, { CLUSTER_SECRET: 'f'.repeat(32) });
  await alone.listening();
  let refusals = 0;
  opened.page.on('response', (response) => void (response.status() === 503 && refusals++));
  await until('the page has met the starting node', () => refusals >= 5);
  await alone.end('SIGKILL');
  start(leader.name);
  await cluster.settled();
  await expectStory(opened, leader.name);
  const seen = await opened.page.evaluate<string[]>('[...window.seen]');
  expect(seen.filter((text) => text.includes(leader.name))).toEqual([]);
});
