/** Nodes with real disks. test/long/cluster/disk.spec.ts repeats more often. The tests mostly wait, so they run at the same time. */
import { cpSync, existsSync, readdirSync, renameSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { describeRedis } from '../engines/redis-server.js';
import { DiskCluster } from '../../support/disk-cluster.js';
import { expectNoLossInKills } from '../../support/disk-kills.js';
import { withRedisLease } from '../../support/disk-redis.js';
import { until } from '../../support/until.js';

it.concurrent.each([1, 3])('R1-R3: a kill of all %i nodes under load loses nothing', (size) =>
  DiskCluster.using(size, (cluster) => expectNoLossInKills(cluster, 1)),
);

it.concurrent('R4: an old copy and a damaged file neither delete a key nor bring one back', () =>
  DiskCluster.using(3, async (cluster) => {
    const [first, , third] = await cluster.startAll(0, 1, 2);
    const [directory, copy] = [cluster.directory(2), cluster.directory(9)];
    for (const key of ['kept', 'deleted']) await first.ask('store', 'set', key, key, { ack: 'all' });
    third.signal('SIGSTOP');
    cpSync(directory, copy, { recursive: true });
    third.signal('SIGCONT');
    await third.ask('store', 'delete', 'deleted', { ack: 'all' });
    await third.ask('store', 'set', 'new', 'new', { ack: 'all' });
    const restart = async () => {
      const nodes = await cluster.startAll(2, 1, 0);
      for (const node of nodes)
        expect(await node.ask('missing', ['kept', 'deleted', 'new'])).toEqual(['deleted']);
      return nodes[0].state();
    };

    await cluster.kill();
    rmSync(directory, { recursive: true });
    renameSync(copy, directory);
    expect((await restart()).warnings).not.toContain('CLUSTER_DISK_DAMAGED');

    await cluster.kill();
    truncateSync(join(directory, '0/data-1.db-wal'), 100);
    expect((await restart()).warnings).toContain('CLUSTER_DISK_DAMAGED');
  }),
);

it.concurrent(
  'R4: the directory of another founding is refused, and a node that has met it starts again',
  () =>
    DiskCluster.using(3, async (cluster) => {
      const found = async (places: number[], hoursAgo: number, key: string) => {
        const clock = `const{now}=Date;Date.now=()=>now()-${hoursAgo}*3600000`;
        const env = { NODE_OPTIONS: `--import=data:text/javascript,${clock}`, CLUSTER_THREAD: 'main' };
        const nodes = places.map((place) => cluster.start(place, env));
        for (const node of nodes) await node.reaches({ ready: true });
        await nodes[0]?.ask('store', 'set', key, key, { ack: 'all' });
        await cluster.kill();
      };
      await found([0, 1], 2, 'earlier');
      await found([2, 3], 1, 'later');
      const forgotten = cluster.start(0, { CLUSTER_WAIT_FOR_QUORUM: 'leader' });
      const empty = await cluster
        .start(4)
        .reaches({ warnings: expect.arrayContaining(['CLUSTER_MAJORITY_LOST']) });
      await cluster.startAll(2, 3);
      expect(await forgotten.refusal()).toContain('ClusterError: this node leaves, and keeps its files');
      await empty.reaches({ ready: true });
      expect(await empty.ask('missing', ['earlier', 'later'])).toEqual(['earlier']);
    }),
);

it.concurrent('R2: a size of 3 with a sizeMin of 1 restarts with its last node', () =>
  DiskCluster.using(3, async (cluster) => {
    const start = (place: number) => cluster.start(place, { CLUSTER_SIZE_MIN: '1' });
    const [last, ...others] = [start(0), start(1), start(2)] as const;
    for (const node of [last, ...others]) await node.reaches({ ready: true, state: 'green' });
    for (const node of others) await node.stop();
    await last.ask('store', 'set', 'a', 'a', { if: 'absent' });
    await cluster.kill();
    const next = await start(0).reaches({ ready: true });
    expect(await next.ask('missing', ['a'])).toEqual([]);
  }),
);

async function expectFilesOfLastVoter(cluster: DiskCluster, settings = {}) {
  const start = () => cluster.start(0, { CLUSTER_SIZE_MIN: '1', ...settings });
  const [slow, other] = [start(), start()];
  for (const node of [slow, other]) await node.reaches({ ready: true, state: 'green' });
  // This one begins its shutdown first, and keeps its seat until its lock is free.
  await slow.ask('holdLock');
  const { directory } = (await slow.state()).disk;
  const stopped = slow.stop();
  await until('it shuts down', () => readdirSync(directory).includes('closing'));
  await other.ask('store', 'set', 'a', 'a');
  await other.stop();
  await stopped;
  const next = await start().reaches({ ready: true });
  expect(await next.ask('missing', ['a'])).toEqual([]);
}

it.concurrent(
  'R2, R6: after a stop of all on one volume, a single process gets the files of the last voter',
  () => DiskCluster.using(2, expectFilesOfLastVoter),
);

describeRedis('with a lease in Redis, where the last node leaves an empty list', () => {
  it('R2, R6: a single process gets the files of the last voter', () =>
    DiskCluster.using(2, (cluster) => withRedisLease(cluster, expectFilesOfLastVoter)));
});

it.concurrent('R6: a single node that starts before the last one has ended gets its data', () =>
  DiskCluster.using(1, async (cluster) => {
    const [former] = await cluster.startAll(0);
    await former.ask('store', 'set', 'a', 'a');
    former.signal('SIGSTOP');
    const next = cluster.start(0);
    // A process that has no need to wait is ready by then.
    await cluster.start(1, { CLUSTER_NAME: 'blog' }).reaches({ ready: true });
    await former.end();
    await next.reaches({ ready: true });
    expect(await next.ask('missing', ['a'])).toEqual([]);
  }),
);

it.each(['empty', 'outdated'])(
  'R6: replacements on %s subdirectories get the data of nodes that end before the copy',
  (kind) =>
    DiskCluster.using(2, async (cluster) => {
      let old = await cluster.startAll(0, 1);
      if (kind === 'outdated') {
        const first = old;
        old = await cluster.startAll(0, 1);
        for (const node of first) await node.stop();
        await until('they decide', () => old[0].ask('store', 'read', 'b'));
      }
      await old[0].ask('store', 'set', 'a', 'a');
      await old[0].ask('store', 'set', 'b', 'b', { if: 'absent' });
      for (const node of old) node.signal('SIGSTOP');
      const next = [cluster.start(0), cluster.start(1)];
      const warning = kind === 'empty' ? 'on this directory has the data' : 'CLUSTER_MAJORITY_LOST';
      await until('they wait', () => next.every(({ lines }) => lines.join().includes(warning)));
      for (const node of next) expect(await node.state()).toMatchObject({ ready: false });
      await Promise.all(old.map((node) => node.end()));
      for (const node of next) {
        await node.reaches({ ready: true, state: 'green' });
        expect(await node.ask('missing', ['a', 'b'])).toEqual([]);
        expect((await node.state()).warnings).not.toContain('CLUSTER_DECISIONS_LOST');
      }
    }),
);

it.concurrent('R6: two processes share a volume', () =>
  DiskCluster.using(2, async (cluster) => {
    const [first] = await cluster.startAll(0, 0);
    await first.ask('store', 'set', 'a', 'a');
    await cluster.kill();
    for (const node of await cluster.startAll(0, 0)) expect(await node.ask('missing', ['a'])).toEqual([]);
    expect(readdirSync(cluster.directory(0))).toEqual(['0', '1', 'shop.cluster']);
  }),
);

it.concurrent(
  'a single node keeps its data when it rejoins, closes its file, and does not start without it',
  () =>
    DiskCluster.using(1, async (cluster) => {
      const [node] = await cluster.startAll(0);
      await node.ask('store', 'set', 'a', 'a');
      await node.ask('cluster', 'leave');
      await node.ask('cluster', 'rejoin');
      await until('it has the key', async () => (await node.ask('store', 'get', 'a')) === 'a');
      await node.ask('endControlThread');
      await until('it is replaced', () => node.lines.some((line) => line.includes('was replaced')));
      await until('it decides again', () => node.ask('store', 'read', 'b'));
      await node.ask('store', 'set', 'b', 'b');
      expect(await node.ask('missing', ['a', 'b'])).toEqual([]);
      await node.stop();

      const folder = join(cluster.directory(0), '0');
      expect(readdirSync(folder)).not.toContain('data-1.db-wal');
      expect(await cluster.start(0, { CLUSTER_NAME: 'blog' }).refusal()).toContain(
        'belongs to the cluster "shop"',
      );
      truncateSync(join(folder, 'data-1.db'), 5_000);
      expect(await cluster.start(0).refusal()).toMatch(/its data is damaged.*only copy/);
      expect(readdirSync(folder)).toEqual(['data-1.db', 'data-1.db-count', 'lock', 'used']);
    }),
);

it.concurrent.each(['is killed later', 'shuts down at once'])(
  'R5: an idle node whose directory is emptied keeps its data if it %s',
  (how) =>
    DiskCluster.using(1, async (cluster) => {
      const [node] = await cluster.startAll(0);
      await node.ask('store', 'set', 'kept', 'kept');
      const folder = join(cluster.directory(0), '0');
      renameSync(folder, cluster.directory(9));
      if (how === 'shuts down at once') await node.stop();
      else {
        await until('the node has written a new file', () => existsSync(join(folder, 'data-1.db-wal')));
        await cluster.kill();
      }
      const [next] = await cluster.startAll(0);
      expect(await next.ask('missing', ['kept'])).toEqual([]);
    }),
);
