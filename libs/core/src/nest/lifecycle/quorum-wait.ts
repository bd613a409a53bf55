/** `waitForQuorum`: delays the start of the application until there is a quorum (N1). */
import { ClusterError } from '@nest-cluster/protocol';
import type { Cluster } from '../cluster.js';
import type { Shutdown } from '../node/shutdown.js';
import { within } from '../with-timeout.js';
import type { Runtime } from '../../ports/runtime.js';

/**
 * Resolves once the cluster is no longer `red`. Rejects with `CLUSTER_STOPPED` when the application closes
 * first.
 *
 * @param wait `true`: no time limit; a number: limit in milliseconds, after which it rejects with
 * `CLUSTER_QUORUM_UNAVAILABLE`; `false`: does not wait; `leader`: like `true`, also for a leader and the store
 */
export async function quorumReached(
  cluster: Cluster,
  wait: boolean | number | 'leader',
  hasStore: () => boolean,
  shutdown: Shutdown,
  runtime: Runtime,
): Promise<void> {
  if (wait === false) return;
  const isReached = (): boolean =>
    cluster.state !== 'red' && (wait !== 'leader' || (cluster.leader !== null && hasStore()));
  const reached = new Promise<void>((resolve) => {
    if (isReached()) return resolve();
    const subscription = cluster.events$.subscribe(() => {
      if (!isReached()) return;
      subscription.unsubscribe();
      resolve();
    });
  });
  const reachedOrStopped = shutdown.orStop(reached);
  if (typeof wait !== 'number') return reachedOrStopped;
  await within(
    wait,
    reachedOrStopped,
    () => {
      const seen = `${cluster.size.current} of the ${cluster.quorum} required nodes were up`;
      return new ClusterError(
        'CLUSTER_QUORUM_UNAVAILABLE',
        `no quorum within waitForQuorum, ${wait} ms: ${seen}`,
      );
    },
    runtime,
  );
}
