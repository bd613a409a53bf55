/** A shutdown does not free the lock of work that still runs (X1). */
import { ClusterLocks } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;
afterEach(() => cluster.close());

it.each(['mesh', 'engine'] as const)(
  'on the %s, work that ignores the shutdown of its node keeps its lock until the time to live ends',
  async (backend) => {
    cluster = await ClusterTestingModule.start({
      backend,
      seed: 1,
      module: (node) => ({ imports: [node] }),
      options: { shutdownTimeoutMs: 1_000 },
    });
    const holder = cluster.nodes.find(({ isLeader }) => !isLeader)!;
    await cluster.finish(
      new Promise((begun) => void holder.get(ClusterLocks).run('import', () => new Promise(begun))),
    );
    const next = jest.fn();
    const waiting = cluster.leader!.get(ClusterLocks).run('import', next);
    await holder.stop();
    await cluster.advance(2_000);
    expect(next).not.toHaveBeenCalled();
    await cluster.finish(waiting);
    expect(next).toHaveBeenCalledTimes(1);
  },
);
