/** Real processes that are killed or blocked are no broken link (N7). */
import { DemoCluster } from '../../support/demo-cluster.js';
import { until } from '../../support/until.js';

/** Longer than the 30 s after which a node names a peer. */
const BLOCK_MS = 40_000;

let cluster: DemoCluster;
afterEach(() => cluster.stop());

it.each(['worker', 'main'])(
  'no node names a peer while one is killed and one is blocked, with the thread %s',
  async (thread) => {
    cluster = DemoCluster.of(await DemoCluster.environment(3, { CLUSTER_THREAD: thread }));
    const nodes = [
      cluster.add('blocked@test'),
      cluster.add('killed@test'),
      cluster.add('idle@test'),
    ] as const;
    const [blocked, killed, idle] = nodes;
    await cluster.settled('green', 180_000);

    const since = Date.now();
    await blocked.block(BLOCK_MS);
    await killed.end('SIGKILL');
    await until('the idle node has noticed both', async () => {
      const members = (await idle.status()).nodes;
      return members.every(({ name, status }) => name === idle.name || status !== 'up');
    });
    await until('the block has ended', async () => Date.now() > since + BLOCK_MS && (await blocked.status()));
    const replacement = cluster.add(killed.name);
    await cluster.settled('green', 180_000);

    const lines = [...nodes, replacement].flatMap(({ log }) => log);
    expect(lines).toContainEqual(expect.stringContaining(killed.name));
    expect(lines.filter((line) => line.includes('CLUSTER_PEER_UNREACHABLE'))).toEqual([]);
  },
  600_000,
);
