/** The realistic application moves three times, by the commands of the runbook (R9 to R12). */
import { exec } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseEnv, promisify } from 'node:util';
import { Customer } from '../../package/application/customer.js';
import { Operator, WAIT_MS, type Variables } from '../../package/application/operator.js';
import { MANAGEMENT_TOKEN, Shop } from '../../package/application/shop.js';
import { readBlocks } from '../../docs/pages.js';
import { describePostgres } from '../../system/engines/postgres-server.js';
import { DemoCluster } from '../../support/demo-cluster.js';
import { until } from '../../support/until.js';

const ORDERS = 20;
const blocksOf = (heading: string): string[] => readBlocks('runbooks/move', heading);
const [SETTING = '', ALL_HOLD] = blocksOf('1. Start maintenance mode');
const HOLD = parseEnv(SETTING) as Variables;

jest.setTimeout(900_000);

describePostgres('the shop moves', () => {
  const customers: Customer[] = [];
  let shop: Shop;
  let operator: Operator;
  let folder: string;
  let backend: Variables;
  let counter = 0;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'moves-'));
    shop = await Shop.prepare(12, 'engine');
    operator = new Operator(shop);
    shop.settings = backend = { CLUSTER_ENGINE: shop.urls.redis };
    await shop.addReplicas(2);
    await operator.manage('POST', 'crons/invoices/pause');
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

  /** It leaves a session, a counter, a due schedule, and due schedules of a paused handler. */
  async function serveTraffic(): Promise<void> {
    const customer = new Customer();
    customers.push(customer);
    await customer.visitAccount(shop.nextReplica(), 'POST');
    await operator.manage('POST', 'handlers/remind/pause');
    for (let order = 0; order < ORDERS; order++) await operator.post(`/orders/${customers.length}-${order}`);
    await operator.post('/billing');
    expect(await operator.post('/counter')).toBe(String(++counter));
  }

  async function killDuringImport(): Promise<void> {
    const victim = shop.nextReplica();
    await expect(
      victim.request('POST', '/imports/crash', 'acme', { file: join(folder, 'move.jsonl') }),
    ).rejects.toThrow('fetch failed');
    await victim.ended;
    shop.serving.splice(shop.serving.indexOf(victim), 1);
    await shop.addReplicas(1);
    await awaitSuccess(ALL_HOLD);
    const states = await Promise.all(shop.serving.map(() => operator.manage('GET', '')));
    for (const state of states) expect(state).toContain('CLUSTER_IMPORT_UNFINISHED');
  }

  async function moveTo(next: Variables, replicas: number, leavesDisks = false): Promise<void> {
    await operator.awaitTick();
    await operator.rollOut({ ...backend, ...HOLD });
    await awaitSuccess(ALL_HOLD);
    const [work, ticks] = [operator.countWork(), shop.readNotes('tick').length];
    await serveTraffic();
    await runCommand(blocksOf('2. Stop the traffic, and export')[0]);

    await operator.stopAll();
    shop.settings = { ...(backend = next), ...HOLD };
    await shop.addReplicas(replicas);
    await awaitSuccess(ALL_HOLD);
    expect((await operator.manage('GET', '')).includes('CLUSTER_DATA_LEFT_BEHIND')).toBe(leavesDisks);
    await killDuringImport();
    await runCommand(blocksOf('4. Import')[0]);
    expect(operator.countWork()).toBe(work);

    await operator.rollOut(next);
    await awaitSuccess(blocksOf('Check')[0]);
    await operator.awaitTick();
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
    expect(await operator.post('/counter')).toBe(String(++counter));
    expect(JSON.parse(await operator.manage('GET', 'crons'))).toContainEqual(
      expect.objectContaining({ name: 'invoices', paused: true }),
    );
    expect(shop.readNotes('chargeFailed')).toHaveLength(moves);
    expect(shop.readNotes('reminded')).toHaveLength((moves - 1) * ORDERS);
    await operator.manage('POST', 'handlers/remind/resume');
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
