/**
 * A directory of each released format must open whole. Never change one. For a new format, add its number, and run this file with
 * STORE_FORMAT=<number>.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Injectable } from '@nestjs/common';
import { ClusterCron, ClusterCrons, ClusterLocks, OnClusterSchedule } from '@nest-cluster/core';
import type { DiskLoad } from '@nest-cluster/core/internal';
import { disk } from '@nest-cluster/disk';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';

const VALUES = {
  text: 'żółw',
  number: -1.5,
  date: new Date(86_400_000),
  nested: { list: [1, null, true] },
  large: 'x'.repeat(10_000),
};
const AT = Date.UTC(2200, 0);

@Injectable()
class Jobs {
  @ClusterCron('0 2 * * *', { name: 'nightly' })
  nightly(): void {}

  @OnClusterSchedule('remind')
  remind(): void {}
}

let directory: string;
beforeEach(() => void (directory = mkdtempSync(join(tmpdir(), 'nest-cluster-disk-'))));
afterEach(() => rmSync(directory, { recursive: true }));

async function withNode(work: (node: TestNode) => Promise<void>): Promise<void> {
  const cluster = await ClusterTestingModule.start({
    nodes: 1,
    options: { cluster: 'shop', store: { disk: disk({ directory }) } },
    module: (node) => ({ imports: [node], providers: [Jobs] }),
  });
  try {
    const node = cluster.node('node-1');
    await cluster.eventually('it has joined', () => node.store.ready && node.cluster.hasJoined);
    await work(node);
  } finally {
    await cluster.close();
  }
}

/** The archive is made while the node runs, so it has a log as after a crash. */
async function write(node: TestNode, archive: string): Promise<void> {
  const { store } = node;
  for (const [key, value] of Object.entries({ ...VALUES, deleted: 1 })) await store.set(key, value);
  await store.delete('deleted');
  await store.set('revision', await store.set('decided', VALUES.nested, { if: 'absent' }));
  await store.set('token', (await node.get(ClusterLocks).acquire('held', { ttlMs: 1_000 }))?.token);
  await node.get(ClusterCrons).pause('nightly');
  await node.get(ClusterCrons).schedule('remind', { name: 'ada', at: AT, data: { seat: 7 } });
  await store.set('expired', 1, { ttl: 5_000 });
  await store.set('decided and expired', 1, { if: 'absent', ttl: 5_000 });
  execFileSync('tar', ['czf', archive, '-C', directory, '.']);
}

async function tablesWithRows(): Promise<string[]> {
  const own = disk({ directory }).openDisk({ cluster: 'shop', nodes: 1, threadEnv: {} });
  const result = await new Promise<DiskLoad>((resolve) => own.load(resolve));
  await new Promise((resolve) => own.close(resolve));
  return Object.entries(result.type === 'loaded' ? result.rows : {}).flatMap(([table, rows]) =>
    [...rows].length > 0 ? table : [],
  );
}

it.each(['1'])('opens format %s', async (format) => {
  const archive = join(__dirname, `disk-formats/format-${format}.tar.gz`);
  if (process.env['STORE_FORMAT'] === format) return withNode((node) => write(node, archive));
  execFileSync('tar', ['xzf', archive, '-C', directory]);
  expect(await tablesWithRows()).toEqual(['store', 'registers', 'voters', 'clock']);
  await withNode(async (node) => {
    const { store } = node;
    for (const [key, value] of Object.entries(VALUES)) expect(await store.get(key)).toEqual(value);
    expect(await store.read('decided')).toEqual({ value: VALUES.nested, revision: store.peek('revision') });
    for (const key of ['deleted', 'expired', 'decided and expired'])
      expect(await store.get(key)).toBeUndefined();
    expect((await node.get(ClusterLocks).acquire('held', { waitMs: 60_000 }))?.token).toBeGreaterThan(
      Number(store.peek('token')),
    );
    const crons = node.get(ClusterCrons);
    expect(crons.list()).toContainEqual(expect.objectContaining({ name: 'nightly', isPaused: true }));
    expect(await crons.listSchedules({ handler: 'remind' })).toMatchObject([
      { name: 'ada', at: AT, data: { seat: 7 } },
    ]);
    expect(node.cluster.losses).toEqual([]);
  });
});
