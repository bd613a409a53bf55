/** A node joins while its sources do not answer (S7). */
import { block } from '../clients/block.js';
import { snapshotOf } from '../clients/snapshots.js';
import { until, within } from '../until.js';
import type { ScenarioCluster } from './scenario-cluster.js';
import type { Scenario } from './scenario.js';

/** The subscriber receives an event for each key, so many more would delay the recovery. */
const FILLED = 100_000;
const TIMEOUT_MS = 30_000;
const BLOCK_MS = 16_000;
/** Well above `joinTimeoutMs` and the detection of a failure. */
const WATCH_MS = 12_000;
const BEHIND_MS = 120_000;

async function expectUnready(cluster: ScenarioCluster, host: number): Promise<void> {
  const isReady = await within(WATCH_MS, () => cluster.isReady(host));
  const size = (await snapshotOf(cluster.node(host)))?.size;
  cluster.step(`${host} has ${size} keys, and is ${isReady ? 'ready' : 'not ready'}`);
  if (isReady) cluster.broken.push({ rule: 'S7', what: `host ${host} is ready with ${size} keys` });
}

export const clockBehind: Scenario = {
  title: 'S7: a node whose clock is behind waits for the store of blocked nodes',
  profile: { hosts: 3, voters: 'named' },
  isSettled: true,
  async run(cluster) {
    await cluster.write(1, 'before', 'all');
    await cluster.kill(3);
    const ends = await Promise.all(
      [1, 2].map((host) => block(cluster.node(host), BLOCK_MS, cluster.recorder)),
    );
    cluster.processes.start(3).setClock(-BEHIND_MS);
    cluster.step(`1 and 2 are blocked, and 3 starts ${BEHIND_MS} ms behind`);
    await expectUnready(cluster, 3);
    await Promise.all(ends.map((end) => end()));
    await cluster.inSync(1, 2, 3);
    cluster.node(3).setClock(0);
  },
};

export const cutDuringCopy: Scenario = {
  title: 'S7: a node that is cut off during its first copy does not become ready',
  profile: { hosts: 3 },
  isSettled: true,
  async run(cluster) {
    await cluster.fill(1, FILLED);
    await cluster.inSync(1, 2, 3);
    await cluster.kill(3);
    const joining = cluster.processes.start(3);
    await until('3 has a part', TIMEOUT_MS, async () => ((await snapshotOf(joining))?.size ?? 0) > 0);
    cluster.cut([1, 2], [3]);
    await expectUnready(cluster, 3);
  },
  after: (cluster) => cluster.expectFilled('S7', FILLED),
};
