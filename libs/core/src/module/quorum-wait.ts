/** `waitForQuorum`: delays the start of the application until there is a quorum (N1). */
import { ClusterError } from '@nest-cluster/protocol';
import type { Cluster } from '../membership/cluster.js';
import type { LocalNode } from '../node/local-node.js';

/**
 * Resolves once the cluster is no longer `red`. Rejects with `CLUSTER_STOPPED` when the application closes
 * first.
 *
 * @param wait `true`: no time limit; a number: limit in milliseconds, after which it rejects with
 * `CLUSTER_QUORUM_UNAVAILABLE`; `false`: does not wait; `leader`: like `true`, also for a leader and the store
 */
export async function awaitQuorum(
  cluster: Cluster,
  wait: boolean | number | 'leader',
  { gate, shutdown }: LocalNode,
): Promise<void> {
  if (wait === false) return;
  const isReached = await gate.until(
    () => cluster.state !== 'red' && (wait !== 'leader' || (gate.has('leader') && gate.has('store'))),
    { ms: typeof wait === 'number' ? wait : undefined },
  );
  shutdown.check();
  if (!isReached)
    throw new ClusterError(
      'CLUSTER_QUORUM_UNAVAILABLE',
      `no quorum within waitForQuorum, ${wait} ms: ${cluster.size.current} of the ${cluster.quorum} required nodes were up`,
    );
}
