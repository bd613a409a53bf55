/** The short examples of the guides and of the migration page do what their pages say. */
import type { Provider, Type } from '@nestjs/common';
import { CronExpression } from '@nestjs/schedule';
import { ClusterCrons, ClusterLocks } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { CronTime } from 'cron';
import { importOnce } from './printed/acquire.js';
import { Cleanup } from './cron-expression-example.js';
import { FlagChanges } from './flags-example.js';
import { Broker } from './printed/forwarding.js';
import { Heartbeat } from './heartbeat-example.js';
import { Newsletter } from './printed/job-disabled.js';
import { ExchangeRates } from './renamed-job-example.js';
import { Rates } from './job-retries-example.js';
import { Syncs } from './printed/registry-after.js';
import { AuditLog, Bank, Mailer, Pager, Shops, Uptime } from './services.js';

let cluster: ClusterTestingModule;
let deployed: Type;
/** Each example calls one method of its service. A call is noted with the name of its node. */
let calls: { node: string; text: unknown }[];

function mockServices(node: string): Provider[] {
  const note = async (text?: unknown): Promise<void> => void calls.push({ node, text });
  return [
    { provide: AuditLog, useValue: { write: note } },
    { provide: Bank, useValue: { downloadRates: note } },
    { provide: Mailer, useValue: { send: note } },
    { provide: Pager, useValue: { alert: note } },
    { provide: Shops, useValue: { sync: note, removeOldCarts: note } },
    { provide: Uptime, useValue: { ping: note } },
  ];
}

async function startNodes(provider: Type): Promise<void> {
  deployed = provider;
  calls = [];
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    backend: 'engine',
    now: '2030-06-03T05:59:58Z',
    module: (clusterModule, name) => ({
      imports: [clusterModule],
      providers: [deployed, ...mockServices(name)],
    }),
  });
}

const listTexts = (node?: string): unknown[] =>
  calls.filter((call) => call.node === (node ?? call.node)).map(({ text }) => text);

afterEach(async () => {
  await cluster.close();
  jest.restoreAllMocks();
});

it.each([
  [401, 1],
  [503, 3],
])('a job that gets status %d alerts once, after attempt %d', async (status, attempts) => {
  jest.spyOn(globalThis, 'fetch').mockResolvedValue(new Response(null, { status }));
  await startNodes(Rates);
  await cluster.advance(15_000);
  expect(listTexts()).toEqual([`no rates after attempt ${attempts}`]);
});

it('a renamed job keeps its pause', async () => {
  await startNodes(Rates);
  await cluster.node('node-1').get(ClusterCrons).pause('rates');
  deployed = ExchangeRates;
  await cluster.restart();
  await cluster.advance(15_000);
  expect(cluster.node('node-1').get(ClusterCrons).list()).toMatchObject([
    { name: 'exchange-rates', isPaused: true },
  ]);
});

it('a job for any node goes on before a lost leader is replaced', async () => {
  await startNodes(Heartbeat);
  await cluster.advance(500);
  const others = cluster.nodes.filter((node) => node !== cluster.leader).map(({ name }) => name);
  cluster.split([cluster.leader?.name ?? ''], others);
  const before = calls.length;
  await cluster.advance(3_000);
  expect(calls.length - before).toBe(3);
});

it.each([
  ['on', 1],
  ['off', 0],
])('a job that is switched %s has %d runs', async (NEWSLETTER, runs) => {
  jest.replaceProperty(process, 'env', { ...process.env, NEWSLETTER });
  await startNodes(Newsletter);
  await cluster.advance(5_000);
  expect(calls).toHaveLength(runs);
});

it('a forwarded call of any node runs on the leader', async () => {
  await startNodes(Broker);
  const answers = await cluster.finish(Promise.all(cluster.nodes.map((node) => node.get(Broker).buy('TEA'))));
  expect(answers).toEqual(Array(3).fill(`${cluster.leader?.name} has bought TEA`));
});

it('an import is refused only while another one runs', async () => {
  await startNodes(Broker);
  const tryOther = (): Promise<boolean> =>
    importOnce(cluster.node('node-2').get(ClusterLocks), () => Promise.resolve());
  const first = importOnce(cluster.node('node-1').get(ClusterLocks), async () =>
    expect(await tryOther()).toBe(false),
  );
  expect(await cluster.finish(first)).toBe(true);
  expect(await cluster.finish(tryOther())).toBe(true);
});

it('each node hears of the changes of a flag', async () => {
  await startNodes(FlagChanges);
  const { store } = cluster.node('node-1');
  await store.set('other', true);
  await store.set('flag:dark', true);
  await cluster.advance(1_000);
  await store.delete('flag:dark');
  await cluster.advance(1_000);
  for (const node of cluster.nodes)
    expect(listTexts(node.name)).toEqual(['flag:dark is true', 'flag:dark is gone']);
});

it('each CronExpression is next due when it is with @Cron()', async () => {
  await startNodes(Cleanup);
  await cluster.advance(4_500);
  expect(calls).toHaveLength(1);
  const crons = cluster.node('node-1').get(ClusterCrons);
  const expected: Record<string, number> = {};
  for (const [name, cron] of Object.entries(CronExpression)) {
    await crons.schedule('any', { name, cron });
    expected[name] = new CronTime(cron, 'UTC').getNextDateFrom(new Date(cluster.now), 'UTC').toMillis();
  }
  const listed = await crons.listSchedules({ limit: 1_000 });
  expect(Object.fromEntries(listed.map(({ name, next }) => [name, next]))).toEqual(expected);
});

it('one node removes the dynamic job that another has added', async () => {
  await startNodes(Syncs);
  await cluster.node('node-1').get(Syncs).add('tea', '*/10 * * * * *');
  await cluster.advance(15_000);
  await cluster.node('node-2').get(Syncs).remove('tea');
  await cluster.advance(15_000);
  expect(listTexts()).toEqual(['tea', 'tea']);
});
