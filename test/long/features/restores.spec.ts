/** The realistic application returns to a snapshot. What comes back, and the steps before work starts, are those of the runbook. */
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { CronResponse } from '@nest-cluster/management/internal';
import { Customer } from '../../package/application/customer.js';
import { Operator, WAIT_MS, type Variables } from '../../package/application/operator.js';
import { Shop } from '../../package/application/shop.js';
import { describePostgres, dumpToFile, restoreDump } from '../../system/engines/postgres-server.js';
import { until } from '../../support/until.js';

interface Snapshot {
  take(): Promise<void>;
  restore(): Promise<void>;
}

jest.setTimeout(900_000);

describePostgres('the shop returns to an earlier time', () => {
  let shop: Shop;
  let operator: Operator;
  let customer: Customer;
  let folder: string;

  beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'restores-'))));
  afterEach(async () => {
    await shop?.close();
    rmSync(folder, { recursive: true });
  });

  const command = (path: string): Promise<string> => operator.manage('POST', path);
  const listReminded = (): unknown[] => shop.readNotes('reminded').map(({ id }) => id);
  const awaitReminder = (id: string): Promise<unknown> =>
    until(`${id} is reminded`, () => listReminded().includes(id), WAIT_MS);
  const listTicks = (field: 'value' | 'token'): number[] =>
    shop.readNotes('tick').map((note) => Number(note[field]));

  async function readJob(job: string): Promise<CronResponse | undefined> {
    return (JSON.parse(await operator.manage('GET', 'crons')) as CronResponse[]).find(
      ({ name }) => name === job,
    );
  }

  async function prepareState(): Promise<void> {
    await operator.awaitTick();
    await customer.visitAccount(shop.nextReplica(), 'POST');
    await command('handlers/remind/pause');
    for (const id of ['cancelled', 'done']) await operator.post(`/orders/${id}`);
  }

  /** It does what each row of the runbook's table names. */
  async function changeState(): Promise<void> {
    await command('schedules/remind%2Fcancelled/cancel');
    await command('handlers/remind/resume');
    await awaitReminder('done');
    for (const path of ['handlers/remind', 'handlers/charge', 'crons/invoices'])
      await command(`${path}/pause`);
    await operator.post('/orders/later');
    await customer.visitAccount(shop.nextReplica(), 'DELETE');
    expect(await customer.visitAccount(shop.nextReplica())).toBe('nobody');
    await operator.awaitTick();
  }

  async function expectEarlierState(): Promise<void> {
    expect(await customer.visitAccount(shop.nextReplica())).toBe('ada');
    expect(JSON.parse(await operator.manage('GET', 'schedules?handler=remind'))).toMatchObject({
      schedules: [{ name: 'remind/cancelled' }, { name: 'remind/done' }],
    });
    expect(await readJob('invoices')).toMatchObject({ paused: false });
    expect((await readJob('report'))?.last?.scheduledAt).toBeLessThan(Math.max(...listTicks('value')));
  }

  async function followSteps(): Promise<void> {
    for (const id of ['cancelled', 'done']) await command(`schedules/remind%2F${id}/cancel`);
    await operator.post('/orders/again');
    for (const path of ['crons/report/pause', 'crons/report/resume', 'handlers/remind/resume'])
      await command(path);
    expect(await shop.nextReplica().request('DELETE', '/account/all')).toMatchObject({ status: 200 });
  }

  async function expectReturn(snapshot: Snapshot, settings: Variables, replicas: number): Promise<void> {
    [operator, customer, shop.settings] = [new Operator(shop), new Customer(), settings];
    await shop.addReplicas(replicas);
    await prepareState();
    await snapshot.take();
    await changeState();
    await operator.stopAll();
    const [work, tokens] = [operator.countWork(), listTicks('token')];

    await snapshot.restore();
    shop.settings = { ...settings, CLUSTER_HOLD_WORK: 'true' };
    await shop.addReplicas(replicas);
    await expectEarlierState();
    await followSteps();
    expect(operator.countWork()).toBe(work);

    await operator.rollOut(settings);
    await operator.post('/billing');
    await until('the handler has lost its pause', () => shop.readNotes('chargeFailed').length > 0, WAIT_MS);
    await Promise.all([operator.awaitTick(), awaitReminder('again')]);
    expect(listReminded()).toEqual(['done', 'again']);
    expect(await customer.visitAccount(shop.nextReplica())).toBe('nobody');
    const ticks = listTicks('value');
    expect(Math.min(...ticks.slice(tokens.length))).toBeGreaterThan(
      Math.max(...ticks.slice(0, tokens.length)),
    );
    expect(Math.min(...listTicks('token').slice(tokens.length))).toBeGreaterThan(Math.max(...tokens));
    expect((await readJob('report'))?.missed).toBeGreaterThan(0);
  }

  it('by a copy of all disks', async () => {
    shop = await Shop.prepare(12, 'mesh');
    const [data, copy] = [join(folder, 'data'), join(folder, 'copy')];
    const snapshot: Snapshot = {
      async take() {
        await operator.stopAll();
        cpSync(data, copy, { recursive: true });
        await shop.addReplicas(3);
      },
      async restore() {
        rmSync(data, { recursive: true });
        cpSync(copy, data, { recursive: true });
      },
    };
    await expectReturn(snapshot, { CLUSTER_STORE_DIRECTORY: data }, 3);
  });

  it('by a dump of PostgreSQL', async () => {
    shop = await Shop.prepare(12, 'engine');
    const file = join(folder, 'dump');
    const snapshot: Snapshot = {
      take: () => dumpToFile(shop.urls.postgres, file),
      restore: () => restoreDump(shop.urls.postgres, file),
    };
    await expectReturn(snapshot, { CLUSTER_SCHEDULES: 'indexed' }, 2);
  });
});
