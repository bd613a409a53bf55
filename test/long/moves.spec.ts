/** The realistic application moves three times, by the commands of the runbook (R9 to R11). */
import { exec } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseEnv, promisify } from 'node:util';
import { Customer } from '../application/customer.js';
import { MANAGEMENT_TOKEN, Shop } from '../application/shop.js';
import { readBlocks } from '../docs/pages.js';
import { describePostgres } from '../integration/engines/postgres-server.js';
import { DemoCluster } from '../support/demo-cluster.js';
import { until } from '../support/until.js';

type Variables = Readonly<Record<string, string>>;

const WAIT_MS = 120_000;
const ORDERS = 20;
const blocksOf = (heading: string): string[] => readBlocks('runbooks/move', heading);
const [SETTING = '', ALL_HOLD] = blocksOf('1. Hold the work');
const HOLD = parseEnv(SETTING) as Variables;

jest.setTimeout(900_000);

describePostgres('the shop moves', () => {
  const customers: Customer[] = [];
  let shop: Shop;
  let folder: string;
  let backend: Variables;
  let counter = 0;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'moves-'));
    shop = await Shop.prepare(12, 'engine');
    shop.settings = backend = { CLUSTER_ENGINE: shop.urls.redis };
    await shop.addReplicas(2);
    await manage('POST', 'crons/invoices/pause');
  });
  afterAll(async () => {
    await shop?.close();
    rmSync(folder, { recursive: true });
  });

  async function runCommand(command = 'false'): Promise<void> {
    const env = { PATH: process.env['PATH'], CLUSTER_MANAGEMENT_TOKEN: MANAGEMENT_TOKEN };
    await promisify(exec)(command.replaceAll('localhost:3000', shop.nextReplica().origin), {
      cwd: folder,
      env,
    });
  }

  const awaitSuccess = (command?: string): Promise<unknown> =>
    until(
      `${command} succeeds`,
      () =>
        runCommand(command).then(
          () => true,
          () => false,
        ),
      WAIT_MS,
    );

  async function manage(method: string, path: string): Promise<string> {
    const headers = { authorization: `Bearer ${MANAGEMENT_TOKEN}` };
    const response = await fetch(`${shop.nextReplica().origin}/cluster/${path}`, { method, headers });
    expect(response.ok).toBe(true);
    return response.text();
  }

  async function post(path: string): Promise<string> {
    const answer = await shop.nextReplica().request('POST', path);
    expect(answer).toMatchObject({ status: 201 });
    return answer.text;
  }

  async function rollOut(settings: Variables): Promise<void> {
    shop.settings = settings;
    for (const old of shop.serving.slice()) {
      await shop.stopReplica(old, 'SIGTERM');
      await shop.addReplicas(1);
    }
  }

  const countWork = (): number => shop.readNotes('tickBegan', 'swept', 'reminded', 'chargeFailed').length;
  async function awaitTick(): Promise<void> {
    const now = Date.now();
    await until(
      'the job has caught up',
      () => Number(shop.readNotes('tick').at(-1)?.['value']) > now,
      WAIT_MS,
    );
  }

  /** It leaves a session, a counter, a due schedule, and due schedules of a paused handler. */
  async function serveTraffic(): Promise<void> {
    const customer = new Customer();
    customers.push(customer);
    await customer.visitAccount(shop.nextReplica(), 'POST');
    await manage('POST', 'handlers/remind/pause');
    for (let order = 0; order < ORDERS; order++) await post(`/orders/${customers.length}-${order}`);
    await post('/billing');
    expect(await post('/counter')).toBe(String(++counter));
  }

  async function moveTo(next: Variables, replicas: number, leavesDisks = false): Promise<void> {
    await awaitTick();
    await rollOut({ ...backend, ...HOLD });
    await awaitSuccess(ALL_HOLD);
    const [work, ticks] = [countWork(), shop.readNotes('tick').length];
    await serveTraffic();
    await runCommand(blocksOf('2. Stop the traffic, and export')[0]);

    await Promise.all(shop.serving.slice().map((old) => shop.stopReplica(old, 'SIGTERM')));
    shop.settings = { ...(backend = next), ...HOLD };
    await shop.addReplicas(replicas);
    await awaitSuccess(ALL_HOLD);
    expect((await manage('GET', '')).includes('CLUSTER_DATA_LEFT_BEHIND')).toBe(leavesDisks);
    await runCommand(blocksOf('4. Import')[0]);
    expect(countWork()).toBe(work);

    await rollOut(next);
    await awaitSuccess(blocksOf('Check')[0]);
    await awaitTick();
    expectAllTicks(ticks);
    await expectAllData();
  }

  /** Each run has also read what the one before it wrote to the store. */
  function expectAllTicks(beforeMove: number): void {
    const ticks = shop.readNotes('tick');
    const start = Number(ticks[0]?.['value']);
    expect(ticks.slice(1).map(({ previous, value }) => [previous, value])).toEqual(
      ticks.slice(1).map((_, index) => [start + 1_000 * index, start + 1_000 * (index + 1)]),
    );
    const tokens = ticks.map(({ token }) => Number(token));
    expect(Math.min(...tokens.slice(beforeMove))).toBeGreaterThan(Math.max(...tokens.slice(0, beforeMove)));
  }

  async function expectAllData(): Promise<void> {
    const moves = customers.length;
    for (const customer of customers) expect(await customer.visitAccount(shop.nextReplica())).toBe('ada');
    expect(await post('/counter')).toBe(String(++counter));
    expect(JSON.parse(await manage('GET', 'crons'))).toContainEqual(
      expect.objectContaining({ name: 'invoices', paused: true }),
    );
    expect(shop.readNotes('chargeFailed')).toHaveLength(moves);
    expect(shop.readNotes('reminded')).toHaveLength((moves - 1) * ORDERS);
    await manage('POST', 'handlers/remind/resume');
    const listReminded = (): unknown[] => shop.readNotes('reminded').map(({ id }) => id);
    await until('all orders are reminded', () => new Set(listReminded()).size === moves * ORDERS, WAIT_MS);
    expect(listReminded()).toHaveLength(moves * ORDERS);
  }

  it('from Redis to PostgreSQL', () => moveTo({}, 2));

  it('from PostgreSQL to a mesh with disks', async () => {
    const mesh = await DemoCluster.environment(3, {
      CLUSTER_ENGINE: '',
      CLUSTER_STORE_DIRECTORY: join(folder, 'data'),
    });
    await moveTo(mesh, 3);
  });

  it('from that mesh to PostgreSQL with indexed schedules', () =>
    moveTo({ ...backend, CLUSTER_ENGINE: shop.urls.postgres, CLUSTER_SCHEDULES: 'indexed' }, 2, true));
});
