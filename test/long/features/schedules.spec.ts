/** As many schedules as fit, due in the same second, in real processes (Q1, Q3, Q6). Prints the longest turns of the event loops. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ScheduleHandlerStatus } from '@nest-cluster/core';
import { forkNodes } from '../../support/fork-nodes.js';
import { freePort } from '../../support/free-port.js';
import { green, type StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const COUNT = 10_000;
/** Time to make them, and for a node to join, in milliseconds. */
const AHEAD_MS = 60_000;
const CONCURRENCY = 100;
const folder = mkdtempSync(join(tmpdir(), 'nest-cluster-schedules-'));
const nodes: StoreDriver[] = [];

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.end()));
  rmSync(folder, { recursive: true });
});

const left = async (node: StoreDriver) =>
  (await node.ask<ScheduleHandlerStatus[]>('crons', 'handlers'))[0]?.schedules;

it('10,000 schedules complete although their leader is killed, and none starts early', async () => {
  const env = {
    JOURNAL: join(folder, 'journal'),
    CLUSTER_SIZE: '3',
    CLUSTER_SECRET: folder,
    CLUSTER_GOSSIP_PORT: String(await freePort()),
  };
  const runs = () =>
    readFileSync(env.JOURNAL, 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => line.split(' '));
  nodes.push(...(await forkNodes('jobs-node.mjs', ['a', 'b', 'c'], env)));
  await green(nodes);
  const [first] = nodes as [StoreDriver];
  const at = Date.now() + AHEAD_MS;
  await first.ask('seats', COUNT, at);
  await expect(first.ask('crons', 'schedule', 'seat', { name: 'more', at })).rejects.toMatchObject({
    code: 'CLUSTER_BUSY',
  });
  const [joiner] = (await forkNodes('jobs-node.mjs', ['d'], env)) as [StoreDriver];
  nodes.push(joiner);
  await until('a new node has copied them', async () => (await left(joiner)) === COUNT);
  const joining = await joiner.ask('longest');

  await until('a fifth has run', () => runs().length > COUNT / 5, 2 * AHEAD_MS);
  const leader = await until(
    'a node leads',
    async () => nodes[(await Promise.all(nodes.map((node) => node.ask('isLeader')))).indexOf(true)],
  );
  const killed = await leader.ask('longest');
  leader.signal('SIGKILL');
  expect(runs().length).toBeLessThan(COUNT);
  const others = nodes.filter((node) => node !== leader);
  await until('all have run', () => runs().length >= COUNT, 2 * AHEAD_MS);
  for (const node of others) await until('none is left', async () => (await left(node)) === 0);

  const starts = runs().map(([, start]) => Number(start) - at);
  expect(new Set(runs().map(([name]) => name)).size).toBe(COUNT);
  expect(Math.min(...starts)).toBeGreaterThanOrEqual(0);
  expect(starts.length).toBeLessThanOrEqual(COUNT + CONCURRENCY);
  const longest = { joining, killed, others: await Promise.all(others.map((node) => node.ask('longest'))) };
  console.log(
    JSON.stringify({
      runs: starts.length,
      firstMs: Math.min(...starts),
      lastMs: Math.max(...starts),
      longest,
    }),
  );
}, 360_000);
