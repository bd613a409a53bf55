/** N2: rolling updates of real processes under HTTP load cost no request and no tick. */
import { fork, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { join } from 'node:path';
import { freePort } from '../../support/free-port.js';
import { linesOf } from '../../support/lines.js';
import { until } from '../../support/until.js';
import { scaleCampaign } from '../../support/campaign-size.js';

const UPDATES = Number(process.env['ROLLING_UPDATES'] ?? scaleCampaign(10));
const CLIENTS = 6;
const TICK_MS = 2_000;

interface Told {
  readonly url?: string;
  readonly isDestroyed?: true;
  readonly row?: string;
  readonly tick?: number;
}

interface Shop {
  readonly child: ChildProcess;
  readonly told: Told;
  readonly lines: readonly string[];
}

const all: Shop[] = [];
/** Those that the load balancer uses, oldest first. */
const serving: Shop[] = [];
const rows: string[] = [];
const ticks: number[] = [];
const failures: string[] = [];
let orders = 0;

async function get({ told }: Shop, path: string): Promise<string> {
  const response = await fetch(`${told.url}/${path}`, {
    headers: { connection: 'close' },
    signal: AbortSignal.timeout(60_000),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(text);
  return text;
}

async function order(shop: Shop, route: 'order' | 'count'): Promise<void> {
  await get(shop, `${route}/${++orders}`).catch((error: unknown) =>
    failures.push(
      `${route} on shop-${all.indexOf(shop)}: ${String(error)}\n${shop.lines.slice(-12).join('\n')}`,
    ),
  );
}

async function start(env: NodeJS.ProcessEnv): Promise<void> {
  const child = fork(
    join(__dirname, '../../programs/shop-node.mjs'),
    [all.length % 2 === 0 ? 'express' : 'fastify'],
    { silent: true, env: { ...env, CLUSTER_NODE_NAME: `shop-${all.length}` } },
  );
  const shop: Shop = { child, told: {}, lines: linesOf(child) };
  all.push(shop);
  child.on('message', (told: Told) => {
    if (told.row !== undefined) rows.push(told.row);
    else if (told.tick !== undefined) ticks.push(told.tick);
    else Object.assign(shop.told, told);
  });
  await until('the new node is ready', async () => (await get(shop, 'ready')) === 'true').catch(
    (cause: unknown) => {
      throw new Error(`shop-${all.indexOf(shop)} is not ready:\n${shop.lines.slice(-30).join('\n')}`, {
        cause,
      });
    },
  );
  serving.push(shop);
}

async function stopOldest(): Promise<void> {
  const before = orders;
  await until('all nodes have requests', () => orders > before + 3 * CLIENTS);
  const shop = serving.shift() as Shop;
  // A connection that the server has not accepted yet is the load balancer's to repeat.
  await get(shop, 'ready');
  const closed = once(shop.child, 'close');
  shop.child.kill('SIGTERM');
  await until('its modules are destroyed', () => shop.told.isDestroyed);
  await Promise.all(Array.from({ length: 4 }, () => order(shop, 'count')));
  shop.child.send('end');
  await closed;
}

afterAll(() => all.forEach(({ child }) => child.kill('SIGKILL')));

it(`${UPDATES} rolling updates of three nodes fail no request, and lose or double no tick`, async () => {
  const env = {
    NO_COLOR: '1',
    CLUSTER_SECRET: randomBytes(16).toString('hex'),
    CLUSTER_SIZE: '3',
    CLUSTER_BIND: '127.0.0.1',
    CLUSTER_GOSSIP_INTERFACE: '127.0.0.1',
    CLUSTER_GOSSIP_PORT: String(await freePort()),
  };
  await Promise.all([start(env), start(env), start(env)]);
  await until('the job runs', () => ticks.length > 0);
  const load = new AbortController();
  const clients = Array.from({ length: CLIENTS }, async () => {
    while (!load.signal.aborted) await order(serving[orders % serving.length] as Shop, 'order');
  });
  try {
    for (let replaced = 0; replaced < 3 * UPDATES && failures.length === 0; replaced++) {
      // Every other update starts the new node first, as a Deployment does.
      const surges = replaced % 6 < 3;
      if (surges) await start(env);
      await stopOldest();
      if (!surges) await start(env);
    }
  } finally {
    load.abort();
    await Promise.all(clients);
  }
  expect(failures).toEqual([]);
  const endedAt = Date.now();
  await until('the job has caught up', () => ticks.some((tick) => tick > endedAt), 180_000);
  expect(ticks).toEqual(ticks.map((_, at) => Math.min(...ticks) + at * TICK_MS));
  for (const shop of serving) expect(Number(await get(shop, 'total'))).toBe(orders);
  expect([rows.length, new Set(rows).size]).toEqual([4 * orders, 4 * orders]);
  console.info(`${all.length - 3} nodes replaced, ${orders} requests, ${ticks.length} ticks`);
}, 900_000);
