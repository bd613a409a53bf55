/**
 * Leadership by a record in Redis.
 *
 * Failures: while the server does not respond, the leader leads until its lease expires, and no other node can
 * take over. This is logged once per change. After a restart or a fail-over of the server, which may have lost
 * the last writes, no node takes the lease for the duration of a lease (L1).
 */
import {
  registerLease,
  type Environment,
  type LeadershipProvider,
  type LeaseRegister,
  type LeaseServer,
  type WithDurations,
} from '@nest-cluster/core';
import { openerFor } from './host/clients.js';
import { RedisConnection, type RedisAccess } from './connection.js';
import { keyOf } from './keys.js';
import { RedisElections } from './redis-elections.js';
import { RedisRegister, type ServerFacts } from './redis-register.js';
import { resolveLease, type RedisLeaseOptions, type RedisLeaseSettings } from './settings.js';
import { Once, TextLogger } from '@nest-cluster/core/engine';

/**
 * The node that holds a lease in Redis leads. Works with any strategy. Missing options come from
 * `CLUSTER_REDIS_*`. The guarantee is `engine` for a single server, and `best-effort` if it has replicas.
 */
export function redisLease(options: WithDurations<RedisLeaseOptions> = {}): LeadershipProvider {
  return registerLease('redis-lease', (cluster) => leaseServer(options, process.env, cluster));
}

/** Rejects if an option is invalid, or if no client is installed. */
export async function leaseServer(
  options: WithDurations<RedisLeaseOptions>,
  env: Environment,
  cluster: string,
): Promise<LeaseServer> {
  const settings = resolveLease(options, env);
  const connection = new RedisConnection(settings.open ?? (await openerFor(settings.url)));
  return new RedisLeaseServer(connection, settings, cluster);
}

/** The former primary accepts renewals of its clients until it becomes a replica. */
const TWO_PRIMARIES = 'While Redis fails over, two nodes may lead until the former primary refuses writes.';
const UNKNOWN_PRIMARY =
  'This Redis does not tell scripts about its replicas (INFO replication), so two nodes may lead after it has lost writes.';

export class RedisLeaseServer implements LeaseServer {
  readonly leaseMs: number;
  readonly elections: RedisElections;
  private readonly logger = new TextLogger('ClusterRedis');
  private readonly evictionWarnings = new Once<string>();
  /** A replica that is disconnected now may still take over, so a limit stays. */
  private limit: string | undefined;

  constructor(
    private readonly connection: RedisAccess,
    private readonly settings: RedisLeaseSettings,
    private readonly cluster: string,
  ) {
    this.leaseMs = settings.leaseMs;
    const { prefix } = settings;
    this.elections = new RedisElections(connection, keyOf(prefix, cluster, 'elections'), (election) =>
      keyOf(prefix, cluster, 'lease', election),
    );
  }

  get guarantee(): 'engine' | 'best-effort' {
    return this.limit === undefined ? 'engine' : 'best-effort';
  }

  get limits(): readonly string[] {
    return this.limit === undefined ? [] : [this.limit];
  }

  register(election?: string): LeaseRegister {
    const key = keyOf(this.settings.prefix, this.cluster, 'lease', election);
    return new RedisRegister(this.connection, key, (facts) => this.learn(facts));
  }

  close(): void {
    this.connection.close?.();
  }

  private learn({ hasReplicas, eviction }: ServerFacts): void {
    if (hasReplicas !== false) this.limit ??= hasReplicas ? TWO_PRIMARIES : UNKNOWN_PRIMARY;
    if (!eviction?.startsWith('allkeys-') || !this.evictionWarnings.isFirst(eviction)) return;
    this.logger.warn(
      `Redis may delete the lease when its memory is full, and the leader may change: set maxmemory-policy to noeviction instead of ${eviction}`,
    );
  }
}
