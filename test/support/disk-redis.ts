/** Nodes with disks whose lease is in Redis. */
import { startRedis } from '../system/engines/redis-server.js';
import { DISK_NODE, type DiskCluster } from './disk-cluster.js';

export async function withRedisLease(
  cluster: DiskCluster,
  work: (cluster: DiskCluster, settings: Record<string, string>) => Promise<void>,
): Promise<void> {
  const redis = await startRedis();
  // The bundled program has no engines.
  cluster.program = DISK_NODE;
  try {
    await work(cluster, {
      CLUSTER_SIZE_MIN: '1',
      CLUSTER_LEADERSHIP: 'redis',
      CLUSTER_REDIS_URL: `redis://127.0.0.1:${redis.port}`,
    });
  } finally {
    await redis.close();
  }
}
