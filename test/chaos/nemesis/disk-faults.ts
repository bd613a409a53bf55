/** The faults that only a cluster with disks survives (R1 to R4). */
import { cpSync, renameSync, rmSync } from 'node:fs';
import type { ChaosCluster } from '../lab/cluster.js';
import { hold, now } from '../until.js';
import type { Fault } from './faults.js';

const BETWEEN_STARTS_MS = 6_000;

export const DISK_FAULTS = {
  killAll: {
    weight: 12,
    lastsMs: [0, 6_000],
    start: async ({ cluster, hosts }, random) => {
      const signal = random.chance(0.8) ? 'SIGKILL' : 'SIGTERM';
      const order = random.shuffle(hosts);
      await Promise.all(cluster.running().map((node) => node.end(signal)));
      const stop = async () => {
        for (const host of order) {
          if (!cluster.isTaken(host)) cluster.start(host, random.chance(0.2));
          await hold(BETWEEN_STARTS_MS * random.next() ** 2);
        }
      };
      return { detail: `by ${signal}, then ${order.join(', ')}`, stop };
    },
  },
  lostDisk: {
    weight: 4,
    lastsMs: [0, 4_000],
    start: (target, random) => {
      const host = target.pickOfMinority(random);
      return { detail: String(host), stop: () => replaceDirectory(target.cluster, host, undefined) };
    },
  },
  oldDisk: {
    weight: 4,
    lastsMs: [3_000, 10_000],
    start: async (target, random) => {
      const { cluster } = target;
      const host = target.pickOfMinority(random);
      const copy = `${cluster.directoryOf(host)}-${random.below(2 ** 31)}`;
      await cluster.whileDown(host, () => cpSync(cluster.directoryOf(host), copy, { recursive: true }));
      return { detail: String(host), stop: () => replaceDirectory(cluster, host, copy) };
    },
  },
} as const satisfies Readonly<Record<string, Fault>>;

function replaceDirectory(cluster: ChaosCluster, host: number, copy: string | undefined): Promise<void> {
  return cluster.whileDown(host, () => {
    rmSync(cluster.directoryOf(host), { recursive: true });
    if (copy !== undefined) renameSync(copy, cluster.directoryOf(host));
    cluster.recorder.add({ type: 'diskReplaced', t: now(), host });
  });
}
