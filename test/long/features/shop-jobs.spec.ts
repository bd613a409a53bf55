/** The realistic application on PostgreSQL runs a blocking job and a long job while its replicas are replaced (C7, C10). */
import { Shop, type Replica } from '../../package/application/shop.js';
import { describePostgres } from '../../system/engines/postgres-server.js';
import { until } from '../../support/until.js';

const WAIT_MS = 120_000;

describePostgres('the jobs of the shop', () => {
  let shop: Shop;
  afterAll(() => shop?.close());

  const noted = (type: string) => until(`the shop notes ${type}`, () => shop.readNotes(type)[0], WAIT_MS);
  async function replace(old: Replica): Promise<void> {
    await shop.addReplicas(1);
    await shop.stopReplica(old, 'SIGTERM');
  }

  it('run once while blocked, and restart at most once in a rolling update', async () => {
    shop = await Shop.prepare(12, 'engine');
    await shop.addReplicas(2);
    const leader = await shop.findLeader();
    const follower = shop.serving.find((replica) => replica !== leader) as Replica;
    await follower.request('POST', '/exports/spreadsheet');
    await noted('spreadsheetBegan');
    await replace(follower);
    await noted('spreadsheet');
    await until('the log names the block', () =>
      leader.log.some((line) => /blocked for \d+ s during the job spreadsheet/.test(line)),
    );

    await shop.nextReplica().request('POST', '/exports/archive');
    await shop.nextReplica().request('POST', '/exports/upload');
    await noted('archiveBegan');
    for (const old of shop.serving.slice()) await replace(old);
    await shop.nextReplica().request('POST', '/exports/finish');
    await noted('archive');
    expect(await noted('upload')).toMatchObject({ attempt: 1 });
    expect(shop.readNotes('spreadsheetBegan')).toMatchObject([{ by: leader.name, attempt: 1 }]);
    expect(shop.readNotes('archiveBegan').map(({ attempt }) => attempt)).toEqual([1, 2]);
  }, 590_000);
});
