/** Disks: many kills, many damaged files, and a bundle. */
import { cpSync, mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { scaleCampaign } from '../../support/campaign-size.js';
import { DiskCluster } from '../../support/disk-cluster.js';
import { expectNoLossInKills } from '../../support/disk-kills.js';
import { harm } from '../../support/harm.js';
import { until } from '../../support/until.js';

jest.setTimeout(1_800_000);

const KILLS = scaleCampaign(20);
/** Of each of the two files. Twelve steps have each kind of harm, with and without the count. `disk-files.spec.ts` loads many more without a cluster. */
const OFFSETS = 12 * scaleCampaign(4);

it.concurrent.each([1, 3])(`R1-R3: ${KILLS} kills of all %i nodes under load lose nothing`, (size) =>
  DiskCluster.using(size, (cluster) => expectNoLossInKills(cluster, KILLS)),
);

it.concurrent(`R4: files that are cut or changed at ${2 * OFFSETS} offsets delete no key on any node`, () =>
  DiskCluster.using(3, async (cluster) => {
    const keys = Array.from({ length: 600 }, (_, at) => `key-${at}`);
    const [first, second, third] = await cluster.startAll(0, 1, 2);
    const write = (some: string[]) =>
      Promise.all(some.map((key) => first.ask('store', 'set', key, key, { ack: 'all' })));
    await write(keys.slice(0, 500));
    await third.stop();
    const [again] = await cluster.startAll(2);
    for (let at = 500; at < 600; at += 10) await write(keys.slice(at, at + 10));
    await again.end();
    const outcomes = new Set<boolean>();
    for (let step = 0; step < 2 * OFFSETS; step++) {
      const directory = cluster.directory(3);
      cpSync(cluster.directory(2), directory, { recursive: true });
      harm(join(directory, step < OFFSETS ? '0/data-1.db' : '0/data-1.db-wal'), step % OFFSETS, OFFSETS);
      // Without the count, the node loads an earlier state.
      if (step % 3 === 0) rmSync(join(directory, '0/data-1.db-count'));
      const node = cluster.start(3);
      await until('all have merged', () =>
        node.ask('store', 'set', 'step', step, { ack: 'all' }).then(() => true),
      ).catch((error: Error) => {
        throw new Error(`step ${step}: ${error.message}\n${node.lines.slice(-30).join('\n')}`);
      });
      for (const each of [node, first, second])
        expect([step, await each.ask('missing', keys)]).toEqual([step, []]);
      outcomes.add((await node.state()).warnings.includes('CLUSTER_DISK_DAMAGED'));
      await node.stop();
      rmSync(directory, { recursive: true });
    }
    expect(outcomes.size).toBe(2);
  }),
);

it.concurrent('a bundle says what it lacks, and then keeps its data', () =>
  DiskCluster.using(1, async (cluster) => {
    const [built, alone] = [dirname(cluster.program), join(cluster.folder, 'bundle')];
    const add = (name: string) => cpSync(join(built, name), join(alone, name));
    // The job needs this package.
    mkdirSync(join(alone, 'node_modules/@nestjs'), { recursive: true });
    const schedule = 'node_modules/@nestjs/schedule';
    symlinkSync(join(__dirname, '../../..', schedule), join(alone, schedule));
    writeFileSync(join(alone, 'package.json'), '{ "type": "module" }');
    ['disk-node.js', 'disk-node.body.js', 'nest-cluster-worker.js'].forEach(add);
    cluster.program = join(alone, 'disk-node.js');
    const inCode = { CLUSTER_STORE_DIRECTORY: '', DIRECTORY_IN_CODE: cluster.directory(0) };

    expect(await cluster.start(0).refusal()).toContain('add @nest-cluster/disk');
    expect(await cluster.start(0, inCode).refusal()).toContain('put @nest-cluster/disk/worker');
    add('nest-cluster-disk-worker.js');
    for (const missing of [['a'], []]) {
      const node = await cluster.start(0, inCode).reaches({ ready: true });
      expect(await node.ask('missing', ['a'])).toEqual(missing);
      await node.ask('store', 'set', 'a', 'a');
      await cluster.kill();
    }
    expect(readdirSync(cluster.directory(0))).toEqual(['0', 'shop.cluster']);
  }),
);
