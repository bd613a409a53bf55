/** A leader of the release 0.2.0 meets schedules with intervals and dates, which it must leave to a later node. */
import { describeRedis, startRedis } from '../../integration/engines/redis-server.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { programOfRelease } from '../../support/release.js';
import { green, type StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const PROGRAM = 'schedules-node.mjs';

describeRedis('a node of the release 0.2.0', () => {
  const closing: (() => unknown)[] = [];
  afterAll(async () => {
    for (const close of closing.reverse()) await close();
  });

  it('runs no schedule whose times it cannot read, keeps it, and prevents the pause of its handler', async () => {
    const released = programOfRelease('0.2.0', PROGRAM);
    const server = await startRedis();
    closing.push(() => server.close());
    const start = async (program: string, name: string): Promise<StoreDriver> => {
      const env = { CLUSTER_ENGINE: `redis://127.0.0.1:${server.port}` };
      const [node] = (await forkNodes(program, [name], env)) as [StoreDriver];
      closing.push(() => node.end());
      await green([node]);
      return node;
    };
    const runsOf = (node: StoreDriver) => node.ask<string[]>('runs');
    const cron = '* * * * * *';
    const old = await start(released, 'old');
    await old.ask('crons', 'schedule', 'mail', { name: 'plain', cron });
    await until('the old node leads', async () => (await runsOf(old)).length > 0);

    const current = await start(PROGRAM, 'current');
    const tomorrow = Date.now() + 86_400_000;
    for (const schedule of [
      { name: 'every', every: '1s' },
      { name: 'started', every: '1s', startAt: Date.now() },
      { name: 'later', cron, startAt: tomorrow },
      { name: 'ending', cron, endAt: tomorrow },
    ])
      await current.ask('crons', 'schedule', 'mail', schedule);
    await expect(current.ask('crons', 'pauseHandler', 'mail')).rejects.toThrow('update nest-cluster');
    const { length } = await runsOf(old);
    await until('the old node has seen more ticks', async () => (await runsOf(old)).length > length + 3);
    expect(new Set(await runsOf(old))).toEqual(new Set(['plain']));

    old.process.kill('SIGTERM');
    await until('the current node runs them', async () => new Set(await runsOf(current)).size >= 4);
    expect(new Set(await runsOf(current))).toEqual(new Set(['plain', 'every', 'started', 'ending']));
  }, 400_000);
});
