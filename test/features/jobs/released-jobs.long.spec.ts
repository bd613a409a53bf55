/** Jobs with the store in Redis, while the release 0.1.0b rolls to the current build, comes back, and goes again. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describeRedis, startRedis } from '../../integration/engines/redis-server.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { freePort } from '../../support/free-port.js';
import { programOfRelease } from '../../support/release.js';
import { green, type StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const CURRENT = 'loaded-node.mjs';

describeRedis('the records of jobs', () => {
  const nodes = new Map<string, StoreDriver>();
  const closing: (() => unknown)[] = [];
  afterAll(async () => {
    await Promise.all([...nodes.values()].map((node) => node.end()));
    for (const close of closing) await close();
  });

  it('move between the registers and the engine without a lost or doubled tick', async () => {
    const released = programOfRelease('0.1.0b', CURRENT);
    const server = await startRedis();
    const folder = mkdtempSync(join(tmpdir(), 'nest-cluster-jobs-'));
    closing.push(
      () => server.close(),
      () => rmSync(folder, { recursive: true }),
    );
    const env = {
      JOURNAL: join(folder, 'journal'),
      CLUSTER_SIZE: '3',
      CLUSTER_SECRET: folder,
      CLUSTER_GOSSIP_PORT: String(await freePort()),
      CLUSTER_STORE: 'redis',
      CLUSTER_REDIS_URL: `redis://127.0.0.1:${server.port}`,
    };
    const ticks = (): number[] =>
      Array.from(readFileSync(env.JOURNAL, 'utf8').matchAll(/"tick".*?"value":(\d+)/g), ([, at]) =>
        Number(at),
      );
    const node = (name: string) => nodes.get(name) as StoreDriver;
    const replace = async (program: string, ...names: string[]): Promise<void> => {
      const old = names.flatMap((name) => nodes.get(name)?.process ?? []);
      for (const child of old) child.kill('SIGTERM');
      await until('they have ended', () =>
        old.every((child) => child.exitCode !== null || child.signalCode !== null),
      );
      for (const [at, started] of (await forkNodes(program, names, env)).entries())
        nodes.set(names[at] ?? '', started);
      await green([...nodes.values()]);
      const end = Date.now() + 2_000;
      await until('the job goes on', () => (ticks().at(-1) ?? 0) > end);
    };
    const showsPause = (name: string) =>
      until(
        `${name} shows the pause`,
        async () => (await node(name).ask<{ isPaused: boolean }[]>('crons', 'list'))[1]?.isPaused,
      );

    await replace(released, 'a', 'b', 'c');
    await node('a').ask('crons', 'pause', 'yearly');
    await replace(CURRENT, 'a');
    await node('a').ask('crons', 'schedule', 'seat', { name: '7', cron: '@yearly' });
    await replace(CURRENT, 'b');
    expect(await node('c').ask('size')).toBe(0);
    await node('c').ask('clear');
    await replace(CURRENT, 'c');
    await replace(released, 'c');
    await showsPause('c');
    await replace(CURRENT, 'c');
    await replace(CURRENT, 'a', 'b', 'c');
    await showsPause('a');
    expect(await node('a').ask('crons', 'list', {})).toMatchObject([{ id: 'seat/7' }]);
    const all = ticks();
    expect(all).toEqual(all.map((_, index) => (all[0] ?? 0) + index * 1_000));
  }, 360_000);
});
