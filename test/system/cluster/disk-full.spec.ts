/** A node on a small file system of its own. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DiskCluster } from '../../support/disk-cluster.js';
import { until } from '../../support/until.js';

const BYTES = 8 * 2 ** 20;
const REFUSED = { code: 'CLUSTER_DISK_FAILED' };

function onSmallVolume(
  size: number,
  work: (cluster: DiskCluster, fill: () => () => void) => Promise<void>,
): Promise<void> {
  return DiskCluster.using(size, async (cluster) => {
    const volume = cluster.directory(0);
    mkdirSync(volume);
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${BYTES}`, 'tmpfs', volume]);
    try {
      await work(cluster, () => {
        expect(() => writeFileSync(join(volume, 'filler'), Buffer.alloc(BYTES))).toThrow('ENOSPC');
        return () => rmSync(join(volume, 'filler'));
      });
    } finally {
      await cluster.kill();
      execFileSync('umount', [volume]);
    }
  });
}

it.concurrent(
  'R5: a single node with a full disk serves reads, also after a restart, refuses writes, and recovers',
  () =>
    onSmallVolume(1, async (cluster, fill) => {
      let [node] = await cluster.startAll(0);
      await node.ask('store', 'set', 'plain', 'plain');
      await node.ask('store', 'set', 'decided', 'decided', { if: 'absent' });
      const free = fill();
      // A tick of the job may find the full disk first.
      await expect(node.ask('store', 'set', 'large', 'x'.repeat(50_000))).rejects.toMatchObject({
        code: expect.stringMatching(/QUORUM_UNAVAILABLE|DISK_FAILED/),
      });
      await node.reaches({
        state: 'yellow',
        disk: { state: 'failed' },
        warnings: expect.arrayContaining([REFUSED.code]),
      });
      await expect(node.ask('store', 'set', 'refused', 'refused')).rejects.toMatchObject(REFUSED);
      await expect(node.ask('store', 'set', 'refused', 'refused', { if: 'absent' })).rejects.toMatchObject(
        REFUSED,
      );
      expect(await node.ask('missing', ['plain', 'decided'])).toEqual([]);

      await cluster.kill();
      fill();
      node = await cluster.start(0).reaches({ disk: { state: 'failed' } });
      await until('it serves reads', async () => (await node.ask('store', 'get', 'plain')) === 'plain');
      free();
      await node.reaches({ state: 'green', disk: { state: 'working' } });
      await node.ask('store', 'set', 'later', 'later');
      await cluster.kill();
      [node] = await cluster.startAll(0);
      expect(await node.ask('missing', ['plain', 'decided', 'refused', 'later'])).toEqual(['refused']);
    }),
);

it.concurrent('R5: two nodes go on while the disk of the third is full', () =>
  onSmallVolume(3, async (cluster, fill) => {
    const [full, other] = await cluster.startAll(0, 1, 2);
    const free = fill();
    await other.ask('load', 'load');
    await full.reaches({ disk: { state: 'failed' } });
    const before = cluster.noted('count').length;
    await until('the others count', () => cluster.noted('count').length > before + 5);
    free();
    await full.reaches({ disk: { state: 'working' } });
    await cluster.kill();
    cluster.start(2);
    const node = await cluster.start(0).reaches({ ready: true });
    expect(await node.ask('missing', cluster.noted('key'))).toEqual([]);
  }),
);

it.concurrent('says what to do about a read-only directory', () =>
  onSmallVolume(1, async (cluster) => {
    execFileSync('mount', ['-o', 'remount,ro', cluster.directory(0)]);
    expect(await cluster.start(0).refusal()).toMatch(/node-0 cannot be used: EROFS.*must be writable/);
  }),
);
