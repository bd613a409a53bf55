/** Manual recovery after a cut that some nodes did not notice in time (P4). */
import { block } from '../clients/block.js';
import { call } from '../clients/http.js';
import { snapshotOf } from '../clients/snapshots.js';
import { until, within } from '../until.js';
import type { Scenario } from './scenario.js';

const TIMEOUT_MS = 30_000;
const MERGED_WITHIN_MS = 10_000;
/** Long enough for the next retransmission of TCP after the cut, in milliseconds. */
const BLOCK_MS = 20_000;
/** Time for a socket to close, or for a leaked write to spread, in milliseconds. */
const GRACE_MS = 2_000;

export const shortCut: Scenario = {
  title: 'P4: the sides merge without a choice if a node replicates with both',
  profile: { hosts: 3, recovery: 'manual' },
  env: (host) => ({ CLUSTER_MEMBERSHIP_SUSPICION_MS: host === 1 ? '3000' : '30000' }),
  isSettled: true,
  async run(cluster) {
    const mend = cluster.cut([1, 2], [3]);
    await until('host 1 declares host 3 down', TIMEOUT_MS, async () => (await cluster.upSeenBy(1)) === 2);
    let isWriting = true;
    // Equal stores would merge anyway, so both sides write all the time.
    const writers = [1, 3].map(async (host) => {
      while (isWriting) await call(cluster.node(host), '/demo/fill?keys=1', { method: 'POST' });
    });
    mend();
    const hasMerged = await within(MERGED_WITHIN_MS, async () => {
      const seen = await Promise.all([1, 3].map((host) => snapshotOf(cluster.node(host))));
      return seen.every((one) => one?.partitions.length === 1 && one.partitions[0]?.state === 'healed');
    });
    isWriting = false;
    await Promise.all(writers);
    if (hasMerged !== true)
      cluster.broken.push({
        rule: 'P4',
        what: 'a partition waits although host 2 replicates with both sides',
      });
  },
};

export const blockedAcrossCut: Scenario = {
  title: 'P4: a node that is blocked during the whole cut receives no write of the other side',
  profile: { hosts: 3, recovery: 'manual' },
  isSettled: true,
  async run(cluster) {
    const mend = cluster.cut([1], [2, 3]);
    await cluster.write(2, 'majority');
    await cluster.write(1, 'minority', 'local');
    const unblocked = await block(cluster.node(3), BLOCK_MS, cluster.recorder);
    await cluster.apart([1]);
    await until('host 2 declares host 1 down', TIMEOUT_MS, async () => (await cluster.upSeenBy(2)) === 2);
    await cluster.hold(GRACE_MS);
    mend();
    await unblocked();
    await cluster.waiting(3);
    await cluster.hold(GRACE_MS);
    for (const host of [2, 3]) await cluster.expectAbsent('P4', host, 'minority');
  },
};
